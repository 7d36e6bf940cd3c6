//! Each call that may be repeated succeeds soon after etcd has a leader again: when the old one has frozen, or when all
//! members were down. The members differ in distance, and each call has a client of its own.
//!
//! `tests/tests/c_abi/every_call.rs` checks the results and messages of all calls with a real etcd.

use std::time::Duration;

use gocore_etcd_core::{Client, Descriptor, Range, Result};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

use crate::checks::logins;
use crate::world::{World, report_violation};
use crate::{random, trace};

pub(super) const TTL: Duration = Duration::from_secs(120);
const OUTAGE: Duration = Duration::from_secs(2);
/// From the start of the fault. An election takes up to 3 s, and etcd's own timeout is 7 s.
const MAX_DELAY: Duration = Duration::from_millis(6500);

pub(super) const CALLS: &[&str] = &[
    "get",
    "discover",
    "leader",
    "view",
    "jobs",
    "grant",
    "renew",
    "time_to_live",
    "revoke",
    "lease",
    "release",
    "first lock",
    "lock",
    "try_lock",
    "unlock",
    "campaign",
    "resign",
    "register",
    "deregister",
    "publish",
    "unpublish",
    "pause",
    "candidacy",
    "once",
    "finish",
];

pub(super) async fn run(world: World) {
    let cluster = &world.cluster;
    let fault_at = Instant::now() + Duration::from_secs(10) + random::millis(100..60_000);
    let mut calls = JoinSet::new();
    for (number, call) in CALLS.iter().enumerate() {
        let (name, world) = (format!("client{number}"), world.clone());
        for member in 0..cluster.member_count() {
            cluster.delay(&name, member, random::millis(1..40), TTL);
        }
        let start = fault_at + random::millis(1..2000);
        calls.spawn(async move {
            let client = world.client(&name).await;
            let result = Box::pin(prepare_and_call(&client, call, &call.replace(' ', "-"), Some(start))).await;
            let took = fault_at.elapsed();
            trace!("{name}: {call} has ended with {result:?}");
            if result.is_err() || took > MAX_DELAY {
                report_violation(format!("{call} of {name} has ended {took:.1?} after the fault began: {result:?}"));
            }
            client
        });
    }
    sleep_until(fault_at).await;
    match random::happens(0.75) {
        true => cluster.freeze_leader(TTL),
        false => (0..cluster.member_count()).for_each(|member| cluster.kill(member, OUTAGE)),
    }
    logins::assert_possible(&world, &calls.join_all().await).await;
}

/// Creates what the call needs while etcd is healthy, and makes the call at `start`, or else at once.
pub(super) async fn prepare_and_call(client: &Client, call: &str, key: &str, start: Option<Instant>) -> Result<()> {
    let (kv, leases, descriptor) = (client.kv(), client.leases(), Descriptor::new("api", key, "10.0.0.5:80"));
    match call {
        "get" => at(start, kv.get(key)).await,
        "discover" => at(start, Box::pin(client.discover("api"))).await,
        "leader" => at(start, client.leader(key)).await,
        "view" => at(start, async { kv.view(Range::key(key))?.wait_synced(0).await }).await,
        "jobs" => at(start, client.jobs()).await,
        "grant" => at(start, leases.grant(TTL)).await,
        "renew" => at(start, leases.renew(leases.grant(TTL).await?)).await,
        "time_to_live" => at(start, leases.time_to_live(leases.grant(TTL).await?, false)).await,
        "revoke" => at(start, leases.revoke(leases.grant(TTL).await?)).await,
        "lease" => at(start, client.lease(TTL)).await,
        "release" => at(start, client.lease(TTL).await?.release()).await,
        "first lock" => at(start, client.lock(key, TTL)).await,
        "lock" => {
            let _other = client.lock(&format!("{key}-other"), TTL).await?;
            at(start, client.lock(key, TTL)).await
        }
        "try_lock" => at(start, client.try_lock(key, TTL)).await,
        "unlock" => at(start, client.lock(key, TTL).await?.unlock()).await,
        "campaign" => at(start, client.campaign(key, "me", TTL)).await,
        "resign" => at(start, client.campaign(key, "me", TTL).await?.resign()).await,
        "register" => at(start, client.register(descriptor, TTL)).await,
        "deregister" => at(start, client.register(descriptor, TTL).await?.deregister()).await,
        "publish" => at(start, kv.publish(key, "", TTL)).await,
        "unpublish" => at(start, kv.publish(key, "", TTL).await?.unpublish()).await,
        "pause" => at(start, kv.publish(key, "", TTL).await?.pause()).await,
        "candidacy" => at(start, client.candidacy(key, "me", TTL)?.resign()).await,
        "once" => at(start, client.once(key, TTL)).await,
        "finish" => at(start, client.once(key, TTL).await?.expect("it is due").finish()).await,
        _ => unreachable!("{call} is not a call"),
    }
}

async fn at<T>(start: Option<Instant>, call: impl Future<Output = Result<T>>) -> Result<()> {
    if let Some(start) = start {
        sleep_until(start).await;
    }
    call.await.map(drop)
}
