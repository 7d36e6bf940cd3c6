//! Responses that etcd gives only in a race, or that only a broken server or proxy gives. A relay in front of a real etcd
//! causes them.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use gocore_etcd_core::{Client, ErrorKind, Op, Range, Txn};
use gocore_etcd_tests::fixtures::{keys, without_timers};
use gocore_etcd_tests::relay::{self, Action, Interceptor, Status};
use gocore_etcd_tests::{GrpcProxy, Log, Server, eventually};
use tokio::time::timeout;

use crate::fixtures::{WAIT_TIMEOUT, client, client_of};

/// No renewal is due during a test.
const TTL: Duration = Duration::from_secs(600);
const QUEUE: &str = "/go-core/locks/k/";

const TIMED_OUT: Status = Status(14, "etcdserver: request timed out");
const NO_SPACE: Status = Status(8, "etcdserver: mvcc: database space exceeded");
const TOO_MANY: Status = Status(8, "etcdserver: too many requests");
const NO_LEASE: Status = Status(5, "etcdserver: requested lease not found");

type Rule = Box<dyn FnMut(&str, &Bytes) -> Option<Action> + Send>;

/// The first rule that returns an action decides.
#[derive(Clone, Default)]
struct Faults(Arc<Mutex<Vec<Rule>>>);

impl Faults {
    fn add(&self, rule: impl FnMut(&str, &Bytes) -> Option<Action> + Send + 'static) {
        self.0.lock().expect("no panic").push(Box::new(rule));
    }

    fn once(&self, method: &'static str, action: Action) {
        let mut action = Some(action);
        self.add(move |called, _| action.take_if(|_| called == method));
    }

    /// No watch tells the client what an operator does.
    fn ignore_watches(&self) {
        self.add(|method, _| (method == "Watch").then_some(Action::Ignore));
    }

    fn end(&self) {
        self.0.lock().expect("no panic").clear();
    }
}

impl Interceptor for Faults {
    fn on_request(&self, method: &str, message: &Bytes) -> Action {
        self.0.lock().expect("no panic").iter_mut().find_map(|rule| rule(method, message)).unwrap_or(Action::Forward)
    }
}

async fn setup() -> (Server, Client, Faults) {
    let (server, faults) = (Server::plain().await, Faults::default());
    let ours = client([relay::start(server.address(), faults.clone()).await.to_string()]).await;
    (server, ours, faults)
}

fn mentions(message: &Bytes, text: &str) -> bool {
    String::from_utf8_lossy(message).contains(text)
}

async fn until_contenders(server: &Server, count: usize) {
    let etcd = server.client().await;
    eventually(WAIT_TIMEOUT, "the contenders", async || (keys(&etcd, QUEUE).await.len() == count).then_some(())).await;
}

#[tokio::test]
async fn a_lock_that_finds_its_session_revoked_ends_the_other_locks_and_takes_a_new_session() {
    for is_response_lost in [false, true] {
        let (server, ours, faults) = setup().await;
        let operator = client_of(&server).await;
        faults.ignore_watches();
        without_timers(Box::pin(async {
            let neighbour = ours.lock("neighbour", TTL).await.expect("lock");
            let lease = operator.kv().list(Range::prefix(neighbour.key())).await.expect("list").kvs[0].lease;
            operator.leases().revoke(lease).await.expect("revoke");
            assert!(neighbour.is_held(), "nothing has told it yet");
            if is_response_lost {
                faults.once("Txn", Action::FailAfterwards(TIMED_OUT));
            }
            let lock = ours.lock("k", TTL).await.expect("in another session");
            assert!(!neighbour.is_held());
            lock.put("/data", "").await.expect("etcd agrees");
        }))
        .await;
    }
}

#[tokio::test]
async fn a_lock_whose_responses_are_all_lost_gives_up_and_leaves_no_contender() {
    let (server, ours, faults) = setup().await;
    faults.add(|_, message| mentions(message, QUEUE).then_some(Action::FailAfterwards(TIMED_OUT)));
    let error = timeout(2 * WAIT_TIMEOUT, ours.lock("k", TTL)).await.expect("it gives up").expect_err("no response");
    assert!(error.maybe_applied(), "{error}");
    faults.end();
    until_contenders(&server, 0).await;
}

#[tokio::test]
async fn a_lock_is_acquired_if_a_full_store_has_applied_the_write_that_it_refuses() {
    let (server, ours, faults) = setup().await;
    let _with_session = ours.lock("neighbour", TTL).await.expect("lock");
    faults.once("Txn", Action::FailAfterwards(NO_SPACE));
    let lock = ours.lock("k", TTL).await.expect("it finds its key");
    lock.put("/data", "").await.expect("its token is right");
    until_contenders(&server, 1).await;
}

#[tokio::test]
async fn a_waiter_keeps_its_place_if_it_cannot_read_the_queue_for_a_whole_request_timeout() {
    let (server, ours, faults) = setup().await;
    let log = Log::capture("debug,h2=off,hyper_util=off,tower=off");
    let held = client_of(&server).await.lock("k", TTL).await.expect("lock");
    let waiter = tokio::spawn(async move { ours.lock("k", TTL).await });
    // The records of both sessions, the owner's key, and the waiter's predecessor.
    eventually(WAIT_TIMEOUT, "it waits", async || (server.metrics().await.watchers() == 4).then_some(())).await;
    faults.add(|method, message| (method == "Txn" && mentions(message, QUEUE)).then_some(Action::Refuse(TIMED_OUT)));
    let last_write = held.put("/data", "").await.expect("put");
    held.unlock().await.expect("unlock");
    log.until(3 * WAIT_TIMEOUT, &["checking the queue failed"]).await;
    faults.end();
    let lock = timeout(WAIT_TIMEOUT, waiter).await.expect("in time").expect("no panic").expect("its turn");
    assert!(lock.token() < last_write, "it has not entered the queue again");
}

