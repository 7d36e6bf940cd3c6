use proptest::prelude::*;

use super::*;
use crate::formats::yaml;
use crate::tree::change::tests::apply;
use crate::tree::letter_case::NAMES_READ;

fn map(text: &str) -> Map {
    match yaml::parse(text) {
        Ok(Value::Map(map)) => map,
        other => panic!("{text}: {other:?}"),
    }
}

fn edit(before: &Map, wanted: &Map, last_read: &Map) -> Edit {
    Edit {
        leaves: leaf_edits(before, wanted),
        last_read_document: Arc::new(last_read.clone()),
        last_read_entries: None,
        whole_document: Some(wanted.clone()),
        overriding_layers: Map::new(),
        from_other_layers: Map::new(),
        names: Names::all_fields(),
    }
}

fn edited(edit: &Edit, stored: &Map) -> Result<Map> {
    let mut edited = stored.clone();
    apply(&mut edited, &edit.changes(Some(stored))?);
    Ok(edited)
}

/// The program knows the stored document as `before`, and wants it to be `wanted`.
#[track_caller]
fn assert_stores(stored: &str, before: &str, wanted: &str, expected: &str) {
    let (stored, edit) = (map(stored), edit(&map(before), &map(wanted), &map(stored)));
    assert_eq!(edited(&edit, &stored).unwrap(), map(expected));
}

#[test]
fn a_changed_value_keeps_the_stored_spelling_of_its_key() {
    let (before, wanted) = ("{server: {max_conn: 1}, a: 1}", "{server: {max_conn: 2}, a: 1, b: 3}");
    assert_stores("{Server: {MaxConn: 1}}", before, wanted, "{Server: {MaxConn: 2}, b: 3}");
    assert_stores("{server.maxconn: 1}", before, wanted, "{server.maxconn: 2, b: 3}");
    assert_stores("{server: {maxconn: 1}, B: 2}", before, wanted, "{server: {maxconn: 2}, B: 2, b: 3}");
}

#[test]
fn keys_with_dots_are_changed_where_they_are() {
    let (before, wanted) = ("{labels: {k8s.io/app: a}}", "{labels: {k8s.io/app: b, k8s.io/new: c}}");
    assert_stores("{labels: {k8s: {io/app: a}}}", before, wanted, "{labels: {k8s: {io/app: b}, k8s.io/new: c}}");
    assert_stores("{labels: {k8s.io/app: a}}", before, wanted, wanted);
}

#[test]
fn an_entry_can_be_renamed_to_a_similar_name() {
    let (before, wanted) = ("{labels: {Zone-A: 1}}", "{labels: {zone_a: 1}}");
    assert_stores("{Labels: {Zone-A: 1}}", before, wanted, "{Labels: {zone_a: 1}}");
    assert_stores("{Labels: {Zone-A: 1, b: 2}}", before, wanted, "{Labels: {zone_a: 1, b: 2}}");
}

#[test]
fn unchanged_values_stay_and_omitted_values_are_removed() {
    let (before, wanted) = ("{labels: {a: 1, b: 2}, tls: {cert: x}, old: {x: 1}}", "{labels: {b: 2}, tls: null}");
    let stored = "{labels: {a: 1, b: 2, new: 3}, TLS: {cert: x}, old: {x: 1}, newer: {x: 1}}";
    assert_stores(stored, before, wanted, "{labels: {b: 2, new: 3}, TLS: null, newer: {x: 1}}");
}

#[test]
fn only_a_value_that_two_clients_have_changed_is_a_conflict() {
    let known = map("{port: 80, level: info, labels: {a: 1}}");
    let edit = edit(&known, &map("{port: 81, level: info, labels: {a: 1, b: 2}}"), &known);
    let stored = map("{port: 80, level: debug, labels: {a: 2, c: 3}}");
    assert_eq!(edited(&edit, &stored).unwrap(), map("{port: 81, level: debug, labels: {a: 2, b: 2, c: 3}}"));
    for stored in ["{port: 82}", "{port: null}", "{}", "{port: 80, labels: {b: 3}}"] {
        let error = edited(&edit, &map(stored)).unwrap_err();
        assert!(error.kind() == ErrorKind::Conflict && error.to_string().contains("changed by somebody"), "{error}");
    }
    let both = map("{port: 81, labels: {b: 2}}");
    assert!(edited(&edit, &both).is_err(), "the same new value may depend on the old one");
}

#[test]
fn if_nothing_is_stored_the_whole_document_is_written() {
    let edit = edit(&map("{a: 1, b: 1}"), &map("{a: 1, b: 2}"), &map("{a: 1, b: 1}"));
    let changes = edit.changes(None).unwrap();
    assert_eq!(changes, difference(&Map::new(), &map("{a: 1, b: 2}")));
}

