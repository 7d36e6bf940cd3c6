//! The service instances that a caller's `PickOptions` accept, and the selection among them. No I/O, and no lock.
//!
//! An instance is avoided for a while after a call to it has failed. Then `admit_call` lets a single call try it.

use std::cell::LazyCell;
use std::hash::Hasher;
use std::sync::Arc;

use siphasher::sip::SipHasher13;

use super::listed_instance::ListedInstance;
use super::round_robin::{self, GOLDEN_RATIO, RoundRobin};
use crate::base::descriptor::Descriptor;
use crate::base::time::SuspendAwareInstant;

/// How often a weighted pick draws an avoided instance before it looks at all instances.
const MAX_DRAWS: usize = 32;

type Instances = [Arc<ListedInstance>];

/// The accepted instances, as indices into one list of instances. All methods must get that list.
#[derive(Debug)]
pub(super) struct Candidates {
    /// The preferred instances, and the others.
    tiers: [Group; 2],
    /// Both tiers together, without weights. Used when all instances are avoided after failures.
    all: Group,
}

/// Instances among which calls are distributed.
#[derive(Debug)]
struct Group {
    positions: Vec<usize>,
    /// The sum of the weights up to and including each instance. Empty if the shares are equal.
    weight_sums: Vec<f64>,
    /// The key under which `RoundRobin` counts this group's turns.
    set_id: u64,
}

impl Candidates {
    pub(super) fn new(
        instances: &Instances,
        accepts: impl Fn(&Descriptor) -> bool,
        prefers: impl Fn(&Descriptor) -> bool,
        weighted: bool,
    ) -> Self {
        let mut accepted: Vec<usize> = (0..instances.len()).filter(|at| accepts(&instances[*at])).collect();
        let has_weight = |at: &usize| instances[*at].weight() > 0.0;
        let weighted = weighted && accepted.iter().any(has_weight);
        if weighted {
            // An instance with the weight 0 does not replace those that are avoided.
            accepted.retain(has_weight);
        }
        let (preferred, others) = accepted.iter().partition(|at| prefers(&instances[**at]));
        let tiers = [preferred, others].map(|positions| Group::new(instances, positions, weighted));
        Self { tiers, all: Group::new(instances, accepted, false) }
    }

    /// Roughly how many bytes it takes.
    pub(super) fn size(&self) -> usize {
        size_of::<Self>() + self.all.positions.len() * 3 * size_of::<usize>()
    }

    /// The next instance that is not avoided. If all are, they get equal shares: a dead instance with a large weight
    /// would keep calls from reaching a healthy one.
    pub(super) fn pick_next<'a>(
        &self,
        instances: &'a Instances,
        round_robin: &RoundRobin,
    ) -> Option<&'a ListedInstance> {
        let usable = self.tiers.iter().find_map(|tier| tier.next_usable(instances, round_robin));
        usable.or_else(|| self.all.next(instances, round_robin))
    }

    /// The instance for this key, without those that are avoided. If all are, the one whose failure is the oldest. So
    /// calls that fail go through all instances, and find a healthy one.
    pub(super) fn pick_by_key<'a>(&self, instances: &'a Instances, key: &str) -> Option<&'a ListedInstance> {
        let usable = self.tiers.iter().find_map(|tier| tier.usable_for_key(instances, key));
        usable.or_else(|| self.all.members(instances).min_by_key(|instance| instance.health().retry_at()))
    }
}

impl Group {
    fn new(instances: &Instances, positions: Vec<usize>, weighted: bool) -> Self {
        let members = || positions.iter().map(|at| &*instances[*at]);
        let mut sum = 0.0;
        let add = |instance: &ListedInstance| {
            sum += instance.weight();
            sum
        };
        let weight_sums = if weighted { members().map(add).collect() } else { Vec::new() };
        Self { set_id: round_robin::set_id(members()), positions, weight_sums }
    }

    fn is_weighted(&self) -> bool {
        !self.weight_sums.is_empty()
    }

    fn members<'a>(&self, instances: &'a Instances) -> impl Iterator<Item = &'a ListedInstance> {
        self.positions.iter().map(|at| &*instances[*at])
    }

    /// The next instance in round-robin order, avoided or not.
    fn next<'a>(&self, instances: &'a Instances, round_robin: &RoundRobin) -> Option<&'a ListedInstance> {
        let last = self.positions.len().checked_sub(1)?;
        let turn = round_robin.next_position_in_set(self.set_id);
        let chosen = self.weight_sums.last().map_or(turn % self.positions.len(), |total| {
            // The multiples of the golden ratio spread evenly between 0 and 1, however many of them there are.
            let point = to_unit_interval((turn as u64).wrapping_mul(GOLDEN_RATIO)) * total;
            self.weight_sums.partition_point(|sum| *sum <= point).min(last)
        });
        Some(&instances[self.positions[chosen]])
    }

    fn next_usable<'a>(&self, instances: &'a Instances, round_robin: &RoundRobin) -> Option<&'a ListedInstance> {
        let now = LazyCell::new(SuspendAwareInstant::now);
        let is_usable = |instance: &ListedInstance| instance.health().is_usable(|| *now);
        // This is quick, unless nearly all are avoided.
        self.members(instances).find(|instance| is_usable(instance))?;
        let draws = if self.is_weighted() { MAX_DRAWS } else { self.positions.len() };
        let mut drawn = std::iter::from_fn(|| self.next(instances, round_robin)).take(draws);
        drawn.find(|instance| instance.health().admit_call(|| *now)).or_else(|| {
            // The avoided instances have nearly all the weight.
            let usable = self.positions.iter().copied().filter(|at| is_usable(&instances[*at])).collect();
            let rest = Self::new(instances, usable, self.is_weighted());
            let mut tried = rest.next(instances, round_robin).into_iter().chain(rest.members(instances));
            tried.find(|instance| instance.health().admit_call(|| *now))
        })
    }

    /// Each instance gets a score for the key, and the highest one wins (weighted rendezvous hashing).
    fn usable_for_key<'a>(&self, instances: &'a Instances, key: &str) -> Option<&'a ListedInstance> {
        let now = LazyCell::new(SuspendAwareInstant::now);
        let weight = |instance: &ListedInstance| if self.is_weighted() { instance.weight() } else { 1.0 };
        loop {
            let usable = self.members(instances).filter(|instance| instance.health().is_usable(|| *now));
            let draws = usable.map(|instance| (score(key, &instance.id).ln() / weight(instance), instance));
            let (_, chosen) = draws.max_by(|(a, _), (b, _)| a.total_cmp(b))?;
            // If another call was faster, the instance is no longer usable.
            if chosen.health().admit_call(|| *now) {
                return Some(chosen);
            }
        }
    }
}

/// The score of an instance for a key: above 0 and below 1, and the same in every process and version.
fn score(key: &str, id: &str) -> f64 {
    let mut hasher = SipHasher13::new();
    for part in [key.as_bytes(), b"\0", id.as_bytes()] {
        hasher.write(part);
    }
    to_unit_interval(hasher.finish()).max(f64::MIN_POSITIVE)
}

/// Maps a number to the interval [0, 1), using its upper 53 bits, the precision of an `f64`.
fn to_unit_interval(number: u64) -> f64 {
    (number >> 11) as f64 / (1_u64 << 53) as f64
}
