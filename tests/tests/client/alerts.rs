//! What a program wants and does not have shows in its metrics, and the rules in examples/ alert on real faults.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use etcd_client::{DeleteOptions, Permission};
use gocore_etcd_core::config::Manager;
use gocore_etcd_core::{
    Client, ClientConfig, Descriptor, HealthCheck, JobSchedule, RegisterOptions, Registration, RegistrationState,
};
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client_of, client_of_user};
use gocore_etcd_tests::prometheus::Prometheus;
use gocore_etcd_tests::{Server, eventually, skip_or_fail_in_ci};
use serde_json::{Value, json};

use crate::monitoring::metric;

const RULES: &str = include_str!("../../../examples/prometheus-rules.yml");
const TTL: Duration = Duration::from_secs(15);
const PORT_KEY: &str = "/go-core/config/app/port";

/// The numbers of instances, keys and managers.
async fn until_missing(client: &Client, expected: [u8; 3]) {
    let missing = || ["instance", "key", "config"].map(|kind| metric(client, &format!("missing{{kind=\"{kind}\"}}")));
    let what = format!("{expected:?} are missing");
    eventually(2 * WAIT_TIMEOUT, &what, async || (missing() == expected.map(f64::from)).then_some(())).await;
}

fn register(client: &Client) -> Registration {
    let options = RegisterOptions::default();
    client.register_in_background(Descriptor::new("api", "1", "127.0.0.1:1"), TTL, options).expect("it starts")
}

/// An instance whose health check passes while the flag is set.
async fn register_with_check(client: &Client, is_healthy: &Arc<AtomicBool>) -> Registration {
    let is_healthy = is_healthy.clone();
    let check =
        HealthCheck::new(move || std::future::ready(is_healthy.load(Ordering::Relaxed).then_some(()).ok_or("down")));
    let check = check.interval(Duration::from_millis(20)).timeout(WAIT_TIMEOUT);
    client
        .register_checked(Descriptor::new("api", "checked", "127.0.0.1:2"), TTL, RegisterOptions::default(), check)
        .await
        .expect("it starts")
}

async fn until_state(instance: &Registration, state: RegistrationState) {
    eventually(2 * WAIT_TIMEOUT, &format!("{state:?}"), async || (instance.state() == state).then_some(())).await;
}

/// A watching manager with two sources of one client.
async fn manager(client: &Client) -> Manager<Value> {
    let [base, overlay] = ["app", "overlay"].map(|name| client.config_source(name).expect("a source"));
    let manager = Manager::new("app", json!({"port": 80})).source(base).overlay(overlay).strict(true);
    manager.start_watch().await.expect("it starts");
    manager
}

#[tokio::test]
async fn an_instance_is_missing_while_etcd_refuses_it_but_not_while_it_is_paused() {
    let server = Server::with_restricted_user().await;
    let stranger = ClientConfig::new([server.endpoint()]).user("nobody", "wrong").lazy(true);
    let (client, stranger) = (client_of_user(&server).await, Client::connect(stranger).await.expect("lazy"));
    let (instance, refused) = (register(&client), register(&stranger));
    until_missing(&client, [1, 0, 0]).await;
    server.grant_permission(Permission::read_write("/go-core/").with_prefix()).await;
    until_missing(&client, [0; 3]).await;
    instance.pause().await.expect("paused");
    until_missing(&client, [0; 3]).await;
    server.grant_permission(Permission::read("/go-core/").with_prefix()).await;
    instance.resume().await.expect_err("denied");
    until_missing(&client, [1, 0, 0]).await;
    until_missing(&stranger, [1, 0, 0]).await;
    drop(refused);
    until_missing(&stranger, [0; 3]).await;
}

#[tokio::test]
async fn an_instance_lacks_health_while_its_check_fails_but_not_while_it_is_paused() {
    let server = Server::plain().await;
    let (client, is_healthy) = (client_of(&server).await, Arc::default());
    let unhealthy = || metric(&client, "missing{kind=\"health\"}");
    let instance = register_with_check(&client, &is_healthy).await;
    assert_eq!(unhealthy(), 1.0);
    until_missing(&client, [0; 3]).await;
    instance.pause().await.expect("paused");
    assert_eq!(unhealthy(), 0.0);
    instance.resume().await.expect("resumed");
    for (passes, state, count) in [(true, RegistrationState::Registered, 0.0), (false, RegistrationState::Paused, 1.0)]
    {
        is_healthy.store(passes, Ordering::Relaxed);
        until_state(&instance, state).await;
        assert_eq!(unhealthy(), count);
    }
    instance.deregister().await.expect("deregistered");
    assert_eq!(unhealthy(), 0.0);
}

