//! Keeps the instances of a service in the client's disk cache.

use std::sync::Arc;
use std::time::Duration;

use super::instance_list::InstanceList;
use crate::base::descriptor::Descriptor;
use crate::base::error::Error;
use crate::base::keyspace::Keyspace;
use crate::base::time::SuspendAwareInstant;
use crate::client::Client;
use crate::client::cache::{CacheFallback, CachedRange, LazySnapshot, ResponseStamp};
use crate::protocol::kv_client::{KeyValue, Snapshot};
use crate::protocol::watch::Watch;

/// The last known instances of one service. Does not keep the client alive.
pub(super) struct CachedInstances {
    range: CachedRange,
    keyspace: Keyspace,
}

impl CachedInstances {
    pub(super) fn new(client: &Client, name: &str) -> Self {
        let keyspace = client.keyspace().clone();
        Self { range: client.cache().range(&(keyspace.service_key(name, "") + "/")), keyspace }
    }

    /// Caches the instances at `revision`, whose read was sent at `requested_at`. Does not call `instances` without a
    /// cache.
    pub(super) fn persist(
        &self,
        revision: i64,
        requested_at: SuspendAwareInstant,
        instances: impl FnOnce() -> Arc<InstanceList>,
    ) {
        if !self.range.is_enabled() {
            return;
        }
        let (instances, keyspace) = (instances(), self.keyspace.clone());
        let snapshot = LazySnapshot::new(instances.is_empty(), move || {
            let kv = |instance: &Descriptor| KeyValue {
                key: keyspace.service_key(&instance.name, &instance.id).into_bytes(),
                value: instance.to_value(),
                create_revision: revision,
                mod_revision: revision,
                version: 1,
                lease: 0,
            };
            Snapshot { revision, kvs: instances.iter().map(|instance| kv(instance)).collect() }
        });
        let stamp = ResponseStamp::new(revision, requested_at);
        self.range.record_response(stamp, &snapshot);
        self.range.persist(stamp, snapshot);
    }

    /// Records that the cached instances were still current `age` ago. See [`CachedRange::confirm_current`].
    pub(super) fn confirm_current(&self, age: Duration) {
        self.range.confirm_current(age);
    }

    /// See [`CachedRange::clear_if_denied`].
    pub(super) fn clear_if_denied(&self, error: &Error) {
        self.range.clear_if_denied(error);
    }

    /// See [`CachedRange::denial_ended`].
    pub(super) fn denial_ended(&self, watch: &Watch) -> impl Future<Output = ()> + Send + use<> {
        self.range.denial_ended(watch)
    }

    pub(super) fn fallback(&self) -> CacheFallback {
        self.range.fallback()
    }
}
