//! Makes etcd check the permissions for nested transactions.
//!
//! Before 3.4.42, 3.5.28 and 3.6.9, etcd checks only the outermost level (CVE-2026-33343). So the keys of the other
//! levels are named first, in the else branch of a transaction without conditions. That branch never runs, but etcd
//! checks its permissions.
//!
//! The names cannot be part of the real transaction. Its else branch does run, so they would need another level, which
//! halves the operations that fit.

use std::collections::BTreeSet;

use super::{Op, Range, Txn};

/// etcd's default `--max-txn-ops`.
const MAX_NAMES: usize = 128;

/// The permission that an operation needs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Access {
    Read,
    Write,
    ReadAndWrite,
}

/// Each entry has the first key and the end of a range.
type Needs<'a> = BTreeSet<(Access, &'a [u8], &'a [u8])>;

impl Txn {
    /// Says that the writes below `prefix` belong together, so that one permission is checked for all of them: for the
    /// range from the first to the last. For transactions with thousands of writes.
    pub(crate) fn with_writes_below(mut self, prefix: &str) -> Self {
        self.common_prefix = Some(prefix.as_bytes().into());
        self
    }

    /// Transactions without an effect, of which etcd refuses one if the user lacks a permission for a nested
    /// transaction of this one. Empty if it has none.
    pub(crate) fn permission_checks(&self) -> Vec<Txn> {
        let mut needs = Needs::new();
        for op in self.then.iter().chain(&self.otherwise) {
            if let Op::Txn(nested) = op {
                nested.collect_needs(&mut needs);
            }
        }
        let common = self.common_prefix.as_deref().map(Range::prefix);
        let (together, separate): (Vec<_>, Vec<_>) = needs.into_iter().partition(|&(access, key, end)| {
            access == Access::Write && common.as_ref().is_some_and(|common| is_within(key, end, common))
        });
        let name = |(access, key, end)| match access {
            Access::Read => Op::Get(Range::between(key, end)),
            Access::Write => Op::Delete(Range::between(key, end)),
            Access::ReadAndWrite => Op::DeleteWithPrev(Range::between(key, end)),
        };
        let names: Vec<_> = span(&together).map(Op::Delete).into_iter().chain(separate.into_iter().map(name)).collect();
        names.chunks(MAX_NAMES).map(|names| Txn { otherwise: names.to_vec(), ..Txn::new() }).collect()
    }

    fn collect_needs<'a>(&'a self, needs: &mut Needs<'a>) {
        needs.extend(self.compared_keys().map(|(key, end)| (Access::Read, key, end)));
        for op in self.then.iter().chain(&self.otherwise) {
            needs.insert(match op {
                Op::Get(range) => (Access::Read, &range.key, &range.end),
                Op::Put { key, .. } => (Access::Write, key, &[]),
                Op::PutWithPrev { key, .. } => (Access::ReadAndWrite, key, &[]),
                Op::Delete(range) => (Access::Write, &range.key, &range.end),
                Op::DeleteWithPrev(range) => (Access::ReadAndWrite, &range.key, &range.end),
                Op::Txn(nested) => {
                    nested.collect_needs(needs);
                    continue;
                }
            });
        }
    }
}

fn is_within(key: &[u8], end: &[u8], outer: &Range) -> bool {
    outer.contains(key) && end != [0] && end <= outer.end.as_slice()
}

/// The smallest range that contains all these keys and ranges. None if there are none.
fn span(needs: &[(Access, &[u8], &[u8])]) -> Option<Range> {
    let first = needs.iter().map(|&(_, key, _)| key).min()?;
    let ends = needs.iter().map(|&(_, key, end)| if end.is_empty() { [key, &[0]].concat() } else { end.to_vec() });
    Some(Range::between(first, ends.max()?))
}
