//! A guarded write takes effect at most once, and only while its owner's key exists. Once its call has ended, it does
//! not take effect after one that began later.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use gocore_etcd_core::Error;

use crate::network::locked;
use crate::store::DELETE;
use crate::world::{World, report_violation};

/// The key of all writes. Its value is the number of the write.
pub const KEY: &str = "checkpoint";

struct Write {
    token: i64,
    /// The number of the first write that began after the call of this one had ended.
    first_later: Option<usize>,
    is_applied: bool,
    /// Whether its error has said that it was not applied.
    is_denied: bool,
}

#[derive(Default)]
struct State {
    /// In the order in which their calls began.
    writes: Vec<Write>,
    /// The highest number of a write that was applied.
    newest_applied: usize,
    /// The create revisions of the keys that etcd has deleted.
    deleted: BTreeSet<i64>,
}

impl State {
    fn record_applied(&mut self, number: usize) {
        let (write, newest) = (&mut self.writes[number], self.newest_applied);
        if std::mem::replace(&mut write.is_applied, true) {
            report_violation(format!("the guarded write {number} was applied twice"));
        }
        if write.is_denied {
            report_violation(format!("the guarded write {number} was applied after its error had denied that"));
        }
        if self.deleted.contains(&write.token) {
            report_violation(format!("the guarded write {number} was applied after its owner's key was deleted"));
        }
        if write.first_later.is_some_and(|later| later <= newest) {
            report_violation(format!("the guarded write {number} had ended, but was applied after the later {newest}"));
        }
        self.newest_applied = newest.max(number);
    }
}

/// All guarded writes so far. Clones share them.
#[derive(Clone, Default)]
pub struct GuardedWrites(Arc<Mutex<State>>);

impl GuardedWrites {
    /// Starts to check each put of [`KEY`] in this world's store.
    pub fn new(world: &World) -> Self {
        let writes = Self::default();
        let state = Arc::clone(&writes.0);
        world.cluster.observe(Box::new(move |event| {
            if event.r#type == DELETE {
                locked(&state).deleted.extend(event.prev_kv.iter().map(|kv| kv.create_revision));
            } else if let Some(kv) = event.kv.as_ref().filter(|kv| kv.key == KEY.as_bytes()) {
                match String::from_utf8_lossy(&kv.value).parse() {
                    Ok(number) => locked(&state).record_applied(number),
                    Err(_) => report_violation("a guarded transaction has taken the wrong branch".to_owned()),
                }
            }
        }));
        writes
    }

    /// Records that a call of the owner with this token begins. Returns the number that it must write.
    pub fn begin(&self, token: i64) -> usize {
        let writes = &mut locked(&self.0).writes;
        writes.push(Write { token, first_later: None, is_applied: false, is_denied: false });
        writes.len() - 1
    }

    /// Records that a call has returned or was cancelled.
    pub fn end(&self, number: usize) {
        let writes = &mut locked(&self.0).writes;
        writes[number].first_later = Some(writes.len());
    }

    /// Records that a call has failed. Unless the error allows for it, the write must never be applied.
    pub fn record_error(&self, number: usize, error: &Error) {
        let write = &mut locked(&self.0).writes[number];
        write.is_denied = !error.maybe_applied();
        if write.is_applied && write.is_denied {
            report_violation(format!("the guarded write {number} was applied, but its error denies that: {error}"));
        }
    }

    /// Whether etcd has applied this write so far.
    pub fn is_applied(&self, number: usize) -> bool {
        locked(&self.0).writes[number].is_applied
    }

    /// Whether etcd has deleted the key of the owner with this token.
    pub fn is_owner_gone(&self, token: i64) -> bool {
        locked(&self.0).deleted.contains(&token)
    }
}
