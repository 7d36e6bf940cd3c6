//! Instances of a list among which calls are distributed, in turn or by weight. No I/O, and no lock.
//!
//! An instance is avoided for a while after a call to it has failed. Then `admit_call` lets a single call try it.

use std::cell::LazyCell;
use std::sync::Arc;

use super::instance_list::{Chunk, InstanceList, MAX_CHUNK_LEN};
use super::listed_instance::{Chooser, ListedInstance};
use super::rendezvous::{Contest, Entrants, to_unit_interval};
use super::round_robin::{self, GOLDEN_RATIO, RoundRobin};
use crate::base::time::SuspendAwareInstant;

/// How often a weighted pick draws an avoided instance before it looks at all instances.
const MAX_DRAWS: usize = 32;

/// The index of an instance in its chunk.
pub(super) type Offset = u8;
const _: () = assert!(MAX_CHUNK_LEN - 1 <= Offset::MAX as usize);

/// How a group distributes calls.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Distribution {
    pub(super) is_weighted: bool,
    /// By a key, or else in turn.
    pub(super) is_by_key: bool,
}

/// Some instances of one list. All methods must get that list.
#[derive(Debug)]
pub(super) struct Group {
    /// One for each chunk that has members.
    parts: Vec<Part>,
    distribution: Distribution,
    /// The key under which `RoundRobin` counts this group's turns.
    set_id: u64,
}

#[derive(Debug)]
struct Part {
    /// The index of the chunk in the list.
    chunk: usize,
    members: Arc<Members>,
    /// How many members the earlier parts have.
    count_before: usize,
    /// The sum of their weights.
    weight_before: f64,
}

/// The members of a group in one chunk. They hold for each list that has the chunk.
#[derive(Debug)]
struct Members {
    /// Never empty.
    offsets: Box<[Offset]>,
    /// The sum of the weights up to and including each instance. Empty with equal shares, or with a key.
    weight_sums: Box<[f64]>,
    /// Empty unless the calls are distributed by a key.
    entrants: Entrants,
    set_id: u64,
}

impl Group {
    pub(super) fn new(distribution: Distribution) -> Self {
        Self { parts: Vec::new(), distribution, set_id: 0 }
    }

    /// Adds these instances of the chunk with the index `at`.
    pub(super) fn add(&mut self, at: usize, chunk: &Chunk, offsets: &[Offset]) {
        if offsets.is_empty() {
            return;
        }
        let instances = || offsets.iter().map(|offset| &*chunk[usize::from(*offset)]);
        let mut sum = 0.0;
        let add_weight = |instance: &ListedInstance| {
            sum += instance.weight();
            sum
        };
        let Distribution { is_weighted, is_by_key } = self.distribution;
        let entrants = if is_by_key { Entrants::new(instances(), is_weighted) } else { Entrants::default() };
        let weight_sums =
            if is_weighted && !is_by_key { instances().map(add_weight).collect() } else { Box::default() };
        let set_id = round_robin::set_id(instances());
        self.push(at, Arc::new(Members { offsets: offsets.into(), weight_sums, entrants, set_id }));
    }

    /// Adds the members that the group of an earlier list has in a chunk, whose index was `earlier_at` and is `at`.
    pub(super) fn add_unchanged(&mut self, at: usize, earlier: &Self, earlier_at: usize) {
        if let Ok(found) = earlier.parts.binary_search_by_key(&earlier_at, |part| part.chunk) {
            self.push(at, earlier.parts[found].members.clone());
        }
    }

    /// The members of both groups, with equal shares.
    pub(super) fn union(groups: &[Self; 2]) -> Self {
        let mut union = Self::new(Distribution::default());
        groups.iter().flat_map(|group| &group.parts).for_each(|part| union.push(part.chunk, part.members.clone()));
        union
    }

    fn push(&mut self, chunk: usize, members: Arc<Members>) {
        self.set_id = self.set_id.wrapping_add(members.set_id);
        self.parts.push(Part { chunk, members, count_before: self.len(), weight_before: self.total_weight() });
    }

    pub(super) fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    fn len(&self) -> usize {
        self.parts.last().map_or(0, |last| last.count_before + last.members.offsets.len())
    }

    fn total_weight(&self) -> f64 {
        self.parts.last().map_or(0.0, |last| last.weight_before + last.members.weight_sums.last().unwrap_or(&0.0))
    }

