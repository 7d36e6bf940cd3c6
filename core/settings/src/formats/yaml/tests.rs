use std::collections::BTreeMap;

use proptest::prelude::*;

use super::*;
use crate::Document;
use crate::tree::flatten::MAX_DEPTH;
use crate::tree::value::tests::{any_document, any_value};
use crate::tree::value::{Map, Value};

/// Texts with the results of Go's package yaml.v2 2.4, written as `typed_notation` writes them.
const VECTORS: &str = include_str!("../../../../../tests/data/yaml_v2_vectors.json");

fn typed_notation(value: &Value) -> String {
    let quoted = |text: &str| format!("str:{}", serde_json::to_string(text).unwrap());
    match value {
        Value::Null => "null".to_owned(),
        Value::Bool(value) => format!("bool:{value}"),
        Value::Int(value) => format!("int:{value}"),
        Value::Uint(value) => format!("int:{value}"),
        Value::Float(value) if value.is_finite() => format!("float:{:016x}", value.to_bits()),
        Value::Float(value) => format!("float:{value}").to_lowercase(),
        Value::Text(text) => quoted(text),
        Value::List(items) => format!("[{}]", items.iter().map(typed_notation).collect::<Vec<_>>().join(", ")),
        Value::Map(entries) => {
            let entries = entries.iter().map(|(key, value)| format!("{} => {}", quoted(key), typed_notation(value)));
            format!("{{{}}}", entries.collect::<Vec<_>>().join(", "))
        }
    }
}

fn read(text: &str) -> String {
    parse(text).map_or_else(|_| "ERROR".to_owned(), |value| typed_notation(&value))
}

/// What yaml.v2 refuses, because YAML 1.1 did not have it.
const YAML_1_2_ONLY: [(&str, &str); 6] = [
    ("%YAML 1.2\n--- yes\n", "bool:true"),
    ("\"\\ud83d\\ude00\"", "str:\"😀\""),
    ("\"http:\\/\\/a\"", "str:\"http://a\""),
    ("{\n\t\"a\":[1,2],\n\t\"\\ud834\\udd1e\": \"\\/\"\n}", "{str:\"a\" => [int:1, int:2], str:\"𝄞\" => str:\"/\"}"),
    ("%YAML 1.2\n---\na: 010\n", "{str:\"a\" => int:8}"),
    ("%YAML 1.2 # as JSON\n---\n{\"a\":null}\n...\n", "{str:\"a\" => null}"),
];

#[test]
fn json_and_yaml_1_2_are_read() {
    for (text, value) in YAML_1_2_ONLY {
        assert_eq!(read(text), value, "{text:?}");
    }
    for text in ["%YAML 1.3\n--- a", "%YAML 2.0\n--- a", "\"\\ud83d\"", "\"\\ud83dx\"", "\"\\ude00\\ud83d\""] {
        assert_eq!(read(text), "ERROR", "{text:?}");
    }
}

#[test]
fn every_text_is_read_as_yaml_v2_reads_it() {
    let mut rows: Vec<BTreeMap<String, String>> = serde_json::from_str(VECTORS).unwrap();
    assert_eq!(rows.len(), 986);
    rows.retain(|row| row["out"] != "ERROR" || YAML_1_2_ONLY.iter().all(|(newer, _)| row["in"] != *newer));
    // yaml.v2 rounds these.
    for row in rows.iter_mut().filter(|row| is_long_integer(&row["in"])) {
        row.insert("out".to_owned(), format!("str:{:?}", row["in"]));
    }
    let wrong = rows.iter().filter(|row| read(&row["in"]) != row["out"]);
    let wrong: Vec<_> =
        wrong.map(|row| format!("{:?}\n  is {}\n not {}", row["in"], row["out"], read(&row["in"]))).collect();
    assert!(wrong.is_empty(), "{} rows:\n{}", wrong.len(), wrong.join("\n"));
}

