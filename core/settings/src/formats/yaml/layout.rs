//! Writes values as blocks, for people: one entry or item per line, and multi-line strings as such.

use super::resolve;
use super::text::{self, BlockScalar};
use super::write::{quoted, write_inline, write_key};
use crate::tree::path::Node;
use crate::tree::raw_value::{Entries, RawValue};
use crate::tree::value::Value;

/// How the blocks of a file are written.
#[derive(Clone, Copy, Debug)]
pub(super) struct Layout {
    /// How many columns the entries of a map are further to the right than the map's key.
    pub(super) indent_width: usize,
    /// The indent of a list's `-`, relative to its key. None: a list of simple values is written in brackets.
    pub(super) list_indent: Option<usize>,
    /// Whether a string may be written as a block (`|`), and without quotes where the value that it replaces had none.
    pub(super) may_omit_quotes: bool,
}

/// Writes a document for people.
pub(crate) fn write_document(root: &Entries) -> String {
    if root.is_empty() { "{}\n".to_owned() } else { Layout::DEFAULT.format_entries(root, 0) }
}

impl Layout {
    pub(super) const DEFAULT: Self = Self { indent_width: 2, list_indent: None, may_omit_quotes: true };

    /// Writes the entries of a map as lines with this indent.
    pub(super) fn format_entries(&self, entries: &Entries, column: usize) -> String {
        let mut out = String::new();
        self.add_entries(&mut out, entries, column);
        out
    }

    fn add_entries(&self, out: &mut String, entries: &Entries, column: usize) {
        for (name, value) in entries {
            out.extend(std::iter::repeat_n(' ', column));
            let is_long_key = write_key(out, name);
            if is_long_key {
                out.push('\n');
                out.extend(std::iter::repeat_n(' ', column));
            }
            out.push(':');
            self.add_value(out, value, column, false);
        }
    }

    /// Writes an item of a list, with its `-` in this column.
    pub(super) fn format_item(&self, value: &RawValue, column: usize) -> String {
        let mut out = String::new();
        self.add_item(&mut out, value, column);
        out
    }

    fn add_item(&self, out: &mut String, value: &RawValue, column: usize) {
        out.extend(std::iter::repeat_n(' ', column));
        out.push('-');
        self.add_value(out, value, column, true);
    }

    /// Writes what follows a `:` or a `-` in this column, up to the end of its last line.
    pub(super) fn format_value(&self, value: &RawValue, column: usize, is_item: bool) -> String {
        let mut out = String::new();
        self.add_value(&mut out, value, column, is_item);
        out
    }

    fn add_value(&self, out: &mut String, value: &RawValue, column: usize, is_item: bool) {
        let start = out.len();
        match (value.entries(), value.items(), value.as_str()) {
            (Some(entries), ..) if !entries.is_empty() => {
                let column = column + if is_item { 2 } else { self.indent_width };
                out.push('\n');
                self.add_entries(out, entries, column);
                if is_item {
                    join_with_dash_line(out, start, column);
                }
            }
            (_, Some(items), _) if self.is_block(items) => {
                let column = column + if is_item { 2 } else { self.list_indent.unwrap_or(2) };
                out.push('\n');
                items.iter().for_each(|item| self.add_item(out, item, column));
                if is_item {
                    join_with_dash_line(out, start, column);
                }
            }
            (.., Some(value)) if self.may_omit_quotes && value.trim_end_matches('\n').contains('\n') => {
                match text::literal(value, self.indent_width) {
                    Some(lines) => out.push_str(&lines.format_with_header(column + self.indent_width)),
                    None => out.push_str(&format!(" {}\n", quoted(value))),
                }
            }
            _ if value.is_omitted() && !is_item => out.push('\n'),
            _ => out.push_str(&format!(" {}\n", write_inline(value))),
        }
    }

    /// Whether a list has one item per line.
    fn is_block(&self, items: &[RawValue]) -> bool {
        let needs_own_line = |item: &RawValue| match item {
            RawValue::List(items) => !items.is_empty(),
            RawValue::Map(map) => !map.entries.is_empty() && !map.is_overridden_by_null,
            scalar => scalar.as_str().is_some_and(|text| text.contains('\n')),
        };
        !items.is_empty() && (self.list_indent.is_some() || items.iter().any(needs_own_line))
    }

    /// Writes a string on one line, with the quoting style of `old_text`, which it replaces.
    pub(super) fn format_string(&self, value: &str, old_text: &str, in_brackets: bool) -> String {
        match old_text.chars().next() {
            _ if !self.may_omit_quotes => quoted(value),
            // Unlike `quoted`, this writes only escapes that JSON has too.
            Some('"') if text::is_printable(value) => serde_json::to_string(value).unwrap_or_else(|_| quoted(value)),
            Some('"') => quoted(value),
            Some('\'') if text::is_printable(value) && !value.contains('\n') => {
                format!("'{}'", value.replace('\'', "''"))
            }
            Some(first) if !matches!(first, '\'' | '[' | '{') && is_plain(value, in_brackets) => value.to_owned(),
            _ => write_inline(&(&Value::from(value)).into()),
        }
    }

    /// Writes a string as lines, if `old_text`, which it replaces, is a block scalar.
    pub(super) fn format_block_scalar(&self, value: &str, old_text: &str) -> Option<BlockScalar> {
        let folded = || text::folded(value, old_text);
        match old_text.chars().next()? {
            _ if !self.may_omit_quotes => None,
            '|' => text::literal(value, self.indent_width),
            '>' => folded().or_else(|| text::literal(value, self.indent_width)),
            _ => None,
        }
    }
}

/// Moves the first entry up to the line of the preceding `-`.
fn join_with_dash_line(out: &mut String, newline: usize, column: usize) {
    out.replace_range(newline..newline + 1 + column, " ");
}

/// Whether a string needs no quotes in any dialect of YAML.
fn is_plain(value: &str, in_brackets: bool) -> bool {
    let looks_like_number = value.starts_with(|c: char| c.is_ascii_digit() || matches!(c, '+' | '.'))
        && value.chars().all(|c| c.is_ascii_digit() || " .,:_+-abcdefoxABCDEFOXTZ".contains(c));
    let is_version = value.split('.').count() > 2 && value.chars().all(|c| c.is_ascii_digit() || c == '.');
    text::is_printable(value)
        && value.trim() == value
        && !value.starts_with([
            '-', '?', ':', ',', '[', ']', '{', '}', '#', '&', '*', '!', '|', '>', '\'', '"', '%', '@', '`', '=', '<',
            '~',
        ])
        && !value.contains(": ")
        && !value.contains(" #")
        && !value.contains(['\n', '\t'])
        && !value.ends_with(':')
        && !(in_brackets && value.contains([',', '[', ']', '{', '}', ':', '?']))
        && resolve::plain(value).as_str().is_some()
        && (!looks_like_number || is_version)
}
