//! What a fleet costs etcd. Each side gets a new server of one member without TLS. A program has a client, an instance,
//! a lock and a watch.

use std::hash::{BuildHasher, RandomState};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::Result;
use etcd_client::GetOptions;
use gocore_etcd_tests::{Auth, Metrics, Server, ServerOptions};
use tokio::time::{interval, sleep};

use super::deployment::{TOKEN_TTL, add_user};
use super::{Programs, RoundSamples};
use crate::process;
use crate::worker::Worker;

const PREFIX: &str = "/fleet";
/// The pauses between the starts of idle programs add up to about this, which is the longest time between two renewals.
const START_TIME: Duration = Duration::from_secs(10);
/// After this time, the connections of the start have closed, and renewals and checks are spread.
const SETTLE_TIME: Duration = Duration::from_secs(20);
const MEASURE_TIME: Duration = Duration::from_secs(30);
/// How often another client writes a key that no program watches.
const WRITE_INTERVAL: Duration = Duration::from_secs(1);
/// How long after a restart the losses are counted: twice the longest TTL.
const RESTART_TIME: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

async fn start_server(options: ServerOptions) -> Server {
    Server::start(options.flag("--unsafe-no-fsync=false").default_etcd_timing()).await
}

/// The name and the command of a process of this side.
fn worker_command(programs: &Programs, side: usize, server: &Server) -> (&'static str, Command) {
    let (name, program, mode) = programs.of_side(side);
    let mut command = Command::new(program);
    add_user(command.args([mode, PREFIX, &server.endpoint()]), server.auth());
    (name, command)
}

/// What idle programs add to an etcd in which one key changes each second: processor time in a second, and memory. Then, for each program, its
/// connections, its messages in a minute, and the renewals among these.
///
/// Each program is a process that starts at a random moment, as on a machine of its own.
pub(super) async fn idle(programs: &Programs, side: usize, count: usize) -> Result<RoundSamples> {
    process::raise_descriptor_limit()?;
    let server = start_server(ServerOptions::new()).await;
    let empty_server = start_server(ServerOptions::new()).await;
    let mut workers = Vec::new();
    for n in 0..count {
        let fraction = RandomState::new().hash_one(n) as f64 / u64::MAX as f64;
        sleep(START_TIME.mul_f64(2.0 * fraction / count as f64)).await;
        let (name, command) = worker_command(programs, side, &server);
        let mut worker = Worker::start(name, command)?;
        worker.request("join_fleet", n)?;
        workers.push(worker);
    }
    sleep(SETTLE_TIME).await;
    let (with_fleet, empty) = tokio::try_join!(Usage::measure(&server), Usage::measure(&empty_server))?;
    let per_program = |total: f64| total / count as f64;
    let per_minute = |messages: f64| per_program(messages) * 60.0 / MEASURE_TIME.as_secs_f64();
    let all = [
        with_fleet.cores - empty.cores,
        with_fleet.memory - empty.memory,
        per_program(with_fleet.sockets - empty.sockets),
        per_minute(with_fleet.messages() - empty.messages()),
        per_minute(with_fleet.metrics.messages_received_on("LeaseKeepAlive") as f64),
    ];
    Ok(all.map(|value| vec![value]).into())
}

/// What an etcd uses during [`MEASURE_TIME`].
struct Usage {
    cores: f64,
    /// In bytes, at the end.
    memory: f64,
    sockets: f64,
    /// The growth of its metrics.
    metrics: Metrics,
}

impl Usage {
    async fn measure(server: &Server) -> Result<Usage> {
        let mut writer = server.client().await;
        let metrics_before = server.metrics().await;
        let cpu_before = process::cpu_time(server.pid())?;
        let mut ticks = interval(WRITE_INTERVAL);
        ticks.tick().await;
        for _ in 0..MEASURE_TIME.as_secs() / WRITE_INTERVAL.as_secs() {
            writer.put("/other", "", None).await?;
            ticks.tick().await;
        }
        Ok(Usage {
            cores: (process::cpu_time(server.pid())? - cpu_before).div_duration_f64(MEASURE_TIME),
            memory: process::memory(server.pid())? as f64,
            sockets: process::sockets(server.pid())? as f64,
            metrics: &server.metrics().await - &metrics_before,
        })
    }

    fn messages(&self) -> f64 {
        self.metrics.sum("grpc_server_msg_received_total")
    }
}

/// After a restart of etcd: the logins of each program, the expired leases, and the time until all watches, instances and
/// locks are back for good. That is infinite if some are still missing at the end.
pub(super) async fn restart(programs: &Programs, side: usize, count: usize) -> Result<RoundSamples> {
    // etcd's default cost.
    let options = ServerOptions::new().auth(Auth::simple(TOKEN_TTL).prefix("/")).flag("--bcrypt-cost=10");
    let mut server = start_server(options).await;
    let (name, command) = worker_command(programs, side, &server);
    // One process has the clients of all programs.
    let mut worker = Worker::start(name, command)?;
    worker.request("fleet", count)?;
    sleep(SETTLE_TIME).await;
    let watchers = server.metrics().await.watchers();
    server.kill();
    server.relaunch();
    let (started, mut back_after) = (Instant::now(), None);
    while started.elapsed() < RESTART_TIME {
        sleep(POLL_INTERVAL).await;
        let is_back = server.try_metrics().await.is_ok_and(|metrics| metrics.watchers() >= watchers);
        back_after = back_after.or(Some(started.elapsed())).filter(|_| is_back);
    }
    let metrics =
        gocore_etcd_tests::eventually(RESTART_TIME, "etcd answers", async || server.try_metrics().await.ok()).await;
    let mut plain = server.client().await;
    for kind in ["services", "locks"] {
        let keys =
            plain.get(format!("{PREFIX}/{kind}/"), Some(GetOptions::new().with_prefix().with_count_only())).await?;
        back_after = back_after.filter(|_| keys.count() as usize == count);
    }
    Ok(vec![
        vec![metrics.requests_of("Authenticate") as f64 / count as f64],
        vec![metrics.sum("etcd_debugging_server_lease_expired_total")],
        vec![back_after.map_or(f64::INFINITY, |time| time.as_secs_f64())],
    ])
}
