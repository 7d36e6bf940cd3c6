use std::sync::Arc;
use std::time::Duration;

use super::{ClientStatus, HoldingStatus, Monitor, StatusEntryKind, StatusSource, check_label};
use crate::base::client_config::ClientConfig;
use crate::base::error::{Error, ErrorKind};
use crate::base::loss_reason::LossReason;
use crate::client::Client;

struct FakeWatch(&'static str);

impl StatusSource for FakeWatch {
    fn key(&self) -> String {
        self.0.to_owned()
    }

    fn state(&self) -> &'static str {
        "current"
    }

    fn age(&self) -> Option<Duration> {
        Some(Duration::from_secs(3))
    }
}

#[test]
fn status_entries_are_listed_in_insertion_order_until_they_are_dropped() {
    let monitor = Monitor::default();
    let listed: Vec<_> =
        ["b", "a", "c"].map(|key| monitor.add_status_entry(StatusEntryKind::Watch, Arc::new(FakeWatch(key)))).into();
    let keys = || {
        monitor
            .0
            .status_entries
            .statuses_of_kind(StatusEntryKind::Watch)
            .into_iter()
            .map(|held| held.key)
            .collect::<Vec<_>>()
    };
    assert_eq!(keys(), ["b", "a", "c"]);
    drop(listed);
    assert!(keys().is_empty());
}

#[tokio::test]
async fn the_prometheus_text_has_each_metric_and_escapes_keys() {
    let monitor = Monitor::default();
    let mut status = status().await;
    status.watches.push(holding("/a\"b\n", "behind", 3.0));
    status.locks.extend(["held", "suspect", "lost", "released"].map(|state| holding("k", state, 0.0)));
    let metrics = monitor.metrics();
    metrics.record_request("kv.get", Duration::ZERO, None);
    metrics.record_request("kv.get", Duration::ZERO, Some(&Error::new(ErrorKind::DeadlineExceeded, "kv.get")));
    metrics.record_retry("kv.get");
    metrics.record_endpoint_change("http://127.0.0.1:1".to_owned(), "down");
    metrics.record_endpoint_change("http://removed:1".to_owned(), "down");
    metrics.record_overdue_renewals(2);
    metrics.record_loss(StatusEntryKind::Lock, LossReason::Expired);
    metrics.record_reregistration();
    metrics.watches().record_received(5);
    metrics.watches().update_backlog(0, 4);
    let text = metrics.prometheus_text(&status, &[]);
    assert!(!text.contains("removed"), "{text}");
    for line in [
        r#"gocore_etcd_request_duration_seconds_count{operation="kv.get",result="ok"} 1"#,
        r#"gocore_etcd_request_duration_seconds_count{operation="kv.get",result="deadline_exceeded"} 1"#,
        r#"gocore_etcd_request_retries_total{operation="kv.get"} 1"#,
        r#"gocore_etcd_endpoint_changes_total{endpoint="http://127.0.0.1:1",state="down"} 1"#,
        "gocore_etcd_late_renewals_total 2",
        r#"gocore_etcd_losses_total{kind="lock",reason="expired"} 1"#,
        "gocore_etcd_instances_registered_again_total 1",
        "gocore_etcd_watch_events_total 5",
        "gocore_etcd_watch_events_waiting 4",
        "gocore_etcd_connected 1",
        r#"gocore_etcd_held{kind="watch"} 1"#,
        r#"gocore_etcd_held{kind="lock"} 2"#,
        r#"gocore_etcd_held{kind="lease"} 0"#,
        r#"gocore_etcd_losses_total{kind="leadership",reason="deleted"} 0"#,
        r#"gocore_etcd_endpoint_changes_total{endpoint="http://127.0.0.1:1",state="healthy"} 0"#,
        r#"gocore_etcd_age_seconds{key="/a\"b\n"} 3"#,
    ] {
        assert!(text.lines().any(|found| found.starts_with(line)), "{line} is missing in\n{text}");
    }
}

/// The status entry of a lock or a watch. `age` is in seconds.
fn holding(key: &str, state: &'static str, age: f64) -> HoldingStatus {
    HoldingStatus { key: key.to_owned(), state, since: 0, age_seconds: Some(age) }
}

/// The status of a client with one endpoint, which has no locks, leases or watches.
async fn status() -> ClientStatus {
    // Its tasks never run, because nothing waits on this runtime afterwards.
    let client = Client::connect(ClientConfig::new(["127.0.0.1:1"]).lazy(true)).await.unwrap();
    ClientStatus { connected: true, ..client.status() }
}

#[tokio::test]
async fn only_the_oldest_of_many_watches_have_a_series_and_each_series_has_the_constant_labels() {
    let (monitor, mut status) = (Monitor::default(), status().await);
    status.watches.extend((0..5000).map(|n| holding(&format!("/{}", n / 2), "behind", f64::from(n))));
    monitor.metrics().set_labels(&[("cluster".to_owned(), "a\"b".to_owned())].into());
    monitor.metrics().record_request("kv.get", Duration::ZERO, None);
    let text = monitor.metrics().prometheus_text(&status, &[]);
    assert_eq!(text.lines().filter(|line| line.starts_with("gocore_etcd_age_seconds")).count(), 100);
    assert!(text.contains(r#"key="/2499"} 4999"#), "{text}");
    assert!(text.lines().all(|line| line.starts_with('#') || line.contains(r#"cluster="a\"b""#)), "{text}");
}

#[test]
fn a_label_that_would_break_the_prometheus_text_is_refused() {
    assert!(check_label("_cluster_2", "any\ntext").is_ok() && check_label("a", "\0").is_err());
    for name in ["", "2a", "a-b", "ä", "__name__", "kind", "le"] {
        assert!(check_label(name, "").is_err(), "{name}");
    }
}
