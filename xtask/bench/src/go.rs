//! `cargo xtask bench --go`: compares this library with the Go package `go-core/etcd`, in turns, on one cluster.
//!
//! - [`deployment`]: the cluster, and how the processes reach it
//! - [`ours`]: the process that uses this library; `tests/interop/go/bench.go` is the one that uses the Go package,
//!   and `clients/worker.c` the one that uses the C library
//! - [`fleet`]: what many programs cost etcd, when they are idle and when it restarts
//! - [`pauses`]: the round trips of a program that calls etcd now and then

mod deployment;
mod fleet;
mod ours;
mod pauses;

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Result, anyhow, bail};
use etcd_client::{Client as PlainClient, Txn, TxnOp};
use gocore_etcd_tests::{Etcd, go};
use tokio::task::JoinSet;

use super::options::{GoOptions, TurnOptions};
use super::rows::{Kind, ROWS, Row, registration_rounds};
use super::table::{Line, Table};
use super::work::VALUE;
use super::worker::Worker;
use super::{build, process};
use deployment::{Deployment, Security};

/// The prefixes of our side and of Go's. The rows in C have their own, so that no other watch gets their events.
const PREFIXES: [&str; 2] = ["/ours", "/go"];
const PREFIXES_IN_C: [&str; 2] = ["/c", "/go-c"];

const REGISTRATIONS: usize = 10_000;
/// How long to wait after the registrations before measuring. A renewal is due at a third of the TTL of 15 s; the Go
/// package sends the first one at once.
const SETTLE_TIME: Duration = Duration::from_secs(5);
/// How long to measure. It covers two renewals of each registration.
const MEASURE_TIME: Duration = Duration::from_secs(10);

/// Runs this process as the one that uses our library.
pub(crate) async fn run_worker(prefix: &str, endpoints: &str) -> Result<()> {
    Box::pin(ours::run(deployment::client_config(endpoints)?.prefix(prefix))).await
}

/// `library` replaces the C library that this would build.
pub(crate) async fn run(options: &GoOptions, turns: &TurnOptions, library: Option<&Path>) -> Result<()> {
    let rows = turns.select(ROWS, |row| row.name)?;
    if let Some(why) = gocore_etcd_tests::needs::Need::Go.missing() {
        bail!(why);
    }
    let etcd = Etcd::locate()?;
    let go_program = go::agent()?;
    let c = rows.iter().any(|row| row.is_in_c()).then(|| build::c("worker", library)).transpose()?;
    let security = if options.tls { Security::TlsAndPassword } else { Security::None };
    let deployment = Deployment::start(options.members.into(), security).await;
    let plain = deployment.plain_client().await;

    for (prefixes, instances) in [(PREFIXES, 10_000), (PREFIXES_IN_C, 0)] {
        for prefix in prefixes {
            prepare(&plain, prefix, instances).await?;
        }
    }
    let programs = Programs { ours: env::current_exe()?, c, go: go_program, deployment };
    let table = Table::beside_go(etcd, turns, options);
    // Each row is printed when it is ready, so that a failure loses no other row.
    print!("{}", table.head());
    let mut workers = programs.start()?;
    let mut failed = Vec::new();
    for row in rows {
        eprintln!("{} ...", row.name);
        let mut in_c = programs.c.as_deref().filter(|_| row.is_in_c()).map(|c| programs.start_in_c(c)).transpose()?;
        match Box::pin(measure(row, turns.rounds, &programs, in_c.as_mut().unwrap_or(&mut workers), &plain)).await {
            Ok((lines, remarks)) => print!("{}", table.row(&lines, &remarks)),
            Err(why) => {
                print!("{}", table.failed(row, &format!("{why:#}")));
                failed.push(row.name);
                // The process that has failed may have exited.
                workers = programs.start()?;
            }
        }
    }
    if failed.is_empty() { Ok(()) } else { Err(anyhow!("not measured: {}", failed.join(", "))) }
}

