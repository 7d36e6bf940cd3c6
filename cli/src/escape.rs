//! Escapes control characters. Names and values come from other users, and could otherwise change what a terminal
//! shows, or type into it.

/// Escapes the control characters that serde_json leaves in strings.
pub(crate) fn escape_json(text: &str) -> String {
    replace_controls(text, |c| format!("\\u{:04x}", u32::from(c)))
}

/// The string on one line, with control characters escaped.
pub(crate) fn escape(text: &str) -> String {
    replace_controls(text, |c| c.escape_default().to_string())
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

/// The text as one word of a shell command.
pub(crate) fn shell_word(text: &str) -> String {
    let is_plain = !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_./:,".contains(c));
    if is_plain { text.to_owned() } else { format!("'{}'", text.replace('\'', r"'\''")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_terminal_would_interpret_is_escaped() {
        let text = "a\u{1b}]0;x\u{7}b\r\n\u{7f}\u{9b}2J \u{202e}c é 漢";
        let escaped = escape(text);
        assert_eq!(escaped, r"a\u{1b}]0;x\u{7}b\r\n\u{7f}\u{9b}2J \u{202e}c é 漢");
        let json = escape_json(&serde_json::to_string(text).unwrap());
        assert!(!json.chars().any(is_control), "{json}");
        assert_eq!(serde_json::from_str::<String>(&json).unwrap(), text);
    }
}
