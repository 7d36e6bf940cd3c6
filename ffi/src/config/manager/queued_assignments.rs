//! Keeps a queued `set_async` or `unset_async` from undoing a later blocking call, which does not wait for it. No I/O.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use gocore_etcd_core::bridge::new_error;
use gocore_etcd_core::{Error, ErrorKind, Result};
use settings::manager::Assignment;

const OVERTAKEN: &str = "not stored: a later blocking call has set or unset this path";

/// Those of one manager. Clones share them.
#[derive(Clone, Default)]
pub(super) struct QueuedAssignments(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    next_number: u64,
    /// Those that have neither ended nor been overtaken, in the order of their calls.
    open: BTreeMap<u64, Assignment>,
}

/// An `_async` call, until it is dropped.
pub(super) struct Queued {
    all: QueuedAssignments,
    number: u64,
    op: &'static str,
}

/// A blocking call.
#[derive(Clone)]
pub(super) struct Overtaking {
    all: QueuedAssignments,
    /// The number of the first later call.
    next_number: u64,
    assignment: Arc<Assignment>,
}

impl QueuedAssignments {
    pub(super) fn enter(&self, assignment: &Assignment) -> Queued {
        let mut state = self.lock();
        let number = state.next_number;
        state.next_number += 1;
        state.open.insert(number, assignment.clone());
        Queued { all: self.clone(), number, op: assignment.op() }
    }

    /// None if nothing is queued.
    pub(super) fn overtake(&self, assignment: &Assignment) -> Option<Overtaking> {
        let state = self.lock();
        (!state.open.is_empty()).then(|| Overtaking {
            all: self.clone(),
            next_number: state.next_number,
            assignment: Arc::new(assignment.clone()),
        })
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Overtaking {
    /// Ends the earlier calls that would undo this one.
    pub(super) fn stored(&self) {
        self.all
            .lock()
            .open
            .retain(|number, other| *number >= self.next_number || !other.contradicts(&self.assignment));
    }
}

impl Queued {
    /// # Errors
    /// Conflict if it must no longer be stored.
    pub(super) fn check(&self) -> Result<()> {
        match self.all.lock().open.contains_key(&self.number) {
            true => Ok(()),
            false => Err(new_error(ErrorKind::Conflict, self.op, OVERTAKEN).with_retryable(false)),
        }
    }
}

/// Whether this is the error of [`Queued::check`], and not a conflict with the saves of other clients.
pub(super) fn is_overtaken(error: &Error) -> bool {
    error.kind() == ErrorKind::Conflict && error.to_string().contains(OVERTAKEN)
}

impl Drop for Queued {
    fn drop(&mut self) {
        self.all.lock().open.remove(&self.number);
    }
}
