use super::*;
use crate::document::{Document, DocumentExt};

fn entries(yaml: &str) -> Entries {
    Document::from_yaml(yaml).unwrap().raw().entries.clone()
}

#[track_caller]
fn assert_edit(text: &str, yaml: &str, expected: &str) {
    for newline in ["\n", "\r\n"] {
        let edited = edit(&text.replace('\n', newline), &entries(yaml)).unwrap();
        assert_eq!(edited, expected.replace('\n', newline));
        assert_eq!(RawValue::map(read(&edited).unwrap()).value(), RawValue::map(entries(yaml)).value());
    }
}

#[test]
fn values_are_read_with_the_spelling_that_yaml_shares() {
    let text =
        "a = 1.10\nb = 0x1f\nc = '007'\nd = 1979-05-27 07:32:00.500z\ne = \"\"\"\r\nx\r\ny\"\"\"\n[[f.g]]\nh = true";
    let yaml = "{a: 1.10, b: 0x1f, c: '007', d: '1979-05-27T07:32:00.500Z', e: \"x\\ny\", f: {g: [{h: true}]}}";
    assert_eq!(read(text).unwrap(), entries(yaml));
}

#[test]
fn a_mistake_is_named_by_its_place_without_the_value() {
    for (text, place) in [
        ("a = 1\n'ä' = hush\n", (2, 7)),
        ("a = 'hush'\na = 'hush'\n", (2, 1)),
        ("[a]\nb = 1\n[a]\n", (3, 2)),
        ("\nb = 9223372036854775808\n", (2, 5)),
    ] {
        let error = read(text).unwrap_err();
        assert_eq!((error.line, error.column), place, "{error}");
        assert!(!error.what.contains("hush") && !error.what.contains("922"), "{error}");
    }
}

#[test]
fn a_text_past_the_limits_is_refused() {
    let dotted = |keys: usize| vec!["a"; keys].join(".");
    assert!(read(&format!("{} = 1.5", dotted(MAX_DEPTH))).is_ok());
    let both = format!("{}1{}", format!("{} = {{", dotted(60)).repeat(70), "}".repeat(70));
    for text in [format!("{} = 1", dotted(MAX_DEPTH + 1)), format!("[{}]\n{0} = 1", dotted(40)), both] {
        assert_eq!(read(&text).unwrap_err().what, TOO_DEEP);
    }
    for text in ["\n".repeat(MAX_TOKENS + 1), format!("a = [{}]", "{},".repeat(MAX_TOKENS / TABLE_WEIGHT))] {
        assert_eq!(read(&text).unwrap_err().what, "too many values");
    }
}

#[test]
fn a_value_keeps_the_style_of_the_one_that_it_replaces() {
    assert_edit("a   = 1 # one\nb = 'x'", "{a: 2, b: z}", "a   = 2 # one\nb = 'z'");
    assert_edit("a = 'x'\n", "{a: \"it's\"}", "a = \"it's\"\n");
    assert_edit("a = 2024-05-01\nb = 2024-05-01\n", "{a: 2025-01-31, b: soon}", "a = 2025-01-31\nb = \"soon\"\n");
}

#[test]
fn a_date_is_bare_only_in_a_form_of_toml_1_0() {
    assert_edit("a = 07:30:00\nb = 07:30:00\n", "{a: '08:00', b: '08:00:00'}", "a = \"08:00\"\nb = 08:00:00\n");
    assert_edit("a = 2027-01-01\n", "{a: '2027-01-01T08:00+01:00'}", "a = \"2027-01-01T08:00+01:00\"\n");
    assert_edit(
        "l = [2027-01-01]\n",
        "{l: [2027-01-01, 2027-05-01, soon]}",
        "l = [2027-01-01, 2027-05-01, \"soon\"]\n",
    );
}

