//! The condition with which a transaction writes only while a lock or leadership is held.

use super::{Cmp, Compare};

/// The fencing condition of a lock or leadership. It holds in etcd for as long as the owner holds the lock or
/// leadership.
#[derive(Clone, Debug)]
pub struct Guard(pub(crate) Compare);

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
