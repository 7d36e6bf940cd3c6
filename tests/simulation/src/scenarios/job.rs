//! Hosts with different clocks that all want to run the same jobs.

use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use gocore_etcd_core::{OnceOptions, Run};
use tokio::time::sleep;

use super::lock::{REQUEST_TIMEOUT, Worker, contend};
use crate::checks::periods::Periods;
use crate::checks::timeouts::assert_returns_within;
use crate::world::World;
use crate::{random, trace};

const PERIOD_MS: u64 = 2000;

/// The job `a` starts at most once in a period. The job `b` is retried until it succeeds.
pub(super) async fn run(world: World) {
    let periods = Periods::default();
    contend(&world, move |worker| work(worker, periods.clone())).await;
}

async fn work(worker: Worker, periods: Periods) {
    let Worker { client, name, ttl, .. } = &worker;
    let skew = if random::happens(0.3) { random::millis(1..5000) } else { Duration::ZERO };
    let now = || (SystemTime::now() + skew).duration_since(UNIX_EPOCH).expect("after 1970").as_millis() as u64;
    while worker.is_running() {
        // All wake up at nearly the same time, as with cron.
        sleep(Duration::from_millis(PERIOD_MS - now() % PERIOD_MS) + random::millis(1..50)).await;
        let (job, retry) = if random::happens(0.7) { ("a", false) } else { ("b", true) };
        let due = UNIX_EPOCH + Duration::from_millis(now() / PERIOD_MS * PERIOD_MS);
        match assert_returns_within(
            REQUEST_TIMEOUT,
            "once",
            client.once_with(job, OnceOptions::due(due).ttl(*ttl).retry(retry)),
        )
        .await
        {
            Ok(Some(run)) => execute_run(Arc::new(run), retry, &worker, &periods).await,
            Ok(None) => trace!("{name} does not start {job}"),
            Err(error) => trace!("{name}: {error}"),
        }
    }
}

async fn execute_run(run: Arc<Run>, is_retried: bool, worker: &Worker, periods: &Periods) {
    let Worker { name, exclusion, .. } = worker;
    trace!("{name} starts {} for {:?}", run.key(), run.due());
    exclusion.record_owner(name, &run);
    periods.record_start(name, &run, is_retried);
    tokio::select! {
        () = run.lost() => {}
        () = sleep(random::millis(1..2 * PERIOD_MS)) => {}
    }
    exclusion.assert_not_stale_owner(&*run);
    match random::number(0..5) {
        0 => return trace!("{name} drops its run"),
        1 => {
            let failed = assert_returns_within(2 * REQUEST_TIMEOUT, "fail", run.fail("a random failure")).await;
            trace!("{name} fails: {failed:?}");
        }
        _ => match assert_returns_within(2 * REQUEST_TIMEOUT, "finish", run.finish()).await {
            Ok(()) => periods.record_success(name, &run),
            Err(error) => trace!("{name}: {error}"),
        },
    }
    worker.stranded.keep(run);
}
