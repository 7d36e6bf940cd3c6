//! What watching managers report about their configuration, and what a reader concludes from it.

use std::sync::{Mutex, mpsc};
use std::time::{Duration, Instant};

use etcd_client::{DeleteOptions, GetOptions, Permission};
use gocore_etcd_core::config::engine::{ReportWatch, Reports};
use gocore_etcd_core::config::{Document, EtcdSource, Manager};
use gocore_etcd_core::{Client, ClientConfig, ErrorKind, KeyValue, Range};
use gocore_etcd_tests::fixtures::{client_of, client_of_user};
use gocore_etcd_tests::trace::Log;
use gocore_etcd_tests::{Proxy, Server, eventually, repeat_if_stalled};
use settings::report::ReportState::{Applied, Failed, Refused};
use settings::report::{Outcome, Report, ReportState, Rollout};
use tokio::time::timeout;

use crate::fixtures::{HandlerCalls, Settings, WAIT_TIMEOUT, manager, settings};

const PREFIX: &str = "/go-core/.gocore-status/app/";

fn source(client: &Client) -> EtcdSource {
    client.config_source("app").expect("source")
}

fn reporting(client: &Client) -> Manager<Settings> {
    manager(settings("default", 1)).source(source(client)).report(true)
}

async fn watching(manager: Manager<Settings>) -> Manager<Settings> {
    manager.start_watch().await.expect("start_watch");
    manager
}

async fn save_yaml(source: &EtcdSource, yaml: &str) -> i64 {
    source.save(&Document::from_yaml(yaml).expect("YAML")).await.expect("save")
}

async fn save_port(source: &EtcdSource, port: u16) -> i64 {
    save_yaml(source, &format!("server: {{port: {port}}}")).await
}

/// Deletes the keys with a prefix, and returns the revision.
async fn delete(server: &Server, prefix: &str) -> i64 {
    let deleted = server.client().await.delete(prefix, Some(DeleteOptions::new().with_prefix())).await;
    deleted.expect("delete").header().expect("a header").revision()
}

/// A server with the port 80 in its configuration.
async fn setup() -> (Server, Client, EtcdSource) {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let source = source(&client);
    save_port(&source, 80).await;
    (server, client, source)
}

/// Waits until there are `count` reports, and all have seen `revision` and have this state.
async fn reports(source: &EtcdSource, count: usize, revision: i64, state: ReportState) -> Vec<Report> {
    eventually(WAIT_TIMEOUT, &format!("{count} reports are {state:?} at {revision}"), async || {
        let reports = Reports(source).list().await.ok()?;
        let all_match = reports.iter().all(|report| report.revision >= revision && report.state == state);
        (reports.len() == count && all_match).then_some(reports)
    })
    .await
}

async fn report(source: &EtcdSource, revision: i64, state: ReportState) -> Report {
    reports(source, 1, revision, state).await.remove(0)
}

async fn keys(client: &Client) -> Vec<KeyValue> {
    client.kv().list(Range::prefix(PREFIX)).await.expect("list").kvs
}

async fn next(watch: &mut ReportWatch) -> Vec<Report> {
    timeout(WAIT_TIMEOUT, watch.next()).await.expect("the reports change").expect("reports")
}

/// Makes a save, and follows it until no instance is pending.
async fn outcomes_of(source: &EtcdSource, save: impl Future<Output = i64>) -> Vec<Outcome> {
    let mut watch = Reports(source).watch().expect("watch");
    let at_save = next(&mut watch).await;
    let mut rollout = Rollout::new(Reports(source).target(save.await).await.expect("target"), at_save);
    while !rollout.is_settled() {
        rollout.update(next(&mut watch).await);
    }
    let mut outcomes: Vec<_> = rollout.instances().map(|(_, outcome)| outcome).collect();
    outcomes.sort_by_key(|outcome| format!("{outcome:?}"));
    outcomes
}

