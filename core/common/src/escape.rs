//! Writes text for a log, a terminal or a shell. Names and values come from other users, and could otherwise forge a
//! line, change what a terminal shows, or type into it.

use std::fmt::Display;

/// The text on one line, with control characters escaped.
pub fn escape(text: impl Display) -> String {
    text.to_string().chars().flat_map(escape_char).collect()
}

/// What [`escape`] writes for one character. Needs no memory from the heap.
pub fn escape_char(c: char) -> impl Iterator<Item = char> {
    let escaped = is_control(c).then(|| c.escape_default());
    let unchanged = escaped.is_none().then_some(c);
    escaped.into_iter().flatten().chain(unchanged)
}

/// Escapes the control characters that serde_json leaves in strings.
pub fn escape_json(text: &str) -> String {
    replace_controls(text, |c| format!("\\u{:04x}", u32::from(c)))
}

fn replace_controls(text: &str, escape: impl Fn(char) -> String) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        if is_control(c) { out.push_str(&escape(c)) } else { out.push(c) }
    }
    out
}

/// Whether a terminal may interpret the character, or show other characters in another order.
fn is_control(c: char) -> bool {
    let changes_order =
        matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    c.is_control() || changes_order || c == '\u{feff}'
}

/// The text as one word of a shell command. It has no control characters, so [`escape`] leaves it as it is.
pub fn shell_word(text: &str) -> String {
    if !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_./:,".contains(c)) {
        return text.to_owned();
    }
    let in_octal = |c: char| c.to_string().bytes().map(|byte| format!("\\{byte:03o}")).collect::<String>();
    format!("'{}'", replace_controls(&text.replace('\'', r"'\''"), |c| format!("'$'{}''", in_octal(c))))
}

/// The option `--name` with its value, for a shell command.
pub fn shell_option(name: &str, value: &str) -> String {
    format!("--{name}{}{}", if value.starts_with('-') { '=' } else { ' ' }, shell_word(value))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "a\u{1b}]0;x\u{7}b\r\n\u{7f}\u{9b}2J \u{202e}c é 漢";

    #[test]
    fn what_a_terminal_would_interpret_is_escaped() {
        assert_eq!(escape(TEXT), r"a\u{1b}]0;x\u{7}b\r\n\u{7f}\u{9b}2J \u{202e}c é 漢");
        let json = escape_json(&serde_json::to_string(TEXT).unwrap());
        assert!(!json.chars().any(is_control), "{json}");
        assert_eq!(serde_json::from_str::<String>(&json).unwrap(), TEXT);
    }

    #[test]
    fn a_shell_reads_a_printed_word_as_the_text() {
        for text in ["", "a", "r&d tools", "it's $HOME `id` \\n \"*\"", "\n", TEXT] {
            let command = escape(format!("printf '<%s>' {}", shell_word(text)));
            let printed = std::process::Command::new("bash").args(["-c", &command]).output().unwrap().stdout;
            assert_eq!(String::from_utf8(printed).unwrap(), format!("<{text}>"));
        }
        assert_eq!([shell_option("user", "-eu"), shell_option("user", "a b")], ["--user=-eu", "--user 'a b'"]);
    }
}
