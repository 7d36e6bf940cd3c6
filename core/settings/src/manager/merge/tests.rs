use std::collections::BTreeMap;

use proptest::prelude::*;

use super::*;
use crate::formats::yaml;
use crate::tree::raw_value::Variant;
use crate::tree::value::Map;

/// Parses a document from YAML, keeping the text in which each value was written.
pub(in crate::manager) fn raw(text: &str) -> RawMap {
    match yaml::read(text).map(|parsed| parsed.value) {
        Ok(RawValue::Map(map)) => map,
        other => panic!("{text}: {other:?}"),
    }
}

/// Parses a document from YAML.
pub(in crate::manager) fn map(text: &str) -> Map {
    match yaml::parse(text) {
        Ok(Value::Map(map)) => map,
        other => panic!("{text}: {other:?}"),
    }
}

fn merge<'a>(layers: impl IntoIterator<Item = &'a RawMap>) -> RawMap {
    super::merge(layers, &Names::all_fields())
}

#[track_caller]
fn assert_merged(layers: &[&str], expected: &str) {
    let layers: Vec<RawMap> = layers.iter().map(|layer| raw(layer)).collect();
    assert_eq!(merge(&layers).to_plain_map(), map(expected));
}

#[test]
fn a_leaf_has_the_value_of_the_highest_layer_that_has_one() {
    assert_merged(&["{a: 1, s: {b: 1, c: 1}}", "{s: {b: 2}}", "{s: {b: 3, d: 3}}"], "{a: 1, s: {b: 3, c: 1, d: 3}}");
    assert_merged(&["{a: [1, 2]}", "{a: [3]}"], "{a: [3]}");
    assert_merged(&["{a: 1}", "{a: {b: 1}}", "{a: }"], "{a: {b: 1}}");
    assert_merged(&["{a: 1}", "{a: {b: 1}}", "{a: null}"], "{a: null}");
    assert_merged(&["{a: {b: 1}}", "{a: null}", "{a: {c: 1}}"], "{a: {b: 1, c: 1}}");
    assert_merged(&["{a: 1}", "{a: null}"], "{a: null}");
    assert_merged(&["{a: {b: 1}}", "{a: {}}"], "{a: {b: 1}}");
}

#[test]
fn keys_match_without_regard_to_case_and_hyphens_and_an_exact_one_wins() {
    assert_merged(&["{max_connections: 1}", "{MaxConnections: 2}", "{maxconnections: 3}"], "{max_connections: 3}");
    assert_merged(&["{}", "{MaxConnections: 2}", "{max-connections: 3}"], "{MaxConnections: 3}");
    assert_merged(&["{port: 1}", "{PORT: 2, port: 3}"], "{PORT: 2, port: 3}");
    assert_merged(&["{tls: null}", "{TLS: {CertFile: a}}", "{tls: {certfile: b}}"], "{tls: {CertFile: b}}");
}

#[test]
fn keys_with_dots_are_split_or_joined_to_match_the_lower_layers() {
    assert_merged(&["{server: {port: 1, host: a}}", "{Server.Port: 2}"], "{server: {port: 2, host: a}}");
    let hosts = "{hosts: {example.com: 1}}";
    assert_merged(&[hosts, "{hosts: {example: {com: 2, org: 3}}}"], "{hosts: {example.com: 2, example.org: 3}}");
    assert_merged(&["{hosts: {}}", hosts], hosts);
}

