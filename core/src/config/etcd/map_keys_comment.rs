//! A YAML comment after a stored value that lists the map keys leading to it, if its etcd key does not show them.
//!
//! `web # ["labels","k8s.io/app"]` under `labels.k8s.io/app` is the string `web`. The list is called the value's
//! name. The Go package go-core/etcd ignores the comment. A plain put by an operator removes it.

use std::fmt::Write;

use settings::formats::yaml;
use settings::tree::flatten::MAX_DEPTH;
use settings::tree::letter_case::lower;
use settings::tree::raw_value::RawValue;

pub(super) const COMMENT_START: &str = " # [";

/// The map keys in a stored text's comment. None if there is no such comment, or if it names another path.
pub(super) fn read(path: &str, text: &str, value: &RawValue) -> Option<Vec<String>> {
    let (before, _) = text.rsplit_once(COMMENT_START)?;
    let name: Vec<String> = serde_json::from_str(text.get(before.len() + COMMENT_START.len() - 1..)?).ok()?;
    let matches_path = name.len() <= MAX_DEPTH && lower(&name.join(".")) == path;
    // Otherwise the comment is a part of a quoted string.
    (matches_path && yaml::read(before).is_ok_and(|parsed| parsed.value == *value)).then_some(name)
}

/// The comment for a value. [`read`] finds its start, because `#` is escaped in the names.
pub(super) fn comment(name: &[String]) -> String {
    let mut comment = COMMENT_START.to_owned();
    for (index, key) in name.iter().enumerate() {
        comment.push_str(if index > 0 { ",\"" } else { "\"" });
        for c in key.chars() {
            match c {
                '"' | '\\' => comment.extend(['\\', c]),
                ' '..='~' if c != '#' => comment.push(c),
                // Go's yaml.v2 refuses some other characters, also in comments.
                c if c.is_alphanumeric() => comment.push(c),
                c => {
                    for unit in c.encode_utf16(&mut [0; 2]) {
                        let _ = write!(comment, "\\u{unit:04x}");
                    }
                }
            }
        }
        comment.push('"');
    }
    comment.push(']');
    comment
}

#[cfg(test)]
mod tests;
