//! Handles the line breaks that only YAML 1.1 has: NEL (U+0085), and the line and paragraph separators.
//!
//! NEL is treated as an ordinary line break. A separator stays part of a value where a line feed would be folded into a
//! space. Go writes separators unescaped, followed by an indented line. So before parsing, each separator is replaced
//! by a space, a mark (a private-use character) and a line feed, and afterwards the marks in scalars are replaced by
//! separators again. Strings in which that would be ambiguous are refused.

use std::borrow::Cow;

use granit_parser::ScalarStyle;

const LINE: char = '\u{2028}';
const PARAGRAPH: char = '\u{2029}';

/// The characters that replace the two separators during parsing.
pub(super) struct Separators {
    marks: [char; 2],
    /// The number of marks that were not restored yet.
    unrestored: usize,
}

impl Separators {
    pub(super) fn mask(mut text: Cow<'_, str>) -> Result<(Cow<'_, str>, Self), &'static str> {
        if text.contains("\u{85}") {
            text = Cow::Owned(text.replace("\r\u{85}", "\n\n").replace("\u{85}", "\n"));
        }
        // Counting the two characters separately is faster than counting both at once.
        let unrestored = text.matches("\u{2028}").count() + text.matches("\u{2029}").count();
        if unrestored == 0 {
            return Ok((text, Self { marks: [LINE, PARAGRAPH], unrestored }));
        }
        if text.contains("\\\u{2028}") || text.contains("\\\u{2029}") {
            return Err("a line or paragraph separator after a backslash");
        }
        // Private-use characters that the text contains neither literally nor as an escape.
        let mut unused = ('\u{e000}'..='\u{e010}').filter(|mark| {
            let digits = format!("{:04x}", u32::from(*mark));
            !text.contains(*mark) && !text.contains(&digits) && !text.contains(&digits.to_uppercase())
        });
        let (Some(line), Some(paragraph)) = (unused.next(), unused.next()) else {
            return Err("line separators beside characters for private use");
        };
        let masked = text.replace(LINE, &format!(" {line}\n")).replace(PARAGRAPH, &format!(" {paragraph}\n"));
        Ok((Cow::Owned(masked), Self { marks: [line, paragraph], unrestored }))
    }

    pub(super) fn restore<'a>(&mut self, scalar: &'a str, style: ScalarStyle) -> Result<Cow<'a, str>, &'static str> {
        if self.unrestored == 0 || !scalar.contains(self.marks) {
            return Ok(Cow::Borrowed(scalar));
        }
        if style == ScalarStyle::Folded {
            return Err("a line or paragraph separator in a folded scalar");
        }
        let literal = style == ScalarStyle::Literal;
        let mut out = String::new();
        let mut rest = scalar;
        while let Some((before, after)) = rest.split_once(self.marks) {
            let separator = if rest[before.len()..].starts_with(self.marks[0]) { LINE } else { PARAGRAPH };
            self.unrestored -= 1;
            out.push_str(before);
            if out.ends_with(' ') {
                out.pop();
            }
            if !literal {
                let kept = out.trim_end_matches([' ', '\t']).len();
                if style == ScalarStyle::DoubleQuoted && kept < out.len() {
                    return Err("a blank, perhaps an escaped one, before a line or paragraph separator");
                }
                out.truncate(kept);
            }
            if literal && (out.is_empty() || out.ends_with(['\n', LINE, PARAGRAPH])) {
                return Err("a line or paragraph separator on an empty line");
            }
            if style == ScalarStyle::Plain && out.is_empty() {
                return Err("a line or paragraph separator where a value starts");
            }
            // The line feed was added by `mask`. The parser has folded it into a space, except in a literal scalar.
            let after_line_feed = after.strip_prefix(if literal { '\n' } else { ' ' });
            // A plain or stripped scalar does not include its last line break.
            if !after.is_empty() {
                out.push(separator);
            }
            rest = after_line_feed.unwrap_or(after);
        }
        out.push_str(rest);
        if style == ScalarStyle::Plain {
            out.truncate(out.trim_end_matches([LINE, PARAGRAPH, '\n']).len());
        }
        Ok(Cow::Owned(out))
    }

    /// The text with the separators instead of their marks.
    pub(super) fn unmask(&self, text: String) -> String {
        match self.marks {
            [LINE, _] => text,
            [line, paragraph] => {
                text.replace(&format!(" {line}\n"), "\u{2028}").replace(&format!(" {paragraph}\n"), "\u{2029}")
            }
        }
    }

    /// Fails if a separator was outside of every value. There it ended a line that the parser may have read as longer.
    pub(super) fn finish(&self) -> Result<(), &'static str> {
        if self.unrestored == 0 { Ok(()) } else { Err("a line or paragraph separator outside of a value") }
    }
}
