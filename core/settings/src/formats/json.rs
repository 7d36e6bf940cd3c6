//! Files in JSON. They are edited as YAML, which includes JSON and keeps its comments.

use std::collections::BTreeMap;
use std::fmt;

use serde::de::{DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};

use super::yaml::{self, Heirs};
use super::{EditError, MAX_NODES, TextError, json_string};
use crate::tree::flatten::MAX_DEPTH;
use crate::tree::json::blank_comments;
use crate::tree::raw_value::{Entries, RawMap, RawValue};
use crate::tree::value::Value;

/// Not by the reader of YAML, which takes `{"a": }` for null, and `{"a": tru}` for a string.
pub(crate) fn read(text: &str) -> Result<Entries, TextError> {
    let blanked = blank_comments(text, /* trailing_commas */ true);
    let json = blanked.as_deref().unwrap_or(text);
    let mut deserializer = serde_json::Deserializer::from_str(json);
    let mut reader = Reader { after_last_number: json, depth: 0, nodes: 0 };
    match reader.deserialize(&mut deserializer).and_then(|value| deserializer.end().map(|()| value)) {
        Ok(RawValue::Map(map)) => Ok(map.entries),
        Ok(_) => Err(TextError::at(text, 0, "the file must hold a JSON object")),
        Err(error) => {
            let message = error.to_string();
            let what = message.rsplit_once(" at line ").map_or(&*message, |(what, _)| what);
            let what = if error.is_data() { what.to_owned() } else { format!("not JSON: {what}") };
            let lines_before = text.split_inclusive('\n').take(error.line().saturating_sub(1));
            let line_start: usize = lines_before.map(str::len).sum();
            Err(TextError::at(text, line_start + error.column().saturating_sub(1), what))
        }
    }
}

/// Makes the values that the reader of YAML makes of the same text, within the same limits.
struct Reader<'a> {
    /// serde_json does not tell how a number is written.
    after_last_number: &'a str,
    depth: usize,
    nodes: usize,
}

impl Reader<'_> {
    /// The number that serde_json has just read.
    fn number(&mut self) -> RawValue {
        let (mut is_in_string, mut is_escaped) = (false, false);
        let rest = self.after_last_number.trim_start_matches(|c: char| {
            is_in_string ^= c == '"' && !is_escaped;
            is_escaped = c == '\\' && !is_escaped;
            is_in_string || !matches!(c, '-' | '0'..='9')
        });
        self.after_last_number = rest.trim_start_matches(|c| matches!(c, '0'..='9' | '-' | '+' | '.' | 'e' | 'E'));
        unquoted(&rest[..rest.len() - self.after_last_number.len()])
    }

    fn count_node<E: Error>(&mut self) -> Result<(), E> {
        self.nodes += 1;
        if self.nodes > MAX_NODES { Err(E::custom("too many values")) } else { Ok(()) }
    }

    fn enter<E: Error>(&mut self) -> Result<(), E> {
        self.depth += 1;
        if self.depth > MAX_DEPTH { Err(E::custom("nested too deeply")) } else { Ok(()) }
    }
}

/// Whether people use this key for comments, which JSON lacks: `//`, `#`, `_`, `__comment`, `$comment`.
fn is_comment(key: &str) -> bool {
    let word = key.trim_matches(['/', '#', '_', '$']);
    key.len() > word.len() && (word.eq_ignore_ascii_case("comment") || (word.is_empty() && key != "/" && key != "$"))
}

fn unquoted(text: &str) -> RawValue {
    RawValue::Scalar { value: yaml::plain_value(text), text: Some(text.to_owned()) }
}

impl<'de> DeserializeSeed<'de> for &mut Reader<'_> {
    type Value = RawValue;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<RawValue, D::Error> {
        self.count_node()?;
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for &mut Reader<'_> {
    type Value = RawValue;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<RawValue, E> {
        Ok(unquoted("null"))
    }

    fn visit_bool<E>(self, value: bool) -> Result<RawValue, E> {
        Ok(unquoted(if value { "true" } else { "false" }))
    }

    fn visit_i64<E>(self, _: i64) -> Result<RawValue, E> {
        Ok(self.number())
    }

    fn visit_u64<E>(self, _: u64) -> Result<RawValue, E> {
        Ok(self.number())
    }

    fn visit_f64<E>(self, _: f64) -> Result<RawValue, E> {
        Ok(self.number())
    }

    fn visit_str<E>(self, text: &str) -> Result<RawValue, E> {
        Ok(RawValue::Scalar { value: Value::from(text), text: None })
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<RawValue, A::Error> {
        self.enter()?;
        let mut items = Vec::new();
        while let Some(item) = access.next_element_seed(&mut *self)? {
            items.push(item);
        }
        items.shrink_to_fit();
        self.depth -= 1;
        Ok(RawValue::List(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<RawValue, A::Error> {
        self.enter()?;
        let mut entries = BTreeMap::new();
        while let Some(key) = access.next_key::<String>()? {
            self.count_node()?;
            if entries.contains_key(&key) && !is_comment(&key) {
                return Err(A::Error::custom("this key occurs twice in its object: write it once"));
            }
            entries.insert(key, access.next_value_seed(&mut *self)?);
        }
        self.depth -= 1;
        Ok(RawValue::map(entries.into_iter().collect()))
    }
}

pub(crate) fn is_valid(text: &str) -> bool {
    serde_json::from_str::<IgnoredAny>(text).is_ok()
}

pub(crate) fn edit(text: &str, wanted: &RawMap) -> Result<String, EditError> {
    // Without a key or a comment, the editor cannot tell that it is JSON.
    if text.chars().all(|c| c.is_whitespace() || matches!(c, '{' | '}')) {
        return Ok(write(&wanted.entries).replace('\n', if text.contains("\r\n") { "\r\n" } else { "\n" }));
    }
    yaml::edit_document(text, wanted, Heirs::Keep)
        .or_else(|_| yaml::edit_document(&escape_controls(text), wanted, Heirs::Keep))
}

/// Escapes the control characters that JSON allows in a string, and YAML refuses or takes for a line break.
fn escape_controls(text: &str) -> String {
    let escape = |text: String, control: char| text.replace(control, &format!("\\u{:04x}", u32::from(control)));
    ('\u{7f}'..='\u{9f}').fold(text.to_owned(), escape)
}

pub(crate) fn write(entries: &Entries) -> String {
    format!("{}\n", indented(&RawValue::map(entries.clone()), "\n"))
}

/// `line` is a line break with the indentation of the value.
fn indented(value: &RawValue, line: &str) -> String {
    let inner = format!("{line}  ");
    let (parts, open, close): (Vec<_>, _, _) = match value {
        RawValue::List(items) if !items.is_empty() => (items.iter().map(|it| indented(it, &inner)).collect(), '[', ']'),
        RawValue::Map(map) if !map.entries.is_empty() => {
            let entry = |(key, value): (&String, _)| format!("{}: {}", json_string(key), indented(value, &inner));
            (map.entries.iter().map(entry).collect(), '{', '}')
        }
        _ => return yaml::write_json(value),
    };
    format!("{open}{inner}{}{line}{close}", parts.join(&format!(",{inner}")))
}

#[cfg(test)]
mod tests;
