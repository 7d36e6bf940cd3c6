//! Changes the lines of a TOML text that have other values now. All values must be storable: there is no null.
//!
//! toml_edit only tells where the values are. Its own output would regroup dotted keys, change line endings, and drop
//! the comments above a removed key.

use std::ops::Range;

use toml_edit::{ArrayOfTables, Item, Key, Table};

use super::brackets::Values;
use super::{Reader, parse, write};
use crate::formats::align::{self, Step};
use crate::tree::path::Node;
use crate::tree::raw_value::{Entries, RawValue};

/// None if the text is not valid.
pub(crate) fn edit(text: &str, wanted: &Entries) -> Option<String> {
    let newline = if text.split('\n').next()?.ends_with('\r') { "\r\n" } else { "\n" };
    if text.trim().is_empty() || text.trim() == write::NO_VALUES.trim() {
        return Some(write::document(wanted).replace('\n', newline));
    }
    let added_end = if text.ends_with('\n') { "" } else { newline };
    let text = &format!("{text}{added_end}");
    let document = parse(text).ok()?;
    let old = Reader { text }.table(document.as_table(), None, 0).ok()?;
    let mut editor = Editor { text, newline, changes: Vec::new() };
    editor.table(document.as_table(), &Name::default(), &old, wanted)?;
    let edited = editor.finish()?;
    Some(match edited.trim().is_empty() {
        true => write::NO_VALUES.replace('\n', newline),
        false => edited.strip_suffix(added_end).unwrap_or(&edited).to_owned(),
    })
}

/// The name of a table, as TOML.
#[derive(Default)]
struct Name {
    /// From the root, as a header has it.
    path: String,
    /// From the header above it. Empty unless the table is made of dotted keys.
    dotted: String,
}

struct Change {
    range: Range<usize>,
    /// In one place, new lines of the table before it precede new headers.
    has_header: bool,
    text: String,
}

struct Editor<'a> {
    /// Ends with a line break.
    text: &'a str,
    newline: &'static str,
    changes: Vec<Change>,
}