#[test]
fn values_from_an_overriding_layer_are_left_out_of_the_whole_document() {
    let (wanted, before) = ("{port: 9000, host: db, labels: {a: 1, b: 2}}", "{port: 9000, host: web, labels: {a: 1}}");
    let overriding = map("{port: '9000', host: web, labels: {a: 1}}");
    assert_eq!(without_upper_layer_values(&map(wanted), &map(before), &overriding), map("{host: db, labels: {b: 2}}"));
}

#[test]
fn a_removed_value_that_has_a_default_is_reported_by_its_path() {
    let before = map("{labels: {a: 1}, tls: {cert: x}, port: 1}");
    let restored_default = |wanted: &str, result: &str, overriding: &str| {
        Edit { overriding_layers: map(overriding), ..edit(&before, &map(wanted), &before) }
            .path_restored_by_defaults(&map(result))
            .map(|path| path.to_string())
    };
    let all = "{labels: {a: 1}, tls: {cert: x}, port: 1}";
    assert_eq!(restored_default("{labels: {}, tls: {cert: x}, port: 1}", all, "{}").as_deref(), Some("labels.a"));
    assert_eq!(restored_default("{labels: {a: 1}, tls: null, port: 1}", all, "{}").as_deref(), Some("tls"));
    assert_eq!(
        restored_default("{labels: {a: 1}, tls: null, port: 1}", "{labels: {a: 1}, tls: null, port: 1}", "{}"),
        None
    );
    assert_eq!(restored_default("{labels: {a: 1}, tls: {cert: x}}", "{port: 5}", "{port: 5}"), None);
}

/// The program has read the list `stored` as `before`. Returns what is stored when it wants `wanted`.
///
/// In the lists below, `z` is a field that the program's type does not know, and `hush` is a secret value.
fn list_after(stored: &str, before: &str, wanted: &str) -> Result<Map> {
    let [stored, before, wanted] = [stored, before, wanted].map(|list| map(&format!("l: {list}")));
    edited(&edit(&before, &wanted, &stored), &stored)
}

#[test]
fn items_keep_their_unknown_fields_if_it_is_clear_which_is_which() {
    let (stored, before) = ("[{id: a, h: p, z: 1}, {id: b, h: q, z: 2}]", "[{id: a, h: p}, {id: b, h: q}]");
    for (wanted, expected) in [
        ("[{id: a, h: r}, {id: b, h: r}]", "[{id: a, h: r, z: 1}, {id: b, h: r, z: 2}]"),
        ("[{id: c}, {id: b, h: r}, {id: a, h: p}]", "[{id: c}, {id: b, h: r, z: 2}, {id: a, h: p, z: 1}]"),
        ("[{id: a, h: q}, {id: b, h: p}]", "[{id: a, h: q, z: 1}, {id: b, h: p, z: 2}]"),
        ("[{id: b, h: r}]", "[{id: b, h: r, z: 2}]"),
        ("[]", "[]"),
    ] {
        assert_eq!(list_after(stored, before, wanted).unwrap(), map(&format!("l: {expected}")));
    }
    let nested = list_after("[{id: a, l: [{p: 1, z: 1}]}]", "[{id: a, l: [{p: 1}]}]", "[{id: a, l: [{p: 2}, {p: 1}]}]");
    assert_eq!(nested.unwrap(), map("l: [{id: a, l: [{p: 2}, {p: 1, z: 1}]}]"));
    let numbered = list_after("[{id: 1, z: 1}, {id: 2, z: 2}]", "[{id: 1}, {id: 2}]", "[{id: 2, w: 5}, {id: 1, w: 6}]");
    assert_eq!(numbered.unwrap(), map("l: [{id: 2, w: 5, z: 2}, {id: 1, w: 6, z: 1}]"));
    let beside_unnamed =
        list_after("[{name: a, h: p, z: 1}, {h: q}]", "[{name: a, h: p}, {h: q}]", "[{name: a, h: r}, {h: q}]");
    assert_eq!(beside_unnamed.unwrap(), map("l: [{name: a, h: r, z: 1}, {h: q}]"));
    // Without unknown fields, nothing can be lost.
    assert_eq!(list_after(before, before, "[{id: c}]").unwrap(), map("l: [{id: c}]"));
}

