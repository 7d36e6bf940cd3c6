//! What the program wants and does not have.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, Weak};

use crate::base::sync::locked;

/// What a program can lack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Missing {
    /// An instance of a service is not in etcd.
    Instance,
    /// An instance is not in etcd because its health check fails.
    Health,
    /// A published key is not in etcd.
    Key,
    /// A manager could not apply what is stored.
    Config,
}

impl Missing {
    /// Each kind, with its name in metrics.
    pub(super) const ALL: [(Self, &str); 4] =
        [(Self::Instance, "instance"), (Self::Health, "health"), (Self::Key, "key"), (Self::Config, "config")];
}

/// For each configuration manager with a source of this client: whether it could not apply what is stored.
#[derive(Debug, Default)]
pub(crate) struct Managers(Mutex<Vec<Weak<AtomicBool>>>);

impl Managers {
    /// Counts a manager while its flag exists. One with several sources counts once.
    pub(crate) fn add(&self, is_failing: &Arc<AtomicBool>) {
        let (mut all, new) = (locked(&self.0), Arc::downgrade(is_failing));
        all.retain(|known| known.strong_count() > 0 && !known.ptr_eq(&new));
        all.push(new);
    }

    pub(super) fn count_failing(&self) -> usize {
        locked(&self.0).iter().filter_map(Weak::upgrade).filter(|is_failing| is_failing.load(Ordering::Relaxed)).count()
    }
}