#[tokio::test]
async fn a_key_is_missing_if_another_client_has_taken_it_but_not_if_its_own_has() {
    let server = Server::plain().await;
    let (client, other) = (client_of(&server).await, client_of(&server).await);
    let first = register(&client);
    until_state(&first, RegistrationState::Registered).await;
    let _ours = (register(&client), client.kv().publish("/key", "ours", TTL).await.expect("published"));
    until_state(&first, RegistrationState::Conflict).await;
    until_missing(&client, [0; 3]).await;
    let _theirs = (register(&other), other.kv().publish("/key", "theirs", TTL).await.expect("published"));
    until_missing(&client, [1, 1, 0]).await;
}

#[tokio::test]
async fn a_manager_counts_once_while_it_cannot_apply_what_is_stored() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let manager = manager(&client).await;
    manager.on_change(|_, new| assert_ne!(new["port"], 13, "a handler fails"));
    for (port, count) in [("text", 1), ("80", 0), ("[", 1), ("80", 0), ("13", 1), ("81", 0), ("text", 1)] {
        client.kv().put(PORT_KEY, port).await.expect("put");
        until_missing(&client, [0, 0, count]).await;
    }
    manager.reset();
    until_missing(&client, [0; 3]).await;
    manager.read().await.expect_err("refused");
    until_missing(&client, [0, 0, 1]).await;
    drop(manager);
    until_missing(&client, [0; 3]).await;
}

#[test]
fn each_rule_says_what_to_do() {
    assert_eq!(RULES.matches("- alert: ").count(), RULES.matches("description: ").count());
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn each_alert_fires_under_its_fault_and_clears_after_it() {
    const WHAT: &str = "the alerts in Prometheus";
    let server = Server::plain().await;
    let (client, other) = (client_of(&server).await, client_of(&server).await);
    let shortened = RULES.replace("for: 1m", "for: 1s").replace("for: 5m", "for: 1s");
    let shortened = shortened.replace("[5m]", "[10s]").replace("> 60", "> 2");
    let prometheus = match Prometheus::start(&shortened, client.clone()).await {
        Ok(prometheus) => prometheus,
        Err(why) => return skip_or_fail_in_ci(WHAT, &format!("{why:#}")),
    };
    let mut untested: BTreeSet<_> = RULES.lines().filter_map(|line| line.trim().strip_prefix("- alert: ")).collect();
    let mut until_firing = async |alert: &str| {
        eventually(6 * TTL, alert, async || prometheus.firing().await.filter(|all| all.contains(alert))).await;
        untested.remove(alert);
    };
    let until_clear = || eventually(6 * TTL, "no alert", async || prometheus.firing().await.filter(BTreeSet::is_empty));
    let (ours, _manager, lock) =
        (register(&client), manager(&client).await, client.lock("job", TTL).await.expect("lock"));
    until_state(&ours, RegistrationState::Registered).await;
    until_clear().await;

    let theirs = register(&other);
    until_firing("GocoreEtcdNotListed").await;
    drop((ours, theirs));
    let _ours = register(&client);
    until_clear().await;

    let unhealthy = register_with_check(&client, &Arc::default()).await;
    until_firing("GocoreEtcdHealthCheckFails").await;
    drop(unhealthy);
    until_clear().await;

    other.kv().put(PORT_KEY, "[").await.expect("put");
    until_firing("GocoreEtcdConfigNotApplied").await;
    other.kv().put(PORT_KEY, "81").await.expect("put");
    until_clear().await;

    server.client().await.delete(lock.key(), Some(DeleteOptions::new().with_prefix())).await.expect("delete");
    until_firing("GocoreEtcdOwnershipLost").await;
    until_clear().await;

    // This job was scheduled long ago, and has never run.
    let paused = json!({"schedule": {"every_ms": 1000}, "since_ms": 1, "paused_ms": 1});
    other.kv().put("/go-core/.gocore/schedules/idle", paused.to_string()).await.expect("put");
    let schedule = JobSchedule::every(Duration::from_secs(1)).expect("a period");
    tokio::select! {
        ended = client.run_on_schedule("idle", schedule, |_| async { Ok(()) }) => panic!("{ended:?}"),
        () = until_firing("GocoreEtcdJobOverdue") => {}
    }
    until_clear().await;

    let (host, fails) = (client.clone(), Arc::new(AtomicBool::new(true)));
    let job_fails = fails.clone();
    let _job = tokio::spawn(async move {
        let work = |_| std::future::ready(if job_fails.load(Ordering::Relaxed) { Err("down".into()) } else { Ok(()) });
        host.run_on_schedule("report", JobSchedule::every(Duration::from_secs(1))?, work).await
    });
    until_firing("GocoreEtcdJobOverdue").await;
    fails.store(false, Ordering::Relaxed);
    until_clear().await;

    server.freeze();
    for alert in ["GocoreEtcdLateRenewals", "GocoreEtcdWatchBehind", "GocoreEtcdDisconnected"] {
        until_firing(alert).await;
    }
    server.thaw();
    until_clear().await;
    assert_eq!(untested, BTreeSet::new());
}
