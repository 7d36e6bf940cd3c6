//! A denial of access ends with the first permitted read, although no key changes.

use std::fs;
use std::path::Path;
use std::time::Duration;

use gocore_etcd_core::config::Manager;
use gocore_etcd_core::{Client, Descriptor, ErrorKind, Range, WatchUpdate};
use gocore_etcd_tests::fixtures::{SHORT_WAIT, as_user, client_of_user};
use gocore_etcd_tests::{Auth, Proxy, Server, ServerOptions, eventually};
use tempfile::TempDir;
use tokio::time::timeout;

use crate::fixtures::{HandlerCalls, Settings, WAIT_TIMEOUT, manager, settings};

const PORT: &str = "/go-core/config/app/server.port";

/// A running program with a cache, and the operator of its etcd.
struct Setup {
    client: Client,
    cache: TempDir,
    auth: Auth,
    proxy: Proxy,
    operator: etcd_client::Client,
    server: Server,
}

impl Setup {
    async fn start() -> Self {
        let auth = Auth::simple(Duration::from_secs(300));
        let server = Server::start(ServerOptions::new().auth(auth.clone())).await;
        let (proxy, cache) = (Proxy::start(server.address()), tempfile::tempdir().expect("a directory"));
        let config = as_user([proxy.endpoint()], &auth).cache_dir(cache.path());
        let client = Client::connect(config).await.expect("connect");
        Self { client, cache, auth, proxy, operator: server.client().await, server }
    }

    /// A manager that watches, once its configuration with the port 81 is in the cache.
    async fn watching_manager(&self) -> Manager<Settings> {
        self.put(PORT, "81").await;
        let manager = manager(settings("a", 80)).source(self.client.config_source("app").expect("a source"));
        manager.start_watch().await.expect("watch");
        self.until_files(1).await;
        manager
    }

    async fn put(&self, key: &str, value: &str) {
        self.operator.kv_client().put(key, value, None).await.expect("put");
    }

    /// etcd checks the permission of a watch only when it connects.
    async fn revoke_role(&self) {
        let user = self.auth.user.as_str();
        self.operator.auth_client().user_revoke_role(user, user).await.expect("revoked");
        self.proxy.drop_connections();
    }

    async fn grant_role(&self) {
        let user = self.auth.user.as_str();
        self.operator.auth_client().user_grant_role(user, user).await.expect("granted");
    }

    async fn until_files(&self, count: usize) {
        let what = format!("the cache has {count} files");
        eventually(WAIT_TIMEOUT, &what, async || (files(self.cache.path()) == count).then_some(())).await;
    }

    fn counts_config_as_missing(&self) -> bool {
        !self.client.metrics().contains("missing{kind=\"config\"} 0")
    }
}

fn files(cache: &Path) -> usize {
    let paths = fs::read_dir(cache).expect("a directory").map(|entry| entry.expect("an entry").path());
    paths.filter(|path| path.extension().is_some_and(|extension| extension == "cache")).count()
}

async fn until_error(manager: &Manager<Settings>, kind: Option<ErrorKind>) {
    let has_it = async || (manager.last_error().map(|error| error.kind()) == kind).then_some(());
    eventually(WAIT_TIMEOUT, &format!("the last error is {kind:?}"), has_it).await;
}

#[tokio::test]
async fn each_denial_deletes_the_file_of_a_manager_and_ends_without_a_change() {
    let setup = Setup::start().await;
    let manager = setup.watching_manager().await;
    let calls = HandlerCalls::of(&manager);
    for _ in 0..2 {
        setup.revoke_role().await;
        assert!(calls.next().await.contains("permission denied"));
        assert!(setup.counts_config_as_missing());
        setup.until_files(0).await;
        setup.grant_role().await;
        until_error(&manager, None).await;
        assert!(!setup.counts_config_as_missing());
        setup.until_files(1).await;
    }
    setup.put(PORT, "82").await;
    assert_eq!(calls.next().await, "81 -> 82", "no handler has run for the same configuration");
}

#[tokio::test]
async fn files_return_after_a_call_was_denied_while_their_watches_stayed_connected() {
    let setup = Setup::start().await;
    let manager = setup.watching_manager().await;
    let calls = HandlerCalls::of(&manager);
    let view = setup.client.service_view("api").expect("a view");
    let _instance =
        setup.client.register(Descriptor::new("api", "1", "a:1"), 60 * WAIT_TIMEOUT).await.expect("register");
    view.wait_synced(1).await.expect("synced");
    setup.put(PORT, "82").await;
    assert_eq!(calls.next().await, "81 -> 82");
    setup.until_files(2).await;

    let user = setup.auth.user.as_str();
    setup.operator.auth_client().user_revoke_role(user, user).await.expect("revoked");
    setup.client.config_source("app").expect("a source").load().await.expect_err("denied");
    setup.client.discover("api").await.expect_err("denied");
    setup.until_files(0).await;
    setup.grant_role().await;
    setup.until_files(2).await;
}