proptest! {
    #[test]
    fn a_value_round_trips_through_one_line(value in any_value()) {
        let line = write_inline(&(&value).into());
        prop_assert!(!line.contains('\n'));
        prop_assert_eq!(parse(&line), Ok(value), "{}", line);
    }

    #[test]
    fn a_document_round_trips_through_its_file(root in any_document()) {
        let file = Document::new(root.clone()).to_yaml();
        prop_assert!(file.ends_with('\n'));
        prop_assert_eq!(parse(&file), Ok(Value::Map(root)), "{}", file);
    }

    #[test]
    fn any_text_is_read_or_refused(text in "[-?:,\\[\\]{}#&*!|>'\"%@a1 \t\r\n\u{85}\u{2028}<~.]{0,40}") {
        let _ = parse(&text);
    }
}

/// More results of yaml.v2 2.4.
#[test]
fn line_breaks_of_yaml_1_1_are_read_as_yaml_v2_reads_them() {
    for (text, value) in [
        ("a\u{85}b", r#"str:"a b""#),
        ("a: 1\u{85}b: 2", r#"{str:"a" => int:1, str:"b" => int:2}"#),
        ("a: 1\u{2028}b: 2", r#"{str:"a" => int:1, str:"b" => int:2}"#),
        ("'a \u{2028}  b'", "str:\"a\u{2028}b\""),
        ("k: |-\n  a\n  b\u{2028}  c", "{str:\"k\" => str:\"a\\nb\u{2028}c\"}"),
        ("|\n  a\u{2029}", "str:\"a\u{2029}\""),
        ("yes\u{2028}", "bool:true"),
    ] {
        assert_eq!(read(text), value, "{text:?}");
    }
}

#[test]
fn a_tag_may_say_that_a_map_is_merged() {
    let text = "a: &a {k: 1}\nb:\n  !!merge <<: *a\n  j: 2\n";
    assert_eq!(read(text), read("{a: {k: 1}, b: {k: 1, j: 2}}"));
}

#[test]
fn ignored_tags_and_documents_cause_a_warning_with_the_position_and_no_value() {
    let warnings = |text: &str| {
        let warnings = decode::read(text).unwrap().warnings;
        assert!(warnings.iter().all(|warning| !warning.what.contains("hush")));
        warnings.iter().map(|warning| (warning.line, warning.column)).collect::<Vec<_>>()
    };
    assert_eq!(warnings("a: 1\npassword: !hush\n"), [(2, 11)]);
    assert_eq!(
        warnings("a: !hush hush\nb: [!hush x, !Ref [a], !<x.org:hush> {b: 1}]"),
        [(1, 4), (2, 5), (2, 14), (2, 24)]
    );
    assert_eq!(warnings("a: !!hush/name:x hush\nb:\n  !hush\n  c: 1"), [(1, 4), (3, 3)]);
    assert_eq!(
        warnings("a: !!str 1\nb: ! 1\nc: !!set {x}\nd: !!binary aGk=\n!!merge <<: {e: 1}\nf: !!seq [!!null ~]"),
        []
    );
    assert_eq!(warnings("a: 1\n---\nb: hush\n"), [(2, 1)]);
    assert_eq!(warnings("a: 1\n...\n# next\n--- # hush\n- [\n"), [(4, 1)]);
    assert!(warnings("a: |\n  ---\n  x\n...\n").is_empty());
    assert!(warnings("---\na: 1\n---\n").is_empty());
    assert_eq!(warnings(&"- !hush x\n".repeat(900)).len(), 10);
}

#[test]
fn what_yaml_v2_would_read_differently_is_refused() {
    for text in [
        "{a:}",
        "[?x]",
        "[:x]",
        "|\na",
        "&a: 1",
        "{a: !!str, 'x'}",
        "a: 1\n\u{feff}b: 2",
        ">\n  a\u{2028}  b",
        "# a\u{2028}b: 1",
    ] {
        assert_eq!(read(text), "ERROR", "{text:?}");
    }
}

#[test]
fn an_error_names_the_position_and_no_value() {
    let error = parse("user: a\npassword: [hunter2, {x: hunter2]").unwrap_err();
    assert_eq!((error.line, error.column), (2, 21));
    assert!(error.to_string().starts_with("line 2, column 21: ") && !error.what.contains("hunter2"), "{error}");
    let error = parse("a:\n  b: !!int hunter2").unwrap_err().to_string();
    assert_eq!(error, "line 2, column 12: this is not a valid !!int");
}

#[test]
fn hostile_inputs_are_refused() {
    let error_of = |text: &str| parse(text).unwrap_err().what;
    for nested in ["[".repeat(10 << 20), "{".repeat(1 << 20), "- ".repeat(1 << 20), "? ".repeat(1 << 20)] {
        assert!(["recursion limit exceeded", "nested too deeply"].contains(&error_of(&nested).as_str()));
    }
    assert_eq!(error_of(&"a".repeat(17 << 20)), "the text is longer than 16 MiB");
    assert!(read::Tree::read("[1, 2, 3]", 4).is_ok());
    assert!(read::Tree::read("[1, 2, 3]", 3).is_err_and(|error| error.what == "too many values"));

    // Each line has nine times as many values as the one before.
    let bomb: String =
        (1..12).map(|i| format!("a{i}: &a{i} [{}]\n", vec![format!("*a{}", i - 1); 9].join(", "))).collect();
    assert_eq!(error_of(&format!("a0: &a0 x\n{bomb}")), "aliases make the document too large");
    let long_text = format!("- &a {}\n{}", "x".repeat(1 << 20), "- *a\n".repeat(1000));
    assert_eq!(error_of(&long_text), "aliases make the document too large");
    let deep: String = (1..100).map(|i| format!("a{i}: &a{i} [*a{}]\n", i - 1)).collect();
    assert_eq!(error_of(&format!("a0: &a0 x\n{deep}")), "nested too deeply");
    assert_eq!(error_of("&a [*a]"), "an anchor contains itself");

    let merges: String = (1..40).map(|i| format!("- &a{i} {{<<: [*a{0}, *a{0}]}}\n", i - 1)).collect();
    assert_eq!(error_of(&format!("- &a0 {{}}\n{merges}")), "aliases make the document too large");
    let chain: String = (1..2_000).map(|i| format!("- &a{i} {{<<: *a{}}}\n", i - 1)).collect();
    assert_eq!(error_of(&format!("- &a0 {{}}\n{chain}")), "nested too deeply");
}

#[test]
fn the_deepest_document_is_read() {
    let text = |levels: usize| format!("{}{}", "[".repeat(levels), "]".repeat(levels));
    assert!(parse(&text(MAX_DEPTH)).is_ok());
    assert_eq!(parse(&text(MAX_DEPTH + 1)).unwrap_err().what, "nested too deeply");
}

#[test]
fn keys_are_the_text_that_was_written() {
    let keys = r#"{str:"0x10" => int:1, str:"1.50" => int:2, str:"y" => int:4, str:"~" => int:3}"#;
    assert_eq!(read("{0x10: 1, 1.50: 2, ~: 3, y: 4}"), keys);
    assert_eq!(read("[{? [a] : 1}]"), "ERROR");
}

#[test]
fn a_file_is_written_for_people() {
    let Ok(Value::Map(root)) = parse("{b: [1, x y], a: {n: yes, '1': {}, e: 1e21}, c: ~, d: 'no'}") else {
        panic!("a map")
    };
    let file = "a:\n  \"1\": {}\n  e: 1.0e+21\n  \"n\": true\nb: [1, \"x y\"]\nc: null\nd: \"no\"\n";
    assert_eq!(Document::new(root.clone()).to_yaml(), file);
    let Ok(Value::Map(root)) =
        parse(r#"{a: [{k: 1.0, l: [2]}, "x\ny"], b: "one\ntwo\n", c: " x\n\ny\n\n", d: "one\n"}"#)
    else {
        panic!("a map")
    };
    let file =
        "a:\n  - k: 1.0\n    l: [2]\n  - |-\n    x\n    y\nb: |\n  one\n  two\nc: |2+\n   x\n\n  y\n\nd: \"one\\n\"\n";
    assert_eq!(Document::new(root.clone()).to_yaml(), file);
    assert_eq!(Document::new(Map::new()).to_yaml(), "{}\n");
}

#[test]
fn text_after_the_document_is_refused_in_a_file_and_ignored_in_etcd() {
    for (text, line) in [(" a: 1\nb: 2", 2), ("{a: 1},\nb: 2}", 1), ("{a: 1}\nb: 2\n---\n", 2), ("a: 1\n...\nb: 2", 3)]
    {
        assert_eq!(read(text), read("a: 1"));
        assert_eq!(read_whole(text).err().map(|error| error.line), Some(line), "{text:?}");
    }
    for text in ["  a: 1\n  b: 2", "a: 1\n...\n# end\n", "---\na: 1\n---\n# end\n---\n"] {
        assert!(read_whole(text).is_ok(), "{text:?}");
    }
}

#[test]
fn text_that_is_not_read_is_refused_in_a_file_and_a_warning_in_etcd() {
    for (text, line, words) in [
        ("a: hush\nb: 1\na: hush2\n", 3, "value in line 1"),
        ("a: 1.1\na: 1.10\n", 2, "value in line 1"),
        ("a: {x: 1}\na: {z: 1}\n", 2, "value in line 1"),
        ("a: !hush 'hush'", 1, "tag"),
        ("a: !hush |\n  x\n", 1, "tag"),
        ("a: !hush [1]", 1, "tag"),
        ("a: !!python/object:hush {b: 1}", 1, "tag"),
        ("a: &a {x: 1}\nd:\n  x: hush\n  <<: *a\n", 4, "value in line 3"),
        ("a: 1\n---\n--- {b: hush}", 3, "second document"),
        ("a: 1\n---\nb: [", 2, "second document"),
        ("a: 1\npassword: !hush\n", 2, "tag"),
        ("a: [!hush hush]\na: 1\n", 1, "tag"),
    ] {
        let error = read_whole(text).err().expect(text);
        assert!(error.line == line && error.what.contains(words) && !error.what.contains("hush"), "{text:?}: {error}");
        assert_eq!(decode::read(text).unwrap().warnings[0], error);
    }
}

#[test]
fn a_key_that_is_repeated_with_its_value_and_a_tuple_of_pyyaml_lose_nothing() {
    for text in ["a: [1]\nb: 2\na: [1]", "a:\n- 1\nb: 2\nb: 2\na: [1]", "a: !!python/tuple [1]\nb: 2"] {
        let parsed = read_whole(text).expect(text);
        assert_eq!((parsed.value.value(), parsed.warnings.len()), (parse("{a: [1], b: 2}").unwrap(), 0));
    }
}

#[test]
fn an_integer_that_would_be_rounded_is_its_text() {
    for text in
        ["25000000000000000000001", "-9223372036854775809", "25_000_000_000_000_000_000_001", "089999999999999999"]
    {
        assert_eq!(parse(text), Ok(text.into()));
        assert_eq!(write_inline(&decode::read(text).unwrap().value), text);
        assert_eq!(write_inline(&decode::read(&format!("!!str {text}")).unwrap().value), format!("{text:?}"));
    }
    assert_eq!(read("[089, !!float 25000000000000000000001]"), read("[89.0, 2.5000000000000002e+22]"));
}

#[test]
fn the_error_for_an_everyday_mistake_names_it_and_no_value() {
    // `hush` is a secret value.
    for (text, line, words) in [
        ("a: 1\n<<<<<<< hush\nb: 2\n=======\n", 2, "merge conflict"),
        ("a: 1\n>>>>>>> hush\n", 2, "merge conflict"),
        ("a: 1\nb:hush\n", 2, "a space may be missing"),
        ("a:hush\nb: 1\n", 2, "lacks a space"),
        ("a:\n  b: hush\n   c: 1\n", 3, "indentation"),
        ("a:\n  b: hush\n c: 1\n", 3, "indentation"),
        ("a:\n  b: hush # note\n   c: 1\n", 2, "indentation of the line after"),
        ("a: {{ hush }}\n", 1, "placeholder"),
        ("a:\n  - *.hush\n", 2, "in quotes"),
        ("a: @hush\n", 1, "in quotes"),
        ("a: \"C:\\hush\"\n", 1, "backslash"),
        ("a: 'hush's'\n", 1, "write a quote twice"),
        ("a: \"hush\nb: 1\n", 1, "closing quote"),
        ("{\"a\": \"hush\"\n\"b\": 2}", 2, "comma"),
        ("a: hush\r\nb: 2\r\n\u{feff}c: 3\r\n", 3, "byte-order mark"),
    ] {
        let error = parse(text).unwrap_err();
        assert!(error.line == line && error.what.contains(words), "{text:?}: {error}");
        assert!(!error.what.contains("hush") && !error.what.contains('@'), "{text:?}: {error}");
    }
}

#[test]
fn json_with_comments_and_trailing_commas_is_read_like_clean_json() {
    let clean = r#"{"a": [1, false], "b": "http://x/*y*/,]", "c\"//": null}"#;
    let commented = "// it's \"é\"\r\n{\n\t/* a: 2,\n */\"a\": [1,/**/false/* no */,], // b: #\n\
        \t\"b\": \"http://x/*y*/,]\",\n\t\"c\\\"//\": null, // last\n}\n/* end */ // end";
    let parsed = decode::read(commented).unwrap();
    assert_eq!((Ok(parsed.value.value()), parsed.warnings), (parse(clean), Vec::new()));
    assert_eq!(crate::tree::json::parse(commented).ok(), parse(clean).ok());
}

#[test]
fn slashes_in_yaml_start_no_comment_and_cause_a_warning_if_they_look_like_one() {
    assert_eq!(read("[/*, /a/*/]"), read("['/*', '/a/*/']"));
    assert_eq!(read("{\"a\": //x\n}"), read("a: '//x'"));
    let warned = |text: &str| decode::read(text).unwrap().warnings.iter().map(|it| it.line).collect::<Vec<_>>();
    assert_eq!(warned("{\n  a: 1, // one\n  b: false // two\n}"), [2, 3]);
    assert_eq!(warned("a: [//x, /*, http://x y]\nb: c // d"), [0; 0]);
}

#[test]
fn a_key_without_text_is_null() {
    assert_eq!(read("?"), read("{'null': ~}"));
    assert_eq!(read("? \n: 1\n~: 2"), read("{'null': 1, '~': 2}"));
}

#[test]
fn only_what_cannot_be_seen_is_escaped() {
    let visible = "“a” – b… 5 € 👍 ❤\u{fe0f} 👩\u{200d}💻 ！";
    assert_eq!(write_inline(&(&Value::from(visible)).into()), format!("\"{visible}\""));
    assert_eq!(
        write_inline(&(&Value::from("\u{200b}\u{202e}\u{2028}\u{feff}")).into()),
        r#""\u200B\u202E\u2028\uFEFF""#
    );
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2000))]
    #[test]
    fn a_word_is_read_as_the_parser_reads_it(text in r#"[-0-9a-fxoEyn_./]{1,5}|[0-9_]{18,22}|"[ -~]{0,6}"|null|TRUE"#) {
        if let Some(word) = read_word(&text) {
            let parsed = decode::read(&text).unwrap();
            prop_assert_eq!((word, parsed.warnings), (parsed.value, Vec::new()));
        }
    }
}