    /// Roughly how many bytes it has allocated.
    pub(super) fn size(&self) -> usize {
        let size_of_members = |Members { offsets, weight_sums, entrants, .. }: &Members| {
            size_of::<Members>() + size_of_val(&**offsets) + size_of_val(&**weight_sums) + entrants.size()
        };
        self.parts.iter().map(|part| size_of::<Part>() + size_of_members(&part.members)).sum()
    }

    pub(super) fn members<'a>(&self, list: &'a InstanceList) -> impl Iterator<Item = &'a Arc<ListedInstance>> {
        self.parts.iter().flat_map(|part| {
            let chunk = list.chunks()[part.chunk].as_slice();
            part.members.offsets.iter().map(|offset| &chunk[usize::from(*offset)])
        })
    }

    /// The next instance in round-robin order, avoided or not.
    pub(super) fn next<'a>(&self, list: &'a InstanceList, round_robin: &RoundRobin) -> Option<&'a Arc<ListedInstance>> {
        if self.is_empty() {
            return None;
        }
        let turn = round_robin.next_position_in_set(self.set_id);
        let (part, index) = if self.distribution.is_weighted {
            // The multiples of the golden ratio spread evenly between 0 and 1, however many of them there are.
            let point = to_unit_interval((turn as u64).wrapping_mul(GOLDEN_RATIO)) * self.total_weight();
            let part = self.last_part_where(|part| part.weight_before <= point);
            let sums = &part.members.weight_sums;
            (part, sums.partition_point(|sum| part.weight_before + sum <= point).min(sums.len() - 1))
        } else {
            let position = turn % self.len();
            let part = self.last_part_where(|part| part.count_before <= position);
            (part, position - part.count_before)
        };
        Some(&list.chunks()[part.chunk][usize::from(part.members.offsets[index])])
    }

    fn last_part_where(&self, has_begun: impl Fn(&Part) -> bool) -> &Part {
        &self.parts[self.parts.partition_point(has_begun).saturating_sub(1)]
    }

    pub(super) fn next_usable<'a>(
        &self,
        list: &'a InstanceList,
        round_robin: &RoundRobin,
        chooser: Chooser,
    ) -> Option<&'a Arc<ListedInstance>> {
        let now = LazyCell::new(SuspendAwareInstant::now);
        let is_usable = |instance: &ListedInstance| instance.health().is_usable(chooser, || *now);
        // This is quick, unless nearly all are avoided.
        self.members(list).find(|instance| is_usable(instance))?;
        let draws = if self.distribution.is_weighted { MAX_DRAWS } else { self.len() };
        let mut drawn = std::iter::from_fn(|| self.next(list, round_robin)).take(draws);
        drawn.find(|instance| instance.health().admit_call(chooser, || *now)).or_else(|| {
            // The avoided instances have nearly all the weight.
            let rest = self.filtered(list, is_usable);
            let mut tried = rest.next(list, round_robin).into_iter().chain(rest.members(list));
            tried.find(|instance| instance.health().admit_call(chooser, || *now))
        })
    }

    fn filtered(&self, list: &InstanceList, keeps: impl Fn(&ListedInstance) -> bool) -> Self {
        let mut filtered = Self::new(self.distribution);
        for part in &self.parts {
            let chunk = &list.chunks()[part.chunk];
            let kept = part.members.offsets.iter().copied().filter(|offset| keeps(&chunk[usize::from(*offset)]));
            filtered.add(part.chunk, chunk, &Vec::from_iter(kept));
        }
        filtered
    }

    pub(super) fn usable_for_key<'a>(
        &self,
        list: &'a InstanceList,
        key: &str,
        chooser: Chooser,
    ) -> Option<&'a Arc<ListedInstance>> {
        let now = LazyCell::new(SuspendAwareInstant::now);
        loop {
            let mut contest = Contest::new(key);
            for Part { chunk, members, .. } in &self.parts {
                contest.enter(&members.entrants, |index| {
                    let instance = &list.chunks()[*chunk][usize::from(members.offsets[index])];
                    instance.health().is_usable(chooser, || *now).then_some(instance)
                });
            }
            let chosen = contest.winner()?;
            // If another call was faster, the instance is no longer usable.
            if chosen.health().admit_call(chooser, || *now) {
                return Some(chosen);
            }
        }
    }
}
