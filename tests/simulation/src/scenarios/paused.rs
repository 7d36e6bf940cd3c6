//! A program stops polling some of its calls without dropping them, as `buffered` and `select!` do while the body of a
//! loop runs. The client's other calls, its logins and its renewals go on, and it closes.

use std::future::{pending, poll_fn};
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use gocore_etcd_core::{Client, Range, Result};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::calls::{self, CALLS};
use crate::checks::{leftovers, logins};
use crate::world::{World, report_violation};
use crate::{random, trace};

const CLIENT: &str = "client";
const TTL: Duration = Duration::from_secs(15);
/// How long a call and its preparation may take while etcd is healthy.
const MAX_DELAY: Duration = Duration::from_secs(2);
const STREAMS: &[&str] = &["watch", "observe"];
const LARGE_PREFIX: &str = "large/";

pub(super) async fn run(world: World) {
    if world.cluster.has_users() && random::happens(0.3) {
        world.cluster.issue_jwts(Duration::from_secs(random::number(5..40) as u64));
    }
    let is_lazy = random::happens(0.3);
    let client = Client::connect(world.config(CLIENT).lazy(is_lazy)).await.expect("etcd is healthy");
    // The first calls of a lazy client are those that pause.
    let early_lock = if is_lazy { None } else { Some(client.lock("early", TTL).await.expect("etcd is healthy")) };

    let mut paused = PausedCalls::default();
    tokio::join!(paused.start_some(&client), inject_faults(&world));
    sleep(MAX_DELAY).await;
    if random::happens(0.03) {
        paused.start_large_listings(&client).await;
    }

    assert_all_calls_succeed(&client).await;
    let late_lock = client.lock("late", TTL).await.expect("etcd is healthy");
    logins::assert_possible(&world, [&client]).await;
    sleep(3 * TTL).await;
    if let Some(lost) = early_lock.iter().chain([&late_lock]).find(|lock| !lock.is_held()) {
        report_violation(format!("a lock was lost beside paused calls: {:?}", lost.loss_reason()));
    }
    if random::happens(0.5) {
        paused.resume();
        sleep(random::millis(1..5000)).await;
    }
    close_and_check_leftovers(&world, &client).await;
}

/// Calls that are polled a few times, and then only kept.
#[derive(Default)]
struct PausedCalls {
    calls: JoinSet<()>,
    resumed: watch::Sender<()>,
}

impl PausedCalls {
    /// Starts 1 to 100 calls: one after another, or in a burst of one kind.
    async fn start_some(&mut self, client: &Client) {
        let kinds = [CALLS, STREAMS].concat();
        let any_kind = || kinds[random::number(0..kinds.len())];
        let burst = random::happens(0.5).then(|| if random::happens(0.3) { "first lock" } else { any_kind() });
        let (min_polls, spread) = (random::number(1..4), if random::happens(0.5) { 1 } else { random::number(2..7) });
        for number in 0..random::number(1..101) {
            let (kind, polls) = (burst.unwrap_or_else(any_kind), min_polls + random::number(0..spread));
            trace!("call {number}, {kind}, pauses after {polls} polls");
            self.start(polls, call(client.clone(), kind, format!("paused-{number}")));
            if burst.is_none() && random::happens(0.3) {
                sleep(random::millis(1..2000)).await;
            }
        }
    }

    /// Leaves 20 MiB of responses unread for each member.
    async fn start_large_listings(&mut self, client: &Client) {
        client.kv().put(format!("{LARGE_PREFIX}value"), vec![0; 1 << 20]).await.expect("etcd is healthy");
        trace!("large listings pause");
        for _ in 0..20 * client.status().endpoints.len() {
            let kv = client.kv();
            self.start(1, async move { kv.list(Range::prefix(LARGE_PREFIX)).await.map(drop) });
        }
        sleep(MAX_DELAY).await;
    }

    fn start(&mut self, polls: usize, call: impl Future<Output = Result<()>> + Send + 'static) {
        let call = pause_after(polls, Box::pin(call), self.resumed.subscribe());
        // A paused call may fail, because its timeout goes on.
        self.calls.spawn(async move { call.await.unwrap_or_else(|error| trace!("a paused call has failed: {error}")) });
    }

    fn resume(&self) {
        trace!("the paused calls continue");
        self.resumed.send_replace(());
    }
}

/// Polls `future` so many times, and again only when `resumed` changes.
async fn pause_after<F: Future>(mut polls: usize, future: F, mut resumed: watch::Receiver<()>) -> F::Output {
    let mut future = pin!(future);
    let first_polls = poll_fn(|cx| {
        polls -= 1;
        match future.as_mut().poll(cx) {
            Poll::Pending if polls > 0 => Poll::Pending,
            last => Poll::Ready(last),
        }
    });
    if let Poll::Ready(output) = first_polls.await {
        return output;
    }
    match resumed.changed().await {
        Ok(()) => future.await,
        Err(_) => pending().await,
    }
}

async fn call(client: Client, kind: &str, key: String) -> Result<()> {
    match kind {
        "watch" => {
            let mut watch = client.kv().watch(Range::prefix("/go-core/"))?;
            watch.next().await?;
            watch.next().await.map(drop)
        }
        "observe" => client.observe(&key)?.next().await.map(drop),
        _ => Box::pin(calls::prepare_and_call(&client, kind, &key, None)).await,
    }
}

/// None of these faults may cost a lock.
async fn inject_faults(world: &World) {
    let end = Instant::now() + random::millis(100..20_000);
    while Instant::now() < end {
        match random::number(0..3) {
            0 => world.cluster.revoke_tokens(),
            1 => world.cluster.reset_connections(CLIENT, random::number(0..world.cluster.member_count())),
            _ => {}
        }
        sleep(random::millis(5..5000)).await;
    }
    trace!("no more faults");
}

async fn assert_all_calls_succeed(client: &Client) {
    for (number, kind) in CALLS.iter().chain(STREAMS).enumerate() {
        let result = timeout(MAX_DELAY, call(client.clone(), kind, format!("polled-{number}"))).await;
        if !matches!(result, Ok(Ok(()))) {
            report_violation(format!("{kind} has not succeeded beside paused calls: {result:?}"));
        }
    }
}

async fn close_and_check_leftovers(world: &World, client: &Client) {
    if let Err(error) = client.close().await {
        report_violation(format!("the client cannot close beside paused calls: {error}"));
    }
    for prefix in ["/go-core/locks/", "/go-core/elections/", "/go-core/services/"] {
        if world.cluster.count(prefix) > 0 {
            report_violation(format!("the client has closed, but left keys below {prefix}"));
        }
    }
    // Leases by id, the records of jobs and the large value are meant to outlast the client.
    sleep(calls::TTL).await;
    world.cluster.delete_below("/go-core/.gocore/jobs/");
    world.cluster.delete_below(LARGE_PREFIX);
    leftovers::assert_none_after_ttl(world).await;
}
