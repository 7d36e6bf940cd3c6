//! Writes multi-line strings as blocks: literal (`|`) or folded (`>`).

/// Up to this length, a folded scalar is compared with its old lines in the file, to keep their line breaks. In a
/// longer one, all paragraphs become single lines.
const MAX_COMPARED_BYTES: usize = 32 << 10;

/// A block scalar whose lines are not indented yet.
pub(super) struct BlockScalar {
    /// `|` or `>`, and what follows it.
    pub(super) header: String,
    pub(super) lines: Vec<String>,
}

impl BlockScalar {
    /// What follows a `:` or `-`, with the lines in this column.
    pub(super) fn format_with_header(&self, column: usize) -> String {
        format!(" {}\n{}", self.header, self.indented(column))
    }

    pub(super) fn indented(&self, column: usize) -> String {
        let blank = " ".repeat(column);
        self.lines
            .iter()
            .map(|line| if line.is_empty() { "\n".to_owned() } else { format!("{blank}{line}\n") })
            .collect()
    }
}

/// Whether every reader of YAML accepts all characters of a string without an escape.
pub(super) fn is_printable(text: &str) -> bool {
    text.chars().all(|c| match c {
        '\n' | '\t' => true,
        '\u{fffe}' | '\u{ffff}' | '\u{feff}' | '\u{2028}' | '\u{2029}' => false,
        c => !c.is_control(),
    })
}

/// Writes a string as it is, `indent_width` columns to the right of its key. None if that is impossible.
pub(super) fn literal(text: &str, indent_width: usize) -> Option<BlockScalar> {
    let (content, chomping) = chomp(text)?;
    // An indentation indicator is needed if the first line with content starts with whitespace.
    let indent = if content.trim_start_matches('\n').starts_with([' ', '\t']) {
        indent_width.to_string()
    } else {
        String::new()
    };
    Some(BlockScalar {
        header: format!("|{indent}{chomping}"),
        lines: content.split('\n').map(str::to_owned).collect(),
    })
}

/// The string without its last line break, and the chomping indicator for its trailing line breaks.
fn chomp(text: &str) -> Option<(&str, &'static str)> {
    let content = text.trim_end_matches('\n');
    if content.is_empty() || !is_printable(text) {
        return None;
    }
    Some(match text.len() - content.len() {
        0 => (content, "-"),
        1 => (content, ""),
        _ => (text.strip_suffix('\n')?, "+"),
    })
}

/// Writes a string as a folded scalar (`>`), in which a line break is read as a space. Keeps the lines of `before`, the
/// scalar's old text in the file, that have not changed. None if that is impossible.
pub(super) fn folded(text: &str, before: &str) -> Option<BlockScalar> {
    let (content, chomping) = chomp(text)?;
    if content.split('\n').any(|line| line.starts_with([' ', '\t'])) {
        return None;
    }
    let before = before.lines().skip(1).map(str::trim).filter(|line| !line.is_empty());
    let before: Vec<&str> = before.filter(|_| text.len() <= MAX_COMPARED_BYTES).take(1000).collect();
    let mut lines: Vec<String> = Vec::new();
    for paragraph in content.split('\n') {
        // Without an empty line between them, two lines in the file are one in the string.
        if paragraph.is_empty() || lines.iter().any(|line| !line.is_empty()) {
            lines.push(String::new());
        }
        if !paragraph.is_empty() {
            lines.extend(refold(paragraph, &before));
        }
    }
    Some(BlockScalar { header: format!(">{chomping}"), lines })
}

/// The lines of a paragraph: those at its start and its end that `before` has, and the rest on one line.
fn refold<'a>(paragraph: &'a str, before: &[&str]) -> Vec<String> {
    // A line of the file neither starts nor ends with a space of the string.
    let is_line = |rest: &&str| !rest.is_empty() && !rest.starts_with([' ', '\t']) && !rest.ends_with([' ', '\t']);
    let (mut rest, mut first, mut last) = (paragraph, Vec::new(), Vec::new());
    let strip_first = |rest: &'a str, line: &str| rest.strip_prefix(line)?.strip_prefix(' ').filter(is_line);
    while let Some((line, left)) = before.iter().find_map(|line| Some((*line, strip_first(rest, line)?))) {
        first.push(line.to_owned());
        rest = left;
    }
    let strip_last = |rest: &'a str, line: &str| rest.strip_suffix(line)?.strip_suffix(' ').filter(is_line);
    while let Some((line, left)) = before.iter().find_map(|line| Some((*line, strip_last(rest, line)?))) {
        last.push(line.to_owned());
        rest = left;
    }
    first.push(rest.to_owned());
    first.extend(last.into_iter().rev());
    first
}
