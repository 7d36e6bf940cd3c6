use proptest::prelude::*;

use super::*;

/// Any string, including strings that a reader could take for another type.
pub(crate) fn any_text() -> impl Strategy<Value = String> {
    let special = ["yes", "No", "null", "~", "<<", "", "1e3", ".inf", "0x1f", "010", "- a", "a: b", "$float", "inf"];
    prop_oneof![
        "[a-z]{1,8}",
        "[-+.0-9_eExXobn:~]{0,6}",
        "\\PC{0,12}",
        any::<String>(),
        "[ \t\r\n\u{85}\u{2028}\u{2029}\u{feff}'\"#\\\\a]{0,6}",
        // Too long for an implicit key of YAML, which then needs the indicator `?`.
        Just("long ".repeat(220)),
        prop::sample::select(special.to_vec()).prop_map(str::to_owned),
    ]
}

pub(crate) fn any_value() -> impl Strategy<Value = Value> {
    let floats = [0.0, -0.0, 1.0, 1e21, 1e-7, f64::NAN, f64::INFINITY, f64::NEG_INFINITY, f64::MIN];
    let scalar = prop_oneof![
        Just(Value::Null),
        any::<bool>().prop_map(Value::from),
        any::<i64>().prop_map(Value::from),
        any::<u64>().prop_map(Value::from),
        any::<f64>().prop_map(Value::from),
        prop::sample::select(floats.to_vec()).prop_map(Value::from),
        any_text().prop_map(Value::from),
    ];
    scalar.prop_recursive(4, 24, 4, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
            prop::collection::btree_map(any_text(), inner, 0..4).prop_map(Value::from),
        ]
    })
}

pub(crate) fn any_document() -> impl Strategy<Value = Map> {
    prop::collection::btree_map(any_text(), any_value(), 0..5)
}

#[test]
fn values_are_equal_when_they_are_stored_alike() {
    assert_eq!(Value::Float(f64::NAN), Value::Float(-f64::NAN));
    assert_eq!(Value::Uint(5), Value::Int(5));
    assert_ne!(Value::Float(0.0), Value::Float(-0.0));
    assert_ne!(Value::Float(1.0), Value::Int(1));
    assert_ne!(Value::Uint(u64::MAX), Value::Int(-1));
    assert_ne!(Value::from("1"), Value::Int(1));
}

#[test]
fn numbers_can_be_read_as_any_type_that_holds_them() {
    assert_eq!(Value::from(u64::MAX), Value::Uint(u64::MAX));
    assert_eq!(Value::from(7u64), Value::Int(7));
    assert_eq!(
        (Value::Int(-1).as_i64(), Value::Int(-1).as_u64(), Value::Int(-1).as_f64()),
        (Some(-1), None, Some(-1.0))
    );
    assert_eq!((Value::Uint(u64::MAX).as_i64(), Value::Uint(u64::MAX).as_u64()), (None, Some(u64::MAX)));
    assert_eq!((Value::Float(1.0).as_i64(), Value::from("1").as_i64()), (None, None));
}
