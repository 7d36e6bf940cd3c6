//! Guards: the condition that a lock or leadership is still held, and which branches of a transaction it protects.

use std::collections::BTreeSet;
use std::mem::take;

use super::{Compare, Op, OpResult, Txn, TxnResult};
use crate::transport::wire::CompareValue;

/// The fencing condition of a lock or leadership. It holds in etcd for as long as the owner holds the lock or
/// leadership.
#[derive(Clone, Debug)]
pub struct Guard(pub(crate) Compare);

impl Guard {
    /// The owner's key in the queue.
    pub(super) fn key(&self) -> &[u8] {
        &self.0.key
    }

    /// The create revision of that key.
    pub(super) fn token(&self) -> i64 {
        if let CompareValue::CreateRevision(token) = self.0.with { token } else { 0 }
    }
}

impl Txn {
    /// Adds the condition that the owner of `guard` still holds its lock or leadership. The [`then`](Txn::then)
    /// operations run only while it does, unless a restore of etcd has brought back a former owner.
    ///
    /// After a loss, the call fails with [`Lost`](crate::ErrorKind::Lost). But if guards are the only conditions and
    /// there are [`otherwise`](Txn::otherwise) operations, a loss runs these, writes included. The guards of a
    /// [nested](Op::Txn) transaction protect only that one.
    ///
    /// While the owner holds it, a guarded write of its client whose call has ended never takes effect after a later
    /// one. See "Transactions" in `docs/keys.md`.
    pub fn guarded_by(mut self, guard: impl Into<Guard>) -> Self {
        self.guards.push(guard.into());
        self
    }

    /// Adds the key and the token of each guard to `guards`, also for nested transactions.
    pub(crate) fn collect_guards(&self, guards: &mut BTreeSet<(Vec<u8>, i64)>) {
        guards.extend(self.guards.iter().map(|guard| (guard.key().to_vec(), guard.token())));
        for op in self.then.iter().chain(&self.otherwise) {
            if let Op::Txn(nested) = op {
                nested.collect_guards(guards);
            }
        }
    }

    /// Makes guards protect both branches where a loss would otherwise select writes that are meant for another
    /// condition: such a transaction becomes `if guards then [if conditions then … else …]`.
    pub(super) fn wrap_in_guards(&mut self) -> Wrapping {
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
}

/// What [`Txn::wrap_in_guards`] did to a transaction, and to each nested one of its two branches.
pub(super) struct Wrapping {
    is_wrapped: bool,
    then: Vec<Wrapping>,
    otherwise: Vec<Wrapping>,
}

impl Wrapping {
    /// Gives the result the shape of the transaction that the program built.
    pub(super) fn restore_shape(&self, result: &mut TxnResult) {
        if self.is_wrapped {
            result.unwrap_nested();
        }
        let branch = if result.succeeded { &self.then } else { &self.otherwise };
        let nested =
            result.results.iter_mut().filter_map(|op| if let OpResult::Txn(txn) = op { Some(txn) } else { None });
        branch.iter().zip(nested).for_each(|(wrapping, result)| wrapping.restore_shape(result));
    }
}

/// The key of the owner.
#[doc(hidden)]
impl From<Guard> for Vec<u8> {
    fn from(guard: Guard) -> Self {
        guard.0.key
    }
}
