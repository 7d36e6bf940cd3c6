use proptest::prelude::*;

use super::*;
use crate::tree::declared_names::Names;
use crate::tree::letter_case::NAMES_READ;
use crate::tree::value::Map;

const NAME: &str = r"a|A|b|a_b|aB|a-b|0|1|a\.b|a\[0\]|\[0\]|";

fn any_map() -> impl Strategy<Value = Map> {
    let value = (0..100i64).prop_map(Value::from).prop_recursive(3, 12, 3, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..3).prop_map(Value::from),
            prop::collection::btree_map(NAME, inner, 0..3).prop_map(Value::from),
        ]
    });
    prop::collection::btree_map(NAME, value, 0..4)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1000))]
    #[test]
    fn the_short_search_finds_what_the_general_one_finds(
        map in any_map(),
        defaults in any_map(),
        paths in prop::collection::vec(prop::collection::vec(NAME, 1..4), 20),
    ) {
        let document = Document::new(map.clone()).with_names(&Names::new(defaults, None));
        for path in paths.iter().map(|names| names.join(".")) {
            let exact = Path::get(&path, &map, Matching::Case);
            prop_assert_eq!(document.get(&path), exact, "{}", path);
            prop_assert_eq!(get_raw(&document, &path).map(RawValue::value), exact.cloned(), "{}", path);
            let expected = exact.or_else(|| Path::get(&path, &map, document.default_paths()));
            prop_assert_eq!(value_at(&document, &path).ok(), expected.cloned(), "{}", path);
        }
    }
}

#[test]
fn the_work_of_a_getter_does_not_grow_with_the_map() {
    for separator in ["_", "."] {
        let names_read = |count: u64| {
            let tenants = (0..count).map(|n| (format!("tenant{separator}{n}"), n.into())).collect::<Map>();
            let document = Document::new([("limits".to_owned(), tenants.into())].into());
            let look_up = || {
                assert!(document.get("limits.nobody").is_none() && value_at(&document, "limits.nobody").is_err());
                let path = format!("Limits.Tenant{separator}7");
                assert_eq!((document.get(&path), value_at(&document, &path).ok()), (Some(&7.into()), Some(7.into())));
            };
            look_up();
            NAMES_READ.set(0);
            look_up();
            NAMES_READ.get()
        };
        assert_eq!(names_read(20), names_read(2000), "{separator}");
    }
}
