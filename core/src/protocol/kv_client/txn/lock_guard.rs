//! The condition with which a transaction writes only while a lock or leadership is held.

use super::{Cmp, Compare, Txn};
use crate::base::error::{Error, ErrorKind};

/// The fencing condition of a lock or leadership. It holds in etcd for as long as the owner holds the lock or
/// leadership.
#[derive(Clone, Debug)]
pub struct Guard(pub(crate) Compare);

impl Txn {
    /// Adds the condition that the owner of `guard` still holds its lock or leadership. If guards are the only
    /// conditions and there are no [`otherwise`](Txn::otherwise) operations, a guard that does not hold is reported as
    /// an error: [`crate::ErrorKind::Lost`].
    pub fn guarded_by(mut self, guard: impl Into<Guard>) -> Self {
        self.compares.push(guard.into().0);
        self.guards += 1;
        self
    }

    /// The error for the case that a condition does not hold, if that can only mean that a guard's owner has lost its
    /// lock or leadership.
    pub(crate) fn lost_guard_error(&self, op: &'static str) -> Option<Error> {
        let has_only_guards = self.guards > 0 && self.guards == self.compares.len() && self.otherwise.is_empty();
        has_only_guards.then(|| {
            let error = Error::new(ErrorKind::Lost, op).with_key(self.first_key());
            error.with_detail("the lock or leadership of the guard is no longer held; nothing was written")
        })
    }
}

/// For C, where a guard is the key of the owner and its fencing token.
#[doc(hidden)]
impl From<(&[u8], i64)> for Guard {
    fn from((key, token): (&[u8], i64)) -> Self {
        Self(Compare::create_revision(key, Cmp::Equal, token))
    }
}

/// The key of the owner.
#[doc(hidden)]
impl From<Guard> for Vec<u8> {
    fn from(guard: Guard) -> Self {
        guard.0.key
    }
}