#[tokio::test]
async fn a_report_says_who_has_applied_refused_or_failed_which_document() {
    let (_server, client, source) = setup().await;
    let _silent = watching(manager(settings("default", 1)).source(source.clone())).await;
    let manager = reporting(&client);
    manager.on_change(|_, new| assert_ne!(new.server.port, 13, "an unlucky port"));
    let _manager = watching(manager).await;
    let first = report(&source, 0, Applied).await;
    assert_eq!(first.digest, Reports(&source).target(0).await.expect("target").digest);
    assert_eq!(first.pid, std::process::id());
    assert!(first.program.starts_with("config_manager") && !first.host.is_empty() && first.since.is_some());

    let refused = report(&source, save_port(&source, 0).await, Refused).await;
    assert_eq!((refused.id, refused.refused), (first.id, vec!["server.port".to_owned()]));
    let restored = report(&source, save_port(&source, 80).await, Applied).await;
    assert_eq!((restored.digest, restored.refused.len()), (first.digest, 0));
    assert_eq!(report(&source, save_port(&source, 13).await, Failed).await.reason, "");
    report(&source, save_port(&source, 81).await, Applied).await;
    let wrong_type = save_yaml(&source, "{max_connections: many, server: {port: 82}}").await;
    assert_eq!(report(&source, wrong_type, Refused).await.refused, ["max_connections"]);
}

#[tokio::test]
async fn the_error_of_a_getter_blames_only_its_path() {
    let (_server, client, source) = setup().await;
    let with_getter = reporting(&client).validate(|settings: &Settings| match settings.server.port {
        81 => settings::lookup::typed_at::<bool>(&Document::from_serialize(settings)?, "server.port").map(drop),
        _ => Ok(()),
    });
    let _manager = watching(with_getter).await;
    let revision = save_yaml(&source, "{host: other, server: {port: 81}}").await;
    assert_eq!(report(&source, revision, Refused).await.refused, ["server.port"]);
}

#[tokio::test]
async fn a_value_that_is_not_yaml_is_refused_for_as_long_as_it_is_stored() {
    let (server, client, source) = setup().await;
    let _manager = watching(reporting(&client)).await;
    let mut etcd = server.client().await;
    let mut put = async |path: &str, value: &str| {
        let put = etcd.put(format!("/go-core/config/app/{path}"), value, None).await.expect("put");
        put.header().expect("a header").revision()
    };
    assert_eq!(report(&source, put("host", "[open").await, Refused).await.refused, ["host"]);
    assert_eq!(outcomes_of(&source, put("server.port", "81")).await, [Outcome::Refused]);
    assert_eq!(outcomes_of(&source, put("host", "closed")).await, [Outcome::Applied]);
}

#[tokio::test]
async fn a_report_has_no_values_and_the_validator_s_text_only_on_request() {
    let (_server, client, source) = setup().await;
    let quoting = || {
        reporting(&client).validate(|settings: &Settings| match settings.host.starts_with("hunter") {
            true => Err(format!("{}: is too weak", settings.host)),
            false => Ok(()),
        })
    };
    let discreet = watching(quoting()).await;
    let revision = save_yaml(&source, "{host: hunter2, server: {port: 80}}").await;
    assert_eq!(report(&source, revision, Refused).await.refused, ["host"], "the paths that have changed");
    let stored = String::from_utf8(keys(&client).await.remove(0).value).expect("UTF-8");
    assert!(!stored.contains("hunter") && !stored.contains("weak"), "{stored}");
    drop(discreet);

    save_port(&source, 80).await;
    let _telling = watching(quoting().report_reasons(true)).await;
    let revision = save_yaml(&source, "host: hunter3").await;
    assert_eq!(report(&source, revision, Refused).await.reason, "hunter3: is too weak");
}

