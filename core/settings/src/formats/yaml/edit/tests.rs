use proptest::prelude::*;

use super::*;
use crate::document::{Document, DocumentExt};
use crate::formats::yaml::parse;
use crate::formats::yaml::write::write_inline;
use crate::tree::change;
use crate::tree::value::Map;
use crate::tree::value::tests::any_text;

fn map(text: &str) -> Map {
    match parse(text) {
        Ok(Value::Map(map)) => map,
        Ok(Value::Null) => Map::new(),
        other => panic!("{text}: {other:?}"),
    }
}

fn edited(text: &str, new: &Map) -> Option<String> {
    edit_document(text, &new.into(), Heirs::MayRewrite).ok()
}

#[track_caller]
fn assert_edit(text: &str, new: &str, expected: &str) {
    assert_eq!(edited(text, &map(new)).as_deref(), Some(expected), "{text}");
}

#[test]
fn an_empty_document_keeps_its_comments_and_its_indentation() {
    assert_edit("{}\n", "{a: 1}", "a: 1\n");
    assert_edit("  {}\n", "{a: 1, b: 2}", "  {a: 1, b: 2}\n");
    assert_edit("{ # none\n}\n", "{a: 1}", "{ # none\n  a: 1\n}\n");
    assert_edit("{\n  // none\n}\n", "{a: 1, b: x}", "{\n  // none\n  \"a\": 1,\n  \"b\": \"x\"\n}\n");
}

#[test]
fn lines_that_end_in_a_carriage_return_keep_it() {
    assert_edit("# one\ra: 1\r", "{a: 2, b: 3}", "# one\ra: 2\rb: 3\r");
}

#[test]
fn heirs_that_must_stay_are_never_rewritten() {
    let merged = "# one\na: &x\n  k: 1\n  l: 1\nb:\n  <<: *x\n  j: 1\n";
    let edit = |text, new| edit_document(text, &(&map(new)).into(), Heirs::Keep);
    for (text, new) in [
        (merged, "{a: {k: 2, l: 1}, b: {k: 1, l: 1, j: 1}}"),
        (merged, "{a: {k: 1, l: 1, m: 1}, b: {k: 1, l: 1, j: 1}}"),
        (merged, "{a: {k: 1}, b: {k: 1, l: 1, j: 1}}"),
        (merged, "{a: {k: 1, l: 1}, b: {k: 1, j: 1}}"),
        (merged, "{b: {k: 1, l: 1, j: 1}}"),
        ("c: 1\na: &x 1\nb: [*x]\n", "{a: 2, b: [1]}"),
        ("\na: &x {k: 1}\nb: {k: 1, <<: *x}\n", "{a: {k: 1}, b: {k: 2}}"),
    ] {
        assert_eq!(edit(text, new), Err(EditError::Heirs(vec![2])), "{new}");
    }
    assert_eq!(edit(merged, "{a: {k: 1, l: 1}, b: {k: 2, l: 1, j: 1}}"), Ok(format!("{merged}  k: 2\n")));
    assert_eq!(edit(merged, "{a: {k: 1}, b: {k: 1, j: 1}}"), Ok(merged.replace("  l: 1\n", "")));
    assert_eq!(
        edit(merged, "{a: {k: 2, l: 1}, b: {k: 2, l: 1, j: 1}}"),
        Ok(merged.replace("k: 1", "k: 2") + "  k: 2\n")
    );
}

#[test]
fn only_what_has_changed_is_written() {
    let text = "# The port\nport: 0x50 # as always\n\nhost: 'a'\nlimit:   1.50\ntls: # off\n";
    assert_edit(
        text,
        "{port: 80, host: b, limit: 1.5, tls: true}",
        &text.replace("'a'", "'b'").replace("tls:", "tls: true"),
    );
    assert_edit(
        text,
        "{port: 81, host: b c, limit: 1.5, tls: null}",
        &text.replace("0x50", "81").replace("'a'", "'b c'"),
    );
    assert_edit("text: |\n  a\n  b\n\nport: 1\n", "{text: 'no', port: 1}", "text: |-\n  no\n\nport: 1\n");
    assert_edit("text: \"a\n  b\"\nport: 1", "{text: c, port: 1}", "text: \"c\"\nport: 1");
}

