//! Watches with authentication: tokens that expire while the stream is open, and users that are deleted.

use gocore_etcd_tests::fixtures::as_user;
use gocore_etcd_tests::{Auth, Etcd, ServerOptions, skip_or_fail_in_ci};

use super::*;

/// The TTL of a token, and the time without requests after which it has expired. etcd checks once a second.
const TOKEN_TTL: Duration = Duration::from_secs(2);
const TOKEN_EXPIRY_WAIT: Duration = Duration::from_secs(4);

/// Before 3.5.6, etcd reports a stale token as a missing permission (etcd #14547), and an open stream keeps its token.
#[tokio::test]
async fn on_an_old_server_a_watch_starts_also_on_a_stream_that_has_outlived_its_token() {
    let etcd = match Etcd::old() {
        Ok(etcd) => etcd,
        Err(why) => return skip_or_fail_in_ci("watches on an old server with authentication", &why),
    };
    let auth = Auth::simple(TOKEN_TTL);
    let server = Server::start(ServerOptions::new().etcd(etcd).auth(auth.clone())).await;
    let client = client_of_user(&server).await;
    let mut first = client.kv().watch("/go-core/first").expect("watch");
    assert!(matches!(next(&mut first).await, WatchUpdate::Snapshot { .. }));
    let watched = async || (server.metrics().await.watchers() >= 1).then_some(());
    eventually(WAIT_TIMEOUT, "the stream is open", watched).await;
    tokio::time::sleep(TOKEN_EXPIRY_WAIT).await;

    let mut second = client.kv().watch("/go-core/second").expect("watch");
    let mut snapshots = 0;
    let reported = loop {
        let putting = async {
            tokio::time::sleep(Duration::from_millis(200)).await;
            client.kv().put("/go-core/second", "").await.expect("put")
        };
        // Put a new change every 200 ms until the watch reports one.
        tokio::select! {
            update = next(&mut second) => match update {
                WatchUpdate::Snapshot { .. } => snapshots += 1,
                WatchUpdate::Changes { revision, .. } => break revision,
                _ => {}
            },
            _ = putting => {}
        }
        assert!(snapshots < 5, "only snapshots arrive, never a change");
    };
    println!("reported {reported} after {snapshots} snapshots");
    let put = client.kv().put("/go-core/first", "").await.expect("put");
    let WatchUpdate::Changes { revision, .. } = next(&mut first).await else { panic!("resumed, not listed again") };
    assert_eq!(revision, put, "the first watch continues");
}

/// Expects that `next` returns Unauthenticated once, and otherwise only updates that `is_ignored` accepts.
async fn assert_reported_once<T: std::fmt::Debug>(
    mut next: impl AsyncFnMut() -> gocore_etcd_core::Result<T>,
    is_ignored: impl Fn(&T) -> bool,
) {
    let reported = loop {
        match timeout(WAIT_TIMEOUT, next()).await.expect("in time") {
            Ok(update) => assert!(is_ignored(&update), "{update:?}"),
            Err(error) => break error,
        }
    };
    assert_eq!(reported.kind(), ErrorKind::Unauthenticated, "{reported}");
    let again = async {
        loop {
            match next().await {
                Ok(update) if is_ignored(&update) => {}
                other => return other,
            }
        }
    };
    let again = timeout(Duration::from_secs(3), again).await;
    assert!(again.is_err(), "reported once: {again:?}");
}

fn is_connection_update(update: &WatchUpdate) -> bool {
    matches!(update, WatchUpdate::Connected(_))
}

#[tokio::test]
async fn a_watch_reports_the_removal_of_its_user_once_and_continues_when_the_user_is_added_again() {
    let auth = Auth::simple(Duration::from_secs(300));
    let server = Server::start(ServerOptions::new().auth(auth.clone())).await;
    let proxy = Proxy::start(server.address());
    let client = Client::connect(as_user([proxy.endpoint()], &auth)).await.expect("connect");
    let mut watch = client.kv().watch(Range::prefix("/go-core/w/")).expect("watch");
    let mut observation = client.observe("k").expect("observe");
    assert!(matches!(next(&mut watch).await, WatchUpdate::Snapshot { .. }));
    assert_eq!(timeout(WAIT_TIMEOUT, observation.next()).await.expect("in time").expect("first"), None);
    let watched = async || (server.metrics().await.watchers() >= 2).then_some(());
    eventually(WAIT_TIMEOUT, "both are watched", watched).await;

    let mut operator = server.client().await.auth_client();
    operator.user_delete(auth.user.as_str()).await.expect("an operator removes the user");
    proxy.drop_connections();
    tokio::join!(
        assert_reported_once(async || watch.next().await, is_connection_update),
        assert_reported_once(async || observation.next().await, |_| false),
    );

    operator.user_add(auth.user.as_str(), auth.password.as_str(), None).await.expect("and adds it again");
    operator.user_grant_role(auth.user.as_str(), auth.user.as_str()).await.expect("with its role");
    let put =
        server.client().await.put("/go-core/w/a", "", None).await.expect("put").header().expect("header").revision();
    let WatchUpdate::Changes { revision, .. } = next(&mut watch).await else { panic!("a change") };
    assert_eq!(revision, put);
    let leadership = client.campaign("k", "me", Duration::from_secs(30)).await.expect("campaign");
    let leader = timeout(WAIT_TIMEOUT, observation.next()).await.expect("in time").expect("the stream continues");
    assert_eq!(leader.map(|leader| leader.token), Some(leadership.token()));
}

#[tokio::test]
async fn a_watch_without_a_user_reports_once_that_authentication_was_enabled() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let client = client([proxy.endpoint()]).await;
    let mut watch = client.kv().watch("/k").expect("watch");
    assert!(matches!(next(&mut watch).await, WatchUpdate::Snapshot { .. }));
    let watched = async || (server.metrics().await.watchers() >= 1).then_some(());
    eventually(WAIT_TIMEOUT, "it is watched", watched).await;
    let mut operator = server.client().await.auth_client();
    operator.user_add("root", "secret", None).await.expect("user");
    operator.user_grant_role("root", "root").await.expect("role");
    operator.auth_enable().await.expect("an operator switches authentication on");
    proxy.drop_connections();
    assert_reported_once(async || watch.next().await, is_connection_update).await;
}