#[tokio::test]
async fn each_source_has_a_report_with_the_paths_that_higher_layers_hide() {
    let (server, client, base) = setup().await;
    let overlay = client.config_source("canary").expect("source");
    save_yaml(&base, "{host: a, max_connections: 5, server: {port: 80}}").await;
    let overrides = Document::from_yaml("maxConnections: 7").expect("YAML");
    let _manager = watching(reporting(&client).overlay(overlay.clone()).overrides(overrides)).await;
    assert_eq!(report(&base, 0, Applied).await.hidden, ["max_connections"]);
    assert_eq!(report(&overlay, 0, Applied).await.hidden, [""; 0]);

    assert_eq!(
        outcomes_of(&overlay, save_yaml(&overlay, "{max-connections: 6, server: {port: 81}}")).await,
        [Outcome::Applied]
    );
    assert_eq!(report(&overlay, 0, Applied).await.hidden, ["max-connections"]);
    eventually(WAIT_TIMEOUT, "the port is hidden", async || {
        (report(&base, 0, Applied).await.hidden == ["max_connections", "server.port"]).then_some(())
    })
    .await;
    // It changes nothing for this instance.
    assert_eq!(outcomes_of(&base, save_port(&base, 0)).await, [Outcome::Applied]);
    let delete = Box::pin(delete(&server, "/go-core/config/canary/"));
    assert_eq!(outcomes_of(&overlay, delete).await, [Outcome::Refused]);
    report(&base, 0, Refused).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_change_is_not_applied_before_its_handlers_have_returned() {
    let (server, _client, source) = setup().await;
    let client = client_of(&server).await;
    let manager = watching(reporting(&client)).await;
    report(&source, 0, Applied).await;
    let (proceed, waiting) = mpsc::channel::<()>();
    let waiting = Mutex::new(waiting);
    manager.on_change(move |_, _| {
        tokio::task::block_in_place(|| waiting.lock().expect("not poisoned").recv().unwrap_or_default());
        panic!("too late");
    });
    let revision = save_port(&source, 81).await;
    eventually(WAIT_TIMEOUT, "active", async || (manager.get().server.port == 81).then_some(())).await;
    // A read makes the manager look at its state again.
    manager.read().await.expect("read");
    client.kv().put("/after", "the report, if there were one").await.expect("put");
    drop(proceed);
    report(&source, revision, Failed).await;
    assert_eq!(keys(&client).await[0].version, 2);
}

#[tokio::test]
async fn the_deletion_of_a_base_is_refused_if_its_values_stay_active() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let source = source(&client);
    let _manager = watching(reporting(&client).save_defaults(false)).await;
    for (port, outcome) in [(0, Outcome::Applied), (80, Outcome::Refused)] {
        report(&source, save_port(&source, port).await, if port == 0 { Refused } else { Applied }).await;
        assert_eq!(outcomes_of(&source, Box::pin(delete(&server, "/go-core/config/app/"))).await, [outcome]);
    }
}

#[tokio::test]
async fn two_managers_of_one_process_decide_on_their_own() {
    let (_server, client, source) = setup().await;
    let picky =
        reporting(&client).validate(|it: &Settings| if it.server.port > 1000 { Err("too high") } else { Ok(()) });
    let (picky, _other) = (watching(picky).await, watching(reporting(&client)).await);
    reports(&source, 2, 0, Applied).await;
    assert_eq!(outcomes_of(&source, save_port(&source, 8080)).await, [Outcome::Applied, Outcome::Refused]);
    assert_eq!(outcomes_of(&source, save_port(&source, 8080)).await, [Outcome::Applied, Outcome::Refused]);
    assert_eq!(outcomes_of(&source, save_port(&source, 80)).await, [Outcome::Applied; 2]);
    let stop_and_save = async {
        picky.stop_watch();
        save_port(&source, 81).await
    };
    assert_eq!(outcomes_of(&source, stop_and_save).await, [Outcome::Applied, Outcome::Ended]);
}

#[tokio::test]
async fn a_manager_reports_its_own_writes() {
    let (_server, client, source) = setup().await;
    let manager = watching(reporting(&client)).await;
    report(&source, save_port(&source, 0).await, Refused).await;
    manager.set("server.port", 81).await.expect("set");
    manager.update(|old| settings("other", old.server.port)).await.expect("update");
    let target = Reports(&source).target(0).await.expect("target");
    assert_eq!(report(&source, target.revision, Applied).await.digest, target.digest);
}

