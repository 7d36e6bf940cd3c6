//! `config set` with values of several lines, such as the usual output of jq.

use serde_json::{Value, json};

use crate::shell::Shell;

/// Sets a value, and returns what is stored and the messages.
async fn set(shell: &Shell, path: &str, given: &str, flags: &[&str]) -> (Value, String) {
    let messages = shell.config(&[&["set", "app", path], flags, &["--", given]].concat(), 0).await.err;
    (shell.config(&["get", "app", path, "--json"], 0).await.json(), messages)
}

#[tokio::test]
async fn json_replaces_a_list_or_a_map_as_on_one_line() {
    let shell = Shell::open().await;
    set(&shell, "port", "1", &[]).await;
    let (list, map) = (json!(["a", "b\u{85}c\u{2028}", 1.5]), json!({"a": {"b": "x\ny"}, "c": []}));
    for (path, before, value) in
        [("list", "[x]", &list), ("empty", "[]", &list), ("map", "{c: []}", &map), ("none", "{}", &map)]
    {
        set(&shell, path, before, &[]).await;
        assert_eq!(set(&shell, path, &format!("{value:#}\n"), &[]).await, (value.clone(), String::new()), "{path}");
    }
}

#[tokio::test]
async fn json_on_a_new_path_stays_a_string_with_a_warning() {
    let (shell, given) = (Shell::open().await, "[\n  1\n]");
    set(&shell, "null", "null", &[]).await;
    for path in ["new", "null"] {
        let (stored, messages) = set(&shell, path, given, &[]).await;
        assert!(
            stored == given && messages.contains("is stored as a string") && messages.contains("jq -c"),
            "{messages}"
        );
    }
}

#[tokio::test]
async fn what_is_meant_as_a_string_is_stored_in_silence() {
    let (shell, credentials) = (Shell::open().await, "{\n  \"key\": \"a\"\n}");
    set(&shell, "replaced", "old", &[]).await;
    for (path, given, flags) in [
        ("replaced", credentials, &[][..]),
        ("asked", credentials, &["--text"]),
        ("ini", "[a]\nb=[1]", &[]),
        ("lines", "{\"a\":1}\n{\"a\":2}", &[]),
    ] {
        assert_eq!(set(&shell, path, given, flags).await, (given.into(), String::new()), "{path}");
    }
}
