//! Finds text that YAML would drop, so that the program would not get what its author has written.
//!
//! No message contains a tag, a key or a value: any of them may be a part of a secret.

use granit_parser::{Event, ScalarStyle, ScanError, Span, Tag};

use crate::formats::TextError;

/// How many places are named for one text.
pub(super) const MAX_UNREAD: usize = 10;

/// The standard tags of YAML 1.1, and the one that PyYAML writes for a tuple.
const KNOWN_TAGS: [&str; 16] = [
    "binary",
    "bool",
    "float",
    "int",
    "map",
    "merge",
    "null",
    "omap",
    "pairs",
    "python/tuple",
    "seq",
    "set",
    "str",
    "timestamp",
    "value",
    "yaml",
];

/// The line and column of a tag without a meaning, such as `!secret`.
pub(super) fn unknown_tag(tag: &Tag, span: Span) -> Option<(usize, usize)> {
    let name = tag.suffix_in_namespace("tag:yaml.org,2002:");
    let is_known = name.is_some_and(|name| KNOWN_TAGS.contains(&name.as_ref()));
    let position = span.tag_start().unwrap_or(span.start);
    // A single `!` says that the value is a string.
    let is_bare_exclamation_mark = span.tag_span().is_some_and(|tag| tag.end.index() == tag.start.index() + 1);
    (!is_known && !is_bare_exclamation_mark).then(|| (position.line(), position.col() + 1))
}

pub(super) fn tag_error(&(line, column): &(usize, usize)) -> TextError {
    let what = "the word with '!' is a tag, which is not read: remove it, or if it belongs to the value, put the \
                value in quotes, including that word; for the variant of an enum, write `{Name: …}` in place of \
                `!Name …`";
    TextError { line, column, what: what.into() }
}

/// For the first further document with content. `events` are those after the end of the first document.
pub(super) fn second_document<'a>(
    events: impl Iterator<Item = Result<(Event<'a>, Span), ScanError>>,
) -> Option<TextError> {
    let mut start = None;
    for event in events {
        let position = match &event {
            Ok((Event::DocumentStart(..), span)) => {
                start = Some(span.start);
                continue;
            }
            // An empty document: some programs end the last one with `---`.
            Ok((Event::Scalar(_, ScalarStyle::Plain, _, None), span)) if span.is_empty() => start.take().and(None),
            Ok(_) => start.take(),
            Err(error) => start.take().or(Some(*error.marker())),
        };
        if let Some(position) = position {
            let what = "a second document starts here, but only one is read: remove this '---', or split the file";
            return Some(TextError { line: position.line(), column: position.col() + 1, what: what.to_owned() });
        }
    }
    None
}
