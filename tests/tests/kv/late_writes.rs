//! A guarded write whose call has ended cannot take effect after a later one of the same owner. A relay keeps requests
//! back, and the test delivers them later.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use gocore_etcd_core::bridge::{CancelToken, Operation, Runtime, Timeout};
use gocore_etcd_core::{Client, Cmp, Compare, ErrorKind, Lock, Op, OpResult, Result, Txn, TxnResult};
use gocore_etcd_tests::Server;
use gocore_etcd_tests::fixtures::{client, without_timers};
use gocore_etcd_tests::relay::{self, Action, Interceptor, Status};
use tokio::sync::{Notify, oneshot};

use crate::fixtures::{client_of, expect_error};

/// No renewal is due during a test.
const TTL: Duration = Duration::from_secs(600);
const TIMED_OUT: Action = Action::Refuse(Status(14, "etcdserver: request timed out"));
const NO_SPACE: Action = Action::Refuse(Status(8, "etcdserver: mvcc: database space exceeded"));
const GRPC_FRAME_HEADER: usize = 5;

/// Counts transactions, and keeps those back that have an action.
#[derive(Clone, Default)]
struct Transactions(Arc<(Mutex<Seen>, Notify)>);

#[derive(Default)]
struct Seen {
    count: usize,
    /// For the next transaction.
    action: Option<Action>,
    kept: Vec<Bytes>,
}

impl Transactions {
    fn seen(&self) -> std::sync::MutexGuard<'_, Seen> {
        self.0.0.lock().expect("no panic")
    }

    fn keep_next(&self, action: Action) {
        self.seen().action = Some(action);
    }

    async fn until_kept(&self) {
        self.0.1.notified().await;
    }

    fn take_count(&self) -> usize {
        std::mem::take(&mut self.seen().count)
    }
}

impl Interceptor for Transactions {
    fn on_request(&self, method: &str, message: &Bytes) -> Action {
        let mut seen = self.seen();
        seen.count += usize::from(method == "Txn");
        let Some(action) = seen.action.take_if(|_| method == "Txn") else { return Action::Forward };
        seen.kept.push(message.slice(GRPC_FRAME_HEADER..));
        self.0.1.notify_one();
        action
    }
}

struct Setup {
    _server: Server,
    ours: Client,
    direct: Client,
    lock: Lock,
    txns: Transactions,
}

impl Setup {
    async fn new() -> Self {
        let (server, txns) = (Server::plain().await, Transactions::default());
        let ours = client([relay::start(server.address(), txns.clone()).await.to_string()]).await;
        let lock = ours.lock("export", TTL).await.expect("lock");
        Self { direct: client_of(&server).await, _server: server, ours, lock, txns }
    }

    async fn put_without_answer(&self) {
        self.txns.keep_next(TIMED_OUT);
        assert!(self.lock.put("/k", "late").await.expect_err("no answer").maybe_applied());
    }

    /// A put that has no room for fences, because its else branch writes too.
    async fn put_after_raising(&self, value: &str) -> Result<TxnResult> {
        let put = || Op::put("/k", value);
        self.ours.kv().commit(Txn::new().guarded_by(&self.lock).then(put()).otherwise(put())).await
    }

    /// Sends the transactions that were kept back to etcd.
    async fn deliver(&self) {
        let kept = std::mem::take(&mut self.txns.seen().kept);
        assert!(!kept.is_empty());
        for request in kept {
            self.direct.raw_call("/etcdserverpb.KV/Txn", request).await.expect("etcd executes it");
        }
    }

    async fn stored(&self) -> String {
        String::from_utf8(self.direct.kv().get("/k").await.expect("get").expect("a key").value).expect("text")
    }
}

#[tokio::test]
async fn a_put_without_an_answer_cannot_overwrite_a_later_one_and_costs_no_request() {
    let setup = Setup::new().await;
    for (value, unanswered) in [("second", 1), ("fourth", 3)] {
        for _ in 0..unanswered {
            setup.put_without_answer().await;
        }
        setup.txns.take_count();
        let put = Txn::new().guarded_by(&setup.lock).then(Op::put("/k", value));
        let result = without_timers(setup.ours.kv().commit(put)).await.expect("commit");
        assert_eq!((setup.txns.take_count(), result.results), (1, vec![OpResult::Put]));
        setup.deliver().await;
        assert_eq!(setup.stored().await, value);
    }
    assert!(setup.direct.try_lock("export", TTL).await.expect("an answer").is_none());
}

