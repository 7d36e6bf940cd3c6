use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use serde::Serialize;

use crate::{Document, Value};
use common::error::ErrorKind;

fn json(value: impl Serialize) -> String {
    Document::from_serialize(&value).unwrap().to_json()
}

#[derive(Serialize)]
struct Everything {
    small: f32,
    large: u64,
    unit: (),
    letter: char,
    tuple: (u8, i8),
    none: Option<u8>,
    some: Option<u8>,
    wait: Duration,
    variants: [Variant; 4],
}

#[derive(Serialize)]
enum Variant {
    Unit,
    Newtype(u8),
    Tuple(u8, u8),
    Struct { a: u8 },
}

#[test]
fn every_type_of_serde_has_its_usual_form() {
    let everything = Everything {
        small: 1.1,
        large: u64::MAX,
        unit: (),
        letter: 'x',
        tuple: (1, -1),
        none: None,
        some: Some(1),
        wait: Duration::from_millis(1500),
        variants: [Variant::Unit, Variant::Newtype(1), Variant::Tuple(1, 2), Variant::Struct { a: 1 }],
    };
    let expected = concat!(
        r#"{"large":18446744073709551615,"letter":"x","none":null,"small":1.1,"some":1,"tuple":[1,-1],"unit":null,"#,
        r#""variants":["Unit",{"Newtype":1},{"Tuple":[1,2]},{"Struct":{"a":1}}],"wait":{"nanos":500000000,"secs":1}}"#,
    );
    assert_eq!(json(everything), expected);
}

#[test]
fn a_value_in_a_structure_stays_as_it_is() {
    let values = [Value::Null, Value::Uint(u64::MAX), Value::Float(f64::NAN), vec!["a".into()].into()];
    for value in values {
        let document = Document::from_serialize(&BTreeMap::from([("x", &value)])).unwrap();
        assert_eq!(document.get("x"), Some(&value));
        assert_eq!(document.to::<BTreeMap<String, Value>>().unwrap()["x"], value);
    }
}

#[test]
fn integer_and_boolean_keys_become_strings() {
    assert_eq!(json(HashMap::from([(80, true)])), r#"{"80":true}"#);
    assert_eq!(json(HashMap::from([(true, 1)])), r#"{"true":1}"#);
}

#[test]
fn a_value_that_is_not_a_map_is_refused() {
    let refused = |error: common::error::Error| {
        assert_eq!(error.kind(), ErrorKind::InvalidArgument);
        error.to_string()
    };
    assert!(refused(Document::from_serialize(&[1]).unwrap_err()).contains("must be a structure or a map"));
    assert!(refused(Document::from_serialize("a").unwrap_err()).contains("must be a structure or a map"));
    let keys = BTreeMap::from([(vec![1], 1)]);
    assert!(refused(Document::from_serialize(&keys).unwrap_err()).contains("the key of a map"));
    let large = BTreeMap::from([("a", u128::MAX)]);
    assert!(refused(Document::from_serialize(&large).unwrap_err()).contains("more than 64 bits"));
}