#[tokio::test]
async fn a_report_from_before_a_rollback_does_not_count_for_it() {
    let (server, _client, source) = setup().await;
    let proxy = Proxy::start(server.address());
    let client = Client::connect(ClientConfig::new([proxy.endpoint()])).await.expect("connect");
    let _manager = watching(reporting(&client)).await;
    let before = report(&source, 0, Applied).await;
    let other = "/go-core/config/app/host";
    let kv = client_of(&server).await.kv();
    // A change that arrives shows that the watch has started.
    let before_too =
        report(&source, kv.put("/go-core/config/app/server.port", "80").await.expect("put"), Applied).await;
    assert_eq!(before.digest, before_too.digest);

    proxy.hold_responses();
    kv.put(other, "bad").await.expect("put");
    let target = Reports(&source).target(delete(&server, other).await).await.expect("target");
    assert_eq!((&target.digest, target.outcome(&before_too)), (&before.digest, Outcome::Pending));
    proxy.end_fault();
    assert_eq!(target.outcome(&report(&source, target.revision, Applied).await), Outcome::Applied);
}

#[tokio::test]
async fn a_refusal_at_the_start_leaves_a_report_that_expires() {
    let (server, reader, source) = setup().await;
    let revision = save_port(&source, 0).await;
    let client = client_of(&server).await;
    assert_eq!(reporting(&client).start_watch().await.expect_err("refused").kind(), ErrorKind::Malformed);
    client.close().await.expect("close");
    let left = report(&source, revision, Refused).await;
    assert_eq!((left.stopped, left.refused), (true, vec!["server.port".to_owned()]));
    assert_eq!(outcomes_of(&source, save_port(&source, 80)).await, [Outcome::Ended]);

    // A manager that tries again replaces its own report.
    save_port(&source, 0).await;
    let (retrying, abandoned) = (reporting(&reader), reporting(&reader));
    retrying.start_watch().await.expect_err("refused");
    abandoned.start_watch().await.expect_err("refused");
    let revision = save_port(&source, 80).await;
    retrying.start_watch().await.expect("start_watch");
    eventually(2 * WAIT_TIMEOUT, "the others expire", async || (keys(&reader).await.len() == 1).then_some(())).await;
    assert!(!report(&source, revision, Applied).await.stopped);
}

#[tokio::test]
async fn a_start_with_the_last_accepted_configuration_reports_the_refusal() {
    let (server, _client, source) = setup().await;
    let cache = tempfile::tempdir().expect("a directory");
    let connect = async || Client::connect(ClientConfig::new([server.endpoint()]).cache_dir(cache.path())).await;
    let client = connect().await.expect("connect");
    reporting(&client).read().await.expect("read");
    client.close().await.expect("close");
    let revision = save_port(&source, 0).await;
    let manager = watching(reporting(&connect().await.expect("connect")).start_with_last_accepted(true)).await;
    assert_eq!((report(&source, revision, Refused).await.stopped, manager.get().server.port), (false, 80));
}

#[tokio::test]
async fn a_missing_permission_gives_one_warning_and_delays_nothing() {
    // After a timeout, the next denial is a new error, with a warning of its own.
    repeat_if_stalled(async |stalls| {
        let server = Server::with_restricted_user().await;
        server.grant_permission(Permission::read_write("/go-core/config/app/").with_prefix()).await;
        // The transport warns if etcd stalls.
        let log = Log::capture(
            "warn,gocore_etcd_core::transport::endpoints=off,gocore_etcd_core::coordination::publisher=debug",
        );
        stalls.watch(&server);
        let client = client_of_user(&server).await;
        let source = source(&client);
        save_port(&source, 80).await;
        let manager = watching(reporting(&client)).await;
        let calls = HandlerCalls::of(&manager);
        for port in 81..84 {
            save_port(&source, port).await;
            assert_eq!(calls.next().await, format!("{} -> {port}", port - 1));
        }
        eventually(WAIT_TIMEOUT, "tried again", async || log.lines(&["DEBUG", "permission denied"]).pop()).await;
        let warnings = log.lines(&["WARN"]);
        assert!(
            matches!(&*warnings, [only] if only.contains(&format!("readwrite on the prefix {PREFIX}"))),
            "{warnings:?}"
        );
        assert!(manager.last_error().is_none());
        let denied = Reports(&source).list().await.expect_err("denied").to_string();
        assert!(denied.contains(&format!("read on the prefix {PREFIX}")), "{denied}");

        server.grant_permission(Permission::read_write(PREFIX).with_prefix()).await;
        assert_eq!(report(&source, 0, Applied).await.digest, Reports(&source).target(0).await.expect("target").digest);
    })
    .await;
}

