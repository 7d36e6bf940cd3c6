//! The service instances that a caller's `PickOptions` accept, and the selection among them. No I/O, and no lock.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use super::group::{Distribution, Group, Offset};
use super::instance_list::{Chunk, InstanceList};
use super::listed_instance::{Chooser, ListedInstance};
use super::round_robin::RoundRobin;

/// Which of the accepted instances get the calls first.
#[derive(Clone, Copy)]
pub(super) enum Tier {
    Preferred,
    Fallback,
}

/// The accepted instances of one list. The picks must get that list.
///
/// The pointers are weak. So they keep no instance alive, and yet no later list or chunk has the same memory address.
#[derive(Debug)]
pub(super) struct Candidates {
    list: Weak<InstanceList>,
    chunks: Vec<Weak<Chunk>>,
    /// A group for each [`Tier`].
    active: [Group; 2],
    /// The same for the instances with the weight 0. They count only if all have it, not if the others are avoided.
    drained: [Group; 2],
}

impl Candidates {
    /// `tier_of` returns None for an instance that is not accepted. `earlier` has the results of the same function for
    /// another list, so it is not called for the chunks that the lists share.
    pub(super) fn new(
        list: &Arc<InstanceList>,
        tier_of: impl Fn(&Arc<ListedInstance>) -> Option<Tier>,
        distribution: Distribution,
        earlier: Option<&Self>,
    ) -> Self {
        let known = earlier.iter().flat_map(|earlier| &earlier.chunks);
        let known: BTreeMap<_, _> = known.map(Weak::as_ptr).zip(0..).collect();
        let mut new = Self {
            list: Arc::downgrade(list),
            chunks: list.chunks().iter().map(Arc::downgrade).collect(),
            active: [distribution; 2].map(Group::new),
            drained: [Distribution { is_weighted: false, ..distribution }; 2].map(Group::new),
        };
        let mut offsets: [[Vec<Offset>; 2]; 2] = Default::default();
        for (at, chunk) in list.chunks().iter().enumerate() {
            let groups = new.active.iter_mut().chain(&mut new.drained);
            if let Some((earlier, earlier_at)) = earlier.zip(known.get(&Arc::as_ptr(chunk))) {
                groups.zip(earlier.groups()).for_each(|(group, same)| group.add_unchanged(at, same, *earlier_at));
                continue;
            }
            for (offset, instance) in chunk.iter().enumerate() {
                if let Some(tier) = tier_of(instance) {
                    let is_drained = distribution.is_weighted && instance.weight() == 0.0;
                    offsets[usize::from(is_drained)][tier as usize].push(offset as Offset);
                }
            }
            for (group, offsets) in groups.zip(offsets.as_flattened_mut()) {
                group.add(at, chunk, offsets);
                offsets.clear();
            }
        }
        new
    }

    pub(super) fn is_for(&self, list: &Arc<InstanceList>) -> bool {
        self.list.as_ptr() == Arc::as_ptr(list)
    }

    /// Roughly how many bytes it takes.
    pub(super) fn size(&self) -> usize {
        size_of::<Self>() + size_of_val(self.chunks.as_slice()) + self.groups().map(Group::size).sum::<usize>()
    }

    fn groups(&self) -> impl Iterator<Item = &Group> {
        self.active.iter().chain(&self.drained)
    }

    fn tiers(&self) -> &[Group; 2] {
        if self.active.iter().all(Group::is_empty) { &self.drained } else { &self.active }
    }

    /// The next instance that is not avoided. If all are, they get equal shares: a dead instance with a large weight
    /// would keep calls from reaching a healthy one.
    pub(super) fn pick_next<'a>(
        &self,
        list: &'a InstanceList,
        round_robin: &RoundRobin,
        chooser: Chooser,
    ) -> Option<&'a Arc<ListedInstance>> {
        let usable = self.tiers().iter().find_map(|tier| tier.next_usable(list, round_robin, chooser));
        usable.or_else(|| Group::union(self.tiers()).next(list, round_robin))
    }

    /// The instance for this key, without those that are avoided. If all are, the one whose failure is the oldest. So
    /// calls that fail go through all instances, and find a healthy one.
    pub(super) fn pick_by_key<'a>(
        &self,
        list: &'a InstanceList,
        key: &str,
        chooser: Chooser,
    ) -> Option<&'a Arc<ListedInstance>> {
        let usable = self.tiers().iter().find_map(|tier| tier.usable_for_key(list, key, chooser));
        usable.or_else(|| {
            let all = self.tiers().iter().flat_map(|tier| tier.members(list));
            all.min_by_key(|instance| (instance.health().retry_at(chooser), &instance.id))
        })
    }
}