#[test]
fn what_the_program_has_converted_and_not_changed_stays_as_it_is_stored() {
    for (stored, before, wanted, expected) in [
        ("[$KEY]", "[hush]", "[hush, c]", "[$KEY, c]"),
        (
            "[{id: a}, {id: b}]",
            "[{id: a, k: hush}, {id: b, k: hush}]",
            "[{id: c, k: hush}, {id: b, k: hush}]",
            "[{id: c}, {id: b}]",
        ),
        // A set of strings in lower case.
        ("[B, A]", "[a, b]", "[b]", "[b]"),
        ("[a, a]", "[a]", "[a, c]", "[a, c]"),
    ] {
        assert_eq!(list_after(stored, before, wanted).unwrap(), map(&format!("l: {expected}")));
    }
}

#[test]
fn a_change_is_refused_if_unknown_fields_cannot_be_assigned_to_an_item() {
    let (stored, before) = ("[{id: a, z: 1}, {id: b, z: 2}]", "[{id: a}, {id: b}]");
    for (stored, before, wanted) in [
        (stored, before, "[{id: c}, {id: d}]"),
        (stored, before, "[{id: c}, {id: b}, {id: d}]"),
        (stored, before, "[{id: b}, {id: c}]"),
        // One item replaces another, with which it may share a string.
        ("[{id: a, h: p, z: 1}]", "[{id: a, h: p}]", "[{id: c, h: q}]"),
        ("[{id: a, h: p, z: 1}, {id: b}]", "[{id: a, h: p}, {id: b}]", "[{id: b}, {id: c, h: p}]"),
        // The same position, the same strings, or a name that identifies nothing.
        (stored, before, "[{id: a}, {id: c}]"),
        ("[{u: 7, h: p, z: 1}]", "[{u: 7, h: p}]", "[{u: 8, h: p}]"),
        ("[{u: 7, z: 1}]", "[{u: 7, name: default}]", "[{u: 8, name: default}]"),
        ("[{u: 7, id: null, z: 1}]", "[{u: 7, id: null}]", "[{u: 8, id: null}]"),
        // The program does not know the `id`.
        ("[{id: 1, name: a}]", "[{name: a}]", "[{name: b}]"),
        // An item moves to another list.
        (
            "[{id: g, l: [{id: a, z: 1}]}, {id: k, l: []}]",
            "[{id: g, l: [{id: a}]}, {id: k, l: []}]",
            "[{id: g, l: []}, {id: k, l: [{id: a}]}]",
        ),
        ("[a, off]", "[a]", "[a, c]"),
        // A converted string is removed beside an item with an unknown field.
        ("[A, {id: b, z: 1}]", "[a, {id: b}]", "[{id: b}]"),
        // The program's type sorts the items, filters them, or cannot distinguish them.
        (stored, "[{id: b}, {id: a}]", "[{id: b}]"),
        (stored, "[{id: a}]", "[{id: a}, {id: c}]"),
        ("[{id: a, z: 1}, {id: a, z: 2}]", "[{id: a}, {id: a}]", "[{id: a}]"),
    ] {
        let error = list_after(stored, before, wanted).unwrap_err();
        assert!(error.kind() == ErrorKind::InvalidArgument && error.to_string().contains("the list \"l\""), "{error}");
    }
}

#[test]
fn a_list_from_another_layer_is_neither_stored_nor_written_over_the_stored_list_that_it_hides() {
    let after = |stored: &str, before: &str, wanted: &str| {
        let [stored, before, wanted] = [stored, before, wanted].map(|list| map(&format!("l: {list}")));
        edited(&Edit { from_other_layers: before.clone(), ..edit(&before, &wanted, &stored) }, &stored)
    };
    for (stored, before, wanted, why) in [
        ("[d]", "[hush]", "[]", DROPS_HIDDEN_ITEMS),
        ("[d]", "[hush]", "null", DROPS_HIDDEN_ITEMS),
        ("[d]", "[hush]", "[x]", DROPS_HIDDEN_ITEMS),
        ("[]", "[hush]", "[hush, x]", COPIES_VALUES),
        ("[]", "[{id: a, tokens: [hush]}]", "[{id: b, tokens: [hush]}]", COPIES_VALUES),
        ("[]", "[{id: a, pin: 1234}]", "[{id: b, pin: 1234}]", COPIES_VALUES),
    ] {
        let error = after(stored, before, wanted).unwrap_err().to_string();
        assert!(error.contains(why) && !error.contains("hush"), "{wanted}: {error}");
    }
    assert_eq!(after("[d]", "[hush]", "[d, x]").unwrap(), map("l: [d, x]"));
    assert_eq!(after("[d]", "[d, hush]", "[x]").unwrap(), map("l: [x]"));
}

