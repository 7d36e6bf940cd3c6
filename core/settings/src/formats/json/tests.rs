use super::*;

#[test]
fn values_are_those_that_yaml_reads() {
    let text = r#"{ // 1
        "a-1": [1.10, -0, "2\"3\\", 1e3, true, null, 123456789012345678901234567890,], /* 4 */
        "b": {"$float": "inf"}, "c": -5}"#;
    assert_eq!(RawValue::map(read(text).unwrap()), yaml::read_file(text).unwrap().value);
}

#[test]
fn strings_that_yaml_would_read_differently_stay() {
    let (key, value) = ("k".repeat(2000), "a\u{85}b \u{2028} c\u{7f}");
    let entries = read(&format!("{{\"{key}\"\n:\"{value}\\ud83d\\ude00\"}}")).unwrap();
    assert_eq!(entries.get(&key).unwrap().as_str(), Some(&*format!("{value}\u{1f600}")));
}

#[test]
fn an_edit_escapes_the_control_characters_that_yaml_lacks() {
    for (control, escaped) in [('\u{7f}', r"\u007f"), ('\u{85}', r"\u0085"), ('\u{9f}', r"\u009f")] {
        let file = |text: &str, port: u16| format!("{{\n  \"text\": \"a{text}b\", // kept\n  \"port\": {port}\n}}\n");
        let wanted = RawMap { entries: read(&file(escaped, 2)).unwrap(), ..RawMap::default() };
        assert_eq!(edit(&file(&control.to_string(), 1), &wanted), Ok(file(escaped, 2)));
    }
}

#[test]
fn a_mistake_is_named_by_its_place_without_the_value() {
    for (text, place, what) in [
        ("{\n\"ä\": hush}", (2, 6), "not JSON"),
        ("{\"a\": \"hush\",\n\"b\": }", (2, 6), "not JSON"),
        ("{\"a\": 1,\n\"a\": \"hush\"}", (2, 3), "twice"),
        ("{}\n{}", (2, 1), "not JSON"),
        ("\"hush\"", (1, 1), "object"),
    ] {
        let error = read(text).unwrap_err();
        assert_eq!((error.line, error.column), place, "{error}");
        assert!(error.what.contains(what) && !error.what.contains("hush"), "{error}");
    }
}

#[test]
fn only_the_key_of_a_comment_may_be_repeated() {
    let twice = |key: &str| read(&format!(r#"{{"{key}": "a", "port": 1, "{key}": "b"}}"#));
    for key in ["//", "#", "_", "__", "_comment", "$comment", "__Comment__", "//comment"] {
        assert_eq!(twice(key).unwrap().get(key).unwrap().as_str(), Some("b"), "{key}");
    }
    for key in ["", "/", "$", "comment", "/api", "#general", "_id"] {
        assert!(twice(key).unwrap_err().what.contains("twice"), "{key}");
    }
}

#[test]
fn a_text_past_the_limits_is_refused() {
    let nested = |lists: usize| format!("{{\"a\": {}{}}}", "[".repeat(lists), "]".repeat(lists));
    assert!(read(&nested(MAX_DEPTH - 1)).is_ok());
    assert_eq!(read(&nested(MAX_DEPTH)).unwrap_err().what, "nested too deeply");
    assert_eq!(read(&format!("{{\"a\": [{}1]}}", "[],".repeat(MAX_NODES))).unwrap_err().what, "too many values");
}