#[tokio::test]
async fn a_manager_forgets_a_refused_password_once_it_has_the_new_one() {
    let setup = Setup::start().await;
    let manager = setup.watching_manager().await;
    setup.operator.auth_client().user_change_password(setup.auth.user.as_str(), "new").await.expect("changed");
    setup.proxy.drop_connections();
    until_error(&manager, Some(ErrorKind::Unauthenticated)).await;
    setup.client.set_password("new").expect("it has a user");
    until_error(&manager, None).await;
}

#[tokio::test]
async fn after_a_denial_a_bad_configuration_is_the_error_again_and_the_last_good_one_is_cached() {
    for refused_or_unreadable in ["0", "["] {
        let setup = Setup::start().await;
        let manager = setup.watching_manager().await;
        setup.put(PORT, refused_or_unreadable).await;
        until_error(&manager, Some(ErrorKind::Malformed)).await;
        setup.revoke_role().await;
        until_error(&manager, Some(ErrorKind::PermissionDenied)).await;
        setup.until_files(0).await;
        setup.grant_role().await;
        until_error(&manager, Some(ErrorKind::Malformed)).await;
        setup.until_files(1).await;

        setup.proxy.reset_and_refuse_connections();
        let config = as_user([setup.proxy.endpoint()], &setup.auth).cache_dir(setup.cache.path()).lazy(true);
        let source = Client::connect(config).await.expect("lazy").config_source("app").expect("a source");
        let restarted = crate::fixtures::manager(settings("a", 80)).source(source);
        assert_eq!(restarted.read().await.expect("from the cache").server.port, 81);
    }
}

#[tokio::test]
async fn views_forget_a_denial_and_report_no_change_for_the_same_content() {
    let setup = Setup::start().await;
    let other = client_of_user(&setup.server).await;
    let instance = Descriptor::new("api", "1", "10.0.0.5:80");
    let _registration = other.register(instance, Duration::from_secs(300)).await.expect("register");
    let keys = setup.client.kv().view(Range::prefix("/go-core/services/")).expect("a view");
    let service = setup.client.service_view("api").expect("a view");
    let (mut key_changes, mut service_changes) = (keys.changes(), service.changes());
    key_changes.next().await.and(service_changes.next().await).expect("loaded");
    setup.until_files(1).await;

    setup.revoke_role().await;
    let denied = async { (keys.wait_synced(2).await, service.wait_synced(2).await) };
    let (of_keys, of_service) = timeout(WAIT_TIMEOUT, denied).await.expect("both are denied");
    for denied in [of_keys, of_service] {
        assert_eq!(denied.expect_err("denied").kind(), ErrorKind::PermissionDenied);
    }
    setup.until_files(0).await;
    setup.grant_role().await;
    let are_current = async || (keys.age().is_zero() && service.age().is_zero()).then_some(());
    eventually(WAIT_TIMEOUT, "the views are current", are_current).await;
    timeout(SHORT_WAIT, keys.wait_synced(2)).await.expect_err("it waits for a second key");
    timeout(SHORT_WAIT, service.wait_synced(2)).await.expect_err("it waits for a second instance");
    timeout(SHORT_WAIT, key_changes.next()).await.expect_err("no key has changed");
    timeout(SHORT_WAIT, service_changes.next()).await.expect_err("no instance has changed");
    setup.until_files(1).await;
}

#[tokio::test]
async fn a_watch_of_keys_keeps_its_position_through_a_denial() {
    let setup = Setup::start().await;
    let mut watch = setup.client.kv().watch(Range::key(PORT)).expect("a watch");
    let mut next = async || loop {
        match timeout(WAIT_TIMEOUT, watch.next()).await.expect("an update") {
            Ok(WatchUpdate::Connected(_)) => {}
            update => break update,
        }
    };
    assert!(matches!(next().await, Ok(WatchUpdate::Snapshot { .. })));
    setup.revoke_role().await;
    assert_eq!(next().await.expect_err("denied").kind(), ErrorKind::PermissionDenied);
    setup.put(PORT, "1").await;
    setup.put(PORT, "2").await;
    setup.grant_role().await;
    for _ in 0..2 {
        assert!(matches!(next().await, Ok(WatchUpdate::Changes { .. })));
    }
}
