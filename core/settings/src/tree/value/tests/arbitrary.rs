//! Random values for property tests. The tests of the layout in etcd include this file too.

use proptest::prelude::*;

use super::Value;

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
