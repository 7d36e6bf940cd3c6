//! After all clients have closed, nothing is left in etcd, and they send no more messages.

use std::time::Duration;

use etcd_client::proto::PbRangeRequest;

use crate::log;
use crate::store::Store;
use crate::world::{World, report_violation};

/// How long to wait for leases to expire, and then again for messages of clients that have closed.
const QUIET_PERIOD: Duration = Duration::from_secs(40);

/// Checks that etcd has no key and no lease of a client, and that no client sends anything any more.
pub async fn assert_none_after_ttl(world: &World) {
    // A lease that could not be revoked because etcd was unavailable expires after its TTL of at most 15 s, or later if
    // the leader has changed.
    tokio::time::sleep(QUIET_PERIOD).await;
    let messages = log::message_count();
    tokio::time::sleep(QUIET_PERIOD).await;
    if log::message_count() > messages {
        report_violation(format!(
            "all clients have closed, but there were {} messages",
            log::message_count() - messages
        ));
    }
    assert_none(world);
}

/// Checks that etcd has no key and no lease of a client at this moment.
pub fn assert_none(world: &World) {
    let everything = PbRangeRequest { key: vec![0], range_end: vec![0], ..Default::default() };
    let (kvs, leases) = world.cluster.read_store(|store: &Store| {
        let range = store.range(&everything, store.revision());
        (range.map(|range| range.kvs).unwrap_or_default(), store.lease_ids().count())
    });
    let keys: Vec<_> = kvs.iter().map(|kv| String::from_utf8_lossy(&kv.key)).collect();
    if !keys.is_empty() || leases > 0 {
        report_violation(format!("all clients have closed, but {leases} leases and these keys are left: {keys:?}"));
    }
}
