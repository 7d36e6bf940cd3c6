//! Finds what is ignored in a YAML text although its author may not expect that.

use granit_parser::{Span, Tag};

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
        what: "the word with '!' is a tag, which is not read: remove it, or if it belongs to the value, put the value \
               in quotes"
            .into(),
    })
}

/// The warning about a string in brackets, without quotes, that seems to contain a comment of JSON.
pub(super) fn comment_in_string(text: &str, span: Span) -> Option<YamlError> {
    let has_comment =
        text.contains(' ') && text.split(' ').any(|word| word.starts_with("//") || word.starts_with("/*"));
    let what = "'//' or '/*' is read as a part of this string, because the text is not a JSON object: if it starts a \
                comment, write '#' instead, or else put the string in quotes";
    has_comment.then(|| YamlError { line: span.start.line(), column: span.start.col() + 1, what: what.to_owned() })
}
