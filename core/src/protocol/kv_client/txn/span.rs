//! The keys that a write uses, by which the C library keeps writes in order.

use std::collections::BTreeSet;

use super::{Op, Range, Txn};

/// One key, or a range of keys.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Span {
    /// The first key.
    pub key: Vec<u8>,
    /// As in etcd: the key after the last one, empty for `key` alone, or `[0]` for no end.
    pub end: Vec<u8>,
}

/// The keys of a write.
#[derive(Clone, Debug, Default)]
pub struct WriteKeys {
    /// All keys that it writes, reads or compares, except those of its guards.
    pub used: Vec<Span>,
    /// The keys that it may change, and those of the owners that guard it. For a transaction, also each
    /// lease that it uses and also writes outside of.
    pub claimed: Vec<Span>,
    /// Whether it only puts keys under one lease, whose end deletes them.
    pub is_leased: bool,
}

impl WriteKeys {
    /// Those of a put. `lease` is 0 for none.
    pub fn of_put(key: &[u8], lease: i64) -> Self {
        Self { is_leased: lease != 0, ..Span::of_key(key).into() }
    }

    /// Those of the conditions, guards and operations of a transaction, and of nested ones.
    pub fn of_txn(txn: &Txn) -> Self {
        let mut keys = Self::default();
        let mut leases = BTreeSet::new();
        txn.collect_write_keys(&mut keys, &mut leases);
        keys.is_leased = leases.len() == 1 && !leases.contains(&0);
        // The end of a lease need not wait for writes that it would delete.
        if !keys.is_leased {
            keys.claimed.extend(leases.into_iter().filter(|lease| *lease != 0).map(Span::of_lease));
        }
        keys
    }
}

impl Txn {
    /// `leases` gets the lease of each write, which is 0 for a delete.
    fn collect_write_keys(&self, keys: &mut WriteKeys, leases: &mut BTreeSet<i64>) {
        keys.used
            .extend(self.compares.iter().map(|compare| Span { key: compare.key.clone(), end: compare.end.clone() }));
        keys.claimed.extend(self.guards.iter().map(|guard| Span::of_key(guard.key())));
        for op in self.then.iter().chain(&self.otherwise) {
            let span = match op {
                Op::Put { key, lease, .. } | Op::PutWithPrev { key, lease, .. } => {
                    leases.insert(*lease);
                    Span::of_key(key.clone())
                }
                Op::Delete(range) | Op::DeleteWithPrev(range) => {
                    leases.insert(0);
                    Span::of_range(range)
                }
                Op::Get(range) => Span::of_range(range),
                Op::Txn(nested) => {
                    nested.collect_write_keys(keys, leases);
                    continue;
                }
            };
            keys.claimed.extend(op.has_writes().then(|| span.clone()));
            keys.used.push(span);
        }
    }
}

impl Span {
    /// This key alone.
    pub fn of_key(key: impl Into<Vec<u8>>) -> Self {
        Self { key: key.into(), end: Vec::new() }
    }

    /// The keys of a range, without its options.
    pub fn of_range(range: &Range) -> Self {
        Self { key: range.key.clone(), end: range.end.clone() }
    }

    /// A key that stands for a lease, so that its release can wait for the transactions that use it.
    pub fn of_lease(id: i64) -> Self {
        Self::of_key(format!("\0lease {id}"))
    }

    /// Whether the two have a key in common. An empty range counts as its first key.
    pub fn overlaps(&self, other: &Self) -> bool {
        let contains = |Self { key, end }: &Self, inner: &Vec<u8>| {
            inner == key || (inner > key && (end[..] == [0] || inner < end))
        };
        contains(self, &other.key) || contains(other, &self.key)
    }
}

/// For a write that uses no other keys.
impl From<Span> for WriteKeys {
    fn from(span: Span) -> Self {
        Self { used: vec![span.clone()], claimed: vec![span], is_leased: false }
    }
}
