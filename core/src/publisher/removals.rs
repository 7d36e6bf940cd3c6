//! The keys of a client that their owners have dropped and that may still be in etcd.
//!
//! An exclusive publisher, which does not overwrite an existing key, waits for their removal. Otherwise it would be
//! refused because of a key that its own client is about to remove.
//!
//! A publisher keeps one key in etcd under a lease: a registered instance, or a key of `Kv::publish`.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex};

use super::status::PublisherState;
use crate::sync::locked;

#[derive(Default)]
pub(super) struct Removals(Mutex<BTreeMap<Vec<u8>, Vec<Arc<PublisherState>>>>);

impl Removals {
    pub(super) fn add(&self, publisher: &Arc<PublisherState>) {
        locked(&self.0).entry(publisher.key.to_vec()).or_default().push(publisher.clone());
    }

    pub(super) fn remove(&self, publisher: &Arc<PublisherState>) {
        let mut all = locked(&self.0);
        if let Some(publishers) = all.get_mut(&*publisher.key) {
            publishers.retain(|other| !Arc::ptr_eq(other, publisher));
            if publishers.is_empty() {
                all.remove(&*publisher.key);
            }
        }
    }

    pub(super) fn publishers_of_key(&self, key: &[u8]) -> Vec<Arc<PublisherState>> {
        locked(&self.0).get(key).cloned().unwrap_or_default()
    }
}

impl fmt::Debug for Removals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Removals").finish_non_exhaustive()
    }
}
