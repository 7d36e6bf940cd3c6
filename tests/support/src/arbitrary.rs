//! Random values for property tests.

use std::collections::BTreeMap;
use std::fmt::Debug;

use proptest::prelude::*;

/// Any string, including strings that a reader could take for another type.
pub fn any_text() -> impl Strategy<Value = String> {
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

/// Any `Value` of the settings. This crate cannot name that type, because the unit tests compile their own copy of it.
pub fn any_value<V>() -> impl Strategy<Value = V>
where
    V: Clone + Debug + Default + 'static,
    V: From<bool> + From<i64> + From<u64> + From<f64> + From<String> + From<Vec<V>> + From<BTreeMap<String, V>>,
{
    let floats = [0.0, -0.0, 1.0, 1e21, 1e-7, f64::NAN, f64::INFINITY, f64::NEG_INFINITY, f64::MIN];
    let scalar = prop_oneof![
        Just(V::default()),
        any::<bool>().prop_map(V::from),
        any::<i64>().prop_map(V::from),
        any::<u64>().prop_map(V::from),
        any::<f64>().prop_map(V::from),
        prop::sample::select(floats.to_vec()).prop_map(V::from),
        any_text().prop_map(V::from),
    ];
    scalar.prop_recursive(4, 24, 4, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(V::from),
            prop::collection::btree_map(any_text(), inner, 0..4).prop_map(V::from),
        ]
    })
}
