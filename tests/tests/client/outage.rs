//! Members fail while a client reads and writes. How soon the client uses the other members, and how long its calls
//! take meanwhile, is checked in simulated time (`tests/simulation/src/scenarios/member.rs`).

use std::time::{Duration, Instant};

use futures_util::future::join_all;
use gocore_etcd_core::{Client, ClientConfig, Error, ErrorKind, Range};
use gocore_etcd_tests::{Cluster, eventually, needs, repeat_if_stalled};
use tokio::task::JoinSet;
use tokio::time::{interval, sleep};

use crate::fixtures::{WAIT_TIMEOUT, client, connect_error};

/// A read and a write begin at this interval, even if others are in flight.
const INTERVAL: Duration = Duration::from_millis(75);

#[derive(Clone, Copy, Debug)]
enum Fault {
    Kill,
    Freeze,
    /// The machine loses its network: neither clients nor members reach it.
    BlackHole,
}

impl Fault {
    fn inject(self, cluster: &mut Cluster, victim: usize) {
        match self {
            Fault::Kill => {
                // Refuse connections, as a machine does when the process has died. The proxy would still accept them.
                cluster.proxy(victim).reset_and_refuse_connections();
                cluster.kill(victim);
            }
            Fault::Freeze => cluster.freeze(victim),
            Fault::BlackHole => {
                cluster.proxy(victim).black_hole();
                cluster.isolate(victim);
            }
        }
    }

    async fn end(self, cluster: &mut Cluster, victim: usize) {
        match self {
            Fault::Kill => cluster.restart(victim).await,
            Fault::Freeze => cluster.thaw(victim),
            Fault::BlackHole => cluster.heal(victim),
        }
        cluster.proxy(victim).end_fault();
    }
}

/// Reads and writes until `end`. No read may fail. Returns the errors of the writes.
async fn calls_until(client: &Client, end: impl Future<Output = ()>) -> Vec<Error> {
    let (mut calls, mut pace, mut end) = (JoinSet::new(), interval(INTERVAL), Box::pin(end));
    loop {
        tokio::select! {
            () = &mut end => break,
            _ = pace.tick() => {}
        }
        let kv = client.kv();
        calls.spawn(async move {
            kv.get("/k").await.expect("a read goes to another member");
            kv.put("/k", "v").await.err()
        });
    }
    calls.join_all().await.into_iter().flatten().collect()
}

#[tokio::test]
async fn a_member_that_is_killed_frozen_or_cut_off_costs_no_read_and_only_writes_that_it_may_have_applied() {
    needs!(Linux);
    let mut cluster = Cluster::start(3).await;
    let ours = client(cluster.endpoints()).await;
    // The second member that fails is the leader.
    for (fault, leads) in [(Fault::Kill, false), (Fault::Freeze, true), (Fault::BlackHole, false)] {
        let victim = if leads { cluster.leader().await } else { cluster.follower().await };
        let failed = calls_until(&ours, async {
            fault.inject(&mut cluster, victim);
            let kv = ours.kv().with_timeout(Duration::from_secs(1));
            // Calls go to all usable members in turn.
            let ten_puts_succeed = async || {
                for _ in 0..10 {
                    kv.put("/k", "v").await.ok()?;
                }
                Some(())
            };
            eventually(2 * WAIT_TIMEOUT, "only the other members are used", ten_puts_succeed).await;
            fault.end(&mut cluster, victim).await;
        })
        .await;
        println!("{fault:?}: {} writes failed", failed.len());
        for error in failed {
            assert!(matches!(error.kind(), ErrorKind::DeadlineExceeded | ErrorKind::Unavailable), "{fault:?}: {error}");
            assert!(error.maybe_applied(), "{fault:?}: unsent writes go to another member: {error}");
        }
        let before = cluster.server(victim).metrics().await.requests_of("Put");
        let used = async || {
            ours.kv().put("/k", "v").await.ok()?;
            (cluster.server(victim).metrics().await.requests_of("Put") > before).then_some(())
        };
        eventually(2 * WAIT_TIMEOUT, "the member that is back is used again", used).await;
    }
}

#[tokio::test]
async fn a_write_seconds_after_the_election_does_not_return_to_the_frozen_leader() {
    /// Longer than a client prefers the members that have reported the new leader.
    const PAUSE: Duration = Duration::from_millis(3500);
    let put_in_turns = async |client: &Client| {
        for _ in 0..3 {
            client.kv().put("/k", "v").await.expect("a member that works gets the put");
        }
    };
    repeat_if_stalled(async |stalls| {
        let cluster = Cluster::start(3).await;
        stalls.watch(cluster.server(cluster.follower().await));
        // The read of a third of them finds the frozen member by chance.
        let clients = join_all((0..6).map(|_| client(cluster.endpoints()))).await;
        join_all(clients.iter().map(put_in_turns)).await;
        let old = cluster.leader().await;
        cluster.freeze(old);
        cluster.leader_other_than(old).await;
        let frozen = &cluster.endpoints()[old];
        join_all(clients.iter().map(async |client| {
            client.kv().get("/k").await.expect("a read goes to another member");
            // On a busy machine, the client takes etcd for slow, and its check may last longer than the pause.
            let is_down =
                async || client.status().endpoints.into_iter().find(|it| it.address == *frozen && it.state == "down");
            tokio::join!(sleep(PAUSE), eventually(WAIT_TIMEOUT, "it finds the frozen member without a call", is_down));
            put_in_turns(client).await;
        }))
        .await;
    })
    .await;
}

#[tokio::test]
async fn without_a_quorum_calls_end_at_their_deadline_and_a_serializable_read_is_answered() {
    const TIMEOUT: Duration = Duration::from_secs(2);
    /// How much later than its deadline a call may end on a busy machine.
    const SLACK: Duration = Duration::from_secs(2);
    let cluster = Cluster::start(3).await;
    let ours = client(cluster.endpoints()).await;
    let kv = ours.kv().with_timeout(TIMEOUT);
    let revision = kv.put("/k", "before").await.expect("put");
    let survivor = cluster.follower().await;
    let applied =
        async || (cluster.client(survivor).await.kv_client().get("/k", None).await.ok()?.count() == 1).then_some(());
    eventually(WAIT_TIMEOUT, "this member has the write", applied).await;
    let others = [(survivor + 1) % 3, (survivor + 2) % 3];
    others.iter().for_each(|member| cluster.freeze(*member));
    let start_time = Instant::now();
    let config = ClientConfig::new(cluster.endpoints()).dial_timeout(TIMEOUT);
    let (get, put, (connecting, _)) = tokio::join!(kv.get("/k"), kv.put("/k", "during"), connect_error(config));
    let took = start_time.elapsed();
    for error in [get.expect_err("no quorum"), put.expect_err("no quorum"), connecting] {
        let kind = error.kind();
        assert!(matches!(kind, ErrorKind::DeadlineExceeded | ErrorKind::Unavailable), "{error}");
        assert!(error.is_retryable(), "{error}");
    }
    assert!(took < TIMEOUT + SLACK, "{took:?}");
    let read = ours.kv().list(Range::key("/k").serializable()).await.expect("from the member's own data");
    assert_eq!((read.revision, &*read.kvs[0].value), (revision, &b"before"[..]));

    others.iter().for_each(|member| cluster.thaw(*member));
    cluster.leader().await;
    kv.get("/k").await.expect("the first get after the quorum is back");
    kv.put("/k", "after").await.expect("the first put");
}
