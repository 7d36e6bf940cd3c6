use proptest::prelude::*;

use super::*;
use crate::tree::value::tests::any_document;
use common::error::ErrorKind;

/// Returns the document that is read from leaves.
fn read(leaves: &Leaves) -> Map {
    let leaf = |(path, leaf): (&String, &Leaf)| (path.clone(), leaf.map_keys.clone(), leaf.value.clone());
    unflatten(leaves.iter().map(leaf)).to_plain_map()
}

/// As [`read`], for leaves without names. A leaf's name is the list of map keys that lead to it, if splitting its
/// lower-case dotted path would give other keys.
fn read_unnamed(leaves: impl IntoIterator<Item = (String, Value)>) -> Map {
    unflatten(leaves.into_iter().map(|(path, value)| (path, None, (&value).into()))).to_plain_map()
}

/// Documents with few different keys, some of which start with others.
fn any_document_with_dotted_keys() -> impl Strategy<Value = Map> {
    let key = "[aB]{1,2}(\\.[aB]{0,1}){0,2}";
    let leaf = prop_oneof![(0..3i64).prop_map(Value::from), Just(Value::Null), Just(Map::new().into())];
    let inner =
        leaf.prop_recursive(3, 12, 4, move |inner| prop::collection::btree_map(key, inner, 0..4).prop_map(Value::from));
    prop::collection::btree_map(key, inner, 0..4)
}

proptest! {
    #[test]
    fn a_document_round_trips_through_its_leaves_or_is_refused(
        root in prop_oneof![any_document(), any_document_with_dotted_keys()]
    ) {
        if let Ok(leaves) = flatten("test", &root, None) {
            prop_assert_eq!(read(&leaves), root);
        }
    }

    #[test]
    fn leaves_without_names_are_all_read_and_need_none_when_they_are_saved_again(
        leaves in prop::collection::btree_map("[a.]{1,7}", any::<bool>(), 0..6)
    ) {
        let leaves: Map = leaves.into_iter().map(|(path, value)| (path, value.into())).collect();
        let root = read_unnamed(leaves.clone());
        prop_assert_eq!(leaves_unchecked(&root), leaves.clone());
        let has_empty_key = leaves.keys().any(|path| path.split('.').any(str::is_empty));
        if !has_empty_key {
            let saved = flatten("test", &root, None).unwrap();
            prop_assert_eq!(read(&saved), root);
        }
    }
}

fn map<const N: usize>(entries: [(&str, Value); N]) -> Map {
    entries.into_iter().map(|(key, value)| (key.to_owned(), value)).collect()
}

fn flatten_error(root: Map) -> String {
    let error = flatten("config.save", &root, None).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::InvalidArgument);
    error.to_string()
}

#[test]
fn lower_case_is_that_of_go() {
    assert_eq!(lower("Server.PORT"), "server.port");
    assert_eq!(lower("ΟΔΟΣ"), "οδοσ");
    assert_eq!(lower("İ"), "i");
    assert_eq!(lower("ẞǅ"), "ßǆ");
}

#[test]
fn leaves_are_stored_under_lower_case_dotted_paths() {
    let root = map([
        ("Server", map([("Port", 80.into()), ("TLS", Map::new().into())]).into()),
        ("hosts", vec![Value::from(map([("Name", "a".into())]))].into()),
    ]);
    let leaves = flatten("test", &root, None).unwrap();
    assert_eq!(leaves.keys().collect::<Vec<_>>(), ["hosts", "server.port", "server.tls"]);
    assert_eq!(leaves["hosts"], Leaf { value: (&root["hosts"]).into(), map_keys: None });
    assert_eq!(leaves["server.port"].map_keys, Some(vec!["Server".to_owned(), "Port".to_owned()]));
}