#[tokio::test]
async fn a_proclamation_that_finds_no_lease_ends_the_leadership() {
    let (_server, ours, faults) = setup().await;
    let leadership = ours.campaign("k", "me", TTL).await.expect("campaign");
    faults.add(|_, message| mentions(message, "new identity").then_some(Action::Refuse(NO_LEASE)));
    assert_eq!(leadership.proclaim("new identity").await.expect_err("refused").kind(), ErrorKind::Lost);
    assert!(!leadership.is_leader());
}

#[tokio::test]
async fn a_lease_is_renewed_on_a_new_stream_if_the_server_ends_one_without_an_error() {
    let (server, ours, faults) = setup().await;
    faults.once("LeaseKeepAlive", Action::Respond(Bytes::new()));
    let lock = ours.lock("k", Duration::from_secs(15)).await.expect("lock");
    let is_renewed = async || (server.metrics().await.messages_sent_on("LeaseKeepAlive") > 0).then_some(());
    eventually(2 * WAIT_TIMEOUT, "a renewal reaches etcd", is_renewed).await;
    assert!(lock.is_held());
}

#[tokio::test]
async fn a_server_that_repeats_a_page_causes_an_error_and_no_endless_loop() {
    let (_server, ours, faults) = setup().await;
    for hundreds in 0..11 {
        let puts = (0..100).map(|n| Op::put(format!("/go-core/services/api/{hundreds}-{n}"), "{}"));
        ours.kv().commit(puts.fold(Txn::new(), Txn::then)).await.expect("commit");
    }
    let mut first = None;
    faults.add(move |_, message| {
        mentions(message, "/services/").then(|| Action::Replace(first.get_or_insert_with(|| message.clone()).clone()))
    });
    let error = timeout(WAIT_TIMEOUT, ours.discover("api")).await.expect("it ends").expect_err("the same page again");
    assert!(error.kind() == ErrorKind::Malformed && error.to_string().contains("does not follow"), "{error}");
}

#[tokio::test]
async fn a_transaction_with_too_few_results_is_malformed() {
    let (_server, ours, faults) = setup().await;
    let empty_transaction = Bytes::from_static(&[0; 5]);
    faults.add(move |method, _| (method == "Txn").then(|| Action::Replace(empty_transaction.clone())));
    let error = ours.kv().commit(Txn::new().then(Op::get("/k"))).await.expect_err("no result");
    assert!(error.kind() == ErrorKind::Malformed && error.to_string().contains("number of results"), "{error}");
}

#[tokio::test]
async fn a_write_whose_response_cannot_be_decoded_may_have_been_applied_and_is_not_sent_again() {
    let (_server, ours, faults) = setup().await;
    // An empty header, and a previous value that is cut off.
    faults.once("Put", Action::Respond(Bytes::from_static(b"\0\0\0\0\x04\x0a\x00\x12\x05")));
    let error = ours.kv().put("/k", "v").await.expect_err("garbage");
    assert_eq!((error.kind(), error.maybe_applied()), (ErrorKind::Malformed, true), "{error}");
    assert!(ours.kv().get("/k").await.expect("the client still works").is_none());
}

#[tokio::test]
async fn writes_avoid_the_member_that_has_refused_one_as_too_many() {
    let (server, faults) = (Server::plain().await, Faults::default());
    let (refuse, mut refusals) = tokio::sync::mpsc::unbounded_channel();
    faults.add(move |method, _| (method == "Put" && refuse.send(()).is_ok()).then_some(Action::Refuse(TOO_MANY)));
    let lagging = relay::start(server.address(), faults).await;
    let kv = client([lagging, server.address()].map(|address| address.to_string())).await.kv();
    let is_refused = async || kv.put("/k", "").await.map(|_| refusals.try_recv().ok()).expect("put");
    eventually(WAIT_TIMEOUT, "a write reaches the lagging member", is_refused).await;
    without_timers(async {
        for _ in 0..20 {
            tokio::select! {
                written = kv.put("/k", "") => written.expect("put"),
                _ = refusals.recv() => panic!("another write has gone to that member"),
            };
        }
    })
    .await;
}

#[tokio::test]
async fn a_client_without_a_watch_detects_the_grpc_proxy_after_a_silent_renewal() {
    let (server, faults) = (Server::plain().await, Faults::default());
    let proxy = GrpcProxy::start(&server).await;
    let ours = client([relay::start(proxy.address(), faults.clone()).await.to_string()]).await;
    let methods = Arc::new(Mutex::new(Vec::new()));
    let count = |method| methods.lock().expect("no panic").iter().filter(|called| *called == method).count();
    let recorded = Arc::clone(&methods);
    faults.add(move |method, _| {
        recorded.lock().expect("no panic").push(method.to_owned());
        None
    });
    faults.once("LeaseKeepAlive", Action::Ignore);
    let _lease = ours.lease(Duration::from_secs(9)).await.expect("lease");
    let has_new_streams = async || (count("LeaseKeepAlive") >= 4).then_some(());
    eventually(2 * WAIT_TIMEOUT, "each round of renewals has its own stream", has_new_streams).await;
    assert_eq!(count("MemberList"), 1);
}
