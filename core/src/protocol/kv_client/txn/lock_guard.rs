//! Guards: the condition that a lock or leadership is still held, and which branches of a transaction it protects.

use std::mem::take;

use super::{Cmp, Compare, Op, OpResult, Txn, TxnResult};
use crate::base::error::{Error, ErrorKind};

/// The fencing condition of a lock or leadership. It holds in etcd for as long as the owner holds the lock or
/// leadership.
#[derive(Clone, Debug)]
pub struct Guard(pub(crate) Compare);

impl Txn {
    /// Adds the condition that the owner of `guard` still holds its lock or leadership. The [`then`](Txn::then)
    /// operations run only while it does, unless a restore of etcd has brought back a former owner.
    ///
    /// After a loss, the call fails with [`Lost`](crate::ErrorKind::Lost), or `succeeded` is false. So a
    /// compare-and-swap loop must also check the lock. If guards are the only conditions, a loss runs the
    /// [`otherwise`](Txn::otherwise) operations, writes included. The guards of a [nested](Op::Txn) transaction protect
    /// only that one. See "Transactions" in `docs/keys.md`.
    pub fn guarded_by(mut self, guard: impl Into<Guard>) -> Self {
        self.guards.push(guard.into().0);
        self
    }

    /// Makes guards protect both branches where a loss would otherwise select writes that are meant for another
    /// condition: such a transaction becomes `if guards then [if conditions then … else …]`.
    pub(crate) fn wrap_in_guards(&mut self) -> Wrapping {
        let wrap_nested = |ops: &mut [Op]| {
            let nested = ops.iter_mut().filter_map(|op| if let Op::Txn(txn) = op { Some(txn) } else { None });
            nested.map(Txn::wrap_in_guards).collect()
        };
        let wrapping = Wrapping {
            is_wrapped: !self.guards.is_empty()
                && !self.compares.is_empty()
                && self.otherwise.iter().any(Op::has_writes),
            then: wrap_nested(&mut self.then),
            otherwise: wrap_nested(&mut self.otherwise),
        };
        if wrapping.is_wrapped {
            let guards = take(&mut self.guards);
            *self = Txn { guards, then: vec![Op::Txn(take(self))], ..Txn::new() };
        }
        wrapping
    }

    /// The error for the case that a condition does not hold, if that can only mean that a guard's owner has lost its
    /// lock or leadership.
    pub(crate) fn lost_guard_error(&self, op: &'static str) -> Option<Error> {
        let has_only_guards = !self.guards.is_empty() && self.compares.is_empty() && self.otherwise.is_empty();
        has_only_guards.then(|| {
            let error = Error::new(ErrorKind::Lost, op).with_key(self.first_key());
            error.with_detail("the lock or leadership of the guard is no longer held; nothing was written")
        })
    }
}

/// What [`Txn::wrap_in_guards`] did to a transaction, and to each nested one of its two branches.
pub(crate) struct Wrapping {
    is_wrapped: bool,
    then: Vec<Wrapping>,
    otherwise: Vec<Wrapping>,
}

impl Wrapping {
    /// Gives the result the shape of the transaction that the program built.
    pub(crate) fn restore_shape(&self, result: &mut TxnResult) {
        // The revision stays: only the outermost response has one.
        if self.is_wrapped
            && let Some(OpResult::Txn(inner)) = result.results.pop()
        {
            result.succeeded = inner.succeeded;
            result.results = inner.results;
        }
        let branch = if result.succeeded { &self.then } else { &self.otherwise };
        let nested =
            result.results.iter_mut().filter_map(|op| if let OpResult::Txn(txn) = op { Some(txn) } else { None });
        branch.iter().zip(nested).for_each(|(wrapping, result)| wrapping.restore_shape(result));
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
