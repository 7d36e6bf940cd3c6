//! Masks what may be a secret, in output that often ends in the log of a pipeline.

use clap::Args;
use gocore_etcd_core::Document;
use gocore_etcd_core::config::Value;
use gocore_etcd_core::config::engine::{RawValue, contains_password, is_secret_name, may_be_secret};

use super::value;

/// The option of each command that masks secrets.
#[derive(Args, Clone, Copy)]
pub(super) struct SecretFlags {
    /// Show what may be a secret, instead of <secret>
    ///
    /// In a difference, that is each value whose path has a word such as `password`, `token`, `auth` or `key`, and each
    /// string with @ or =, which may be a URL or a connection string. One that differs is shown as <secret, changed>. In
    /// the history, it is a message with a password in a URL or connection string, and a name in a map such as `tokens`.
    #[arg(long)]
    pub(super) show_secrets: bool,
}

const SAME: &str = "<secret>";
const CHANGED: &str = "<secret, changed>";

/// The document without its secrets. Those that `before` has with another value are marked as changed.
pub(super) fn masked(document: &Document, before: Option<&Document>) -> Document {
    let (mut root, before) = ((*document.raw()).clone(), before.map(Document::raw));
    for (key, value) in &mut root.entries {
        mask(key, key, value, before.as_ref().and_then(|before| before.entries.get(key)));
    }
    Document::from_raw(root)
}

fn mask(path: &str, name: &str, value: &mut RawValue, before: Option<&RawValue>) {
    let is_secret = match (&mut *value, before) {
        (RawValue::Scalar { value: Value::Null | Value::Bool(_), .. }, _) => false,
        (RawValue::Scalar { .. } | RawValue::EnvVariable { .. }, _) => may_be_secret(path, &value::format_value(value)),
        // The keys of a map of secrets may be secrets too.
        (RawValue::Map(map), _) if is_secret_name(name) => !map.entries.is_empty(),
        (RawValue::Map(map), before) => {
            for (key, value) in &mut map.entries {
                let before = if let Some(RawValue::Map(before)) = before { before.entries.get(key) } else { None };
                mask(&format!("{path}.{key}"), key, value, before);
            }
            false
        }
        (RawValue::List(items), before) => {
            for (index, item) in items.iter_mut().enumerate() {
                mask(
                    path,
                    name,
                    item,
                    if let Some(RawValue::List(before)) = before { before.get(index) } else { None },
                );
            }
            false
        }
    };
    if is_secret {
        let has_changed = before.is_some_and(|before| value::format_inline(before) != value::format_inline(value));
        *value = value::string(if has_changed { CHANGED } else { SAME });
    }
}

/// The same for the lines `# not valid YAML: KEY: TEXT`. Such a text may have the names of secrets itself.
pub(super) fn masked_lines(lines: &str, before: Option<&str>) -> String {
    let masked = |line: &str| {
        let Some(at) = line.match_indices(": ").nth(1).map(|(at, _)| at) else { return format!("{line}\n") };
        let (start, text) = line.split_at(at + 2);
        let has_changed = before.is_some_and(|lines| lines.lines().any(|it| it.starts_with(start) && it != line));
        match may_be_secret(&line[..at], text) || may_be_secret(text, "") {
            true => format!("{start}{}\n", if has_changed { CHANGED } else { SAME }),
            false => format!("{line}\n"),
        }
    };
    lines.lines().map(masked).collect()
}

/// An action of the history, such as `set tokens.abc`, without what follows the name of a secret.
pub(super) fn masked_action(action: &str) -> String {
    let is_secret = |at: &usize| action[..*at].rsplit(['.', ' ']).next().is_some_and(is_secret_name);
    match action.match_indices('.').map(|(at, _)| at).find(is_secret) {
        Some(at) => format!("{}.{SAME}", &action[..at]),
        None => action.to_owned(),
    }
}

/// A message of the history. The broader rule for values would hide most messages.
pub(super) fn masked_message(message: &str) -> String {
    if contains_password(message) { SAME } else { message }.to_owned()
}