#[tokio::test]
async fn a_write_without_room_for_fences_costs_one_request_after_an_unanswered_one() {
    let setup = Setup::new().await;
    let guarded = || Txn::new().guarded_by(&setup.lock);
    let full = (0..128).map(|n| Op::put(format!("/k/{n}"), "")).fold(guarded(), Txn::then);
    for txn in [guarded().then(Op::delete("/k")), full] {
        setup.put_without_answer().await;
        setup.txns.take_count();
        for requests in [2, 1] {
            without_timers(setup.ours.kv().commit(txn.clone())).await.expect("commit");
            assert_eq!(setup.txns.take_count(), requests);
        }
        setup.deliver().await;
        assert_eq!(setup.direct.kv().get("/k").await.expect("get"), None);
    }
}

#[tokio::test]
async fn a_put_without_an_answer_does_not_land_after_a_condition_has_missed_it() {
    let setup = Setup::new().await;
    setup.put_without_answer().await;
    let if_stored =
        Txn::new().guarded_by(&setup.lock).when(Compare::version("/k", Cmp::Greater, 0)).then(Op::put("/billed", ""));
    assert!(!setup.ours.kv().commit(if_stored).await.expect("commit").succeeded);
    setup.deliver().await;
    assert_eq!(setup.direct.kv().get("/k").await.expect("get"), None);
}

#[tokio::test]
async fn any_number_of_unanswered_writes_is_stopped() {
    let setup = Setup::new().await;
    let mut writes = Vec::new();
    for _ in 0..40 {
        setup.txns.keep_next(Action::Ignore);
        let mut write = Box::pin(setup.lock.put("/k", "late"));
        tokio::select! {
            result = &mut write => panic!("{result:?}"),
            () = setup.txns.until_kept() => writes.push(write),
        }
    }
    drop(writes);
    setup.lock.put("/k", "later").await.expect("put");
    setup.deliver().await;
    assert_eq!(setup.stored().await, "later");
}

#[tokio::test]
async fn stopping_an_unanswered_write_does_not_stop_one_whose_call_still_waits() {
    let setup = Setup::new().await;
    setup.txns.keep_next(Action::Ignore);
    let mut upload = Box::pin(setup.lock.put("/upload", "large"));
    tokio::select! {
        result = &mut upload => panic!("{result:?}"),
        () = setup.txns.until_kept() => {}
    }
    setup.put_without_answer().await;
    setup.lock.put("/k", "later").await.expect("put");
    setup.deliver().await;
    assert_eq!(setup.stored().await, "later");
    assert!(setup.direct.kv().get("/upload").await.expect("get").is_some());
}

#[tokio::test]
async fn a_full_database_that_refuses_to_raise_a_fence_gets_the_delete() {
    let setup = Setup::new().await;
    setup.lock.put("/k", "large").await.expect("put");
    setup.put_without_answer().await;
    setup.txns.keep_next(NO_SPACE);
    let result = setup.ours.kv().commit(Txn::new().guarded_by(&setup.lock).then(Op::delete("/k"))).await;
    assert_eq!(result.expect("commit").results, [OpResult::Delete(1)]);
}

#[tokio::test]
async fn no_branch_of_a_cancelled_transaction_takes_effect_after_a_later_one() {
    let setup = Setup::new().await;
    let (kv, late) = (setup.ours.kv(), || Op::put("/k", "late"));
    let guarded = || Txn::new().guarded_by(&setup.lock);
    for txn in [
        guarded().then(late()),
        guarded().then(late()).otherwise(late()),
        guarded().when(Compare::absent("/k")).then(late()).otherwise(late()),
        Txn::new().then(Op::Txn(guarded().then(late()))),
    ] {
        setup.txns.keep_next(Action::Ignore);
        tokio::select! {
            result = kv.commit(txn.clone()) => panic!("{result:?}"),
            () = setup.txns.until_kept() => {}
        }
        let result = kv.commit(guarded().then(Op::put("/k", "later")).otherwise(late())).await.expect("commit");
        assert_eq!((result.succeeded, result.results), (true, vec![OpResult::Put]));
        setup.deliver().await;
        assert_eq!(setup.stored().await, "later", "{txn:?}");
    }
}