#[test]
fn a_program_without_a_type_drops_a_field_only_from_an_item_that_may_stay() {
    let declared = "[{name: '', tags: {}, l: [{p: 1}]}]";
    for (default, before, wanted, drops) in [
        (Some(declared), "[{name: a, z: 1}]", "[{name: a}]", true),
        (Some(declared), "[{name: a, z: 1}]", "[{name: b, h: 1}]", true),
        (Some(declared), "[{name: a, z: 1}, {name: b, z: 1}]", "[{name: a, z: 2}, {name: b}]", true),
        (Some(declared), "[{name: a, l: [{p: 1, z: 1}]}]", "[{name: a, l: [{p: 1}]}]", true),
        (None, "[{name: a, z: 1}]", "[{name: a}]", true),
        (Some(declared), "[{name: a, z: 1}, {name: b}]", "[{name: b, h: 1}]", false),
        (Some(declared), "[{name: a, z: 1}]", "[{name: b, z: 2}]", false),
        (Some(declared), "[{name: a, l: [{p: 1, z: 1}]}]", "[{name: a, l: []}]", false),
        (Some(declared), "[{name: a, tags: {z: 1}}]", "[{name: a, tags: {}}]", false),
        (Some(declared), "[{name: a, tags: {z: 1}}]", "[{name: a}]", false),
        (Some("[]"), "[{name: a, z: 1}]", "[{name: a}]", false),
        (None, "[a, b]", "[c]", false),
    ] {
        let leaves = leaf_edits(&map(&format!("l: {before}")), &map(&format!("l: {wanted}")));
        let default = default.map(|default| yaml::parse(default).unwrap());
        assert_eq!(leaves[0].drops_undeclared_field(default.as_ref()), drops, "{before} to {wanted}");
    }
}

/// Leaves with few different keys, so that documents overlap.
fn any_leaves() -> impl Strategy<Value = Map> {
    let leaf = (0..3i64).prop_map(Value::from);
    let section = prop::collection::btree_map("[a-d]", leaf.clone(), 0..4).prop_map(Value::from);
    (prop::collection::btree_map("[s-u]", section, 0..3), prop::collection::btree_map("[a-d]", leaf, 0..4))
        .prop_map(|(sections, leaves)| sections.into_iter().chain(leaves).collect())
}

/// Items with few different values, so that they are easily confused.
fn any_items() -> impl Strategy<Value = Vec<Value>> {
    let item =
        ("[a-c]", "[p-q]", 0..2i64).prop_map(|(id, host, port)| map(&format!("{{id: {id}, h: {host}, p: {port}}}")));
    prop::collection::vec(item.prop_map(Value::from), 0..4)
}

proptest! {
    /// An item without an unknown field is stored only if no such field is lost.
    #[test]
    fn unknown_fields_are_lost_only_with_a_removed_item(before in any_items(), items in any_items()) {
        let mut stored = before.clone();
        for (at, item) in (0_i64..).zip(&mut stored) {
            if let Value::Map(item) = item {
                item.insert("z".into(), at.into());
            }
        }
        let change = ListChange { items: &items, before: &before, stored: &stored };
        if let Ok(Value::List(mut merged)) = merged_list(change, &MapsInChanges::default(), &Names::all_fields()) {
            let unknown = |item: &mut Value| if let Value::Map(item) = item { item.remove("z")?.as_i64() } else { None };
            let kept: std::collections::BTreeSet<_> = merged.iter_mut().filter_map(unknown).collect();
            prop_assert_eq!(kept.len(), items.len().min(before.len()));
            prop_assert_eq!(merged, items);
        }
    }

    #[test]
    fn if_nobody_else_writes_the_program_gets_what_it_wants(known in any_leaves(), wanted in any_leaves()) {
        let edit = edit(&known, &wanted, &known);
        prop_assert_eq!(edited(&edit, &known).unwrap(), wanted);
    }

    #[test]
    fn an_empty_edit_keeps_the_stored_document(known in any_leaves(), stored in any_leaves()) {
        prop_assert_eq!(edited(&edit(&known, &known, &known), &stored).unwrap(), stored);
    }
}

#[test]
fn the_work_of_a_write_is_linear_in_its_values() {
    let names_read = |count: usize, stored_name: &str| {
        let values = |name: &str, value: i64| (0..count).map(|n| (format!("{name}{n}"), value.into())).collect::<Map>();
        let (before, stored) = (values("key_", 1), values(stored_name, 1));
        let (names, from_other_layers) = (Names::new(before.clone(), None), values("overlay", 1));
        let edit = Edit { names, from_other_layers, ..edit(&before, &values("key_", 2), &stored) };
        NAMES_READ.set(0);
        assert_eq!(edit.changes(Some(&stored)).unwrap().len(), count);
        NAMES_READ.get()
    };
    for stored_name in ["key_", "Key", "other"] {
        assert!(names_read(500, stored_name) <= 11 * names_read(50, stored_name), "{stored_name}");
    }
}
