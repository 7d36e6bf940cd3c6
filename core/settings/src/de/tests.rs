use std::collections::{BTreeMap, HashMap};
use std::net::IpAddr;

use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::document::DocumentExt;
use crate::tree::flatten::unflatten;
use crate::{Document, Value};

fn read<T: DeserializeOwned>(json: &str) -> Result<T, String> {
    Document::from_json(json).unwrap().to().map_err(|error| error.to_string())
}

/// As [`read`], for a document that was stored in etcd as dotted paths alone, without the original key names.
fn read_stored<T: DeserializeOwned>(json: &str) -> Result<T, String> {
    let leaves =
        Document::from_json(json).unwrap().flat().into_iter().map(|(path, value)| (path, None, (&value).into()));
    Document::from_raw(unflatten(leaves)).to().map_err(|error| error.to_string())
}

#[derive(Debug, Default, PartialEq, Deserialize)]
#[serde(default)]
struct Types {
    whole: u16,
    signed: i64,
    ratio: f64,
    on: bool,
    text: String,
    maybe: Option<u8>,
    list: Vec<String>,
    map: BTreeMap<String, u32>,
    open: Value,
    address: Option<IpAddr>,
    mode: Mode,
}

#[derive(Debug, Default, PartialEq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Mode {
    #[default]
    ReadOnly,
    Fixed(u8),
    Range {
        low: u8,
    },
}

