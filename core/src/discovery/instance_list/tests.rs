use std::collections::BTreeMap;

use proptest::prelude::*;

use super::*;
use crate::base::descriptor::Descriptor;

fn instance(number: usize) -> Arc<ListedInstance> {
    Arc::new(ListedInstance::new(Descriptor::new("a", format!("{number:05}"), "h")))
}

fn addresses<'a>(instances: impl IntoIterator<Item = &'a Arc<ListedInstance>>) -> Vec<*const ListedInstance> {
    instances.into_iter().map(Arc::as_ptr).collect()
}

#[test]
fn a_change_copies_one_chunk_however_long_the_list_is() {
    for len in [1_000, 10_000] {
        let mut builder = ListBuilder::default();
        (0..len).for_each(|number| builder.insert(instance(number * 2)));
        let changes: [fn(&mut ListBuilder); 3] =
            [|it| it.insert(instance(500)), |it| it.insert(instance(501)), |it| it.remove("00502")];
        for change in changes {
            let before = builder.list();
            change(&mut builder);
            let after = builder.list();
            assert_eq!(differences(&before.chunks, &after.chunks, |chunk| &chunk[0].id).added.len(), 1);
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    /// A step inserts or removes a run of instances, so that chunks are split and joined.
    #[test]
    fn a_list_equals_a_sorted_map_and_earlier_lists_stay_as_they_were(
        steps in prop::collection::vec((any::<bool>(), 0..800_usize, 1..400_usize, 1..3_usize), 1..12),
    ) {
        let mut builder = ListBuilder::default();
        let mut map = BTreeMap::<usize, Arc<ListedInstance>>::new();
        for (inserts, first, count, stride) in steps {
            let before = builder.list();
            let map_before = map.clone();
            for number in (first..first + count).step_by(stride) {
                if inserts {
                    map.insert(number, instance(number));
                    builder.insert(map[&number].clone());
                } else {
                    map.remove(&number);
                    builder.remove(&instance(number).id);
                }
            }
            let list = builder.list();
            prop_assert_eq!(addresses(before.iter()), addresses(map_before.values()));
            prop_assert_eq!(addresses(list.iter()), addresses(map.values()));
            prop_assert_eq!(addresses((0..=list.len()).filter_map(|at| list.get(at))), addresses(map.values()));
            prop_assert_eq!(addresses(map.values().filter_map(|it| list.find(&it.id))), addresses(map.values()));
            prop_assert!(list.find("").is_none() && list.find("x").is_none());
            let shortest = if list.chunks.len() == 1 { 1 } else { MIN_CHUNK_LEN };
            prop_assert!(list.chunks.iter().all(|chunk| (shortest..=MAX_CHUNK_LEN).contains(&chunk.len())));

            let Differences { removed, added } = before.differences(&list);
            for (found, one, other) in [(removed, &map_before, &map), (added, &map, &map_before)] {
                let own = one.iter().filter(|(number, it)| other.get(number).is_none_or(|same| !Arc::ptr_eq(it, same)));
                prop_assert_eq!(addresses(found), addresses(own.map(|(_, it)| it)));
            }
        }
    }
}
