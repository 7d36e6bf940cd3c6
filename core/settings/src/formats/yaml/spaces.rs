//! Finds no-break and wide spaces where YAML needs ordinary ones. Text from a web page or a chat has them, and YAML
//! reads them as letters.

use crate::formats::TextError;

const BLANK: [char; 2] = [' ', '\t'];

fn is_unusual_space(c: char) -> bool {
    matches!(c, '\u{a0}' | '\u{1680}' | '\u{2000}'..='\u{200a}' | '\u{202f}' | '\u{205f}' | '\u{3000}')
}

/// The first such space that indents the line with this number, or that follows its first colon or its dash.
pub(crate) fn in_line(number: usize, line: &str) -> Option<TextError> {
    let found = |rest: &str, place: &str| {
        let rest = rest.trim_start_matches(BLANK);
        let kind = if rest.starts_with(['\u{a0}', '\u{2007}', '\u{202f}']) { "no-break" } else { "wide" };
        rest.starts_with(is_unusual_space).then(|| TextError {
            line: number,
            column: line[..line.len() - rest.len()].chars().count() + 1,
            what: format!("a {kind} space {place}: write an ordinary space"),
        })
    };
    found(line, "in the indentation")
        .or_else(|| found(line.trim_start_matches(BLANK).strip_prefix('-')?, "after '-'"))
        .or_else(|| found(line.split_once(':')?.1, "after ':'"))
}

/// The warning about a string without quotes, which is `written` at this position. `follows_key`: whether it is a value
/// on the line of its key, where a colon is a part of the text.
pub(super) fn in_string(written: &str, line: usize, column: usize, follows_key: bool) -> Option<TextError> {
    if written.is_ascii() {
        return None;
    }
    let found = match written.starts_with(is_unusual_space) {
        true if follows_key => in_line(line, &format!(":{written}")).map(|found| TextError { column: 1, ..found }),
        _ => (line..).zip(written.lines()).skip(follows_key.into()).find_map(|(number, text)| in_line(number, text)),
    }?;
    let column = if found.line == line { column - 1 + found.column } else { found.column };
    let what = format!("{}, or put the string in quotes; it is read as a part of a name or value", found.what);
    Some(TextError { line: found.line, column, what })
}
