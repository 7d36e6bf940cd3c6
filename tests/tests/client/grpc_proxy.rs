//! Clients behind etcd's gRPC proxy, which assigns its own watch ids and omits the cluster id from some responses.

use std::time::Duration;

use bytes::Bytes;
use futures_util::future::try_join_all;
use gocore_etcd_core::{
    Change, ClientConfig, Descriptor, Document, ErrorKind, KvWatch, Range, ServiceEventKind, WatchOptions, WatchUpdate,
};
use gocore_etcd_tests::fixtures::client;
use gocore_etcd_tests::relay::{self, Action, Interceptor};
use gocore_etcd_tests::{Auth, GrpcProxy, Log, Server, ServerOptions, eventually, repeat_if_stalled};
use tokio::time::{sleep, timeout};

use crate::fixtures::{WAIT_TIMEOUT, as_user, client_of_user, connect_with};

const TTL: Duration = Duration::from_secs(10);

/// The key of the next change.
async fn next_changed_key(watch: &mut KvWatch) -> String {
    loop {
        match timeout(WAIT_TIMEOUT, watch.next()).await.expect("a change is reported").expect("open") {
            WatchUpdate::Changes { changes, .. } => match &changes[..] {
                [Change::Put(kv)] => return String::from_utf8_lossy(&kv.key).into_owned(),
                other => panic!("{other:?}"),
            },
            WatchUpdate::Snapshot { kvs, .. } => panic!("only at the beginning: {kvs:?}"),
            _ => {}
        }
    }
}

/// If the proxy already watches a range, it confirms a new watch of that range before watches that were requested
/// earlier.
#[tokio::test]
async fn watches_that_start_together_get_their_own_changes_and_cancel_no_other() {
    let server = Server::plain().await;
    let proxy = GrpcProxy::start(&server).await;
    let (ours, other) = (client([proxy.endpoint()]).await, client([proxy.endpoint()]).await);
    let already_watched = Range::prefix("/known/");
    let mut other_watch = other.kv().watch(already_watched.clone()).expect("watch");
    assert!(matches!(other_watch.next().await, Ok(WatchUpdate::Snapshot { .. })));
    let mut revision = ours.kv().put("/begun", "").await.expect("put");
    for round in 0..30 {
        let ranges =
            [Range::prefix(format!("/{round}/a/")), already_watched.clone(), Range::prefix(format!("/{round}/b/"))];
        let start = WatchOptions::new().start_revision(revision + 1);
        let mut watches = ranges.map(|range| ours.kv().watch_with(range, start).expect("watch"));
        // A watch starts only at the first call of `next`.
        let keys = [format!("/{round}/a/k"), format!("/known/{round}"), format!("/{round}/b/k")];
        let [a, b, c] = &mut watches;
        let (put, seen) = tokio::join!(
            async {
                for key in &keys {
                    revision = ours.kv().put(key.as_str(), "").await.expect("put");
                }
            },
            async { tokio::join!(next_changed_key(a), next_changed_key(b), next_changed_key(c)) }
        );
        assert_eq!((put, [seen.0, seen.1, seen.2]), ((), keys));
    }
    assert_eq!(next_changed_key(&mut other_watch).await, "/known/0");
}

