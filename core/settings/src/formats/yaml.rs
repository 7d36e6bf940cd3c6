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
pub use decode::{UnexpandedYaml, read, read_word};
pub(crate) use decode::{read_file, read_whole};
pub(crate) use edit::{Heirs, edit_document, write_json};
pub(crate) use layout::write_document;
pub(crate) use places::places_of;
pub(crate) use resolve::{is_long_integer, plain as plain_value};
pub(crate) use spaces::in_line as unusual_space_in_line;
pub use write::write_inline;

#[cfg(test)]
mod tests;