impl Editor<'_> {
    fn table(&mut self, table: &Table, name: &Name, old: &Entries, new: &Entries) -> Option<()> {
        let mut added = Vec::new();
        for (key, item) in table {
            let value = new.get(key);
            let old_value = old.get(key)?;
            match value {
                Some(value) if value.has_same_value_and_text(old_value) => {}
                Some(value) if can_hold(item, value) => self.item(item, name, key, old_value, value)?,
                _ => {
                    self.remove(table.key(key)?, item)?;
                    added.extend(value.map(|value| (key, value)));
                }
            }
        }
        added.extend(new.iter().filter(|(key, _)| !old.contains_key(key)).map(|(key, value)| (key.as_str(), value)));
        // Other lines of the same header may follow a dotted key, so no header can.
        let (sections, pairs): (Vec<_>, Vec<_>) =
            added.into_iter().partition(|(_, value)| write::is_section(value) && !table.is_dotted());
        if !pairs.is_empty() {
            self.add_pairs(table, name, &pairs)?;
        }
        if !sections.is_empty() {
            let end = if name.path.is_empty() { self.text.len() } else { self.end_of(table) };
            for (key, value) in sections {
                self.insert(end, true, &write::section(&write::joined(&name.path, key), value));
            }
        }
        Some(())
    }

    fn item(&mut self, item: &Item, parent: &Name, key: &str, old: &RawValue, new: &RawValue) -> Option<()> {
        let path = write::joined(&parent.path, key);
        match item {
            Item::Table(table) => {
                let dotted = if table.is_dotted() { write::joined(&parent.dotted, key) } else { String::new() };
                self.table(table, &Name { path, dotted }, old.entries()?, new.entries()?)
            }
            Item::ArrayOfTables(tables) => self.list(tables, path, old.items()?, new.items()?),
            _ => {
                let text = Values { text: self.text, newline: self.newline }.edited(item.as_value()?, old, new)?;
                self.changes.push(Change { range: item.span()?, has_header: false, text });
                Some(())
            }
        }
    }

    fn list(&mut self, tables: &ArrayOfTables, path: String, old: &[RawValue], new: &[RawValue]) -> Option<()> {
        let name = Name { path, dotted: String::new() };
        let mut previous = None;
        for step in align::steps(old, new) {
            match step {
                Step::Change(at, to) => {
                    self.table(tables.get(at)?, &name, old[at].entries()?, new[to].entries()?)?;
                    previous = Some(self.end_of(tables.get(at)?));
                }
                Step::Remove(at) => {
                    self.remove_table(tables.get(at)?)?;
                    previous = Some(self.end_of(tables.get(at)?));
                }
                Step::Insert(to) => {
                    let item = write::list_item(&name.path, new[to].entries()?);
                    match previous {
                        Some(end) => self.insert(end, true, &item),
                        None => {
                            let start = self.start_of_comments_above(tables.get(0)?.span()?.start);
                            self.insert(start, true, &format!("{}\n", item.trim_start()));
                        }
                    }
                }
            }
        }
        Some(())
    }

    fn add_pairs(&mut self, table: &Table, name: &Name, pairs: &[(&str, &RawValue)]) -> Option<()> {
        let lines = |indent: &str| -> String {
            pairs.iter().map(|(key, value)| format!("{indent}{}\n", write::pair(&name.dotted, key, value))).collect()
        };
        let text = self.text;
        let last = table.get_values().into_iter().max_by_key(|(_, value)| value.span().map(|span| span.end));
        if let Some((keys, value)) = last {
            let line = &text[self.line_start(keys.last()?.span()?.start)..];
            let indent = &line[..line.len() - line.trim_start().len()];
            self.insert(self.next_line(value.span()?.end), false, &lines(indent));
        } else if name.path.is_empty() {
            let before_header = text.split_inclusive('\n').take_while(|line| !line.trim_start().starts_with('['));
            match before_header.map(str::len).sum() {
                end if end == text.len() => self.insert(end, false, &lines("")),
                header => self.insert(self.start_of_comments_above(header), false, &(lines("") + "\n")),
            }
        } else if table.is_implicit() {
            self.insert(self.end_of(table), true, &format!("\n[{}]\n{}", name.path, lines("")));
        } else {
            self.insert(self.next_line(table.span()?.end), false, &lines(""));
        }
        Some(())
    }

    /// Removes the lines of an entry. The comments between them stay.
    fn remove(&mut self, key: &Key, item: &Item) -> Option<()> {
        match item {
            Item::Table(table) => self.remove_table(table),
            Item::ArrayOfTables(tables) => tables.iter().try_for_each(|table| self.remove_table(table)),
            _ => {
                self.remove_lines(key.span()?.start..item.span()?.end);
                Some(())
            }
        }
    }

    fn remove_table(&mut self, table: &Table) -> Option<()> {
        if has_header(table) {
            let header = table.span()?;
            if let Some(above) = self.line_above(header.start).filter(|line| self.text[line.clone()].trim().is_empty())
            {
                self.remove_lines(above.start..above.start);
            }
            self.remove_lines(header);
        }
        table.iter().try_for_each(|(key, item)| self.remove(table.key(key)?, item))
    }

    fn remove_lines(&mut self, span: Range<usize>) {
        let range = self.line_start(span.start)..self.next_line(span.end);
        self.changes.push(Change { range, has_header: false, text: String::new() });
    }

    fn insert(&mut self, at: usize, has_header: bool, lines: &str) {
        self.changes.push(Change { range: at..at, has_header, text: lines.replace('\n', self.newline) });
    }

    /// None if changes overlap.
    fn finish(mut self) -> Option<String> {
        self.changes.sort_by_key(|change| (change.range.start, change.range.end, change.has_header));
        let mut edited = String::with_capacity(self.text.len());
        let mut at = 0;
        for Change { range, text, .. } in &self.changes {
            edited.push_str(self.text.get(at..range.start)?);
            edited.push_str(if edited.is_empty() { text.trim_start_matches(['\r', '\n']) } else { text });
            at = range.end;
        }
        Some(edited + &self.text[at..])
    }

    /// Where a header can follow a table and those in it: after its last comments, unless they lead to the next header.
    fn end_of(&self, table: &Table) -> usize {
        let end = self.next_line(last_position(table));
        let comments = self.text[end..].split_inclusive('\n').take_while(|line| is_comment(line));
        let after_comments = end + comments.map(str::len).sum::<usize>();
        if self.text[after_comments..].trim_start_matches([' ', '\t']).starts_with('[') { end } else { after_comments }
    }

    fn start_of_comments_above(&self, at: usize) -> usize {
        let mut start = self.line_start(at);
        while let Some(above) = self.line_above(start).filter(|line| is_comment(&self.text[line.clone()])) {
            start = above.start;
        }
        start
    }

    fn line_above(&self, at: usize) -> Option<Range<usize>> {
        let end = self.line_start(at).checked_sub(1)?;
        Some(self.line_start(end)..end)
    }

    fn line_start(&self, at: usize) -> usize {
        self.text[..at].rfind('\n').map_or(0, |end| end + 1)
    }

    fn next_line(&self, at: usize) -> usize {
        self.text[at..].find('\n').map_or(self.text.len(), |end| at + end + 1)
    }
}

/// Whether an entry can get the value in the form in which it is written.
fn can_hold(item: &Item, value: &RawValue) -> bool {
    match item {
        // A table without a header exists only through its entries.
        Item::Table(table) => value.entries().is_some_and(|entries| has_header(table) || !entries.is_empty()),
        Item::ArrayOfTables(_) => value.items().is_some() && write::is_section(value),
        Item::Value(_) | Item::None => true,
    }
}

fn has_header(table: &Table) -> bool {
    !table.is_implicit() && !table.is_dotted()
}

/// The end of the last header or value in a table.
fn last_position(table: &Table) -> usize {
    let ends = table.iter().map(|(_, item)| match item {
        Item::Table(table) => last_position(table),
        Item::ArrayOfTables(tables) => tables.iter().last().map_or(0, last_position),
        _ => item.span().unwrap_or_default().end,
    });
    ends.fold(table.span().unwrap_or_default().end, usize::max)
}

fn is_comment(line: &str) -> bool {
    line.trim_start().starts_with('#')
}
