//! Lays out the contract at the end of a comment, so that a reader finds each part at the beginning of a line.

/// The words that begin the parts.
const LABELS: [&str; 3] = ["Ownership:", "Threads:", "Errors:"];

/// The text with a line break before each label. Paragraphs with labels are wrapped again, at `width` characters.
pub(crate) fn on_own_lines(text: &str, width: usize) -> String {
    let paragraphs = text.split("\n\n").map(|paragraph| {
        // What stands before the first label keeps its lines, because it may be a list.
        match LABELS.iter().filter_map(|label| paragraph.find(label)).min() {
            Some(at) => format!("{}{}", paragraph[..at].trim_end(), wrap(&paragraph[at..], width)).trim().to_owned(),
            None => paragraph.to_owned(),
        }
    });
    paragraphs.collect::<Vec<_>>().join("\n\n")
}

/// Each line of the result has a line break before it.
fn wrap(parts: &str, width: usize) -> String {
    let (mut text, mut column) = (String::new(), 0);
    for word in parts.split_whitespace() {
        let length = word.chars().count();
        let (separator, start) = match LABELS.contains(&word) {
            true => ("\n", 0),
            false if column + 1 + length > width => ("\n  ", 2),
            false => (" ", column + 1),
        };
        text.extend([separator, word]);
        column = start + length;
    }
    text
}
