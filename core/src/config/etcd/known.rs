//! The values that a configuration source has last read or written, and which of them are written to the cache file.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use super::leaves::StoredState;
use crate::base::escape::escape;
use crate::base::sync::locked;
use crate::base::time::SuspendAwareInstant;
use crate::client::cache::{CachedRange, LazySnapshot, ResponseStamp};
use settings::source::Approval;

/// The values that a source has last seen, shared by its clones. Does not keep the client alive.
pub(super) struct KnownState {
    prefix: Arc<str>,
    newest: Mutex<Option<(StoredState, ResponseStamp)>>,
    /// What the program uses at its next start if etcd does not answer.
    pub(super) cache: CachedRange,
    /// Whether a `ConfigManager` decides which values are written to the cache.
    pub(super) is_for_config_manager: bool,
    /// The values that were last given to the cache.
    last_cached: Mutex<Option<StoredState>>,
    /// The values that the program has got from the cache, until it gets etcd's or has saved.
    given_from_cache: Mutex<Option<StoredState>>,
}

impl KnownState {
    pub(super) fn new(prefix: Arc<str>, cache: CachedRange, is_for_config_manager: bool) -> Arc<Self> {
        let (newest, last_cached, given_from_cache) = Default::default();
        Arc::new(Self { prefix, newest, cache, is_for_config_manager, last_cached, given_from_cache })
    }

    pub(super) fn get(&self) -> Option<StoredState> {
        locked(&self.newest).as_ref().map(|(stored, _)| stored.clone())
    }

    /// Remembers the response to a request that was sent at `requested_at`, unless a newer one is known: a watch may
    /// lag behind our own saves and loads.
    pub(super) fn record(&self, stored: &StoredState, requested_at: SuspendAwareInstant) {
        let stamp = ResponseStamp::new(stored.revision, requested_at);
        let before = {
            let mut newest = locked(&self.newest);
            if newest.as_ref().is_some_and(|(_, known)| !stamp.supersedes(known)) {
                return;
            }
            newest.replace((stored.clone(), stamp))
        };
        log_new_warnings(&self.prefix, before.as_ref().map(|(stored, _)| stored), stored);
        if self.cache.is_enabled() {
            self.cache.record_response(stamp, &self.snapshot(stored));
        }
        if !self.is_for_config_manager {
            self.write_to_cache(stored, stamp);
        } else if stored.leaves.is_empty() {
            // A running manager keeps its values if the document of its main source (not an overlay) is deleted, so it
            // never accepts this response. It goes to the other cache file, that of sources without a manager.
            self.cache.unmanaged().persist(stamp, self.snapshot(stored));
        }
    }

    /// Notes that the program gets these values from the cache. With None, it knows what etcd has.
    pub(super) fn set_given_from_cache(&self, cached: Option<StoredState>) {
        // A manager makes its writes conditional itself.
        *locked(&self.given_from_cache) = cached.filter(|_| !self.is_for_config_manager);
    }

    /// The only values that a save may replace, because the program has got them from the cache.
    pub(super) fn given_from_cache(&self) -> Option<StoredState> {
        locked(&self.given_from_cache).clone()
    }

    /// What caches the known values, if they belong to the document at `revision`.
    pub(super) fn approval(self: &Arc<Self>, revision: i64) -> Option<Approval> {
        let is_approved = |(stored, _): &(StoredState, ResponseStamp)| {
            stored.revision >= revision && stored.leaves.values().all(|leaf| leaf.mod_revision <= revision)
        };
        let (stored, stamp) = locked(&self.newest).clone().filter(is_approved)?;
        let this = Arc::clone(self);
        Some(Box::new(move || this.write_to_cache(&stored, stamp)))
    }

    /// Notes that the known values were still the newest `age` ago, unless the cache has older ones: those are kept in
    /// place of values that cannot be parsed, or that a manager has refused.
    pub(super) fn confirm_current(&self, age: Duration) {
        if self.is_cached() {
            self.cache.confirm_current(age);
        }
    }

    /// Caches the values for a start without etcd, unless one of them cannot be parsed.
    fn write_to_cache(&self, stored: &StoredState, stamp: ResponseStamp) {
        if self.cache.is_enabled() && all_values_parsed(stored) {
            *locked(&self.last_cached) = Some(stored.clone());
            self.cache.persist(stamp, self.snapshot(stored));
        }
    }

    fn snapshot(&self, stored: &StoredState) -> LazySnapshot {
        let (stored, prefix) = (stored.clone(), Arc::clone(&self.prefix));
        LazySnapshot::new(stored.leaves.is_empty(), move || stored.snapshot(&prefix))
    }

    /// Whether the newest known values are the ones that were last given to the cache.
    fn is_cached(&self) -> bool {
        let cached = locked(&self.last_cached).clone();
        cached.zip(self.get()).is_some_and(|(cached, newest)| cached.leaves == newest.leaves)
    }
}

fn all_values_parsed(stored: &StoredState) -> bool {
    stored.leaves.values().all(|leaf| leaf.value.is_ok())
}

/// Logs the warnings of the values that have changed.
fn log_new_warnings(prefix: &str, before: Option<&StoredState>, now: &StoredState) {
    for (key, leaf) in now.leaves.iter().filter(|(_, leaf)| !leaf.warnings.is_empty()) {
        let before = before.and_then(|before| before.leaves.get(key));
        if before.is_none_or(|before| before.mod_revision != leaf.mod_revision) {
            for warning in &leaf.warnings {
                tracing::warn!(key = %escape(format_args!("{prefix}{}", String::from_utf8_lossy(key))), "{warning}");
            }
        }
    }
}

#[cfg(test)]
mod tests;
