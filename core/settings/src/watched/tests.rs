use proptest::prelude::*;

use super::*;
use crate::Document;
use crate::document::DocumentExt;
use crate::tree::raw_value::RawValue;

/// Has few names and values, so that two documents have parts in common.
fn any_yaml() -> impl Strategy<Value = String> {
    let map = |value: BoxedStrategy<String>| {
        let entries = prop::collection::btree_map(r"a|b|a|b|A|a\.b", value, 0..3);
        entries.prop_map(|map| format!("{{{}}}", map.iter().map(|(k, v)| format!("{k}: {v}, ")).collect::<String>()))
    };
    map(r"1\.1|1\.10|~|null|\[1\]".prop_recursive(2, 6, 2, map).boxed())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2000))]
    #[test]
    fn skipping_equal_parts_changes_no_result(texts in [any_yaml(), any_yaml()]) {
        let [before, after] = texts.map(|text| Watched(Document::from_yaml(&text).unwrap().raw()));
        let [old, new] = [&before, &after].map(|it| RawValue::Map((*it.0).clone()).comparison_form());
        prop_assert_eq!(before == after, old == new);
        let [old, new] = [old, new].map(|form| leaves_unchecked(form.as_map().unwrap()));
        prop_assert_eq!(after.changed_since(&before), changed_paths(&old, &new));
    }
}