/// The programs that are compared.
struct Programs {
    ours: PathBuf,
    /// None if no row in C is selected.
    c: Option<PathBuf>,
    go: PathBuf,
    deployment: Deployment,
}

impl Programs {
    /// The name, the program and its first argument.
    fn of_side(&self, side: usize) -> (&'static str, &PathBuf, &'static str) {
        [("ours", &self.ours, "--worker"), ("the Go package", &self.go, "bench")][side]
    }

    fn start(&self) -> Result<[Worker; 2]> {
        let ours = self.start_one("ours", &self.ours, &["--worker", PREFIXES[0], &self.deployment.endpoints()])?;
        Ok([ours, self.start_go(PREFIXES[1])?])
    }

    fn start_in_c(&self, program: &Path) -> Result<[Worker; 2]> {
        let c = self.start_one("C", program, &[&self.deployment.endpoints(), PREFIXES_IN_C[0]])?;
        Ok([c, self.start_go(PREFIXES_IN_C[1])?])
    }

    fn start_go(&self, prefix: &str) -> Result<Worker> {
        self.start_one("the Go package", &self.go, &["bench", prefix, &self.deployment.endpoints()])
    }

    fn start_one(&self, name: &'static str, program: &Path, arguments: &[&str]) -> Result<Worker> {
        let mut command = Command::new(program);
        self.deployment.add_credentials(command.args(arguments));
        Worker::start(name, command)
    }
}

/// Measures an operation. The result also has remarks on what went wrong afterwards.
async fn measure(
    row: &'static Row,
    rounds: usize,
    programs: &Programs,
    workers: &mut [Worker; 2],
    plain: &PlainClient,
) -> Result<(Vec<Line>, Vec<String>)> {
    let mut lines: Vec<_> = row.lines.iter().map(Line::new).collect();
    let mut remarks = Vec::new();
    if let Some(setup_command) = row.setup_command {
        workers.iter_mut().try_for_each(|worker| worker.request(setup_command, 1).map(drop))?;
    }
    let rounds = match row.kind {
        Kind::Times | Kind::Events => rounds,
        Kind::Registrations => registration_rounds(rounds),
        Kind::IdleFleet | Kind::Restart | Kind::Pauses => 1,
    };
    for round in 0..=rounds {
        let measured = match row.kind {
            // Each round has new processes, because their memory is measured.
            Kind::Registrations | Kind::IdleFleet | Kind::Restart | Kind::Pauses if round == 0 => continue,
            Kind::Pauses => Box::pin(pauses::measure(programs)).await?,
            Kind::IdleFleet => [
                Box::pin(fleet::idle(programs, 0, row.count)).await?,
                Box::pin(fleet::idle(programs, 1, row.count)).await?,
            ],
            Kind::Restart => {
                [fleet::restart(programs, 0, row.count).await?, fleet::restart(programs, 1, row.count).await?]
            }
            Kind::Registrations => registrations(programs.start()?, round, &mut remarks).await?,
            Kind::Times | Kind::Events => measure_in_turn(row, workers, plain, round).await?,
        };
        // Round 0 is a warm-up.
        if round > 0 {
            for (side, measured) in measured.into_iter().enumerate() {
                lines.iter_mut().zip(measured).for_each(|(line, measured)| line.add(side, measured));
            }
        }
    }
    Ok((lines, remarks))
}

/// The samples of one side (0: this library, 1: Go) in one round, for each line of the table, in seconds or bytes.
type RoundSamples = Vec<Vec<f64>>;