#[test]
fn a_value_reaches_the_lower_one_with_its_path_beside_a_shorter_name() {
    for (lower, upper, expected) in [
        ("{a: x, a.b: x}", "{A: {B: 1}}", "{a: x, a.b: 1}"),
        ("{a: {c: x}, a.b: x}", "{a: {b: 1, c: 2, d: 3}}", "{a: {c: 2, d: 3}, a.b: 1}"),
        ("{a: {c: x}, a.b: {c: x}}", "{a: {b: {d: 1}}}", "{a: {c: x}, a.b: {c: x, d: 1}}"),
        ("{a.b: {c: x}}", "{a.b.c: 1}", "{a.b: {c: 1}}"),
        ("{a: {b.c: x}, a.b: x}", "{a.b: {c: 1}}", "{a: {b.c: 1}, a.b: x}"),
        ("{a: x, a.b: x}", "{a.b.c: 1}", "{a: x, a.b: x, a.b.c: 1}"),
        ("{a: x, a.b: x}", "{a: {b: 1, c: 2}}", "{a: {c: 2}, a.b: 1}"),
        // Two values have the path.
        ("{a: {b: x}, a.b: x}", "{a: {b: 1}}", "{a: {b: 1}, a.b: x}"),
        ("{a: {b: x}, a.b: x}", "{a.b: 1}", "{a: {b: x}, a.b: 1}"),
        // What `unset` leaves.
        ("{a: x, a.b: x}", "{a: {}}", "{a: x, a.b: x}"),
        ("{a: x}", "{a: {b: {}}, a.b.c: 1}", "{a: x, a.b.c: 1}"),
        ("{a.b: x}", "{a: {}}", "{a.b: x}"),
        ("{a.b.c: x}", "{a: {b: {}}}", "{a.b.c: x}"),
        ("{a.b: 5}", "{a: {b: {}}}", "{a.b: 5}"),
        ("{a.b: x}", "{a: {c: {}}}", "{a.b: x, a.c: {}}"),
        ("{a: x}", "{a: {}}", "{a: {}}"),
    ] {
        assert_merged(&[lower, upper], expected);
    }
    let layers = [&raw("{my_db: x, my_db.max_conns: x}"), &raw("{mydb: {maxconns: 1}}")];
    let merged = super::merge(layers, &Names::new(Map::new(), None));
    assert_eq!(merged.to_plain_map(), map("{my_db: x, my_db.max_conns: 1}"));
}

/// For a program without a type.
#[track_caller]
fn assert_merged_on_defaults(defaults: &str, upper: &str, expected: &str) {
    for has_flat_keys in [false, true] {
        let layers = [&raw(defaults), &RawMap { has_flat_keys, ..raw(upper) }];
        assert_eq!(super::merge(layers, &Names::new(map(defaults), None)).to_plain_map(), map(expected), "{upper}");
    }
}

#[test]
fn a_map_keeps_its_name_beside_a_shorter_or_a_longer_one() {
    for (defaults, upper, expected) in [
        ("{shop: {level: 1}}", "{shop.pay: {level: 2}}", "{shop: {level: 1}, shop.pay: {level: 2}}"),
        ("{web.access: {level: 1}}", "{web: {level: 2}}", "{web: {level: 2}, web.access: {level: 1}}"),
        ("{a.b: {level: 1}}", "{a: {level: 2, b: {level: 3}}}", "{a: {level: 2}, a.b: {level: 3}}"),
        // These are paths.
        ("{db: {pool: {size: 1}}}", "{db.pool: {size: 2}}", "{db: {pool: {size: 2}}}"),
        ("{db: {port: 1}}", "{db.size: 2}", "{db: {port: 1, size: 2}}"),
        ("{a.com: {port: 1}}", "{a: {org: {port: 2}}}", "{a.com: {port: 1}, a.org: {port: 2}}"),
    ] {
        assert_merged_on_defaults(defaults, upper, expected);
    }
}

#[test]
fn the_spellings_of_a_section_in_one_layer_are_one_section() {
    let defaults = "{my_db: {url: 0, max_size: 0}}";
    for (upper, expected) in [
        ("{mydb: {url: 1}, my_db: {max_size: 2}}", "{my_db: {url: 1, max_size: 2}}"),
        ("{my-db.url: 1, my_db: {maxsize: 2}}", "{my_db: {url: 1, max_size: 2}}"),
        ("{mydb: {url: 1, maxsize: 1}, my_db: {max_size: 2}}", "{my_db: {url: 1, max_size: 2}}"),
        ("{my-db: {url: 1}, mydb: {url: 2}}", "{my_db: {url: 1, max_size: 0}}"),
        ("{my_db: {max-size: 1, maxsize: 2}}", "{my_db: {url: 0, max_size: 1}}"),
        ("{my_db: {max_size: 1}, my_db.maxsize: 2}", "{my_db: {url: 0, max_size: 1}}"),
        // The program may read it as a section of its own.
        ("{my-db: {other: 1}, my_db: {url: 2}}", "{my-db: {other: 1}, my_db: {url: 2, max_size: 0}}"),
    ] {
        assert_merged_on_defaults(defaults, upper, expected);
    }
    let entries = "{users: {a-b: {x: 1}, a_b: {z: 2}}}";
    assert_merged_on_defaults("{users: {}}", entries, entries);
}

