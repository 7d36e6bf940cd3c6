//! Finds what is ignored in a YAML text although its author may not expect that.

use granit_parser::Span;

use crate::formats::TextError;

/// The warning about a string in brackets, without quotes, that seems to contain a comment of JSON.
pub(super) fn comment_in_string(text: &str, span: Span) -> Option<TextError> {
    let has_comment =
        text.contains(' ') && text.split(' ').any(|word| word.starts_with("//") || word.starts_with("/*"));
    let what = "'//' or '/*' is read as a part of this string, because the text is not a JSON object: if it starts a \
                comment, write '#' instead, or else put the string in quotes";
    has_comment.then(|| TextError { line: span.start.line(), column: span.start.col() + 1, what: what.to_owned() })
}
