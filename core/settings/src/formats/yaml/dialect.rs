//! Refuses what YAML 1.2 accepts but the Go package yaml.v2 refuses or reads differently. Such files are never read
//! with another meaning.

use granit_parser::{Marker, ScalarStyle, Span, StructureStyle};

/// `collection` is the style of the innermost open collection; None for the root.
pub(super) fn check_scalar(
    source: &str,
    span: Span,
    (value, style): (&str, ScalarStyle),
    collection: Option<StructureStyle>,
) -> Result<(), &'static str> {
    let written = span.slice(source).unwrap_or_default();
    let after = |end: Marker| end.byte_offset().and_then(|end| source.get(end..)).unwrap_or_default();
    let ends_at_bracket = |text: &str| text.starts_with([',', '[', ']', '{', '}']);
    if span.tag_span().is_some_and(|tag| ends_at_bracket(after(tag.end))) {
        return Err("a blank is missing after a tag");
    }
    match style {
        // In yaml.v2, `{a:}` has the key `a:`.
        ScalarStyle::Plain
            if !written.is_empty() && after(span.end).trim_start().strip_prefix(':').is_some_and(ends_at_bracket) =>
        {
            Err("a blank is missing after ':'")
        }
        ScalarStyle::Plain if collection == Some(StructureStyle::Flow) && written.starts_with(['?', ':']) => {
            Err("a string in brackets that starts with '?' or ':' needs quotes")
        }
        // yaml.v2 would read a block without an indent as empty, and ignore its lines.
        ScalarStyle::Literal | ScalarStyle::Folded
            if collection.is_none() && span.start.col() == 0 && value.contains(|c| c != '\n') =>
        {
            Err("the lines of a block scalar must be indented")
        }
        _ => Ok(()),
    }
}

pub(super) fn check_anchor(name: &str) -> Result<(), &'static str> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-');
    if name.bytes().all(is_allowed) {
        Ok(())
    } else {
        Err("the name of an anchor has letters, digits, '_' and '-' only")
    }
}
