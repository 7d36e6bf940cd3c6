//! What a fleet costs etcd. Each side gets a new server of one member without TLS, and one process with a client for
//! each program. A program has an instance, a lock and a watch.

use std::time::{Duration, Instant};

use anyhow::Result;
use etcd_client::GetOptions;
use gocore_etcd_tests::{Auth, Server, ServerOptions};
use tokio::time::sleep;

use super::deployment::{TOKEN_TTL, add_user};
use super::{Programs, RoundSamples, process};
use crate::worker::Worker;

const PREFIX: &str = "/fleet";
/// After this time, the connections of the start have closed, and renewals and checks are spread.
const SETTLE_TIME: Duration = Duration::from_secs(20);
const MEASURE_TIME: Duration = Duration::from_secs(30);
/// How long after a restart the losses are counted: twice the longest TTL.
const RESTART_TIME: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

async fn start(programs: &Programs, side: usize, count: usize, options: ServerOptions) -> Result<(Server, Worker)> {
    let server = Server::start(options.flag("--unsafe-no-fsync=false").default_etcd_timing()).await;
    let (name, program, mode) = programs.of_side(side);
    let mut command = std::process::Command::new(program);
    add_user(command.args([mode, PREFIX, &server.endpoint()]), server.auth());
    let mut worker = Worker::start(name, command)?;
    worker.request("fleet", count)?;
    sleep(SETTLE_TIME).await;
    Ok((server, worker))
}

/// etcd's processor time in a second, its memory, and its connections for each program.
pub(super) async fn idle(programs: &Programs, side: usize, count: usize) -> Result<RoundSamples> {
    let (server, worker) = start(programs, side, count, ServerOptions::new()).await?;
    let before = process::cpu_time(server.pid())?;
    sleep(MEASURE_TIME).await;
    let cpu = (process::cpu_time(server.pid())? - before).div_duration_f64(MEASURE_TIME);
    let connections = process::sockets(worker.id())? as f64 / count as f64;
    Ok(vec![vec![cpu], vec![process::memory(server.pid())? as f64], vec![connections]])
}

/// After a restart of etcd: the logins of each program, the expired leases, and the time until all watches, instances and
/// locks are back for good. That is infinite if some are still missing at the end.
pub(super) async fn restart(programs: &Programs, side: usize, count: usize) -> Result<RoundSamples> {
    // etcd's default cost.
    let options = ServerOptions::new().auth(Auth::simple(TOKEN_TTL).prefix("/")).flag("--bcrypt-cost=10");
    let (mut server, _worker) = start(programs, side, count, options).await?;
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
