use std::collections::HashMap;

use serde::{Deserialize, Serialize};

use super::*;
use crate::document::DocumentExt;
use crate::tree::flatten::unflatten;

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Settings {
    server: Server,
    log_level: Level,
    limits: Vec<Limit>,
    labels: HashMap<String, String>,
    note: Option<String>,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Server {
    host: String,
    #[serde(rename = "MaxConnections")]
    max_connections: u32,
    ratio: f32,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Level {
    Info,
    Custom { verbosity: u8 },
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Limit {
    name: String,
    bytes: u64,
}

fn settings(log_level: Level) -> Settings {
    Settings {
        server: Server { host: "localhost".into(), max_connections: 10, ratio: 1.1 },
        log_level,
        limits: vec![Limit { name: "memory".into(), bytes: u64::MAX }],
        labels: HashMap::from([("example.com/zone".into(), "a".into())]),
        note: None,
    }
}

#[test]
fn a_structure_round_trips_through_a_document() {
    for level in [Level::Info, Level::Custom { verbosity: 3 }] {
        let settings = settings(level);
        let document = Document::from_serialize(&settings).unwrap();
        assert_eq!(document.to::<Settings>().unwrap(), settings);
        // etcd returns keys in lower case, split at every dot.
        let leaves = document.flat().into_iter().map(|(path, value)| (path, None, (&value).into()));
        let stored = Document::from_raw(unflatten(leaves));
        assert_eq!(stored.to::<Settings>().unwrap(), settings);
    }
}

#[test]
fn a_value_is_found_by_its_path_in_any_case() {
    let document =
        Document::from_json(r#"{"Server":{"Port":80,"a.b":{"C":1}},"server.host":"x","none":null}"#).unwrap();
    assert_eq!(document.get("server.port"), Some(&80.into()));
    assert_eq!(document.get("Server.Port"), Some(&80.into()));
    assert_eq!(document.get("SERVER.A.B.c"), Some(&1.into()));
    assert_eq!(document.get("Server.Host"), Some(&"x".into()));
    assert_eq!(document.get("none"), Some(&Value::Null));
    assert!(document.get("server").and_then(Value::as_map).is_some());
    for absent in ["", ".", "serv", "server.", "server.port.x", "server.port2", "server..port"] {
        assert_eq!(document.get(absent), None, "{absent}");
    }
}

#[test]
fn json_that_is_not_an_object_is_malformed() {
    let error = |json: &str| Document::from_json(json).unwrap_err();
    assert_eq!(error("[]").kind(), ErrorKind::Malformed);
    let broken = error("{\n  \"password\": \"hunter2\" x}").to_string();
    assert!(broken.contains("line 2 column 25") && !broken.contains("hunter2"), "{broken}");
    assert_eq!(error(&"[".repeat(1_000_000)).kind(), ErrorKind::Malformed);
}

#[test]
fn a_document_has_no_revision_until_a_source_sets_one() {
    let document = Document::new(Map::new());
    assert_eq!(document.revision(), 0);
    assert_eq!(document.with_revision(7).revision(), 7);
}

#[test]
fn yaml_is_read_as_in_a_file_and_round_trips() {
    let document = Document::from_yaml("server:\n  port: 8080\n  pin: 01234\n  name: 'no'\n").unwrap();
    assert_eq!(document.get("server.port"), Some(&8080.into()));
    assert_eq!(Document::from_yaml(&document.to_yaml()).unwrap(), document);
    for empty in ["", "# nothing\n", "{}"] {
        assert_eq!(Document::from_yaml(empty).unwrap(), Document::default(), "{empty:?}");
    }
    for (malformed, expected_text) in
        [("a: 1\nb: [secret", "line 2"), ("secret", "must be a map"), ("[secret]", "must be a map")]
    {
        let error = Document::from_yaml(malformed).expect_err(malformed);
        assert_eq!(error.kind(), ErrorKind::Malformed);
        assert!(error.to_string().contains(expected_text) && !error.to_string().contains("secret"), "{error}");
    }
}

#[test]
fn a_number_with_a_yaml_tag_round_trips() {
    let document = Document::from_yaml("a: !!float 1\nb: !!int '5'\nc: !!int 010\n").unwrap();
    assert_eq!(Document::from_yaml(&document.to_yaml()).unwrap().raw(), document.raw());
}

#[test]
fn keys_that_look_like_null_or_are_aliases_keep_their_names() {
    let document = Document::from_yaml("v: &v 1.10\nm: {NULL: a, ~: b, *v : c}").unwrap();
    assert_eq!(document.to_json(), r#"{"m":{"1.10":"c","NULL":"a","~":"b"},"v":1.1}"#);
}

#[test]
fn json_keeps_the_digits_of_a_long_integer() {
    let document = Document::from_json(r#"{"id": 18446744073709551617, "v": 1.1000000000000001}"#).unwrap();
    assert_eq!(document.to_yaml(), "id: 18446744073709551617\nv: 1.1\n");
}

#[test]
fn equal_numbers_that_move_in_a_list_each_keep_one_original_spelling() {
    let mut moved = (*Document::from_json(r#"{"l": [1.2, 1.1, 1.1]}"#).unwrap().raw()).clone();
    moved.keep_source_text_of(&Document::from_yaml("l: [1.1, 1.10, 1.20]").unwrap().raw());
    assert_eq!(Document::from_raw(moved).to_yaml(), Document::from_yaml("l: [1.20, 1.1, 1.10]").unwrap().to_yaml());
}

#[test]
fn a_long_integer_fits_a_string_and_a_float_but_no_integer() {
    let document = Document::from_yaml("a: 25_000_000_000_000_000_000_001").unwrap();
    assert_eq!(document.to::<HashMap<String, String>>().unwrap()["a"], "25_000_000_000_000_000_000_001");
    assert_eq!(document.to::<HashMap<String, f64>>().unwrap()["a"].to_bits(), 2.500_000_000_000_000_2e22_f64.to_bits());
    let error = document.to::<HashMap<String, u64>>().unwrap_err().to_string();
    assert!(error.contains("integers have 64 bits"), "{error}");
}

#[test]
fn debug_shows_no_values() {
    let document = Document::from_yaml("{db: {password: hush, tls: {}}, hosts: [a, b]}").unwrap().with_revision(7);
    assert_eq!(format!("{document:?}"), "Document { revision: 7, values: 3 }");
}
