use proptest::prelude::*;

use super::*;
use crate::tree::value::Value;

fn number(number: usize) -> RawValue {
    (&Value::from(number as u64)).into()
}

proptest! {
    /// A clone is taken before each step, and the indexes are built, so that a stale or shared one would show.
    #[test]
    fn entries_behave_as_a_sorted_map(steps in prop::collection::vec(("[abA_é.]{0,3}", prop::bool::weighted(0.8)), 0..60)) {
        let (mut entries, mut model) = (Entries::new(), BTreeMap::new());
        for (at, (key, inserts)) in steps.iter().enumerate() {
            let (earlier, earlier_model) = (entries.clone(), model.clone());
            let earlier = (at % 2 == 0).then_some(earlier);
            match inserts {
                true => prop_assert_eq!(entries.insert(key.clone(), number(at)), model.insert(key.clone(), number(at))),
                false => prop_assert_eq!(entries.remove(key), model.remove(key)),
            }
            prop_assert!(entries.iter().eq(&model) && earlier.is_none_or(|it| it.iter().eq(&earlier_model)));
            prop_assert!(entries.pairs_from(key).eq(model.pairs_from(key)));
            let similar: Vec<_> = model.iter().filter(|(other, _)| Matching::Loose.same(other, key)).collect();
            let names: HashSet<_> = model.keys().filter(|key| !key.contains('.')).map(|key| normalized(key)).collect();
            prop_assert_eq!(entries.has_simple_keys(), names.len() == model.len());
            prop_assert!(!entries.has_simple_keys() || entries.only_spelling(key) == similar.first().copied());
            prop_assert_eq!(entries.spellings(key), Some(similar));
            let found: HashSet<_> = entries.starting_with(key).map(|(key, _)| key).collect();
            prop_assert!(model.keys().all(|it| found.contains(it) || !normalized(it).starts_with(&*normalized(key))));
        }
        let all = || steps.iter().enumerate().map(|(at, (key, _))| (key.clone(), number(at)));
        prop_assert!(Entries::from_iter(all()).into_iter().eq(BTreeMap::from_iter(all())));
    }
}

#[test]
fn a_map_takes_no_more_room_in_its_parent_than_a_scalar() {
    assert!(size_of::<RawValue>() <= size_of::<(Value, Option<String>)>());
}