/// The proxy watches with the auth token of its first client, and does not answer a watch that etcd refuses.
#[tokio::test]
async fn a_watch_that_the_proxy_never_creates_reports_that_and_still_delivers_changes() {
    let server = Server::start(ServerOptions::new().auth(Auth::simple(Duration::from_secs(2)))).await;
    let proxy = GrpcProxy::start(&server).await;
    let connect_user = async || connect_with(as_user([proxy.endpoint()], server.auth().expect("users"))).await;
    let (first, direct) = (connect_user().await, client_of_user(&server).await);
    let mut oldest = first.kv().watch(first.key(["oldest"])).expect("watch");
    while oldest.next().await.expect("open") != WatchUpdate::Connected(true) {}
    // A token expires after 2 s without requests; etcd checks once a second.
    sleep(Duration::from_secs(4)).await;

    let ours = connect_user().await;
    let mut watch = ours.kv().watch(ours.key(["flag"])).expect("watch");
    assert!(matches!(watch.next().await, Ok(WatchUpdate::Snapshot { kvs, .. }) if kvs.is_empty()));
    direct.kv().put(direct.key(["flag"]), "on").await.expect("put");
    let reported = timeout(WAIT_TIMEOUT, watch.next()).await.expect("in time").expect("open");
    assert_eq!(reported, WatchUpdate::Connected(false));
    match timeout(WAIT_TIMEOUT, watch.next()).await.expect("in time").expect("open") {
        WatchUpdate::Snapshot { kvs, .. } => assert_eq!(kvs.first().map(|kv| kv.value.as_slice()), Some(&b"on"[..])),
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn locks_and_leaderships_are_handed_over_and_observed() {
    let server = Server::plain().await;
    let proxy = GrpcProxy::start(&server).await;
    let (a, b) = (client([proxy.endpoint()]).await, client([proxy.endpoint()]).await);
    let (lock, other_lock) = (a.lock("k", TTL).await.expect("lock"), b.lock("other", TTL).await.expect("lock"));
    let mut observation = b.observe("e").expect("observe");
    let mut leader = async || {
        let next = timeout(WAIT_TIMEOUT, observation.next()).await.expect("in time").expect("open");
        next.map(|leader| leader.identity)
    };
    assert_eq!(leader().await, None);
    let leadership = a.campaign("e", "a", TTL).await.expect("campaign");
    assert_eq!(leader().await.as_deref(), Some("a"));
    let waiting = tokio::spawn(async move { tokio::try_join!(b.lock("k", TTL), b.campaign("e", "b", TTL)) });
    let queued = async || {
        let (locks, elections) = (a.below(["locks", "k"]), a.below(["elections", "e"]));
        (a.kv().list(locks).await.ok()?.count + a.kv().list(elections).await.ok()?.count == 4).then_some(())
    };
    eventually(WAIT_TIMEOUT, "both wait", queued).await;
    lock.unlock().await.expect("unlock");
    leadership.resign().await.expect("resign");
    let (lock, leadership) =
        timeout(WAIT_TIMEOUT, waiting).await.expect("their turn").expect("no panic").expect("both");
    assert!(lock.is_held() && leadership.is_leader());
    assert_eq!(leader().await.as_deref(), Some("b"));
    assert!(other_lock.is_held(), "the lock that was held all the time");
}

#[tokio::test]
async fn a_service_is_found_and_a_configuration_is_followed() {
    let server = Server::plain().await;
    let proxy = GrpcProxy::start(&server).await;
    let (ours, other) = (client([proxy.endpoint()]).await, client([proxy.endpoint()]).await);
    let mut watch = other.watch_service("api").expect("watch");
    let mut event = async || timeout(WAIT_TIMEOUT, watch.next()).await.expect("in time").expect("open").kind;
    let instance = ours.register(Descriptor::new("api", "1", "h:1"), TTL).await.expect("register");
    assert_eq!(event().await, ServiceEventKind::Added);
    assert_eq!(other.discover("api").await.expect("discover").instances, [instance.info()]);
    instance.deregister().await.expect("deregister");
    assert_eq!(event().await, ServiceEventKind::Removed);

    let settings = ours.config_source("api").expect("source");
    let save = async |text| settings.save(&Document::from_json(text).expect("JSON")).await.expect("save");
    save(r#"{"port":1}"#).await;
    let mut changes = other.config_source("api").expect("source").watch().expect("watch");
    let mut current = async || {
        let change = timeout(WAIT_TIMEOUT, changes.next()).await.expect("in time").expect("open");
        change.document.expect("it is stored").to_json()
    };
    assert_eq!(current().await, r#"{"port":1}"#);
    save(r#"{"port":2}"#).await;
    assert_eq!(current().await, r#"{"port":2}"#);
}

/// The proxy renews leases without the user's token, which newer versions of etcd refuse.
#[tokio::test]
async fn calls_that_need_a_lease_are_refused_if_the_proxy_cannot_renew_it_and_others_work() {
    let server = Server::start(ServerOptions::new().auth(Auth::simple(Duration::from_secs(300)))).await;
    let proxy = GrpcProxy::start(&server).await;
    let ours = connect_with(as_user([proxy.endpoint()], server.auth().expect("users"))).await;
    if server.etcd().version.renews_without_token() {
        ours.lock("k", TTL).await.expect("lock").unlock().await.expect("unlock");
        return;
    }
    let refused = [
        ours.lock("k", TTL).await.expect_err("lock"),
        ours.campaign("e", "a", TTL).await.expect_err("campaign"),
        ours.register(Descriptor::new("api", "1", "h:1"), TTL).await.expect_err("register"),
        ours.lease(TTL).await.expect_err("lease"),
    ];
    for error in refused {
        assert_eq!((error.kind(), error.is_retryable()), (ErrorKind::Unsupported, false), "{error}");
        assert!(error.to_string().contains("gRPC proxy"), "{error}");
    }
    ours.kv().put(ours.key(["a"]), "v").await.expect("put");
    assert!(ours.discover("api").await.expect("discover").instances.is_empty());
    let direct = client_of_user(&server).await;
    direct.lock("k", TTL).await.expect("lock").unlock().await.expect("unlock");
}

/// The proxy answers pings itself, and must not get a progress request.
#[tokio::test]
async fn a_watch_reports_that_the_etcd_behind_the_proxy_is_frozen() {
    let server = Server::plain().await;
    let proxy = GrpcProxy::start(&server).await;
    let ours = client([proxy.endpoint()]).await;
    let mut watch = ours.kv().watch("/idle").expect("watch");
    while watch.next().await.expect("open") != WatchUpdate::Connected(true) {}
    server.freeze();
    let update = timeout(2 * WAIT_TIMEOUT, watch.next()).await.expect("reported").expect("open");
    assert_eq!(update, WatchUpdate::Connected(false));
    let age = ours.status().watches[0].age_seconds;
    assert!(age >= Some(10.0), "{age:?}: it counts from the last sign of life");
}

/// The proxy of etcd 3.4 allows a ping every 5 minutes, and ends the connection at the fourth early one.
#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn a_lock_and_an_idle_watch_stay_undisturbed_behind_a_proxy_that_allows_few_pings() {
    let server = Server::plain().await;
    let proxy = GrpcProxy::start_with(&server, ["--grpc-keepalive-min-time=5m"]).await;
    let log = Log::capture("gocore_etcd_core=warn");
    let config = ClientConfig::new([proxy.endpoint()]).keep_alive(Duration::from_secs(5), Duration::from_secs(3));
    let ours = connect_with(config).await;
    let lock = ours.lock("k", Duration::from_secs(12)).await.expect("lock");
    let mut watch = ours.kv().watch("/idle").expect("watch");
    while watch.next().await.expect("open") != WatchUpdate::Connected(true) {}
    let reported = timeout(Duration::from_secs(28), watch.next()).await;
    assert!(reported.is_err(), "{reported:?}");
    assert!(lock.is_held());
    // "suspect" is the health state of an endpoint after a failure.
    assert!(!log.text().contains("suspect"), "{}", log.text());
}

#[tokio::test]
async fn the_status_is_that_of_the_member_behind_the_proxy() {
    let server = Server::plain().await;
    let proxy = GrpcProxy::start(&server).await;
    let all = client([proxy.endpoint()]).await.cluster().status().await.expect("status");
    let found: Vec<_> = all.iter().map(|it| (it.error.as_deref(), it.version.clone(), it.is_leader)).collect();
    assert_eq!(found, [(None, server.etcd().version.to_string(), true)]);
}

#[tokio::test]
async fn rounds_of_renewals_through_the_proxy_keep_their_connection() {
    let server = Server::plain().await;
    let proxy = GrpcProxy::start(&server).await;
    let client = client([proxy.endpoint()]).await;
    let _view = client.kv().view("/shows-the-proxy").expect("view");
    let log = Log::capture("gocore_etcd_core=debug");
    let _instance =
        client.register(Descriptor::new("api", "1", "a:1"), Duration::from_secs(3)).await.expect("register");
    let has_renewed = async || (server.metrics().await.messages_received_on("LeaseKeepAlive") >= 4).then_some(());
    eventually(3 * WAIT_TIMEOUT, "several rounds", has_renewed).await;
    // The next stream after a failed one gets a new connection.
    assert_eq!(log.lines(&["failed at its end"]), [""; 0]);
}

/// The proxy answers twice a second, however many renewals it has. No watch shows the client that it is a proxy. The
/// simulation's scenario `proxy` checks that this is quick enough for a short TTL.
#[tokio::test]
async fn many_leases_stay_alive() {
    const TTL: Duration = Duration::from_secs(30);
    const LEASES: u64 = 400;
    let server = Server::plain().await;
    let proxy = GrpcProxy::start(&server).await;
    let client = client([proxy.endpoint()]).await;
    let leases = try_join_all((0..LEASES).map(|_| client.lease(TTL))).await.expect("lease");
    let renewals = async || server.metrics().await.messages_received_on("LeaseKeepAlive");
    eventually(2 * TTL, "all are renewed", async || (renewals().await >= LEASES).then_some(())).await;
    assert_eq!(leases.iter().filter(|lease| !lease.is_alive()).count(), 0);
    assert_eq!(server.metrics().await.requests_of("LeaseTimeToLive"), 0, "only locks are confirmed");
}

/// Says that each lease has less than a second left, as etcd does if the proxy answers renewals with old responses.
#[derive(Clone)]
struct NoTimeLeft;

impl Interceptor for NoTimeLeft {
    fn on_request(&self, method: &str, _: &Bytes) -> Action {
        if method == "LeaseTimeToLive" { Action::Respond(Bytes::from_static(&[0; 5])) } else { Action::Forward }
    }
}

#[tokio::test]
async fn a_lock_lasts_only_as_long_as_etcd_confirms_and_a_registration_asks_for_nothing() {
    const TTL: Duration = Duration::from_secs(5);
    repeat_if_stalled(async |stalls| {
        let server = Server::plain().await;
        let proxy = GrpcProxy::start(&server).await;
        stalls.watch(&server);
        let registering = client([proxy.endpoint()]).await;
        let _instance = registering.register(Descriptor::new("api", "1", "a:1"), TTL).await.expect("register");
        let misled = client([relay::start(proxy.address(), NoTimeLeft).await.to_string()]).await;
        let unconfirmed = misled.lock("unconfirmed", TTL).await.expect("lock");
        eventually(2 * TTL, "the lock is lost", async || (!unconfirmed.is_held()).then_some(())).await;
        assert_eq!(server.metrics().await.requests_of("LeaseTimeToLive"), 0);

        let confirmed = registering.lock("confirmed", TTL).await.expect("lock");
        let has_asked = async || (server.metrics().await.requests_of("LeaseTimeToLive") >= 5).then_some(());
        eventually(4 * TTL, "it is renewed for longer than its TTL", has_asked).await;
        assert!(confirmed.is_held());
    })
    .await;
}
