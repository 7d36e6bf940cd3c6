use gocore_etcd_test_support::arbitrary::{any_text, any_value};
use proptest::prelude::*;

use super::*;
use settings::document::Document;
use settings::formats::yaml::write_inline;
use settings::tree::value::Value;

proptest! {
    /// A name is the list of map keys that lead to a value, in their original letter case.
    #[test]
    fn names_round_trip_and_the_value_is_unchanged(
        value in any_value::<Value>(),
        name in prop::collection::vec(any_text(), 1..4),
    ) {
        let path = lower(&name.join("."));
        let text = write_inline(&(&value).into()) + &comment(&name);
        let read_value = yaml::read(&text).unwrap().value;
        prop_assert_eq!(read_value.value(), value);
        prop_assert_eq!(read(&path, &text, &read_value), Some(name));
    }
}

/// The map keys that the YAML comment in `text` lists for the value at `path`.
fn keys_in_comment(path: &str, text: &str) -> Option<Vec<String>> {
    read(path, text, &yaml::read(text).unwrap().value)
}

#[test]
fn other_comments_and_strings_are_not_names() {
    assert_eq!(keys_in_comment("a.b", r#"web # ["A","b"]"#), Some(vec!["A".to_owned(), "b".to_owned()]));
    for text in [
        r#"web # ["A","c"]"#,
        r##"'web # ["A","b"]'"##,
        r#"web # ["A","b"] or so"#,
        r#"web # [A, b]"#,
        "|\n  web # [\"A\",\"b\"]",
        r#"web# ["A","b"]"#,
    ] {
        assert_eq!(keys_in_comment("a.b", text), None, "{text}");
    }
    assert_eq!(Document::from_yaml(r#"a: web # ["A","b"]"#).unwrap().get("a"), Some(&Value::from("web")));
}
