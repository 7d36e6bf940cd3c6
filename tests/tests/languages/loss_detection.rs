//! In every language, the holder notices the loss of a lock before the server gives the lock to somebody else. The
//! holder runs in its own process, and a plain client with a direct connection sees the deletion of its key. Both take
//! their times from the same clock. The simulation tests many more timings and kinds of such faults.

use std::cell::RefCell;
use std::time::Duration;

use futures_util::future::join_all;
use gocore_etcd_tests::agents::Program;
use gocore_etcd_tests::fixtures::{event_time, watch_deletion};
use gocore_etcd_tests::{Agent, Etcd, Proxy, Server, clock, not_checked, repeat_if_stalled, seed};
use serde_json::json;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use crate::fixtures::{WAIT_TIMEOUT, agent, agent_programs, is_held, reports_held, send, send_lock};

const TTL: Duration = Duration::from_secs(2);
/// The timeout until the server has deleted the lock's key, on a busy machine.
const EXPIRY_TIMEOUT: Duration = Duration::from_secs(30);

/// An agent (a child process that executes JSON commands) that holds a lock below its own prefix, and the task that
/// sees the deletion of the lock's key.
async fn holder(program: &Program, endpoint: String, server: &Server) -> (Agent, JoinHandle<Duration>) {
    let prefix = format!("/{}", program.language.name());
    let deleted = watch_deletion(&server.client().await, &format!("{prefix}/locks/")).await;
    let mut holder = agent(program, &prefix, &[endpoint]).await;
    send_lock(&mut holder, TTL);
    holder.expect("acquired", WAIT_TIMEOUT).await;
    (holder, deleted)
}

async fn deleted_at(deleted: JoinHandle<Duration>) -> Duration {
    timeout(EXPIRY_TIMEOUT, deleted).await.expect("deleted in time").expect("the observer continues")
}

/// The fault is a black hole: a proxy that silently stops forwarding the holder's traffic.
#[tokio::test]
async fn a_holder_in_a_black_hole_knows_before_the_server_gives_the_lock_away() {
    // The holder is only 50 ms ahead of etcd, so its callback is late if a thread waits that long for a processor. The
    // measurement pauses for another 50 ms between its requests.
    const MAX_STALL: Duration = Duration::from_millis(100);
    let still_held = RefCell::default();
    repeat_if_stalled(async |stalls| {
        let server = Server::plain().await;
        stalls.watch_with_limit(&server, MAX_STALL);
        assert_holders_know_first(&server, &still_held).await;
    })
    .await;
    // No stall excuses this, so void attempts count too.
    assert_eq!(still_held.into_inner(), [""; 0], "what is lost stays lost");
}

/// Adds to `still_held` the languages in which a lock counts as held after its loss and its deletion.
async fn assert_holders_know_first(server: &Server, still_held: &RefCell<Vec<&str>>) {
    let mut rng = seed::rng("black hole");
    // The fault begins at any moment between two renewals.
    let moments = agent_programs().iter().map(|program| (program, TTL.mul_f64(rng.f64())));
    let verdicts = join_all(moments.map(async |(program, moment)| {
        let proxy = Proxy::start(server.address());
        let (mut holder, deleted) = holder(program, proxy.endpoint(), server).await;
        sleep(moment).await;
        let fault = clock::boottime();
        proxy.black_hole();
        let lost = event_time(&holder.expect("lost", EXPIRY_TIMEOUT).await);
        let deleted = deleted_at(deleted).await;
        if is_held(&mut holder).await {
            still_held.borrow_mut().push(program.language.name());
        }
        println!("{:?}: fault at {fault:.2?}, lost at {lost:.2?}, deleted at {deleted:.2?}", program.language);
        (lost > fault, lost <= deleted)
    }))
    .await;
    // If the machine stalls for a TTL, a lock is lost even without the fault. Most must be lost because of the fault.
    let by_the_fault = verdicts.iter().filter(|(by_the_fault, _)| *by_the_fault).count();
    assert!(by_the_fault * 2 > verdicts.len(), "only {by_the_fault} locks were lost by the fault");
    let all_knew_in_time = verdicts.iter().all(|(_, in_time)| *in_time);
    // etcd before 3.4.38, 3.5.23 and 3.6.5 has lease bugs with which any lock can fail.
    if !all_knew_in_time && !Etcd::find().has_lease_fixes() {
        return not_checked("a holder in a black hole", Etcd::find());
    }
    assert!(all_knew_in_time, "the server had given a lock away before its holder knew");
}

#[tokio::test]
async fn a_holder_that_was_stopped_for_its_ttl_reports_the_loss_at_once() {
    let server = Server::plain().await;
    join_all(agent_programs().iter().map(async |program| {
        let (mut holder, deleted) = holder(program, server.endpoint(), &server).await;
        assert!(is_held(&mut holder).await, "{:?}: nothing has happened yet", program.language);
        holder.freeze();
        deleted_at(deleted).await;
        send(&mut holder, json!({"do": "is_held"}));
        holder.thaw();
        assert!(
            !reports_held(&holder.expect("held", WAIT_TIMEOUT).await),
            "{:?}: still held after its TTL",
            program.language
        );
        holder.expect("lost", WAIT_TIMEOUT).await;
        send(&mut holder, json!({"do": "put", "key": "/data", "value": "stale"}));
        assert_eq!(holder.expect("failed", WAIT_TIMEOUT).await.body["kind"], "Lost", "{:?}", program.language);
    }))
    .await;
}