/// Measures both sides one after the other. Each round starts with the other side.
async fn measure_in_turn(
    row: &Row,
    workers: &mut [Worker; 2],
    plain: &PlainClient,
    round: usize,
) -> Result<[RoundSamples; 2]> {
    let mut measured = [Vec::new(), Vec::new()];
    for turn in 0..2 {
        let side = (round + turn) % 2;
        let worker = &mut workers[side];
        measured[side] = match row.kind {
            Kind::Events => {
                let cpu = process::cpu_time(worker.id())?;
                worker.send(row.operation(), row.count)?;
                let prefixes = if row.is_in_c() { PREFIXES_IN_C } else { PREFIXES };
                write_events(plain, prefixes[side], row.count, round).await?;
                let took = worker.read_response()?[0];
                let per_event = |time: Duration| vec![time.as_secs_f64() / row.count as f64];
                vec![per_event(took), per_event(process::cpu_time(worker.id())? - cpu)]
            }
            _ => vec![worker.request(row.operation(), row.count)?.iter().map(Duration::as_secs_f64).collect()],
        };
    }
    Ok(measured)
}

/// Both sides register one after the other. Then both are measured at the same time while they keep their
/// registrations.
///
/// If one of them then fails to deregister its instances, for example because their leases have expired on a busy
/// machine, that is only reported as a remark, because the measurement is complete.
async fn registrations(mut workers: [Worker; 2], round: usize, remarks: &mut Vec<String>) -> Result<[RoundSamples; 2]> {
    let mut took = [Duration::ZERO; 2];
    for turn in 0..2 {
        let side = (round + turn) % 2;
        took[side] = workers[side].request("register_all", REGISTRATIONS)?[0];
    }
    tokio::time::sleep(SETTLE_TIME).await;
    let ids = workers.each_ref().map(Worker::id);
    let before = [process::cpu_time(ids[0])?, process::cpu_time(ids[1])?];
    tokio::time::sleep(MEASURE_TIME).await;
    let mut measured = [Vec::new(), Vec::new()];
    for side in 0..2 {
        let cpu = process::cpu_time(ids[side])? - before[side];
        let memory = process::memory(ids[side])?;
        measured[side] = vec![vec![took[side].as_secs_f64()], vec![memory as f64], vec![cpu.as_secs_f64()]];
    }
    for worker in &mut workers {
        if let Err(why) = worker.request("deregister_all", REGISTRATIONS) {
            remarks.push(format!("round {round}: not all instances were deregistered: {why:#}"));
        }
    }
    Ok(measured)
}

/// Writes what the workers need: a key, a held lock, a service with many `instances`, and another one with one
/// instance.
async fn prepare(plain: &PlainClient, prefix: &str, instances: usize) -> Result<()> {
    let put = |key: &str, value: String| TxnOp::put(format!("{prefix}/{key}"), value, None);
    let mut puts = vec![
        put("key", VALUE.to_owned()),
        put("locks/held/1", String::new()),
        put("services/events/first", instance("events", "first", 0)),
    ];
    puts.extend((0..instances).map(|n| put(&format!("services/many/{n}"), instance("many", &n.to_string(), n))));
    for puts in puts.chunks(100) {
        plain.kv_client().txn(Txn::new().and_then(puts)).await?;
    }
    Ok(())
}

fn instance(name: &str, id: &str, port: usize) -> String {
    format!(r#"{{"id":"{id}","name":"{name}","address":"10.0.0.5:{port}","metadata":{{"zone":"a"}}}}"#)
}

/// Writes the events as fast as etcd accepts them, each with its own request.
async fn write_events(plain: &PlainClient, prefix: &str, count: usize, round: usize) -> Result<()> {
    const WRITERS: usize = 50;
    let mut writers = JoinSet::new();
    for writer in 0..WRITERS {
        let mut kv = plain.kv_client();
        let prefix = prefix.to_owned();
        writers.spawn(async move {
            for n in (writer..count).step_by(WRITERS) {
                let key = format!("{prefix}/services/events/{n}");
                // The port changes in each round, because the watches do not report an instance that is written again
                // unchanged.
                kv.put(key, instance("events", &n.to_string(), round), None).await?;
            }
            Ok::<_, etcd_client::Error>(())
        });
    }
    while let Some(written) = writers.join_next().await {
        written??;
    }
    Ok(())
}
