use super::*;
use crate::Document;
use crate::document::DocumentExt;

const DEFAULTS: &str = "{port: 80, ratio: 0.5, name: a, debug: false, any: null, tls: {cert: a}, hosts: [{zip: a}], \
                        ports: [80], rules: [{equals: 404, open: true, or: [{open: true}]}]}";

/// The values of `yaml` after their conversion to the kinds (types) of `DEFAULTS`, and their mismatches.
fn converted(yaml: &str, strict: bool) -> (Map, Mismatches) {
    let defaults = Document::from_yaml(DEFAULTS).unwrap();
    let mut document = (*Document::from_yaml(yaml).unwrap().raw()).clone();
    document.stringify_where_default_is_string(defaults.nested(), &KeyIndex::new());
    convert_to_default_kinds(&mut document, defaults.nested(), strict, &KeyIndex::new());
    let check = if strict { Check::Strict } else { Check::Kinds };
    (document.to_plain_map(), Mismatches::of(&document, defaults.nested(), check))
}

#[track_caller]
fn assert_accepted(yaml: &str, strict: bool, expected: &str) {
    let expected = Document::from_yaml(expected).unwrap().nested().clone();
    assert_eq!(converted(yaml, strict), (expected, Mismatches::default()));
}

#[test]
fn values_are_converted_to_the_kind_of_their_default() {
    for strict in [false, true] {
        assert_accepted(
            "{port: '81', ratio: '1.5', name: 1.10, debug: 'false', any: {a: 1}, hosts: [{zip: 01}], new: [1]}",
            strict,
            "{port: 81, ratio: 1.5, name: '1.10', debug: false, any: {a: 1}, hosts: [{zip: '01'}], new: [1]}",
        );
        assert_accepted("{debug: 1, hosts: }", strict, "{debug: true, hosts: []}");
    }
}

#[test]
fn only_strict_refuses_fractions_and_null_and_changes_names_and_numbers() {
    for yaml in ["port: 1.5", "port: null", "name: ~", "debug: null", "tls: null"] {
        assert_accepted(yaml, false, yaml);
        assert_eq!(converted(yaml, true).1.refused.len(), 1, "{yaml}");
    }
    assert_accepted("port: '1.5'", false, "port: 1.5");
    assert_eq!(converted("port: '1.5'", true).1.refused, ["port: expected an integer, found a number"]);
    for (yaml, if_strict) in [
        ("{port: 2.0, ratio: 1}", "{port: 2, ratio: 1.0}"),
        ("hosts: [{ZIP: a}]", "hosts: [{zip: a}]"),
        ("hosts: null", "hosts: []"),
    ] {
        assert_accepted(yaml, false, yaml);
        assert_accepted(yaml, true, if_strict);
    }
}

#[test]
fn a_value_that_cannot_be_converted_is_refused() {
    for (yaml, why) in [
        ("port: {a: 1}", "port: expected a number, found a map"),
        ("tls: {cert: {a: 1}}", "tls.cert: expected a string, found a map"),
        ("ports: [1, 80a]", "ports[1]: expected a number, found a string"),
        ("port: 80a", "port: expected a number, found a string"),
        ("port: infinity", "port: expected a number, found a string"),
        ("port: '25000000000000000000001'", "port: expected a number, found a string"),
        ("port: 25000000000000000000001", "port: integers have 64 bits"),
        ("port:", "port: expected a number, found null"),
        ("debug:", "debug: expected a boolean, found null"),
        ("debug: 2", "debug: expected a boolean, found a number"),
        ("debug: flase", "debug: expected a boolean, found a string"),
        ("hosts: a", "hosts: expected a list, found a string"),
        ("tls: [a]", "tls: expected a map, found a list"),
    ] {
        assert_eq!(converted(yaml, true).1.refused, [why]);
        assert!(converted(yaml, false).1.refusal().is_some_and(|it| it.starts_with(why)), "{yaml}");
    }
    let refusal = |yaml| converted(yaml, false).1.refusal().unwrap();
    assert!(refusal("port: auto").contains("a default of null"));
    assert!(refusal("tls: false").contains("null switches a section off"));
}

#[test]
fn only_strict_gives_the_maps_in_a_list_the_kinds_of_other_items() {
    for yaml in ["rules: [{equals: '01234'}, {equals: [640, 480]}]", "hosts: [{zip: {a: 1}}]"] {
        assert_accepted(yaml, false, yaml);
    }
    let refused = converted("hosts: [plain]", false).1.refused;
    assert!(refused.len() == 1 && refused[0].starts_with("hosts[0]: expected a map, found a string"), "{refused:?}");
    assert_accepted("ports: ['81']", false, "ports: [81]");
    assert_accepted("rules: [{equals: '81'}]", true, "rules: [{equals: 81}]");
    let refused = converted("hosts: [{zip: a}, {zip: {a: 1}}]", true).1.refused;
    assert_eq!(refused, ["hosts[1].zip: expected a string, found a map"]);
}

#[test]
fn in_the_maps_of_a_list_only_false_in_quotes_is_converted() {
    assert_accepted(
        "rules: [{open: 'false'}, {open: 'True', or: [{open: 'FALSE'}]}]",
        false,
        "rules: [{open: false}, {open: 'True', or: [{open: false}]}]",
    );
    for value in ["'no'", "'0'", "1", "auto", "null", "{days: 2}"] {
        let yaml = format!("rules: [{{open: {value}, equals: 'false', other: 'true'}}, {{equals: 80a}}]");
        assert_accepted(&yaml, false, &yaml);
    }
}

#[test]
fn null_is_not_recommended_where_it_may_be_refused_or_taken_for_false() {
    let [defaults, blanks] =
        ["{port: 80, verify: true}", "{port: , verify: }"].map(|it| Document::from_yaml(it).unwrap());
    let advice = |check| -> Vec<_> {
        Mismatches::of(&blanks.raw(), defaults.nested(), check)
            .refused
            .iter()
            .map(|it| it.contains("or null"))
            .collect()
    };
    assert_eq!(advice(Check::Kinds), [true, false]);
    assert_eq!(advice(Check::KindsBeforeSchema), [false, false]);
}

#[test]
fn a_blank_for_a_string_is_null_with_a_warning() {
    let blank_strings = vec!["name: expected a string, found null".to_owned()];
    let values = [("name".to_owned(), Value::Null)].into();
    assert_eq!(converted("name:", false), (values, Mismatches { refused: Vec::new(), blank_strings }));
}

#[test]
fn values_without_a_field_are_found_in_list_items_too() {
    let values = Document::from_yaml("{prot: 1, tls: {key: a}, hosts: [{ZIP: a, zpi: b}]}").unwrap();
    let paths = paths_without_field(&values.raw(), Document::from_yaml(DEFAULTS).unwrap().nested());
    assert_eq!(paths, ["hosts.0.zpi", "prot", "tls.key"]);
}
