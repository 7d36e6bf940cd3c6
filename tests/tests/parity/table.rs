//! Parses the two tables of names.md. Each cell lists names of one language's API, or the reason why it has none.

use std::collections::BTreeSet;

/// The columns, in their order.
pub(crate) const LANGUAGES: [&str; 4] = ["Rust", "C", "C++", "Python"];

/// A cell that contains neither names nor a reason.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct InvalidCell(String);

/// The cell for a capability and a language.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Cell {
    /// These names.
    Names(Vec<String>),
    /// No names, for this reason.
    Absent(String),
}

impl Cell {
    /// Parses a cell such as "`Lock::put`, `Lock::put_with`" or "— an argument of `Client`".
    pub(crate) fn parse(text: &str) -> Result<Self, InvalidCell> {
        let invalid = || InvalidCell(text.to_owned());
        if let Some(why) = text.strip_prefix('—') {
            let why = why.trim();
            return if why.is_empty() { Err(invalid()) } else { Ok(Self::Absent(why.to_owned())) };
        }
        let name = |name: &str| {
            let name = name.strip_prefix('`')?.strip_suffix('`')?;
            (!name.is_empty() && !name.contains(['`', ' '])).then(|| name.to_owned())
        };
        text.split(", ").map(name).collect::<Option<_>>().map(Self::Names).ok_or_else(invalid)
    }

    pub(crate) fn names(&self) -> &[String] {
        match self {
            Self::Names(names) => names,
            Self::Absent(_) => &[],
        }
    }
}

/// A row of a table: its subject, and a cell for each language.
#[derive(Debug)]
pub(crate) struct Row {
    pub(crate) subject: String,
    pub(crate) cells: Vec<Cell>,
    /// Why the languages differ: the last column of the second table.
    pub(crate) why: Option<String>,
}

/// The rows of the table whose first column has this title.
pub(crate) fn rows(text: &str, title: &str) -> Vec<Row> {
    let mut lines = text.lines().skip_while(|line| !line.starts_with(&format!("| {title} | ")));
    let columns = cells_of(lines.next().unwrap_or_else(|| panic!("no table begins with {title}")));
    assert_eq!(columns[1..5], LANGUAGES, "the columns of {title}");
    let row = |line: &str| {
        let cells = cells_of(line);
        assert_eq!(cells.len(), columns.len(), "{line}");
        let parse = |text: &&str| Cell::parse(text).unwrap_or_else(|cell| panic!("{line}: {cell:?}"));
        let why = cells.get(5).map(|why| (*why).to_owned());
        assert!(why.as_ref().is_none_or(|why| !why.is_empty()), "{line}: no reason");
        Row { subject: cells[0].to_owned(), cells: cells[1..5].iter().map(parse).collect(), why }
    };
    lines.skip(1).take_while(|line| line.starts_with('|')).map(row).collect()
}

fn cells_of(line: &str) -> Vec<&str> {
    line.trim().trim_matches('|').split('|').map(str::trim).collect()
}

/// Whether the pattern matches the name. A star matches any string.
pub(crate) fn matches_pattern(pattern: &str, name: &str) -> bool {
    match pattern.split_once('*') {
        None => pattern == name,
        Some((before, after)) => {
            name.len() >= before.len() + after.len() && name.starts_with(before) && name.ends_with(after)
        }
    }
}

/// The names that are in none of `rows` and match no pattern of `language_specific`. `language` is an index into
/// [`LANGUAGES`].
pub(crate) fn missing(
    names: &BTreeSet<String>,
    language: usize,
    rows: &[Row],
    language_specific: &[Row],
) -> Vec<String> {
    let named: BTreeSet<&String> = rows.iter().flat_map(|row| row.cells[language].names()).collect();
    let patterns: Vec<&String> = language_specific.iter().flat_map(|row| row.cells[language].names()).collect();
    let is_missing =
        |name: &&String| !named.contains(name) && !patterns.iter().any(|pattern| matches_pattern(pattern, name));
    names.iter().filter(is_missing).cloned().collect()
}
