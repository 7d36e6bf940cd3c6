//! Files in TOML. The crates toml_edit and toml_parser are used only in this module.
//!
//! `edit` changes the lines of a text, and `brackets` a value in a line. `write` makes new text.

mod brackets;
mod edit;
mod write;

use std::ops::Range;

use toml_edit::{Document, Item, Key, TableLike, Value as Toml};
use toml_parser::Source;
use toml_parser::lexer::TokenKind;

pub(crate) use self::edit::edit;
pub(crate) use self::write::document as write;
use super::{MAX_NODES, Place, TextError, yaml};
use crate::tree::flatten::MAX_DEPTH;
use crate::tree::path::index;
use crate::tree::raw_value::{Entries, RawValue};
use crate::tree::value::Value;

/// `key = 1` and its line break are four tokens, and two nodes in YAML.
const MAX_TOKENS: usize = 2 * MAX_NODES;
/// As how many tokens one counts that may begin a table. toml_edit needs up to 2 kB for each.
const TABLE_WEIGHT: usize = 16;
const TOO_DEEP: &str = "nested too deeply";

pub(crate) fn read(text: &str) -> Result<Entries, TextError> {
    Reader { text }.table(parse(text)?.as_table(), None, 0)
}

fn parse(text: &str) -> Result<Document<&str>, TextError> {
    check_limits(text)?;
    // The error's `Display` would quote the line.
    Document::parse(text).map_err(|error| {
        TextError::at(text, error.span().unwrap_or_default().start, format!("not TOML: {}", error.message()))
    })
}

/// Refuses a text before toml_edit takes the memory for it. That limits brackets and the dots of a key separately, so
/// both together could overflow the stack.
fn check_limits(text: &str) -> Result<(), TextError> {
    let mut tokens = 0;
    let mut depth = 0;
    // The depth at each open bracket.
    let mut open = Vec::new();
    for token in Source::new(text).lex() {
        tokens += match token.kind() {
            TokenKind::Whitespace | TokenKind::Eof => 0,
            TokenKind::Dot | TokenKind::LeftSquareBracket | TokenKind::LeftCurlyBracket => TABLE_WEIGHT,
            _ => 1,
        };
        match token.kind() {
            TokenKind::Dot => depth += 1,
            TokenKind::LeftSquareBracket | TokenKind::LeftCurlyBracket => {
                depth += 1;
                open.push(depth);
            }
            TokenKind::RightSquareBracket | TokenKind::RightCurlyBracket => drop(open.pop()),
            TokenKind::Comma | TokenKind::Newline => depth = open.last().copied().unwrap_or(0),
            _ => {}
        }
        // The dot of a number counts too, so the reader has the exact check.
        if depth > MAX_DEPTH + 1 {
            return Err(TextError::at(text, token.span().start(), TOO_DEEP));
        }
        if tokens > MAX_TOKENS {
            return Err(TextError::at(text, token.span().start(), "too many values"));
        }
    }
    Ok(())
}

struct Reader<'a> {
    text: &'a str,
}

impl Reader<'_> {
    fn table(&self, table: &dyn TableLike, span: Option<Range<usize>>, depth: usize) -> Result<Entries, TextError> {
        self.check_depth(span, depth)?;
        table.iter().map(|(key, item)| Ok((key.to_owned(), self.item(item, depth + 1)?))).collect()
    }

    fn item(&self, item: &Item, depth: usize) -> Result<RawValue, TextError> {
        match item {
            Item::Value(value) => self.value(value, depth),
            Item::Table(table) => self.table(table, table.span(), depth).map(RawValue::map),
            Item::ArrayOfTables(tables) => {
                let items = tables.iter().map(|table| self.table(table, table.span(), depth + 1).map(RawValue::map));
                items.collect::<Result<_, _>>().map(RawValue::List)
            }
            Item::None => Ok((&Value::Null).into()),
        }
    }

    fn value(&self, toml: &Toml, depth: usize) -> Result<RawValue, TextError> {
        match toml {
            Toml::InlineTable(table) => self.table(table, toml.span(), depth).map(RawValue::map),
            Toml::Array(items) => {
                self.check_depth(toml.span(), depth)?;
                items.iter().map(|item| self.value(item, depth + 1)).collect::<Result<_, _>>().map(RawValue::List)
            }
            _ => {
                let written = toml.span().and_then(|span| self.text.get(span)).unwrap_or_default();
                let value = scalar(toml, written);
                // The text may be stored in etcd, where it is read as YAML.
                let keeps_text = value.as_str().is_none() && yaml::plain_value(written) == value;
                Ok(RawValue::Scalar { value, text: keeps_text.then(|| written.to_owned()) })
            }
        }
    }

    /// For a table or a list. The document has the depth 0.
    fn check_depth(&self, span: Option<Range<usize>>, depth: usize) -> Result<(), TextError> {
        if depth < MAX_DEPTH { Ok(()) } else { Err(TextError::at(self.text, span.unwrap_or_default().start, TOO_DEEP)) }
    }
}

fn scalar(toml: &Toml, written: &str) -> Value {
    match toml {
        // A string of several lines is the same on all systems.
        Toml::String(_) if written.contains("\r\n") => parse_scalar(&written.replace("\r\n", "\n")),
        Toml::String(text) => text.value().as_str().into(),
        Toml::Integer(number) => Value::Int(*number.value()),
        Toml::Float(number) => Value::Float(*number.value()),
        Toml::Boolean(value) => Value::Bool(*value.value()),
        // As RFC 3339 has it, which every type for times reads.
        Toml::Datetime(_) => written.to_ascii_uppercase().replace(' ', "T").into(),
        Toml::Array(_) | Toml::InlineTable(_) => Value::Null,
    }
}

/// Null if the text is no scalar of TOML.
fn parse_scalar(text: &str) -> Value {
    text.parse().map_or(Value::Null, |toml| scalar(&toml, text))
}

/// Whether `text`, without further quotes, is read as `value`.
pub(crate) fn is_spelling_of(text: &str, value: &Value) -> bool {
    parse_scalar(text) == *value
}

/// See [`yaml::places_of`].
pub(crate) fn places_of(text: &str, paths: &[Vec<String>]) -> Vec<Option<Place>> {
    let document = parse(text).ok();
    let line_ends: Vec<_> = text.match_indices('\n').map(|(at, _)| at).collect();
    let place_of = |keys: &Vec<String>| {
        let (last, above) = keys.split_last()?;
        let mut item = document.as_ref()?.as_item();
        for key in above {
            item = item.get(key.as_str()).or_else(|| item.get(index(key)?))?;
        }
        let start = item.as_table_like()?.key(last).and_then(Key::span)?.start;
        Some(Place { line: line_ends.partition_point(|end| *end < start) + 1, has_anchor: false })
    };
    paths.iter().map(place_of).collect()
}

#[cfg(test)]
mod tests;
