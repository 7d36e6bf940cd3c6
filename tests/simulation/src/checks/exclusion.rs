//! A lock never has two owners, a reader beside a writer, or more holders than its limit. An owner knows that it has
//! lost the lock before etcd deletes its key.

use std::sync::{Arc, Mutex, Weak};

use gocore_etcd_core::{Leadership, Lock, Run};

use crate::network::locked;
use crate::store::DELETE;
use crate::world::{World, report_violation};

/// A lock, a leadership or a run of a job.
pub trait Ownership: Send + Sync {
    /// The key of the lock or election.
    fn key(&self) -> &str;
    /// The fencing token.
    fn token(&self) -> i64;
    /// Whether the owner believes that it owns it.
    fn is_owned(&self) -> bool;
}

impl Ownership for Lock {
    fn key(&self) -> &str {
        self.key()
    }

    fn token(&self) -> i64 {
        self.token()
    }

    fn is_owned(&self) -> bool {
        self.is_held()
    }
}

impl Ownership for Leadership {
    fn key(&self) -> &str {
        self.key()
    }

    fn token(&self) -> i64 {
        self.token()
    }

    fn is_owned(&self) -> bool {
        self.is_leader()
    }
}

impl Ownership for Run {
    fn key(&self) -> &str {
        Lock::key(self)
    }

    fn token(&self) -> i64 {
        Lock::token(self)
    }

    fn is_owned(&self) -> bool {
        self.is_held()
    }
}

/// With whom an owner may share its lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sharing {
    /// With no one.
    Exclusive,
    /// With other readers.
    Reader,
    /// With other holders, up to this number of holders in all.
    AtMost(usize),
}

struct Owner {
    sharing: Sharing,
    name: String,
    key: String,
    token: i64,
    owned: Weak<dyn Ownership>,
    /// Whether etcd has deleted this owner's key, so that another client may own the lock.
    is_key_deleted: bool,
}

impl Owner {
    fn is_still_held(&self) -> bool {
        self.owned.upgrade().is_some_and(|owned| owned.is_owned())
    }
}

/// All owners so far.
#[derive(Clone, Default)]
pub struct Exclusion(Arc<Mutex<Vec<Owner>>>);

impl Exclusion {
    /// Starts to check each deletion in this world's store against the recorded owners.
    pub fn new(world: &World) -> Self {
        let exclusion = Self::default();
        let owners = Arc::clone(&exclusion.0);
        world.cluster.observe(Box::new(move |event| {
            // The owner's key is deleted: from now on, etcd may have another owner.
            let Some(deleted) = event.prev_kv.as_ref().filter(|_| event.r#type == DELETE) else { return };
            for owner in locked(&owners).iter_mut().filter(|owner| owner.token == deleted.create_revision) {
                owner.is_key_deleted = true;
                if deleted.key.starts_with(owner.key.as_bytes()) && owner.is_still_held() {
                    let Owner { name, key, token, .. } = owner;
                    report_violation(format!(
                        "{name} still believes that it owns {key} ({token}) when etcd deletes its key"
                    ));
                }
            }
        }));
        exclusion
    }

    /// Forgets an owner whose key an operator deletes: no owner can know that in advance.
    pub fn forget(&self, owned: &impl Ownership) {
        locked(&self.0).retain(|owner| owner.token != owned.token());
    }

    /// Call this before the owner does something that only an owner may do. Reports a violation if it still believes
    /// that it is the owner after etcd has deleted its key.
    pub fn assert_not_stale_owner(&self, owned: &impl Ownership) {
        for owner in locked(&self.0).iter().filter(|owner| owner.is_key_deleted && owner.token == owned.token()) {
            if owned.is_owned() {
                report_violation(format!(
                    "{} acts as the owner of {}, although etcd has deleted its key",
                    owner.name, owner.key
                ));
            }
        }
    }

    /// Records a new exclusive owner. All earlier owners must know that they have lost the lock.
    pub fn record_owner(&self, name: &str, owned: &Arc<impl Ownership + 'static>) {
        self.record_holder(name, owned, Sharing::Exclusive);
    }

    /// Records a new holder. All earlier holders that may not share the lock with it must know that they have lost the
    /// lock.
    pub fn record_holder(&self, name: &str, owned: &Arc<impl Ownership + 'static>, sharing: Sharing) {
        let (key, token) = (owned.key().to_owned(), owned.token());
        if !owned.is_owned() {
            report_violation(format!("{name} got {key} ({token}), but does not own it"));
        }
        let mut owners = locked(&self.0);
        let holders = owners.iter().filter(|other| other.key == key && other.is_still_held()).count() + 1;
        if matches!(sharing, Sharing::AtMost(limit) if holders > limit) {
            report_violation(format!(
                "{name} ({token}) is one of {holders} holders of {key}, which is more than the limit"
            ));
        }
        let excludes = |other: &&Owner| other.key == key && [sharing, other.sharing].contains(&Sharing::Exclusive);
        for other in owners.iter().filter(excludes) {
            if owned.is_owned() && other.is_still_held() {
                let Owner { name: first, token: its_token, sharing: its_sharing, .. } = other;
                report_violation(format!(
                    "{name} ({token}, {sharing:?}) and {first} ({its_token}, {its_sharing:?}) both own {key}"
                ));
            }
            if other.token >= token {
                report_violation(format!(
                    "{name} owns {key} after {}, but its token {token} is not higher",
                    other.name
                ));
            }
        }
        owners.retain(|owner| owner.owned.strong_count() > 0 || owner.key == key);
        let weak: Weak<dyn Ownership> = Arc::downgrade(owned) as Weak<dyn Ownership>;
        owners.push(Owner { sharing, name: name.to_owned(), key, token, owned: weak, is_key_deleted: false });
    }
}
