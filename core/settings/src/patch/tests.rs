use super::*;
use crate::Document;
use crate::document::DocumentExt;
use crate::tree::letter_case::NAMES_READ;

fn document(yaml: &str) -> RawMap {
    (*Document::from_yaml(yaml).unwrap().raw()).clone()
}

/// A number that keeps its written form, `07`.
fn raw_07() -> RawValue {
    document("v: 07").entries["v"].clone()
}

fn set(root: &mut RawMap, path: &str) -> Result<(), String> {
    let path = Path::parse_for(path, &root.entries, Matching::Case);
    let old = root.insert(&path, raw_07(), Matching::Case)?;
    old.map_or(Ok(()), |old| check_nothing_is_lost(&path, &old, &raw_07()))
}

#[test]
fn a_value_is_replaced_where_it_is_or_added() {
    for (before, path, after) in [
        ("Server: {Port: 1}", "server.port", "Server: {Port: 07}"),
        ("Server: {Port: 1}", "SERVER.new", "Server: {Port: 1, new: 07}"),
        ("w: {ip-1-12: 1}", "w.ip-11-2", "w: {ip-1-12: 1, ip-11-2: 07}"),
        ("k8s.io/app: {x: 1}", "k8s.io/app.z", "k8s.io/app: {x: 1, z: 07}"),
        ("{org: 1, org.a: 2}", "org.a", "{org: 1, org.a: 07}"),
        ("{org: 1, org.a: 2}", "org.b", "{org: 1, org.a: 2, org.b: 07}"),
        ("a: 1.10", "b.c.d", "{a: 1.10, b: {c: {d: 07}}}"),
        ("l: {org.app: 1}", "l.org.web", "l: {org.app: 1, org.web: 07}"),
        ("hosts: {a: 1}", "hosts.[::1]", "hosts: {a: 1, '[::1]': 07}"),
        ("a: {}", r"a.k8s\.io/os", "a: {k8s.io/os: 07}"),
        ("a: {org: {x: 1}}", r#"a."org.web".z"#, "a: {org: {x: 1}, org.web: {z: 07}}"),
        ("a:", "a.b", "a: {b: 07}"),
        ("a: [{p: 1}, {p: 02}]", "a.0.p", "a: [{p: 07}, {p: 02}]"),
        ("a: [[1, 2]]", "a[0][1]", "a: [[1, 07]]"),
        ("a: [1]", "a.1.p", "a: [1, {p: 07}]"),
        ("a: {'0': 1}", "a.0", "a: {'0': 07}"),
    ] {
        let mut root = document(before);
        set(&mut root, path).unwrap();
        assert_eq!(root, document(after), "{before}, {path}");
        assert_eq!(root.find(path), Some(raw_07()));
    }
}

#[test]
fn what_would_destroy_other_values_is_refused() {
    let before = document("{map: {a: 1}, list: [1], flat: 2}");
    for path in [
        "map",
        "map[0]",
        "list",
        "list.2",
        "list.a",
        "list.-1",
        "list.0.a",
        "flat.below",
        "flat[0]",
        "new[0]",
        "new[-1]",
        "list[-1].a",
        "map[\"b.c\"]",
    ] {
        let mut root = before.clone();
        assert!(set(&mut root, path).is_err(), "{path}");
    }
}

#[test]
fn a_value_or_an_item_is_removed() {
    let mut root = document("{Map: {a: 1}, list: [01, 02, 03]}");
    for (path, exists) in [("map.a", true), ("map.a", false), ("list.1", true), ("list.2", false), ("", false)] {
        assert_eq!(root.remove(&Path::parse(path), Matching::Case).is_some(), exists, "{path}");
    }
    assert_eq!(root, document("{Map: {}, list: [01, 03]}"));
}

#[test]
fn the_work_of_many_insertions_is_linear() {
    let names_read = |count: usize, pattern: &str| {
        let mut root = document("m: {org.app: 1}");
        NAMES_READ.set(0);
        (0..count).for_each(|n| set(&mut root, &pattern.replace('#', &n.to_string())).unwrap());
        NAMES_READ.get()
    };
    for pattern in ["t#", "m.Tenant_#", "m.Tenant-#.limit", "m.org.Web#", r#"m."Shop.t#".port"#, r#"m."A#[0]""#] {
        assert!(names_read(1000, pattern) <= 12 * names_read(100, pattern), "{pattern}");
    }
}
