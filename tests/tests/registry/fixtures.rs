//! Fixtures and helpers for these tests.

use std::time::Duration;

use etcd_client::PutOptions;
use gocore_etcd_core::{Descriptor, Registration, RegistrationState};
use gocore_etcd_tests::eventually;

pub(crate) use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client, client_of};

/// Much longer than every timeout here, so that no instance is registered again because its lease expired.
pub(crate) const LONG_TTL: Duration = Duration::from_secs(60);

pub(crate) const KEY: &str = "/go-core/services/billing/b-1";

pub(crate) fn billing_descriptor(address: &str) -> Descriptor {
    Descriptor::new("billing", "b-1", address)
}

/// The value and the lease of the instance, as the `etcd_client` crate reads them.
pub(crate) async fn stored_value_and_lease(etcd: &etcd_client::Client) -> Option<(String, i64)> {
    let found = etcd.kv_client().get(KEY, None).await.expect("a read over a connection without faults");
    found.kvs().first().map(|kv| (kv.value_str().expect("text").to_owned(), kv.lease()))
}

/// Waits until the instance is registered with this address and a lease other than `before`. Returns that lease.
pub(crate) async fn until_registered_with_other_lease(etcd: &etcd_client::Client, address: &str, before: i64) -> i64 {
    let back = async || {
        let (value, lease) = stored_value_and_lease(etcd).await?;
        (value.contains(address) && lease != before).then_some(lease)
    };
    eventually(WAIT_TIMEOUT, "the instance is back under a new lease", back).await
}

pub(crate) async fn until_state(registration: &Registration, state: RegistrationState) {
    let reached = async || (registration.state() == state).then_some(());
    eventually(WAIT_TIMEOUT, &format!("{state:?}"), reached).await;
}

/// Registers the instance as a program in another language may do it: without a condition, and with its own lease.
pub(crate) async fn register_elsewhere(etcd: &etcd_client::Client, address: &str) -> i64 {
    let lease = etcd.lease_client().grant(60, None).await.expect("grant").id();
    let value = format!(r#"{{"id":"b-1","name":"billing","address":"{address}"}}"#);
    etcd.kv_client().put(KEY, value, Some(PutOptions::new().with_lease(lease))).await.expect("put");
    lease
}