#[tokio::test]
async fn a_report_outlasts_a_restart_of_etcd_and_a_lost_lease() {
    let (mut server, client, source) = setup().await;
    let _manager = watching(reporting(&client)).await;
    let before = report(&source, 0, Applied).await;
    let mut watch = Reports(&source).watch().expect("watch");
    assert_eq!(next(&mut watch).await, std::slice::from_ref(&before));
    server.kill();
    server.restart().await;
    assert_eq!(report(&source, 0, Applied).await, before);

    let lease = keys(&client).await[0].lease;
    let mut etcd = server.client().await;
    etcd.lease_revoke(lease).await.expect("revoke");
    // The reader must not take the instance for ended in between.
    let with_first_lease = |report| Report { lease: before.lease, mod_revision: before.mod_revision, ..report };
    assert_eq!(with_first_lease(next(&mut watch).await.remove(0)), before);
    assert_eq!(with_first_lease(report(&source, 0, Applied).await), before);
    let restored = etcd.get(PREFIX, Some(GetOptions::new().with_prefix())).await.expect("get");
    assert_ne!(restored.kvs()[0].lease(), lease);
    assert_eq!(outcomes_of(&source, save_port(&source, 0)).await, [Outcome::Refused]);
}

#[tokio::test]
async fn the_report_is_removed_with_the_watch_and_close_leaves_no_task() {
    let server = Server::plain().await;
    let tasks = || tokio::runtime::Handle::current().metrics().num_alive_tasks();
    let before = tasks();
    let (client, reader) = (client_of(&server).await, client_of(&server).await);
    let source = source(&reader);
    save_port(&source, 80).await;
    let manager = reporting(&client);
    manager.read().await.expect("read");
    assert_eq!(keys(&reader).await, []);
    for end in [Manager::stop_watch, Manager::reset] {
        manager.start_watch().await.expect("start_watch");
        manager.start_watch().await.expect("a second start_watch");
        report(&source, 0, Applied).await;
        end(&manager);
        reports(&source, 0, 0, Applied).await;
    }
    manager.start_watch().await.expect("start_watch");
    report(&source, 0, Applied).await;
    client.close().await.expect("close");
    assert_eq!(keys(&reader).await, []);
    reader.close().await.expect("close");
    // Connections close with the last handle.
    drop((manager, source, client, reader));
    eventually(WAIT_TIMEOUT, "no task is left", async || (tasks() <= before).then_some(())).await;
}

#[tokio::test]
async fn a_reader_lists_an_unreadable_report_and_keeps_one_that_vanishes_for_a_while() {
    let (_server, client, source) = setup().await;
    let key = format!("{PREFIX}damaged");
    client.kv().put(&*key, "{").await.expect("put");
    let mut watch = Reports(&source).watch().expect("watch");
    let listed = next(&mut watch).await;
    assert_eq!((&*listed[0].id, listed[0].state), ("damaged", ReportState::Unknown));
    let deleted_at = Instant::now();
    client.kv().delete(&*key).await.expect("delete");
    assert_eq!(next(&mut watch).await, listed, "its program may only have lost its lease");
    assert_eq!(next(&mut watch).await, []);
    assert!(deleted_at.elapsed() > Duration::from_millis(1900), "it is kept for 2 s");
}

#[tokio::test]
async fn the_paths_of_a_failed_change_stay_in_the_report_until_they_change_again() {
    let (_server, client, source) = setup().await;
    let manager = watching(reporting(&client)).await;
    manager.on_change_async(async |old, new| {
        if old.server.port != new.server.port && new.server.port == 13 { Err("in use".into()) } else { Ok(()) }
    });
    assert_eq!(report(&source, save_port(&source, 13).await, Failed).await.failed, ["server.port"]);
    let revision = save_yaml(&source, "{host: other, server: {port: 13}}").await;
    assert_eq!(report(&source, revision, Applied).await.failed, ["server.port"]);
    assert_eq!(report(&source, save_port(&source, 81).await, Applied).await.failed, [""; 0]);
}
