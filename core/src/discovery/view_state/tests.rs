use super::*;
use crate::base::descriptor::Descriptor;
use crate::base::error::{Error, ErrorKind};
use crate::base::keyspace::Keyspace;
use crate::protocol::kv_client::KeyValue;
use crate::protocol::watch::{Change, Snapshot};

fn updater() -> ViewUpdater {
    ViewUpdater::new(InstanceTracker::new("discovery.view", Keyspace::new("/p"), "a"), LastInstances::default())
}

fn at(nanos: u64) -> SuspendAwareInstant {
    SuspendAwareInstant::from_nanos(nanos)
}

fn instance(id: &str, revision: i64) -> KeyValue {
    let (key, value) = (format!("/p/services/a/{id}").into_bytes(), Descriptor::new("a", id, "h").to_value());
    KeyValue { key, value, create_revision: revision, mod_revision: revision, version: 1, lease: 0 }
}

fn events(change: Change) -> Result<Update> {
    Ok(Update::Events { revision: change.revision(), changes: vec![change], coalesced: false, is_consistent: true })
}

#[tokio::test]
async fn the_version_increases_at_the_first_read_and_when_the_instances_change() {
    let mut updater = updater();
    updater.update(Ok(Update::Connected(false)), at(1)).await;
    assert_eq!(updater.state().progress.version, 0);
    updater.update(Ok(Update::Resync(Snapshot { revision: 5, kvs: Vec::new() })), at(2)).await;
    assert_eq!(updater.state().progress.version, 1);
    updater.update(events(Change::put(instance("b/c", 6))), at(2)).await;
    updater.update(events(Change::put(instance("b/c", 7))), at(2)).await;
    assert_eq!((updater.state().progress.version, updater.state().progress.revision), (2, 7));
}

#[tokio::test]
async fn a_permission_error_lasts_until_the_next_snapshot() {
    let mut updater = updater();
    updater.update(Err(Error::new(ErrorKind::PermissionDenied, "x")), at(6)).await;
    assert!(updater.state().progress.denial.is_some());
    updater.update(Ok(Update::Resync(Snapshot { revision: 5, kvs: Vec::new() })), at(7)).await;
    assert!(updater.state().progress.denial.is_none());
}

#[tokio::test]
async fn other_tasks_run_while_a_large_snapshot_is_applied() {
    let kvs = (0..1000).map(|n| instance(&n.to_string(), 5)).collect();
    let (mut updater, other_task) = (updater(), tokio::spawn(async {}));
    updater.update(Ok(Update::Resync(Snapshot { revision: 5, kvs })), at(1)).await;
    assert!(other_task.is_finished());
    assert_eq!(updater.state().instances.len(), 1000);
}
