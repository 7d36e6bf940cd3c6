//! Through etcd's gRPC proxy, each kind of watch has the changes of etcd's own history. The proxy skips changes of a
//! watch that catches up on more than 1,000 revisions, if it can merge it with another one.

use gocore_etcd_core::WatchOptions;
use gocore_etcd_tests::fixtures::as_user;
use gocore_etcd_tests::{Auth, GrpcProxy, ServerOptions};

use super::*;

/// etcd sends these in three responses. With two changes each, they fit into the buffer of a watch (4,096), so nothing
/// is coalesced, however late the test takes them.
const REVISIONS: usize = 2040;
const LEADER: &str = "/go-core/elections/e/1";

/// Each revision changes a plain key, a service, a leader and a configuration. The key `/w0` is the end of the range
/// `/w/`, and no watch of that range may report it.
async fn write(client: &Client, numbers: std::ops::RangeInclusive<usize>) -> i64 {
    let mut last = 0;
    for n in numbers {
        let instance = format!(r#"{{"id":"1","name":"a","address":"h:{n}"}}"#);
        let changes = [
            Op::put(format!("/w/{n:04}"), ""),
            if n % 2 == 0 { Op::put("/w/even", "") } else { Op::delete(format!("/w/{:04}", n - 1)) },
            Op::put("/w0", ""),
            Op::put("/go-core/services/a/1", instance),
            Op::put(LEADER, n.to_string()),
            Op::put("/go-core/config/app/number", n.to_string()),
        ];
        last = client.kv().commit(changes.into_iter().fold(Txn::new(), Txn::then)).await.expect("commit").revision;
    }
    last
}

/// The revision and key of each change from `first` to `last`, as a plain client gets them from the server itself.
async fn history(server: &Server, key: &str, end: &str, first: i64, last: i64) -> Vec<(i64, Vec<u8>)> {
    let options = etcd_client::WatchOptions::new().with_range(end).with_start_revision(first);
    let mut stream = server.client().await.watch(key, Some(options)).await.expect("a plain watch");
    let mut changes: Vec<(i64, Vec<u8>)> = Vec::new();
    while changes.last().is_none_or(|(revision, _)| *revision < last) {
        let message = timeout(WAIT_TIMEOUT, stream.message()).await.expect("in time").expect("readable").expect("open");
        let kvs = message.events().iter().filter_map(etcd_client::Event::kv);
        changes.extend(kvs.map(|kv| (kv.mod_revision(), kv.key().to_vec())));
    }
    changes.retain(|(revision, _)| *revision <= last);
    changes
}

async fn assert_reports(watch: &mut KvWatch, history: &[(i64, Vec<u8>)]) {
    for expected in history.chunk_by(|first, second| first.0 == second.0) {
        let update = next(watch).await;
        let WatchUpdate::Changes { revision, changes, .. } = update else { panic!("{update:?}") };
        let key_of = |change| match change {
            Change::Put(kv) => (revision, kv.key),
            Change::Delete { key, .. } => (revision, key),
            _ => unreachable!(),
        };
        assert_eq!(changes.into_iter().map(key_of).collect::<Vec<_>>(), expected);
    }
}

/// Starts a watch that stays up to date.
async fn keep_watching(client: &Client, range: Range) {
    let mut watch = client.kv().watch(range).expect("watch");
    while watch.next().await.expect("open") != WatchUpdate::Connected(true) {}
    tokio::spawn(async move { while watch.next().await.is_ok() {} });
}

#[tokio::test]
async fn every_kind_of_watch_has_every_change_after_an_outage_a_pause_and_in_a_replay() {
    let server = Server::plain().await;
    let grpc_proxy = GrpcProxy::start(&server).await;
    let link = Proxy::start(grpc_proxy.address());
    let (writing, other) = (client_of(&server).await, client([grpc_proxy.endpoint()]).await);
    let cut_off = client([link.endpoint()]).await;
    // A range without an end cannot be extended.
    let ranges = [("/w/", "/w0"), ("/w0", ""), ("/w0", "\0")];
    let range = |(key, end): (&str, &str)| if end.is_empty() { Range::key(key) } else { Range::between(key, end) };
    for watched in ranges
        .map(range)
        .into_iter()
        .chain([["services", "a"], ["elections", "e"], ["config", "app"]].map(|it| other.below(it)))
    {
        keep_watching(&other, watched).await;
    }
    let first = write(&writing, 0..=0).await + 1;
    let from_first = |client: &Client, watched, lossless| {
        let options = WatchOptions::new().start_revision(first).lossless(lossless);
        client.kv().watch_with(range(watched), options).expect("watch")
    };
    let mut paused = from_first(&other, ranges[0], true);
    let mut interrupted = ranges.map(|watched| from_first(&cut_off, watched, false));
    for watch in &mut interrupted {
        assert_eq!(watch.next().await.expect("open"), WatchUpdate::Connected(true));
    }
    let (view, instances) =
        (cut_off.kv().view(range(ranges[0])).expect("view"), cut_off.service_view("a").expect("view"));
    let (mut service, mut leaders) =
        (cut_off.watch_service_lossless("a").expect("watch"), cut_off.observe("e").expect("observe"));
    let mut settings = cut_off.config_source("app").expect("source").watch().expect("watch");
    tokio::try_join!(service.next(), leaders.next(), settings.next()).expect("their first states");
    let are_current = async || cut_off.status().watches.iter().all(|watch| watch.state == "current").then_some(());
    eventually(WAIT_TIMEOUT, "all are connected", are_current).await;

    link.reset_and_refuse_connections();
    let last = write(&writing, 1..=REVISIONS).await;
    link.end_fault();
    let reports_history = async |watch: &mut KvWatch, (key, end)| {
        assert_reports(watch, &history(&server, key, end, first, last).await).await;
    };
    let watches = join_all(interrupted.iter_mut().zip(ranges).map(|(watch, watched)| reports_history(watch, watched)));
    let service = async {
        for n in 1..=REVISIONS {
            assert_eq!(service.next().await.expect("an event").info.address, format!("h:{n}"));
        }
    };
    let leaders =
        async { while leaders.next().await.expect("open").expect("a leader").identity != REVISIONS.to_string() {} };
    let newest = format!(r#"{{"number":{REVISIONS}}}"#);
    let settings =
        async { while settings.next().await.expect("open").document.expect("stored").to_json() != newest {} };
    timeout(3 * WAIT_TIMEOUT, async { tokio::join!(watches, service, leaders, settings) }).await.expect("all catch up");
    let stored = writing.kv().list(range(ranges[0])).await.expect("list").kvs;
    let have_caught_up = async || {
        let has_instance = instances.pick().is_some_and(|instance| instance.address == format!("h:{REVISIONS}"));
        (has_instance && view.list().is_ok_and(|listing| listing.kvs == stored)).then_some(())
    };
    eventually(WAIT_TIMEOUT, "the views equal etcd", have_caught_up).await;

    // The paused watch stops after 2,049 revisions, so it must miss more.
    let later = write(&writing, REVISIONS + 1..=2 * REVISIONS).await;
    assert_reports(&mut paused, &history(&server, "/w/", "/w0", first, later).await).await;
    for watched in ranges {
        reports_history(&mut from_first(&other, watched, true), watched).await;
    }
}

/// An extended range exceeds what the user may read.
#[tokio::test]
async fn a_user_can_watch_the_whole_range_of_its_permission() {
    let server = Server::start(ServerOptions::new().auth(Auth::simple(Duration::from_secs(300)))).await;
    server.grant_permission(Permission::read("/w/").with_prefix()).await;
    server.grant_permission(Permission::read("/one")).await;
    let grpc_proxy = GrpcProxy::start(&server).await;
    let client =
        Client::connect(as_user([grpc_proxy.endpoint()], server.auth().expect("users"))).await.expect("connect");
    assert_not_merged(&server, &client, Range::prefix("/w/"), b"/w/\xff\xff\xff").await;

    // A single key has no smaller range.
    let lossless = WatchOptions::new().lossless(true).start_revision(1);
    let error = client.kv().watch_with(Range::key("/one"), lossless).expect("watch").next().await.expect_err("it ends");
    assert!(error.compact_revision().is_some() && error.to_string().contains("gRPC proxy may skip"), "{error}");
    let mut watch = client.kv().watch_from_now(Range::key("/one"), WatchOptions::new()).await.expect("watch");
    server.client().await.put("/one", "", None).await.expect("put");
    let update = next(&mut watch).await;
    assert!(matches!(update, WatchUpdate::Changes { .. }), "{update:?}");
}

/// The proxy has one watch at etcd for all that it has merged.
async fn assert_not_merged(server: &Server, client: &Client, range: Range, last_key: &[u8]) {
    let watchers = async || server.metrics().await.watchers();
    let mut watches = Vec::new();
    for _ in 0..5 {
        watches
            .push(client.kv().watch_from_now(range.clone(), WatchOptions::new().lossless(true)).await.expect("watch"));
    }
    for _ in 0..3 {
        server.client().await.put(last_key, "", None).await.expect("put");
        for watch in &mut watches {
            assert!(matches!(next(watch).await, WatchUpdate::Changes { .. }));
        }
    }
    assert!(watchers().await >= 5, "{}", watchers().await);
}

#[tokio::test]
async fn watches_of_a_whole_namespace_are_not_merged() {
    let server = Server::plain().await;
    let grpc_proxy = GrpcProxy::start_with(&server, ["--namespace=shop"]).await;
    assert_not_merged(&server, &client([grpc_proxy.endpoint()]).await, Range::prefix(""), b"shop\xff\xff\xff").await;
}

/// The proxy keeps the stream open, and waits for the restored store to reach the old revision.
#[tokio::test]
async fn a_restore_behind_the_proxy_causes_a_snapshot() {
    let mut server = Server::plain().await;
    let backup = server.back_up();
    server.restart().await;
    let grpc_proxy = GrpcProxy::start(&server).await;
    let client = client([grpc_proxy.endpoint()]).await;
    let (mut watch, mut replica) = (client.kv().watch(Range::prefix("/w/")).expect("watch"), Replica::default());
    replica.update(next(&mut watch).await);
    write(&client, 0..=10).await;
    replica.apply_until_key_exists(&mut watch, "/w/0010").await;
    server.restore(backup);
    server.restart().await;
    let update = timeout(3 * WAIT_TIMEOUT, async {
        loop {
            if let WatchUpdate::Snapshot { kvs, .. } = watch.next().await.expect("open") {
                return kvs;
            }
        }
    });
    assert_eq!(update.await.expect("in time"), []);
}