#[test]
fn a_path_without_a_name_takes_its_map_keys_from_the_names_of_its_neighbours() {
    let named = |path: &str, name: &[&str]| {
        let name = name.iter().map(|key| (*key).to_owned()).collect();
        (path.to_owned(), Some(name), RawValue::from(&Value::from(1)))
    };
    let unnamed = |path: &str| (path.to_owned(), None, RawValue::from(&Value::from(2)));
    let read = |leaves: Vec<_>| crate::Document::new(unflatten(leaves).to_plain_map()).to_json();
    let app = named("labels.k8s.io/app", &["Labels", "k8s.io/app"]);
    assert_eq!(read(vec![unnamed("labels.k8s.io/b"), app.clone()]), r#"{"Labels":{"k8s.io/app":1,"k8s.io/b":2}}"#);
    assert_eq!(read(vec![unnamed("labels.zone"), app]), r#"{"Labels":{"k8s.io/app":1,"zone":2}}"#);
    let port = named("hosts.a.org.port", &["hosts", "a.org", "port"]);
    assert_eq!(read(vec![unnamed("hosts.a.org.tls"), port]), r#"{"hosts":{"a.org":{"port":1,"tls":2}}}"#);
}

#[test]
fn only_the_leaves_that_would_be_read_in_another_place_get_a_name() {
    let yaml = "{levels: {db: {engine: INFO}, db.pool: DEBUG}, sites: {example: {com: {port: 8443}}}}";
    let document = crate::Document::from_yaml(yaml).unwrap();
    let leaves = flatten("test", document.nested(), None).unwrap();
    let named: Vec<_> = leaves.iter().filter(|(_, leaf)| leaf.map_keys.is_some()).map(|(path, _)| path).collect();
    assert_eq!(named, ["levels.db.engine", "levels.db.pool"]);
    assert_eq!(read(&leaves), *document.nested());
}

#[test]
fn names_that_contradict_each_other_lose_no_value() {
    let leaf = |name: &[&str], value: i64| {
        let name: Vec<_> = name.iter().map(|key| (*key).to_owned()).collect();
        (lower(&name.join(".")), Some(name), RawValue::from(&Value::from(value)))
    };
    let root = unflatten([leaf(&["a"], 1), leaf(&["a", "b"], 2), leaf(&["A", "b"], 3)]).to_plain_map();
    assert_eq!(root, map([("a", 1.into()), ("a.b", 2.into()), ("A", map([("b", 3.into())]).into())]));
}

#[test]
fn an_empty_document_is_one_leaf() {
    let leaves = flatten("test", &Map::new(), None).unwrap();
    assert_eq!(leaves[""], Leaf { value: RawValue::Map(RawMap::default()), map_keys: None });
    assert_eq!(read(&leaves), Map::new());
}

#[test]
fn what_would_not_round_trip_is_refused_with_its_path_in_the_error() {
    let twice = flatten_error(map([("m", map([("Port", 1.into()), ("port", 2.into())]).into())]));
    assert!(twice.contains("\"m.port\" and \"m.Port\" would be one key in etcd, \"m.port\""), "{twice}");
    let dotted = flatten_error(map([("a.b", 1.into()), ("a", map([("b", 2.into())]).into())]));
    assert!(dotted.contains(r#""a\.b" and "a.b" would be one key"#), "{dotted}");
    let empty = flatten_error(map([("a", map([("", 1.into())]).into())]));
    assert!(empty.contains(r#"a.""" has an empty key"#), "{empty}");
    let nul = flatten_error(map([("a\0", 1.into())]));
    assert!(nul.contains("has a NUL in a key"), "{nul}");
}

#[test]
fn a_document_nested_too_deeply_is_refused() {
    let nested = |levels: usize, innermost: Value| {
        (0..levels).fold(innermost, |inner, _| Value::Map(map([("a", inner)]))).as_map().unwrap().clone()
    };
    assert!(flatten("test", &nested(MAX_DEPTH, 1.into()), None).is_ok());
    assert!(flatten_error(nested(MAX_DEPTH + 1, 1.into())).contains("nested too deeply"));
    assert!(flatten_error(nested(MAX_DEPTH, vec![].into())).contains("nested too deeply"));
    assert_eq!(leaves_unchecked(&nested(500, 1.into())).len(), 1);
}

#[test]
fn a_value_and_values_below_its_path_are_all_read_unless_it_is_empty() {
    let x = map([("m", map([("x", 1.into())]).into())]);
    let both = |value: Value| map([("m", value), ("m.x", 1.into())]);
    for (beside, expected) in [
        (Value::Null, x.clone()),
        (Map::new().into(), x),
        (5.into(), both(5.into())),
        (vec![].into(), both(vec![].into())),
    ] {
        let (value, inner) = (("m".to_owned(), beside), ("m.x".to_owned(), 1.into()));
        assert_eq!(read_unnamed([value.clone(), inner.clone()]), expected);
        assert_eq!(read_unnamed([inner, value]), expected);
    }
}

#[test]
fn a_path_with_many_parts_stays_one_key() {
    let long = vec!["a"; 100_000].join(".");
    assert_eq!(read_unnamed([(long.clone(), 1.into())]), Map::from([(long, 1.into())]));
}
