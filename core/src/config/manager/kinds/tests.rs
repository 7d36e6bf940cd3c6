use super::*;
use crate::config::Document;

const DEFAULTS: &str = "{port: 80, ratio: 0.5, name: a, debug: false, any: null, tls: {cert: a}, hosts: [{zip: a}]}";

/// The refused and the tolerated mismatches between the kinds (types) of the values in `yaml` and in `DEFAULTS`.
fn mismatches(yaml: &str, strict: bool) -> (Vec<String>, Vec<String>) {
    let defaults = Document::from_yaml(DEFAULTS).unwrap();
    let mut document = (*Document::from_yaml(yaml).unwrap().raw()).clone();
    document.stringify_where_default_is_string(defaults.nested(), &KeyIndex::new());
    if strict {
        convert_to_default_kinds(&mut document, defaults.nested(), &KeyIndex::new());
    }
    let Mismatches { refused, tolerated } = Mismatches::of(&document, defaults.nested(), strict);
    (refused, tolerated)
}

#[test]
fn values_of_the_kind_of_their_default_are_accepted() {
    for strict in [false, true] {
        let yaml = "{port: 1, ratio: 1, name: 1.10, debug: yes, any: {a: 1}, hosts: [{zip: 01}], new: [1]}";
        assert_eq!(mismatches(yaml, strict), (vec![], vec![]));
    }
    assert_eq!(mismatches("{port: '81', ratio: '1.5', debug: 'true', hosts: }", true), (vec![], vec![]));
    assert_eq!(mismatches("{port: 1.5, tls: null}", false), (vec![], vec![]));
}

#[test]
fn a_map_for_a_string_or_number_is_always_refused_and_other_kinds_only_if_strict() {
    for (yaml, why, is_always_refused) in [
        ("port: {a: 1}", "port: expected a number, found a map", true),
        ("tls: {cert: {a: 1}}", "tls.cert: expected a string, found a map", true),
        ("hosts: [{zip: a}, {zip: {a: 1}}]", "hosts[1].zip: expected a string, found a map", true),
        ("port: 80a", "port: expected a number, found a string", false),
        ("port:", "port: expected a number, found null", false),
        ("debug: 2", "debug: expected a boolean, found a number", false),
        ("hosts: a", "hosts: expected a list, found a string", false),
        ("tls: [a]", "tls: expected a map, found a list", false),
    ] {
        let (refused, tolerated) = ((vec![why.to_owned()], vec![]), (vec![], vec![why.to_owned()]));
        assert_eq!(mismatches(yaml, true), refused);
        assert_eq!(mismatches(yaml, false), if is_always_refused { refused } else { tolerated });
    }
    assert_eq!(mismatches("port: 1.5", true).0, ["port: expected an integer, found a number"]);
}

#[test]
fn values_without_a_field_are_found_in_list_items_too() {
    let values = Document::from_yaml("{prot: 1, tls: {key: a}, hosts: [{ZIP: a, zpi: b}]}").unwrap();
    let paths = paths_without_field(&values.raw(), Document::from_yaml(DEFAULTS).unwrap().nested());
    assert_eq!(paths, ["hosts.0.zpi", "prot", "tls.key"]);
}