#[test]
fn entries_are_added_and_removed_with_their_lines() {
    let text = "b:\n  # inside\n  y: 1\n  x: 2 # two\n# above a\na: 1\n";
    assert_edit(
        text,
        "{b: {x: 2, z: {k: 3}}, a: 1}",
        "b:\n  # inside\n  x: 2 # two\n  z:\n    k: 3\n# above a\na: 1\n",
    );
    assert_edit(text, "{b: {}, c: 1}", "b: {}\n  # inside\n# above a\nc: 1\n");
    assert_edit("a: 1\r\nb: {x: 1}", "{a: 1, b: {x: 1, z: 2}, c: 3}", "a: 1\r\nb: {x: 1, z: 2}\r\nc: 3");
    assert_edit("# a: 1\n", "{a: 2}", "# a: 1\na: 2\n");
    assert_edit("---\na: 1\n...\n", "{a: 1, b: 2}", "---\na: 1\nb: 2\n...\n");
}

#[test]
fn items_of_a_list_stay_beside_their_comments() {
    let text = "hosts:\n- a # one\n- b # two\n- c # three\nport: 1\n";
    assert_edit(text, "{hosts: [b, c], port: 1}", "hosts:\n- b # two\n- c # three\nport: 1\n");
    assert_edit(text, "{hosts: [a, x, c, d], port: 1}", &text.replace("- b", "- x").replace("three\n", "three\n- d\n"));
    assert_edit(text, "{hosts: [0, a, b, c], port: 1}", &text.replace("- a", "- 0\n- a"));
    assert_edit(text, "{hosts: [], port: 1}", "hosts: []\nport: 1\n");
    let maps = "hosts:\n  - name: a # one\n    port: 1\n  - name: b\n";
    assert_edit(maps, "{hosts: [{name: a, port: 2}, {name: b}]}", &maps.replace('1', "2"));
    assert_edit(
        maps,
        "{hosts: [{name: a, port: 1}, {name: b}, {name: c, port: 3}]}",
        &format!("{maps}  - name: c\n    port: 3\n"),
    );
    assert_edit(
        maps,
        "{hosts: [{name: a}, {name: b, port: 1}]}",
        "hosts:\n  - name: a # one\n  - name: b\n    port: 1\n",
    );
}

