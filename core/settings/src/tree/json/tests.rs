use proptest::prelude::*;

use super::*;
use crate::tree::value::tests::any_document;

proptest! {
    #[test]
    fn a_document_round_trips_through_its_json(root in any_document()) {
        prop_assert_eq!(parse(&write(&root)).unwrap(), Value::Map(root));
    }
}

fn map(key: &str, value: impl Into<Value>) -> Map {
    Map::from([(key.to_owned(), value.into())])
}

#[test]
fn infinity_and_nan_are_written_as_tagged_objects() {
    for (value, json) in [(f64::INFINITY, "inf"), (f64::NEG_INFINITY, "-inf"), (f64::NAN, "nan")] {
        assert_eq!(write(&map("x", value)), format!(r#"{{"x":{{"$float":"{json}"}}}}"#));
    }
}

#[test]
fn a_map_that_looks_like_a_tagged_float_stays_a_map() {
    for key in ["$float", "$$float"] {
        for root in [map(key, "inf"), map("x", map(key, "nan")), map(key, "1.5"), map(key, 1)] {
            assert_eq!(parse(&write(&root)).unwrap(), Value::Map(root));
        }
    }
    assert_eq!(write(&map("$float", "inf")), r#"{"$$float":"inf"}"#);
}

#[test]
fn types_are_kept() {
    let json = r#"{"a":1,"b":1.0,"c":18446744073709551615,"d":-9223372036854775808,"e":0.1,"f":null}"#;
    let Value::Map(root) = parse(json).unwrap() else { panic!("an object") };
    assert_eq!(root["a"], Value::Int(1));
    assert_eq!(root["b"], Value::Float(1.0));
    assert_eq!(root["c"], Value::Uint(u64::MAX));
    assert_eq!(write(&root), json);
}

#[test]
fn a_repeated_key_is_refused_with_its_line() {
    assert!(parse(r#"{"a": "\":", "b": [{"a": "\\"}], "c:": 1}"#).is_ok());
    assert_eq!(parse("{\"a\": [{\"b\": 1, // one\n\"b\": 2}]}").unwrap_err().line(), 2);
}

#[test]
fn only_integers_that_would_be_rounded_become_strings() {
    let json = r#"["\" 18446744073709551617 \\", -18446744073709551617,18446744073709551617.0, 18446744073709551615]"#;
    let quoted = json.replace("-18446744073709551617", "\"-18446744073709551617\"");
    assert_eq!(parse(json).unwrap(), serde_json::from_str::<Value>(&quoted).unwrap());
}
