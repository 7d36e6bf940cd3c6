//! The formats of settings, each with its reader and writer. JSON is edited by the editor of YAML. No I/O.
//!
//! This file has what they share, and `align` matches the items of a list for their editors. `json` and `toml` ask
//! `yaml` what the text of a number means, because that text may be stored in etcd, where it is read as YAML.

mod align;
pub(crate) mod json;
pub(crate) mod toml;
pub mod yaml;

use std::fmt;

use crate::tree::raw_value::RawValue;
use common::escape::escape_json;

/// The maximum length of a text. etcd accepts 1.5 MiB per request, but a file could be of any size.
pub(crate) const MAX_BYTES: usize = 16 << 20;
/// The maximum number of nodes in a text. They use about 100 MB of memory while it is read.
pub(crate) const MAX_NODES: usize = 1_000_000;

/// The result of parsing a text.
pub struct ParsedText {
    /// The root of the document.
    pub value: RawValue,
    /// Warnings about probable mistakes in a text that is still valid.
    pub warnings: Vec<TextError>,
    /// The first of them that names text which is not read.
    pub first_unread: Option<TextError>,
}

/// Why a text is refused. Never contains values, which may be secrets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TextError {
    /// The line, from 1.
    pub line: usize,
    /// The column in characters, from 1.
    pub column: usize,
    /// The description of the problem.
    pub what: String,
}

impl TextError {
    /// The error at a byte position in `text`.
    pub(crate) fn at(text: &str, position: usize, what: impl Into<String>) -> Self {
        let before = String::from_utf8_lossy(&text.as_bytes()[..position.min(text.len())]);
        let column = before.chars().rev().take_while(|c| *c != '\n').count() + 1;
        Self { line: before.matches('\n').count() + 1, column, what: what.into() }
    }
}

impl fmt::Display for TextError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}, column {}: {}", self.line, self.column, self.what)
    }
}

impl std::error::Error for TextError {}

/// The error for a text of more than [`MAX_BYTES`].
pub(crate) fn too_long() -> TextError {
    TextError { line: 1, column: 1, what: format!("the text is longer than {} MiB", MAX_BYTES >> 20) }
}

/// Where an entry of a map is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Place {
    /// The line of its key, from 1.
    pub(crate) line: usize,
    /// Whether its value has or contains an anchor (`&name`), through which other entries can use it.
    pub(crate) has_anchor: bool,
}

/// Why a text cannot be changed.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum EditError {
    /// The editor has found no way to keep the rest of the text.
    Impossible,
    /// The change would rewrite what inherits from the anchors in these lines.
    Heirs(Vec<usize>),
}

/// A string in double quotes, for all formats. YAML does not accept all characters that JSON leaves unescaped.
fn json_string(text: &str) -> String {
    let json = escape_json(&serde_json::to_string(text).unwrap_or_default());
    json.replace('\u{fffe}', "\\ufffe").replace('\u{ffff}', "\\uffff")
}