#[test]
fn strings_keep_their_notation() {
    let text = "run: |\n    cd /srv\n    ./start\n\nhow: >-\n  Wrapped by\n  hand, and\n  so it stays.\nport: 1\n";
    let new = r#"{run: "cd /srv\n./start --fast\n", how: "Wrapped by me, and so it stays.", port: 1}"#;
    assert_edit(text, new, &text.replace("./start", "./start --fast").replace("hand", "me"));
    assert_edit("a: |\n  x\n", r#"{a: " x\n\n y\n\n"}"#, "a: |2+\n   x\n\n   y\n\n");
    assert_edit("a: >\n  x y\n", r#"{a: "x y\n\nz\n"}"#, "a: >\n  x y\n\n\n  z\n");
    let text = "a: 'it''s'\nb: \"x\"\nc: nginx:1.25\nd: 10.0.0.1\ne: 5m\nf: {k: v w, l: 'x'}\n";
    let new = "{a: don't, b: 😀, c: 'nginx:1.26', d: 10.0.0.2, e: 1h30m, f: {k: v x, l: 'y'}}";
    let expected = "a: 'don''t'\nb: \"😀\"\nc: nginx:1.26\nd: 10.0.0.2\ne: 1h30m\nf: {k: v x, l: 'y'}\n";
    assert_edit(text, new, expected);
    // Without quotes, some programs would read these as numbers or dates.
    assert_edit(
        "a: x\nb: x\nc: x\n",
        "{a: '9090:90', b: '2024-01-02', c: '1_0'}",
        "a: \"9090:90\"\nb: \"2024-01-02\"\nc: \"1_0\"\n",
    );
}

#[test]
fn a_list_of_strings_or_maps_changes_in_its_own_lines() {
    let text = "# keep\nscripts:\n- |\n  echo a\n# second\n- |-\n  echo b\n  exit\n\nport: 1\n";
    let new = r#"{scripts: ["echo a\n", "echo b\nexit", "echo c\nexit"], port: 1}"#;
    assert_edit(text, new, &text.replace("exit\n", "exit\n- |-\n  echo c\n  exit\n"));
    assert_edit(text, r#"{scripts: ["echo b\nexit"], port: 1}"#, &text.replace("- |\n  echo a\n", ""));

    let text = "jobs:\n    - name: a # first\n      x: 1\n    # about b\n    - name: b # second\n      steps:\n          - run: y\n    - name: c # third\n";
    let new = "{jobs: [{name: b, steps: [{run: z}, {run: [1], as: {k: v}}]}, {name: c}]}";
    let expected = "jobs:\n    # about b\n    - name: b # second\n      steps:\n          - run: z\n          - as:\n              k: v\n            run:\n                - 1\n    - name: c # third\n";
    assert_edit(text, new, expected);
}

#[test]
fn flow_collections_over_several_lines_keep_their_lines() {
    let list = "a: [\n  x, # one\n  y  # two\n]\nb: 1\n";
    assert_edit(list, "{a: [x, y, z], b: 1}", "a: [\n  x, # one\n  y,  # two\n  z\n]\nb: 1\n");
    assert_edit(list, "{a: [w, x], b: 1}", "a: [\n  w,\n  x # one\n]\nb: 1\n");
    let map = "a: {\r\n  x: 1, # one\r\n  y: 2, # two\r\n}\r\n";
    assert_edit(map, "{a: {y: 3, z: [1]}}", "a: {\r\n  y: 3, # two\r\n  z: [1],\r\n}\r\n");
    assert_edit("a: [ x, y, z ]\n", "{a: [y, w]}", "a: [ y, w ]\n");
    assert_edit("a: {x: 1, y: 2}\n", "{a: {y: 2, z: 3}}", "a: {y: 2, z: 3}\n");
}

#[test]
fn comments_between_brackets_stay_when_no_entry_does() {
    for mark in ["#", "//"] {
        for (before, new, after) in [
            ("[\n    ; spare\n  ]", "[1]", "[\n    ; spare\n    1\n  ]"),
            ("{\n    ; off\n  }", "{b: 1}", "{\n    ; off\n    \"b\": 1\n  }"),
            ("{\n    ; above\n    \"c\": 1 ; beside\n    ; below\n  }", "{}", "{\n    ; above\n    ; below\n  }"),
            ("[\n    1,\n    ; 2,\n    3\n  ]", "[]", "[\n    ; 2,\n  ]"),
            ("{\n    \"c\": 1,\n    ; d\n    \"e\": 2\n  }", "{b: 1}", "{\n    \"b\": 1\n    ; d\n  }"),
        ] {
            let file = |value: &str| format!("{{\n  \"a\": {value}\n}}\n").replace(';', mark);
            assert_edit(&file(before), &format!("a: {new}"), &file(after));
        }
    }
}

#[test]
fn json_stays_json() {
    let text = "{\n\t\"a\": \"x\",\n\t\"b\": {\"c\": [1, 2]}\n}\n";
    let expected = "{\n\t\"a\": \"😀\",\n\t\"b\": {\"c\": [1, {\"d\": \"e\"}]},\n\t\"g\": true\n}\n";
    assert_edit(text, "{a: 😀, b: {c: [1, {d: e}]}, g: true}", expected);
    assert_edit(text, "{a: x}", "{\n\t\"a\": \"x\"\n}\n");
    let (old, new) = (r#"{"a": 1, "b": null, "c": [true]}"#, r#"{"a": "x", "b": "y z", "c": ["\u001b\u0085"]}"#);
    assert_edit(old, new, new);
    assert_edit("{\"a\":1}", "{b: no}", "{\"b\": false}");
}

#[test]
fn changing_an_anchored_value_or_an_alias_leaves_the_other_unchanged() {
    assert_edit("a: &x 1\nb: *x\n", "{a: 2, b: 1}", "a: &x 2\nb: 1\n");
    assert_edit("a: &x 1\nb: *x\n", "{a: 1, b: 2}", "a: &x 1\nb: 2\n");
    assert_edit("a: &x [1]\nb: *x\nc: 2 # two\n", "{b: [1], c: 2}", "b: [1]\nc: 2 # two\n");
    let merged = "a: &x {k: 1}\nb:\n  <<: *x # as above\n  j: 1\n";
    assert_edit(merged, "{a: {k: 1}, b: {k: 2, j: 1}}", &format!("{merged}  k: 2\n"));
    assert_edit(merged, "{a: {k: 1}, b: {j: 2}}", "a: &x {k: 1}\nb:\n  j: 2\n");
    assert_edit(merged, "{a: {k: 2}, b: {k: 1, j: 1}}", &format!("{merged}  k: 1\n").replace("{k: 1}", "{k: 2}"));
}

#[test]
fn scalars_get_the_text_that_they_have_in_the_new_document() {
    for (text, new, expected) in [
        ("a: 1.1 # one\nb: [8]\n", "{a: 1.10, b: [010, NO]}", "a: 1.10 # one\nb: [010, NO]\n"),
        ("a: null # one\nb: {c: 1}\nd: [~]\n", "a:\nb:\n  c:\nd:\n-\n", "a: # one\nb: {c: null}\nd: [~]\n"),
        ("a: &x 1.1 # one\nb: *x\n", "{a: 1.10, b: 1.1}", "a: &x 1.10 # one\nb: 1.1\n"),
        (
            "a: x\nb: [x]\n",
            "{a: 18446744073709551617, b: [x, 18446744073709551617]}",
            "a: 18446744073709551617\nb: [x, 18446744073709551617]\n",
        ),
        ("{\"a\": 1}", "a:", "{\"a\": null}"),
    ] {
        assert_eq!(
            edit_document(text, &Document::from_yaml(new).unwrap().raw(), Heirs::MayRewrite).as_deref(),
            Ok(expected)
        );
    }
}

/// Documents with few different keys, so that two of them overlap.
fn any_entries() -> impl Strategy<Value = Map> {
    let leaf = prop_oneof![Just(Value::Null), (0..3i64).prop_map(Value::from), any_text().prop_map(Value::from)];
    let value = leaf.prop_recursive(3, 16, 3, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
            prop::collection::btree_map("[a-d]", inner, 0..4).prop_map(Value::from),
        ]
    });
    prop::collection::btree_map("[a-e]", value, 1..5)
}

/// Writes entries as people do: with comments, in another order, and each value in one of the notations of YAML.
fn handwritten_map(entries: &Map, indent: usize, counter: &mut usize) -> String {
    let mut out = String::new();
    for (key, value) in entries.iter().rev() {
        *counter += 1;
        out +=
            &format!("{:indent$}# {counter}\n{:indent$}{key}:{}", "", "", handwritten_value(value, indent, 0, counter));
    }
    out
}

/// `list_indent` is how many columns a list must be further to the right.
fn handwritten_value(value: &Value, indent: usize, list_indent: usize, counter: &mut usize) -> String {
    *counter += 1;
    let style = *counter;
    let comment = if style.is_multiple_of(3) { " # beside" } else { "" };
    match value {
        Value::Map(below) if !below.is_empty() && !style.is_multiple_of(5) => {
            format!("{comment}\n{}", handwritten_map(below, indent + 1 + style % 3, counter))
        }
        Value::List(items) if !items.is_empty() && !style.is_multiple_of(4) => {
            let indent = indent + list_indent + style % 3;
            let item = |value| format!("{:indent$}-{}", "", handwritten_value(value, indent, 1, counter));
            format!("{comment}\n{}", items.iter().map(item).collect::<String>())
        }
        Value::List(items) if !items.is_empty() && style.is_multiple_of(8) => {
            let item = |item: &Value| format!("{:indent$}  {}, # item\n", "", write_inline(&item.into()));
            format!(" [{comment}\n{}{:indent$} ]\n", items.iter().map(item).collect::<String>(), "")
        }
        Value::Text(text) if style.is_multiple_of(2) => {
            Layout::DEFAULT.format_block_scalar(text, if style.is_multiple_of(4) { ">" } else { "|" }).map_or_else(
                || format!(" {}{comment}\n", write_inline(&value.into())),
                |lines| lines.format_with_header(indent + 2),
            )
        }
        leaf => format!(" {}{comment}\n", write_inline(&leaf.into())),
    }
}

proptest! {
    #[test]
    fn a_block_scalar_has_the_value_that_was_written(
        value in "[ab \\t\\n\\r#-]{0,16}", before in "[ab \\n]{0,16}", column in 0..4usize, step in 1..5usize
    ) {
        for indicator in ["|", ">"] {
            let layout = Layout { indent_width: step, ..Layout::DEFAULT };
            let Some(lines) = layout.format_block_scalar(&value, &format!("{indicator}\n{before}")) else {
                let is_exception = value.contains('\r') || value.trim_matches('\n').is_empty();
                prop_assert!(is_exception, "{:?} could be a block", value);
                continue;
            };
            let text = format!("{0:column$}k:{1}{0:column$}l: 1\n", "", lines.format_with_header(column + step));
            prop_assert_eq!(parse(&text).map(|map| map.as_map().unwrap()["k"].clone()), Ok(Value::from(&*value)), "{}", text);
        }
    }

    #[test]
    fn any_text_can_be_changed(
        text in "(a: |b:\n  |- |  - ){0,3}[-?:,\\[\\]{}#&*!|>'\"<a1 \\t\\r\\n\u{85}\u{2028}]{0,24}(\n?c: (1|\\[x, y\\]|\\{a: 1\\}) ?)?", new in any_entries()
    ) {
        let Ok(Value::Map(old)) = parse(&text) else { return Ok(()) };
        // One change, and all of them.
        let changes = change::difference(&old, &new);
        for changes in [&changes[..1.min(changes.len())], &changes] {
            let mut wanted = old.clone();
            change::tests::apply(&mut wanted, changes);
            if let Some(edited) = edited(&text, &wanted) {
                prop_assert!(matches!(parse(&edited), Ok(Value::Map(found)) if found == wanted) || wanted.is_empty());
            }
        }
    }

    #[test]
    fn any_change_is_made_and_the_comments_between_the_entries_stay(
        old in any_entries(), new in any_entries(), is_crlf in any::<bool>(), ends_in_newline in any::<bool>()
    ) {
        let mut text = handwritten_map(&old, 0, &mut 0);
        prop_assert_eq!(parse(&text), Ok(Value::Map(old.clone())), "{}", text);
        if is_crlf {
            text = text.replace('\n', "\r\n");
        }
        if !ends_in_newline {
            text.truncate(text.trim_end().len());
        }
        let found = edited(&text, &new);
        prop_assert!(found.is_some(), "{}", text);
        let edited = found.unwrap();
        prop_assert_eq!(parse(&edited), Ok(Value::Map(new.clone())));
        for comment in text.lines().filter(|line| line.starts_with('#')) {
            prop_assert!(edited.lines().any(|line| line == comment), "{} is lost in {}", comment, edited);
        }
        prop_assert_eq!(edited.contains("\r\n"), edited.contains('\n') && is_crlf);
        prop_assert_eq!(edit_document(&edited, &(&new).into(), Heirs::Keep), Ok(edited));
    }
}