#[test]
fn strings_are_accepted_for_numbers_and_booleans() {
    let types: Types = read(r#"{"whole":"80","signed":"-5","ratio":"1.5","on":"true","maybe":"3"}"#).unwrap();
    assert_eq!(types, Types { whole: 80, signed: -5, ratio: 1.5, on: true, maybe: Some(3), ..Types::default() });
    for (on, word) in [(true, "1"), (true, "T"), (true, "yes"), (false, "0"), (false, "False"), (false, "off")] {
        assert_eq!(read::<Types>(&format!(r#"{{"on":"{word}"}}"#)).unwrap().on, on, "{word}");
    }
}

#[test]
fn integers_are_accepted_for_strings_and_other_values_need_quotes() {
    for number in ["1", "-5", "18446744073709551615"] {
        assert_eq!(read::<Types>(&format!(r#"{{"text":{number}}}"#)).unwrap().text, number);
    }
    // In YAML these may have been written as `1.10` and `no`.
    for (json, found) in [("1.1", "a floating-point number"), ("false", "a boolean")] {
        let error = read::<Types>(&format!(r#"{{"text":{json}}}"#)).unwrap_err();
        assert!(error.ends_with(&format!("text: expected a string, found {found}: write it in quotes")), "{error}");
    }
}

#[test]
fn a_float_without_a_fraction_is_accepted_for_an_integer() {
    assert_eq!(read::<Types>(r#"{"whole":5.0}"#).unwrap().whole, 5);
    assert!(read::<Types>(r#"{"whole":5.5}"#).is_err());
    assert!(read::<Types>(r#"{"signed":1e300}"#).is_err());
}

#[test]
fn what_does_not_fit_is_named_by_its_path_and_never_shown() {
    let error = |json: &str| {
        let error = read::<HashMap<String, Vec<Types>>>(json).unwrap_err();
        assert!(!error.contains("hunter2") && !error.contains("70000"), "{error}");
        error.trim_start_matches("config.document: malformed: ").to_owned()
    };
    assert_eq!(error(r#"{"a":[{},{"whole":"hunter2"}]}"#), "a[1].whole: expected u16, found a string");
    assert_eq!(error(r#"{"a":[{"whole":70000}]}"#), "a[0].whole: the value does not fit u16");
    assert_eq!(error(r#"{"a":[{"on":2}]}"#), "a[0].on: expected a boolean, found an integer");
    assert_eq!(error(r#"{"a":[{"list":"hunter2"}]}"#), "a[0].list: expected a sequence, found a string");
    assert_eq!(error(r#"{"a":[{"mode":"hunter2"}]}"#), "a[0].mode: expected one of read_only, fixed, range");
    assert_eq!(error(r#"{"a":[{"text":null}]}"#), "a[0].text: expected a string, found null");
    assert_eq!(error(r#"{"a":[{"address":"hunter2"}]}"#), "a[0].address: invalid IP address syntax");
}

#[test]
fn names_match_without_regard_to_case_and_separators() {
    #[derive(Debug, PartialEq, Deserialize)]
    struct Names {
        max_connections: u8,
        #[serde(rename = "idleTimeout", alias = "idle")]
        idle_timeout: u8,
    }
    let expected = Names { max_connections: 1, idle_timeout: 2 };
    for (connections, idle) in
        [("maxconnections", "idletimeout"), ("Max-Connections", "IDLE"), ("max_connections", "idle_timeout")]
    {
        assert_eq!(read::<Names>(&format!(r#"{{"{connections}":1,"{idle}":2,"other":3}}"#)).unwrap(), expected);
    }
    // An exact name wins over all similar ones.
    let both = r#"{"MAXCONNECTIONS":8,"max_connections":1,"maxconnections":9,"IdleTimeout":9,"idleTimeout":2}"#;
    assert_eq!(read::<Names>(both).unwrap(), expected);
}

#[test]
fn variants_are_strings_or_maps_with_one_key() {
    let mode = |json: &str| read::<Types>(&format!(r#"{{"mode":{json}}}"#)).map(|types| types.mode);
    assert_eq!(mode(r#""read_only""#), Ok(Mode::ReadOnly));
    assert_eq!(mode(r#""ReadOnly""#), Ok(Mode::ReadOnly));
    assert_eq!(mode(r#"{"FIXED":"3"}"#), Ok(Mode::Fixed(3)));
    assert_eq!(mode(r#"{"range":{"Low":1}}"#), Ok(Mode::Range { low: 1 }));
    let both = mode(r#"{"range":{"low":1},"fixed":1}"#).unwrap_err();
    assert!(both.contains("mode: fixed and range are both set"), "{both}");
    assert!(mode("[]").is_err());
}

#[test]
fn a_key_without_a_value_is_an_empty_collection() {
    let types: Types = read(r#"{"list":null,"map":null,"maybe":null,"open":null}"#).unwrap();
    assert_eq!(types, Types::default());
}

#[test]
fn keys_with_dots_are_not_split_where_the_values_are_scalars() {
    let stored = r#"{"map":{"example":{"com":80,"org":{"a":1,"b":"2"}},"localhost":3}}"#;
    let map = read_stored::<Types>(stored).unwrap().map;
    let keys = ["example.com", "example.org.a", "example.org.b", "localhost"];
    assert_eq!(map, keys.into_iter().map(str::to_owned).zip([80, 1, 2, 3]).collect());

    type Nested = HashMap<String, HashMap<String, Option<u8>>>;
    assert_eq!(read_stored::<Nested>(r#"{"a":{"b":{"c":1}}}"#).unwrap()["a"]["b.c"], Some(1));
    let error = read_stored::<Types>(r#"{"map":{"a":{"b":1,"c":[]}}}"#).unwrap_err();
    assert!(error.ends_with(r"map.a\.c: expected u32, found a list"), "{error}");
}

#[test]
fn keys_with_dots_are_not_split_where_the_values_are_structures_lists_or_enums() {
    #[derive(Debug, Default, PartialEq, Deserialize)]
    #[serde(default)]
    struct Server {
        port: u16,
        log_level: Option<String>,
    }
    let server = |port| Server { port, log_level: None };
    type Servers = HashMap<String, HashMap<String, Server>>;
    let read_servers =
        |json: &str| read_stored::<Servers>(&format!(r#"{{"servers":{json}}}"#)).unwrap().remove("servers").unwrap();
    let stored = r#"{"example":{"com":{"port":1},"org":{"eu":{"Port":2},"us":{}}},"localhost":{"port":3}}"#;
    let keys = ["example.com", "example.org.eu", "example.org.us", "localhost"].map(str::to_owned);
    assert_eq!(read_servers(stored), keys.into_iter().zip([1, 2, 0, 3].map(server)).collect());
    // A newer program may have stored other fields.
    for newer in [r#"{"a":{"newer":{"port":1},"other":2}}"#, r#"{"a":{"newer":{"x":{}}}}"#, r#"{"a":{"newer":null}}"#] {
        assert_eq!(read_servers(newer), HashMap::from([("a".to_owned(), server(0))]), "{newer}");
    }

    let lists = read_stored::<HashMap<String, HashMap<String, Vec<u8>>>>(r#"{"m":{"example":{"com":[1]}}}"#).unwrap();
    assert_eq!(lists["m"]["example.com"], [1]);
    let modes = read_stored::<HashMap<String, HashMap<String, Mode>>>(
        r#"{"m":{"example":{"com":"read_only","org":{"fixed":2},"eu":{"Range":{"low":1}}}}}"#,
    );
    let expected =
        [("example.com", Mode::ReadOnly), ("example.org", Mode::Fixed(2)), ("example.eu", Mode::Range { low: 1 })];
    assert_eq!(modes.unwrap()["m"], expected.into_iter().map(|(key, mode)| (key.to_owned(), mode)).collect());
}

#[test]
fn keys_are_converted_to_the_key_type_of_the_map() {
    assert_eq!(read::<HashMap<u16, bool>>(r#"{"80":true}"#).unwrap(), HashMap::from([(80, true)]));
    assert!(read::<HashMap<u16, bool>>(r#"{"x":true}"#).is_err());
}

/// Quotes its input in the way that its first word says.
#[derive(Debug, Deserialize)]
#[serde(try_from = "String")]
struct Quoting;

impl TryFrom<String> for Quoting {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        Err(match text.split(' ').next() {
            Some("debug") => format!("refused: {text:?}"),
            Some("part") => format!("refused: {}", text.rsplit(':').next().unwrap()),
            Some("upper") => format!("refused: {}", text.to_uppercase()),
            _ => format!("refused: {text}"),
        })
    }
}

#[test]
fn the_message_of_a_type_never_has_its_input() {
    #[derive(Debug, Deserialize)]
    #[expect(dead_code)]
    struct Flat {
        #[serde(flatten)]
        urls: HashMap<String, Vec<Quoting>>,
    }
    let long = "hunter2 ".repeat(500);
    for text in ["db://me:hunter2@db", "debug \"hunter2\"\n", "part db:hunter2", "upper hunter2", "h2", "#!", &long] {
        let document = Document::new([("url".to_owned(), vec![Value::from(text)].into())].into());
        let errors = [
            document.to::<HashMap<String, Vec<Quoting>>>().unwrap_err(),
            document.to::<Flat>().unwrap_err(),
            crate::lookup::typed_at::<Quoting>(&document, "url.0").unwrap_err(),
        ];
        for error in errors.map(|error| error.to_string()) {
            let (_, rest) = error.trim_end_matches("key=url.0").split_once("refused: ").unwrap();
            assert!(rest.contains("***") && rest.chars().all(|c| "* \"…".contains(c)), "{error}");
        }
    }
}

#[test]
fn the_names_of_fields_stay_readable_if_a_value_has_them_too() {
    #[derive(Debug, Deserialize)]
    #[expect(dead_code)]
    struct Login {
        user: String,
        password: String,
    }
    let error = read::<Login>(r#"{"user":"password field"}"#).unwrap_err();
    assert!(error.ends_with("missing field `password`"), "{error}");
}

#[test]
fn values_that_look_like_the_mask_do_not_make_a_message_grow() {
    #[derive(Debug, Deserialize)]
    #[serde(try_from = "Vec<String>")]
    struct Origins;
    impl TryFrom<Vec<String>> for Origins {
        type Error = String;

        fn try_from(origins: Vec<String>) -> Result<Self, String> {
            Err(format!("refused: {}", origins[0]))
        }
    }
    let error = read::<HashMap<String, Origins>>(r#"{"origins":["*","*","*"]}"#).unwrap_err();
    assert!(error.ends_with("origins: refused: ***"), "{error}");
}

#[test]
fn an_array_or_tuple_refuses_more_items_than_it_has_room_for() {
    #[derive(Debug, PartialEq, Deserialize)]
    struct Point(u8, u8);
    #[derive(Debug, PartialEq, Deserialize)]
    enum Shape {
        Line(u8, u8),
    }
    #[derive(Debug, Default, PartialEq, Deserialize)]
    #[serde(default)]
    struct Fixed {
        array: [u8; 2],
        tuples: Vec<(u8, u8)>,
        point: Option<Point>,
        shape: Option<Shape>,
    }
    let table = [
        (r#"{"array":ITEMS}"#, "array"),
        (r#"{"tuples":[[1,2],ITEMS]}"#, "tuples[1]"),
        (r#"{"point":ITEMS}"#, "point"),
        (r#"{"shape":{"Line":ITEMS}}"#, "shape.Line"),
    ];
    for (json, path) in table {
        let with = |items| read::<Fixed>(&json.replace("ITEMS", items));
        assert_ne!(with("[1,2]").unwrap(), Fixed::default());
        assert!(with("[1]").unwrap_err().contains(path));
        let error = with(r#"[1,2,"hunter2",4]"#).unwrap_err();
        assert!(error.ends_with(&format!(" {path}: expected a list of length 2, found one of length 4")), "{error}");
    }
}
