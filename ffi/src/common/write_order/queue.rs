//! The writes that have not ended: which wait for which, and which were lost when their client closed. No I/O.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use gocore_etcd_core::bridge::{CancelToken, Span, WriteKeys};

use super::in_flight::InFlight;

#[derive(Default)]
pub(super) struct Queue {
    last_number: u64,
    claims: InFlight<Claim>,
    /// The writes that had to wait for an earlier one, by their number.
    waiting: BTreeMap<u64, Waiting>,
    /// How many writes closing has dropped, apart from those that [`Waiting::stands_for`] counts.
    dropped: usize,
    /// When the first of those was called.
    first_dropped_call: Option<Instant>,
}

/// What a write that has not ended leaves at each key that it claims.
pub(super) struct Claim {
    /// Cancelled when the write has ended.
    ended: CancelToken,
    called: Instant,
    /// A lock or leadership that guards the write, or a lease that it uses, whose handle was freed.
    owner: Option<Arc<dyn Send + Sync>>,
}

struct Waiting {
    /// When it was called, or the first of the puts that it stands for.
    called: Instant,
    /// The keys whose earlier values may matter to it. A plain put has none.
    reads: Vec<Span>,
    /// Whether closing must report that it was not sent.
    is_reported: bool,
    /// Whether all that it writes ends with a lease. Closing does not report it, because it revokes the client's leases.
    is_leased: bool,
    /// How many earlier puts were dropped in its favour. They are lost unless it is stored.
    stands_for: usize,
}

/// What a write is for the queue.
#[derive(Clone, Copy)]
pub(super) struct Kind {
    /// A put without a condition or a guard, which a later one of its key makes needless.
    pub(super) is_plain_put: bool,
    /// Whether closing must report that it was not sent.
    pub(super) is_reported: bool,
}

/// How a write has ended.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    Stored,
    /// Closing has ended it before it was sent.
    Dropped,
    Other,
}

impl Queue {
    /// Returns the number of the new write.
    pub(super) fn enter(&mut self, keys: &WriteKeys, kind: Kind, ended: &CancelToken, called: Instant) -> u64 {
        self.last_number += 1;
        let number = self.last_number;
        if self.earlier(number, keys).is_some() {
            let reads = if kind.is_plain_put { Vec::new() } else { keys.used.clone() };
            let write =
                Waiting { called, reads, is_reported: kind.is_reported, is_leased: keys.is_leased, stands_for: 0 };
            self.waiting.insert(number, write);
        }
        for span in &keys.claimed {
            self.claims.insert(number, span.clone(), Claim { ended: ended.clone(), called, owner: None });
        }
        number
    }

    /// Returns the claims, which may release an owner when they are dropped.
    pub(super) fn leave(&mut self, number: u64, claimed: Vec<Span>, outcome: Outcome) -> Vec<Claim> {
        if let Some(write) = self.waiting.remove(&number).filter(|_| outcome != Outcome::Stored) {
            self.count_unsent(&write, outcome == Outcome::Dropped);
        }
        claimed.into_iter().filter_map(|span| self.claims.remove(number, span)).collect()
    }

    /// The end of a write that this one must wait for.
    pub(super) fn earlier(&self, number: u64, keys: &WriteKeys) -> Option<&CancelToken> {
        keys.used.iter().find_map(|span| self.claims.earlier(number, span)).map(|claim| &claim.ended)
    }

    /// When the oldest write of this key was called.
    pub(super) fn oldest_call(&mut self, key: &[u8]) -> Option<Instant> {
        self.claims.of_key(key.to_vec()).next().map(|claim| claim.called)
    }

    /// Keeps `owner` until the writes that claim its key have ended.
    pub(super) fn keep(&mut self, key: Vec<u8>, owner: &Arc<impl Send + Sync + 'static>) {
        self.claims.of_key(key).for_each(|claim| claim.owner = Some(owner.clone()));
    }

    /// Whether closing must skip this write, if it has the time for so many more writes of `key`. Once it has skipped
    /// one it goes on, which leaves the last put all the remaining time.
    pub(super) fn must_skip(&mut self, number: u64, key: &Span, time_for: usize) -> bool {
        self.waiting.get(&number).is_some_and(|write| write.stands_for > 0)
            || self.claims.of_key(key.key.clone()).nth(time_for).is_some()
    }

    /// Lets the next write of `key` stand for this one, if both are plain puts, and no write between them may read the
    /// key. If the result is true, this one must leave without being sent.
    pub(super) fn replace_by_next(&mut self, number: u64, key: &Span) -> bool {
        let is_put = |number| self.waiting.get(&number).is_some_and(|it| it.reads.is_empty() && it.is_reported);
        let Some(next) = self.claims.next(number, key).filter(|next| is_put(number) && is_put(*next)) else {
            return false;
        };
        if self.waiting.range(number..next).flat_map(|(_, write)| &write.reads).any(|read| read.overlaps(key)) {
            return false;
        }
        if let (Some(replaced), Some(write)) = (self.waiting.remove(&number), self.waiting.get_mut(&next)) {
            write.stands_for += replaced.stands_for + 1;
            write.called = replaced.called;
        }
        true
    }

    /// After closing: how many writes were not sent. Those that still wait never will be. Each is counted once.
    /// 0 if all were called after `last_success`, which means an outage.
    pub(super) fn take_unsent(&mut self, last_success: Option<Instant>) -> usize {
        for write in std::mem::take(&mut self.waiting).into_values() {
            self.count_unsent(&write, true);
        }
        let unsent = std::mem::take(&mut self.dropped);
        if self.first_dropped_call.take() < last_success { unsent } else { 0 }
    }

    fn count_unsent(&mut self, write: &Waiting, is_dropped: bool) {
        let count = write.stands_for + usize::from(write.is_reported && is_dropped);
        if count > 0 && !write.is_leased {
            self.dropped += count;
            self.first_dropped_call = self.first_dropped_call.into_iter().chain([write.called]).min();
        }
    }
}

#[cfg(test)]
mod tests;
