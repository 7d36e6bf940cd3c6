use proptest::prelude::*;

use super::*;
use crate::tree::value::tests::any_document;

pub(crate) fn apply(document: &mut Map, changes: &[Change]) {
    changes.iter().for_each(|change| set(document, &change.path, change.value.as_ref()));
}

proptest! {
    #[test]
    fn the_difference_makes_the_new_document_from_the_old_one(old in any_document(), new in any_document()) {
        let changes = difference(&old, &new);
        let mut changed = old.clone();
        apply(&mut changed, &changes);
        prop_assert_eq!(&changed, &new);
        prop_assert!(changes.windows(2).all(|two| two[0].path < two[1].path && !two[1].path.starts_with(&two[0].path)));
        prop_assert_eq!(difference(&new, &new), []);
    }
}

fn map<const N: usize>(entries: [(&str, Value); N]) -> Map {
    entries.into_iter().map(|(key, value)| (key.to_owned(), value)).collect()
}

#[test]
fn only_what_differs_is_a_change() {
    let old = map([("a", 1.into()), ("s", map([("x.y", 1.into()), ("z", 2.into())]).into())]);
    let new = map([("a", 1.into()), ("s", map([("x.y", 3.into())]).into())]);
    let change = |path: [&str; 2], value| Change { path: path.map(str::to_owned).to_vec(), value };
    assert_eq!(difference(&old, &new), [change(["s", "x.y"], Some(3.into())), change(["s", "z"], None)]);
}

#[test]
fn a_value_in_the_way_of_a_new_one_becomes_a_map_and_what_is_absent_stays_absent() {
    let mut document = map([("a", 1.into())]);
    let path = |path: &[&str]| path.iter().map(|key| (*key).to_owned()).collect::<Vec<_>>();
    apply(&mut document, &[Change { path: path(&["a", "b"]), value: None }]);
    assert_eq!(document, map([("a", 1.into())]));
    apply(&mut document, &[Change { path: path(&["a", "b"]), value: Some(2.into()) }]);
    assert_eq!(document, map([("a", map([("b", 2.into())]).into())]));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1000))]
    #[test]
    fn effective_changes_are_the_difference_of_the_whole_documents(steps in [any_changes(), any_changes()]) {
        let mut old = Map::new();
        apply(&mut old, &steps[0]);
        let mut new = old.clone();
        apply(&mut new, &steps[1]);
        prop_assert_eq!(effective_changes(&old, steps[1].clone()), difference(&old, &new));
    }
}

fn any_changes() -> impl Strategy<Value = Vec<Change>> {
    let list = |item: i64| Some(Value::List(vec![item.into()]));
    let value =
        prop::sample::select(vec![None, Some(Value::Null), Some(1.into()), Some(Map::new().into()), list(1), list(2)]);
    let change = (prop::collection::vec("[abc]", 1..4), value).prop_map(|(path, value)| Change { path, value });
    prop::collection::vec(change, 0..8)
}
