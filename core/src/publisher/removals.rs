//! The keys of a client that their owners have dropped and that may still be in etcd.
//!
//! An exclusive publisher waits for them. Otherwise it would be refused because of a key that its own client is about
//! to remove.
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
    pub(super) fn add(&self, shared: &Arc<PublisherState>) {
        locked(&self.0).entry(shared.key.to_vec()).or_default().push(shared.clone());
    }

    pub(super) fn remove(&self, shared: &Arc<PublisherState>) {
        let mut all = locked(&self.0);
        if let Some(of_key) = all.get_mut(&*shared.key) {
            of_key.retain(|other| !Arc::ptr_eq(other, shared));
            if of_key.is_empty() {
                all.remove(&*shared.key);
            }
        }
    }

    pub(super) fn of(&self, key: &[u8]) -> Vec<Arc<PublisherState>> {
        locked(&self.0).get(key).cloned().unwrap_or_default()
    }
}

impl fmt::Debug for Removals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Removals").finish_non_exhaustive()
    }
}
