//! Writes values as TOML, with line feeds. All values must be storable: there is no null.

use toml_edit::{Key, Value as Toml};

use crate::formats::json_string;
use crate::tree::path::Node;
use crate::tree::raw_value::{Entries, RawValue};
use crate::tree::value::Value;
use common::escape::escape;

/// TOML has no `{}`, and a watch takes a blank file for a missing one.
pub(super) const NO_VALUES: &str = "# no values\n";

pub(crate) fn document(entries: &Entries) -> String {
    if entries.is_empty() { NO_VALUES.to_owned() } else { body("", entries).trim_start().to_owned() }
}

/// Whether a new value gets a header: a map, or a list of maps.
pub(super) fn is_section(value: &RawValue) -> bool {
    let are_maps = |items: &[RawValue]| !items.is_empty() && items.iter().all(|item| item.entries().is_some());
    value.entries().is_some() || value.items().is_some_and(are_maps)
}

/// Such a value, with an empty line before each header. `path` is the name in its header.
pub(super) fn section(path: &str, value: &RawValue) -> String {
    match value.entries() {
        // The headers of its sections imply it.
        Some(entries) if !entries.is_empty() && entries.values().all(is_section) => body(path, entries),
        Some(entries) => format!("\n[{path}]\n{}", body(path, entries)),
        None => value.items().into_iter().flatten().filter_map(Node::entries).map(|it| list_item(path, it)).collect(),
    }
}

pub(super) fn list_item(path: &str, entries: &Entries) -> String {
    format!("\n[[{path}]]\n{}", body(path, entries))
}

fn body(path: &str, entries: &Entries) -> String {
    let (sections, pairs): (Vec<_>, Vec<_>) = entries.iter().partition(|(_, value)| is_section(value));
    let lines = pairs.into_iter().map(|(key, value)| pair("", key, value) + "\n");
    lines.chain(sections.into_iter().map(|(key, value)| section(&joined(path, key), value))).collect()
}

/// `path`, which is TOML and may be empty, with one more key.
pub(super) fn joined(path: &str, key: &str) -> String {
    let dot = if path.is_empty() { "" } else { "." };
    let key = if has_control(key) { json_string(key) } else { Key::new(key).to_string() };
    format!("{path}{dot}{key}")
}

/// `dotted.key = value`.
pub(super) fn pair(dotted: &str, key: &str, value: &RawValue) -> String {
    format!("{} = {}", joined(dotted, key), inline(value))
}

pub(super) fn inline(value: &RawValue) -> String {
    match value {
        RawValue::Map(map) if map.entries.is_empty() => "{}".to_owned(),
        RawValue::Map(map) => {
            let pairs: Vec<_> = map.entries.iter().map(|(key, value)| pair("", key, value)).collect();
            format!("{{ {} }}", pairs.join(", "))
        }
        RawValue::List(items) => format!("[{}]", items.iter().map(inline).collect::<Vec<_>>().join(", ")),
        RawValue::Scalar { text: Some(text), .. } => text.clone(),
        scalar => match scalar.value() {
            Value::Bool(value) => value.to_string(),
            Value::Int(number) => number.to_string(),
            Value::Uint(number) => number.to_string(),
            Value::Float(number) => Toml::from(number).to_string(),
            other => string(other.as_str().unwrap_or_default()),
        },
    }
}

/// A string of several lines keeps its line feeds. All escapes of JSON are those of TOML 1.0 too.
fn string(text: &str) -> String {
    if text.split('\n').any(has_control) { json_string(text) } else { Toml::from(text).to_string() }
}

/// Whether a terminal would interpret a part of the text.
pub(super) fn has_control(text: &str) -> bool {
    escape(text) != text
}