#[tokio::test]
async fn a_write_is_not_sent_if_the_earlier_one_cannot_be_stopped() {
    let setup = Setup::new().await;
    setup.lock.put("/k", "first").await.expect("put");
    setup.put_without_answer().await;
    setup.txns.keep_next(Action::Refuse(Status(7, "etcdserver: permission denied")));
    expect_error(ErrorKind::PermissionDenied, setup.put_after_raising("refused").await);
    assert_eq!(setup.stored().await, "first");
    setup.lock.put("/k", "later").await.expect("put");
    setup.deliver().await;
    assert_eq!(setup.stored().await, "later");
}

#[tokio::test]
async fn a_late_request_of_a_former_owner_fails_no_write_of_the_next() {
    let setup = Setup::new().await;
    setup.put_without_answer().await;
    // The request that would stop the late put is late too.
    setup.txns.until_kept().await;
    setup.txns.keep_next(Action::Ignore);
    tokio::select! {
        result = setup.put_after_raising("cancelled") => panic!("{result:?}"),
        () = setup.txns.until_kept() => {}
    }
    setup.lock.unlock().await.expect("unlock");
    let next = setup.ours.lock("export", TTL).await.expect("lock");
    setup.deliver().await;

    let create = Txn::new().guarded_by(&next).when(Compare::absent("/k")).then(Op::put("/k", "next"));
    setup.txns.take_count();
    let result = without_timers(setup.ours.kv().commit(create)).await.expect("commit");
    assert_eq!((result.succeeded, result.results), (true, vec![OpResult::Put]));
    assert_eq!(setup.txns.take_count(), 2, "the write has the same fence, which stops the first attempt");
    assert_eq!(setup.stored().await, "next");
}

#[tokio::test]
async fn the_guard_decides_once_the_lease_has_ended() {
    for raises in 0..2 {
        let setup = Setup::new().await;
        for _ in 0..raises {
            setup.put_without_answer().await;
            setup.lock.put("/k", "v").await.expect("put");
        }
        setup.put_without_answer().await;
        let lease = setup.direct.leases().list().await.expect("list")[0];
        setup.direct.leases().revoke(lease).await.expect("revoke");
        let txn = Txn::new().guarded_by(&setup.lock).then(Op::put("/k", "owner"));
        let result = setup.ours.kv().commit(txn.clone().otherwise(Op::put("/k", "lost"))).await.expect("commit");
        assert_eq!((result.succeeded, result.results), (false, vec![OpResult::Put]));
        expect_error(ErrorKind::Lost, setup.ours.kv().commit(txn).await);
        setup.deliver().await;
        assert_eq!(setup.stored().await, "lost");
    }
}

/// In Python, a cancelled call ends before the runtime has dropped its work.
#[test]
fn a_write_of_a_binding_begins_after_a_cancelled_one_was_dropped() {
    struct SetAtDrop(Arc<AtomicBool>);
    impl Drop for SetAtDrop {
        fn drop(&mut self) {
            self.0.store(true, Ordering::SeqCst);
        }
    }

    let runtime = Runtime::shared("test").expect("a thread");
    let is_dropped = Arc::new(AtomicBool::new(false));
    let (at_drop, (started, has_started)) = (SetAtDrop(is_dropped.clone()), oneshot::channel());
    let first = async move {
        let _at_drop = at_drop;
        started.send(()).expect("it is awaited");
        std::future::pending::<Result<()>>().await
    };
    let (first, work) = Operation::prepare(&runtime, "first", true, Timeout::Never, CancelToken::new(), first, drop);
    runtime.spawn(work);

    let (completed, result) = std::sync::mpsc::channel();
    let complete = move |result| completed.send(result).expect("it is awaited");
    let second = async move { Ok(is_dropped.load(Ordering::SeqCst)) };
    let (_, second) = Operation::prepare(&runtime, "next", true, Timeout::Never, CancelToken::new(), second, complete);
    runtime.spawn(async move {
        has_started.await.expect("it starts");
        // The runtime has one thread, so the second write is polled before the first one sees its cancellation.
        first.cancel();
        second.await;
    });
    assert!(result.recv().expect("it completes").expect("it succeeds"));
}
