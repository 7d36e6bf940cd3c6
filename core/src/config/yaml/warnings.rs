//! Finds what is ignored in a YAML text although its author may not expect that.

use granit_parser::{Event, ScalarStyle, ScanError, Span, Tag};

use super::YamlError;

/// The standard tags of YAML 1.1, which cause no warning.
const KNOWN_TAGS: [&str; 15] = [
    "binary",
    "bool",
    "float",
    "int",
    "map",
    "merge",
    "null",
    "omap",
    "pairs",
    "seq",
    "set",
    "str",
    "timestamp",
    "value",
    "yaml",
];

/// The warning about a tag without a meaning, such as `!secret`. It does not contain the tag, which may be the
/// beginning of a password.
pub(super) fn unknown_tag(tag: &Tag, span: Span) -> Option<YamlError> {
    let name = tag.suffix_in_namespace("tag:yaml.org,2002:");
    let is_known = name.is_some_and(|name| KNOWN_TAGS.contains(&name.as_ref()));
    let position = span.tag_start().unwrap_or(span.start);
    // A single `!` says that the value is a string.
    let is_bare_exclamation_mark = span.tag_span().is_some_and(|tag| tag.end.index() == tag.start.index() + 1);
    (!is_known && !is_bare_exclamation_mark).then(|| YamlError {
        line: position.line(),
        column: position.col() + 1,
        what: "the word with '!' is a tag, which is ignored: if it belongs to the value, put the value in quotes"
            .into(),
    })
}

/// The warning about a further document. `events` are those after the end of the first one.
pub(super) fn second_document<'a>(
    mut events: impl Iterator<Item = Result<(Event<'a>, Span), ScanError>>,
) -> Option<YamlError> {
    let position = match events.next()? {
        Ok((Event::DocumentStart(..), span)) => span.start,
        Ok(_) => return None,
        Err(error) => *error.marker(),
    };
    // Some programs end a document with `---`.
    if let Some(Ok((Event::Scalar(_, ScalarStyle::Plain, ..), span))) = events.next()
        && span.start.index() == span.end.index()
    {
        return None;
    }
    let what = "a second document starts here and is ignored: if this line belongs to a value, put the value in quotes";
    Some(YamlError { line: position.line(), column: position.col() + 1, what: what.to_owned() })
}
