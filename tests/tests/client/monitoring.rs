//! A client reports what it holds, and its metrics follow what happens.

use std::time::Duration;

use gocore_etcd_core::{Client, Descriptor, ErrorKind, HoldingStatus, LossReason, WatchUpdate};
use gocore_etcd_tests::{Log, Server, eventually};

use crate::fixtures::client_of;

const TTL: Duration = Duration::from_secs(4);

/// The value of a series, with its labels as in the text. Panics if it does not exist: Prometheus would miss its first
/// increase.
pub(crate) fn metric(client: &Client, name: &str) -> f64 {
    let text = client.metrics();
    let value = text.lines().find_map(|line| line.strip_prefix("gocore_etcd_")?.strip_prefix(name)?.strip_prefix(' '));
    value.unwrap_or_else(|| panic!("{name} is missing in\n{text}")).parse().expect("a number")
}

async fn until_metric_above(client: &Client, name: &str, value: f64) {
    eventually(TTL * 5, name, async || (metric(client, name) > value).then_some(())).await;
}

fn states(held: &[HoldingStatus]) -> Vec<(&str, &str)> {
    held.iter().map(|held| (held.key.as_str(), held.state)).collect()
}

#[tokio::test]
async fn a_client_reports_its_status_and_metrics() {
    let server = Server::plain().await;
    let (client, etcd) = (client_of(&server).await, server.client().await);
    let lock = client.lock("jobs", TTL).await.expect("lock");
    let leadership = client.campaign("boss", "me", TTL).await.expect("campaign");
    let instance = client.register(Descriptor::new("api", "1", "10.0.0.1:1"), TTL).await.expect("register");
    let lease = client.lease(TTL).await.expect("lease");
    let view = client.service_view("api").expect("view");
    view.wait_synced(1).await.expect("synced");
    let mut watch = client.kv().watch("/news").expect("watch");
    while !matches!(watch.next().await.expect("an update"), WatchUpdate::Connected(true)) {}

    let status = client.status();
    assert!(status.connected && status.last_error.is_none(), "{status:?}");
    let [endpoint] = &status.endpoints[..] else { panic!("{status:?}") };
    assert_eq!((endpoint.address.as_str(), endpoint.state, endpoint.in_use), (&*server.endpoint(), "healthy", true));
    assert_eq!(states(&status.locks), [(lock.key(), "held")]);
    assert_eq!(states(&status.leaderships), [(leadership.key(), "held")]);
    assert_eq!(states(&status.instances), [(instance.key(), "registered")]);
    assert_eq!(states(&status.leases), [(&*format!("{:x}", lease.id()), "held")]);
    assert_eq!(states(&status.watches), [("/go-core/services/api/", "current"), ("/news", "current")]);
    assert_eq!(metric(&client, r#"held{kind="lock"}"#), 1.0);
    assert_eq!(metric(&client, r#"request_duration_seconds_count{operation="lock.acquire",result="ok"}"#), 1.0);

    // The watch has received a change, and the program has not taken it.
    client.kv().put("/news", "1").await.expect("put");
    until_metric_above(&client, "watch_events_waiting", 0.0).await;
    watch.next().await.expect("the change");
    assert_eq!(metric(&client, "watch_events_waiting"), 0.0);

    // An operator deletes the instance and the lock.
    assert_eq!(metric(&client, r#"losses_total{kind="lock",reason="deleted"}"#), 0.0);
    etcd.kv_client().delete(instance.key(), None).await.expect("delete");
    until_metric_above(&client, "instances_registered_again_total", 0.0).await;
    let all = etcd_client::DeleteOptions::new().with_prefix();
    etcd.kv_client().delete(lock.key(), Some(all)).await.expect("delete");
    until_metric_above(&client, r#"losses_total{kind="lock",reason="deleted"}"#, 0.0).await;
    assert_eq!(states(&client.status().locks), [(lock.key(), "lost")]);
    assert_eq!(metric(&client, r#"held{kind="lock"}"#), 0.0);

    // etcd does not answer for longer than the TTL.
    server.freeze();
    let error = client.kv().with_timeout(TTL).get("/news").await.expect_err("etcd is frozen");
    assert_eq!(error.kind(), ErrorKind::DeadlineExceeded, "{error}");
    for metric in [
        "late_renewals_total",
        r#"losses_total{kind="leadership",reason="expired"}"#,
        r#"losses_total{kind="lease",reason="expired"}"#,
        r#"request_retries_total{operation="kv.get"}"#,
        &format!(r#"endpoint_changes_total{{endpoint="{}",state="down"}}"#, server.endpoint()),
        r#"age_seconds{key="/go-core/services/api/"}"#,
    ] {
        until_metric_above(&client, metric, 0.0).await;
    }
    let status = client.status();
    assert!(!status.connected && status.last_error.is_some(), "{status:?}");
    assert_eq!(states(&status.leaderships), [(leadership.key(), "lost")]);

    server.thaw();
    until_metric_above(&client, "connected", 0.0).await;
    let is_back = async || (states(&client.status().instances) == [(instance.key(), "registered")]).then_some(());
    eventually(TTL * 5, "the instance is back", is_back).await;
    assert_eq!(leadership.loss_reason(), Some(LossReason::Expired), "also after its key is gone");

    drop((lock, leadership, instance, lease, view, watch));
    let nothing_is_held = async || {
        let status = client.status();
        let held = [status.locks, status.leaderships, status.instances, status.leases, status.watches];
        held.iter().all(Vec::is_empty).then_some(())
    };
    eventually(TTL, "nothing is listed any more", nothing_is_held).await;
    client.close().await.expect("close");
    assert_eq!(metric(&client, "connected"), 0.0);
}

#[tokio::test]
async fn the_requests_of_one_operation_are_inside_its_span() {
    let log = Log::with_spans("gocore_etcd_core=debug");
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let _lock = client.lock("jobs", TTL).await.expect("lock");
    client.discover("api").await.expect("discover");
    for (operation, key) in [("lock.acquire", "/go-core/locks/jobs"), ("discovery.discover", "api")] {
        let within = format!("etcd_operation{{op=\"{operation}\" key=\"{key}\"}}:etcd_request{{");
        assert!(!log.lines(&[&within]).is_empty(), "{within}: {}", log.text());
    }
}

#[tokio::test]
async fn a_client_that_sends_nothing_notices_that_etcd_is_frozen() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    server.freeze();
    eventually(TTL * 10, "it is not connected", async || (!client.status().connected).then_some(())).await;
    server.thaw();
    until_metric_above(&client, "connected", 0.0).await;
}
