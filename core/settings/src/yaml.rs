//! Reads and writes YAML as Go's `gopkg.in/yaml.v2` 2.4 does, because Go programs share the stored values.
//!
//! yaml.v2 implements a dialect of YAML 1.1: `yes` and `on` are booleans, and `010` is eight. The parser is
//! granit-parser, which implements YAML 1.2. This module corrects the differences; the crate is not used anywhere else.

mod decode;
mod dialect;
mod edit;
mod expansion;
mod hints;
mod layout;
mod places;
mod read;
mod resolve;
mod separators;
mod spaces;
mod tagged;
mod text;
mod unread;
mod warnings;
mod write;

#[cfg(test)]
pub(crate) use decode::parse;
pub use decode::{ParsedYaml, UnexpandedYaml, read, read_word};
pub(crate) use decode::{read_file, read_whole};
pub(crate) use edit::{EditError, Heirs, Step, edit_document, json_string, list_steps, write_json};
pub(crate) use layout::write_document;
pub(crate) use places::{Place, places_of};
pub(crate) use read::{MAX_BYTES, MAX_NODES, too_long};
pub(crate) use resolve::{is_long_integer, plain as plain_value};
pub(crate) use spaces::in_line as unusual_space_in_line;
pub use write::write_inline;

use std::fmt;

/// Why a text is refused, also one in JSON or TOML. Never contains values, which may be secrets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct YamlError {
    /// The line, from 1.
    pub line: usize,
    /// The column in characters, from 1.
    pub column: usize,
    /// The description of the problem.
    pub what: String,
}

impl YamlError {
    /// The error at a byte position in `text`.
    pub(crate) fn at(text: &str, position: usize, what: impl Into<String>) -> Self {
        let before = String::from_utf8_lossy(&text.as_bytes()[..position.min(text.len())]);
        let column = before.chars().rev().take_while(|c| *c != '\n').count() + 1;
        Self { line: before.matches('\n').count() + 1, column, what: what.into() }
    }
}

impl fmt::Display for YamlError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}, column {}: {}", self.line, self.column, self.what)
    }
}

impl std::error::Error for YamlError {}

#[cfg(test)]
mod tests;