#[test]
fn control_characters_are_escaped_as_in_toml_1_0() {
    let yaml = r#"{a: "\e[2J\x9b\u202e\n\x7f", "k\x9b": 1, "s\u202e": {b: "two\nlines"}}"#;
    let expected = r#"a = "\u001b[2J\u009b\u202e\n\u007f"
"k\u009b" = 1

["s\u202e"]
b = """
two
lines"""
"#;
    assert_eq!(write::document(&entries(yaml)), expected);
    assert_eq!(RawValue::map(read(expected).unwrap()).value(), RawValue::map(entries(yaml)).value());
    assert_edit("a = 'x'\n", r#"{a: "\u202e"}"#, "a = \"\\u202e\"\n");
}

#[test]
fn dotted_keys_stay_in_their_order_and_spelling() {
    let text = "a.p = 1\nb.p = 1\n\"a\".q = 1\n";
    assert_edit(text, "{a: {p: 1, q: 2, r: {s: 1}}, b: {p: 1}}", "a.p = 1\nb.p = 1\n\"a\".q = 2\na.r = { s = 1 }\n");
    assert_edit(text, "{a: {}, b: {p: 1}}", "b.p = 1\n\n[a]\n");
    assert_edit(
        "t = { a.p = 1, b = 1, a.q = 1 }\n",
        "{t: {a: {q: 2, r: 3}, b: 1}}",
        "t = { b = 1, a.q = 2, a.r = 3 }\n",
    );
}

#[test]
fn a_new_key_joins_its_table() {
    assert_edit("[a]\n  p = 1\n\n[b]\n", "{a: {p: 1, q: 2}, b: {p: 3}}", "[a]\n  p = 1\n  q = 2\n\n[b]\np = 3\n");
    assert_edit("# Shop\n\n# About a\n[a]\n", "{a: {}, p: 1}", "# Shop\n\np = 1\n\n# About a\n[a]\n");
    assert_edit("[a.b]\n[c]\n", "{a: {b: {}, p: 1}, c: {}}", "[a.b]\n\n[a]\np = 1\n[c]\n");
    assert_edit("[a]\n# p = 1\n\n[c]\n", "{a: {b: {q: 1}}, c: {}}", "[a]\n# p = 1\n\n[a.b]\nq = 1\n\n[c]\n");
    assert_edit("# none\n# yet", "{a: {p: 1}, q: 2}", "# none\n# yet\nq = 2\n\n[a]\np = 1");
}

#[test]
fn a_removed_value_takes_only_its_own_lines() {
    assert_edit("# Shop\na = 1 # one\nb = 2\n", "{b: 2}", "# Shop\nb = 2\n");
    assert_edit("b = 2\n\n[a]\n# why\np = [\n  1,\n]\n\n[a.c]\n", "{b: 2}", "b = 2\n# why\n");
}

#[test]
fn a_document_without_values_is_not_blank() {
    assert_edit("a = 1\n", "{}", "# no values\n");
    assert_edit("# no values\n", "{a: 1}", "a = 1\n");
}

#[test]
fn the_items_of_a_list_keep_their_comments() {
    let text = "l = [\n  1, # one\n  # about two\n  2, # two\n]\n";
    assert_edit(text, "{l: [2, 3]}", "l = [\n  # about two\n  2, # two\n  3,\n]\n");
    assert_edit(text, "{l: [0, 1, 2]}", "l = [\n  0,\n  1, # one\n  # about two\n  2, # two\n]\n");
    assert_edit("l = [1, 2, 3]\n", "{l: [2, 3, 4]}", "l = [2, 3, 4]\n");
    assert_edit("l = [\n  1\n]\n", "{l: []}", "l = []\n");
}

#[test]
fn a_list_of_maps_stays_in_its_form() {
    assert_edit("l = [{ a = 1 }]\n", "{l: [{a: 1}, {a: 2}]}", "l = [{ a = 1 }, { a = 2 }]\n");
    let text = "# first\n[[l]]\na = 1\n\n[l.m]\n\n[z]\n";
    let expected = "[[l]]\na = 0\n\n# first\n[[l]]\na = 1\n\n[l.m]\n\n[[l]]\na = 2\n\n[z]\n";
    assert_edit(text, "{l: [{a: 0}, {a: 1, m: {}}, {a: 2}], z: {}}", expected);
    assert_edit("[[l]]\na = 1\n", "{l: []}", "l = []\n\n");
}

#[test]
fn the_line_of_a_key_is_found_in_tables_and_lists() {
    let paths = [&["a"][..], &["l", "1", "b"], &["l", "2"]].map(|keys| keys.iter().map(|&key| key.into()).collect());
    let places = places_of("a = 1\n[[l]]\n[[l]]\nb = 1\n", &paths);
    assert_eq!(places.iter().map(|place| place.map(|it| it.line)).collect::<Vec<_>>(), [Some(1), Some(4), None]);
}