#[test]
fn another_variant_does_not_have_the_values_of_the_default_one() {
    let mut defaults = raw("{store: {kind: disk, path: /data, size: 1}}");
    defaults.mark_as_variant(&["store".to_owned()], Variant::new("kind".to_owned(), vec!["disk".to_owned()]));
    let merged = |layers: &[&str]| {
        let layers: Vec<_> = layers.iter().map(|layer| raw(layer)).collect();
        merge([&defaults].into_iter().chain(&layers)).to_plain_map()
    };
    assert_eq!(merged(&["{store: {size: 2}}"]), map("{store: {kind: disk, path: /data, size: 2}}"));
    assert_eq!(merged(&["{store: {Kind: DISK}}"]), map("{store: {kind: DISK, path: /data, size: 1}}"));
    assert_eq!(merged(&["{store: {kind: memory}}", "{store: {max: 1}}"]), map("{store: {kind: memory, max: 1}}"));
    let back_to_default_variant = ["{store: {kind: memory, size: 9}}", "{store: {kind: disk, path: /other}}"];
    assert_eq!(merged(&back_to_default_variant), map("{store: {kind: disk, path: /other, size: 1}}"));
    let other_spelling = ["{store: {Kind: memory, Path: /shm}}"];
    assert_eq!(merged(&other_spelling), map("{store: {kind: memory, Path: /shm}}"));
}

const SPELLINGS: [[&str; 3]; 4] = [
    ["port", "Port", "PORT"],
    ["max_conn", "maxconn", "MaxConn"],
    ["host", "HOST", "host"],
    ["log-level", "log_level", "logLevel"],
];

/// The leaves of a layer, by the numbers of their section and field. Each has one of three spellings.
fn any_layer() -> impl Strategy<Value = BTreeMap<(usize, usize), (usize, i64)>> {
    prop::collection::btree_map((0..4usize, 0..4usize), (0..3usize, any::<i64>()), 0..8)
}

proptest! {
    #[test]
    fn whatever_the_spelling_the_last_layer_wins(layers in prop::collection::vec(any_layer(), 1..5)) {
        let documents: Vec<RawMap> = layers.iter().map(|layer| {
            let mut root = Map::new();
            for ((section, field), (spelling, value)) in layer {
                // All keys of a section have the same spelling within a layer.
                let section = SPELLINGS[*section][layer.len() % 3].to_owned();
                if let Value::Map(map) = root.entry(section).or_insert(Value::Map(Map::new())) {
                    map.insert(SPELLINGS[*field][*spelling].to_owned(), (*value).into());
                }
            }
            RawMap::from(&root)
        }).collect();
        let mut expected = BTreeMap::new();
        for layer in &layers {
            for ((section, field), (_, value)) in layer {
                expected.insert((normalize_name(SPELLINGS[*section][0]), normalize_name(SPELLINGS[*field][0])), *value);
            }
        }
        let mut found = BTreeMap::new();
        for (section, fields) in merge(&documents).to_plain_map() {
            for (field, value) in fields.as_map().unwrap() {
                prop_assert!(found.insert((normalize_name(&section), normalize_name(field)), value.as_i64().unwrap()).is_none());
            }
        }
        prop_assert_eq!(found, expected);
    }
}

#[test]
fn a_variable_reaches_an_entry_with_a_hyphen() {
    let variables = RawMap { is_from_variables: true, ..raw("{zones: {us_east: 2, ip_11_2: 2}}") };
    let merged = super::merge([&raw("{zones: {us-east: 1, ip-1-12: 1}}"), &variables], &Names::default());
    assert_eq!(merged.to_plain_map(), map("{zones: {us-east: 2, ip-1-12: 1, ip_11_2: 2}}"));
}

#[test]
fn defaults_without_a_type_match_any_separators_that_keep_their_numbers() {
    let defaults = raw("{ip-1-12: 1, tls_1_3: 1, max_idleconns: 1}");
    let names = Names::new(defaults.to_plain_map(), None);
    let merged = super::merge([&defaults, &raw("{ip-11-2: 2, tls13: 2, maxidle-conns: 2}")], &names);
    assert_eq!(merged.to_plain_map(), raw("{ip-1-12: 1, ip-11-2: 2, tls_1_3: 2, max_idleconns: 2}").to_plain_map());
}
