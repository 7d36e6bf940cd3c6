//! Changes one value of a TOML text. In brackets, the unchanged items and the comments stay.
//!
//! A gap is the text before an item, or before the closing bracket. Its first line has the comment of the item before.

use std::mem;
use std::ops::Range;

use toml_edit::{InlineTable, Value as Toml};

use super::{is_spelling_of, write};
use crate::formats::align::{self, Step};
use crate::tree::path::Node;
use crate::tree::raw_value::{Entries, RawValue};

/// What becomes of an item of a list, or of an entry of an inline table.
enum Edit {
    /// The position of its value, and the new text of that. None removes the item.
    Old(Range<usize>, Option<String>),
    Insert(String),
}

pub(super) struct Values<'a> {
    pub(super) text: &'a str,
    pub(super) newline: &'static str,
}

impl Values<'_> {
    /// The text that replaces `toml`, whose value is `old`.
    pub(super) fn edited(&self, toml: &Toml, old: &RawValue, new: &RawValue) -> Option<String> {
        let written = self.text.get(toml.span()?)?;
        let mut edits = Vec::new();
        match (toml, new.entries(), new.items()) {
            _ if new.has_same_value_and_text(old) => return Some(written.to_owned()),
            (Toml::InlineTable(table), Some(new), _) if !table.is_empty() || written.contains('#') => {
                self.add_edits(table, "", old.entries()?, new, &mut edits)?;
                // Dotted keys may alternate.
                edits.sort_by_key(|edit| if let Edit::Old(span, _) = edit { span.start } else { usize::MAX });
            }
            (Toml::Array(array), _, Some(new)) => {
                let old = old.items()?;
                for step in align::steps(old, new) {
                    edits.push(match step {
                        Step::Change(at, to) => {
                            let item = array.get(at)?;
                            Edit::Old(item.span()?, Some(self.edited(item, &old[at], &new[to])?))
                        }
                        Step::Remove(at) => Edit::Old(array.get(at)?.span()?, None),
                        Step::Insert(to) => Edit::Insert(match array.get(0) {
                            Some(first) if first.is_datetime() => replacement(first, "", &new[to]),
                            _ => write::inline(&new[to]),
                        }),
                    });
                }
            }
            _ => return Some(replacement(toml, written, new).replace('\n', self.newline)),
        }
        self.apply(toml.span()?, edits)
    }

    /// `dotted` leads from the brackets to `table`.
    fn add_edits(
        &self,
        table: &InlineTable,
        dotted: &str,
        old: &Entries,
        new: &Entries,
        edits: &mut Vec<Edit>,
    ) -> Option<()> {
        for (key, toml) in table {
            let (old_value, value) = (old.get(key)?, new.get(key));
            let Some(below) = toml.as_inline_table().filter(|table| table.is_dotted()) else {
                let text = if let Some(value) = value { Some(self.edited(toml, old_value, value)?) } else { None };
                edits.push(Edit::Old(toml.span()?, text));
                continue;
            };
            let entries = value.and_then(Node::entries).cloned().unwrap_or_default();
            self.add_edits(below, &write::joined(dotted, key), old_value.entries()?, &entries, edits)?;
            // No dotted key is left to imply the value.
            edits.extend(value.filter(|_| entries.is_empty()).map(|it| Edit::Insert(write::pair(dotted, key, it))));
        }
        let added = new.iter().filter(|(key, _)| !old.contains_key(key));
        edits.extend(added.map(|(key, value)| Edit::Insert(write::pair(dotted, key, value))));
        Some(())
    }

    /// The text of the `brackets` after the edits, which name each old item in its order.
    fn apply(&self, brackets: Range<usize>, edits: Vec<Edit>) -> Option<String> {
        let Layout { gaps, around_values, has_final_comma } = self.layout(&brackets, &edits)?;
        let (open, close) = if self.text[brackets].starts_with('{') { ("{", "}") } else { ("[", "]") };
        let last_gap = gaps.iter().nth_back(1).and_then(|gap| gap.rsplit_once('\n'));
        let new_line = last_gap.map(|(_, indent)| format!("{}{indent}", self.newline));
        let mut gaps = gaps.into_iter();
        let mut around_values = around_values.into_iter();
        let mut gap = gaps.next()?.to_owned();
        let mut items = Vec::new();
        for edit in edits {
            match edit {
                Edit::Old(_, value) => {
                    let (key, tail) = around_values.next()?;
                    let own = mem::replace(&mut gap, gaps.next()?.to_owned());
                    match value {
                        Some(value) => items.push(format!("{own}{key}{value}{tail}")),
                        None => gap = joined_gaps(own, gap, /* is_last */ gaps.len() == 0),
                    }
                }
                Edit::Insert(item) => {
                    let own = match &new_line {
                        Some(new_line) => gap.drain(..first_line_end(&gap).unwrap_or(0)).collect::<String>() + new_line,
                        None if gaps.len() > 0 => mem::replace(&mut gap, " ".to_owned()),
                        None => if items.is_empty() && open == "[" { "" } else { " " }.to_owned(),
                    };
                    items.push(own + &item.replace('\n', self.newline));
                }
            }
        }
        if items.is_empty() && !gap.contains('#') {
            gap.clear();
        }
        let comma = if has_final_comma && !items.is_empty() { "," } else { "" };
        Some(format!("{open}{}{comma}{gap}{close}", items.join(",")))
    }

    fn layout(&self, brackets: &Range<usize>, edits: &[Edit]) -> Option<Layout<'_>> {
        let mut layout = Layout::default();
        let mut at = brackets.start + 1;
        for edit in edits {
            let Edit::Old(value, _) = edit else { continue };
            let start = self.end_of_gap(at);
            let next = self.end_of_gap(value.end);
            layout.has_final_comma = self.text[next..].starts_with(',');
            let end = if layout.has_final_comma { next } else { value.end };
            layout.gaps.push(self.text.get(at..start)?);
            layout.around_values.push((self.text.get(start..value.start)?, self.text.get(value.end..end)?));
            at = end + usize::from(layout.has_final_comma);
        }
        layout.gaps.push(self.text.get(at..brackets.end - 1)?);
        Some(layout)
    }

    /// The next position that is neither blank nor in a comment.
    fn end_of_gap(&self, at: usize) -> usize {
        let mut rest = self.text[at..].trim_start();
        while rest.starts_with('#') {
            rest = rest.split_once('\n').unwrap_or_default().1.trim_start();
        }
        self.text.len() - rest.len()
    }
}

/// The text in brackets that is no value and no comma.
#[derive(Default)]
struct Layout<'a> {
    gaps: Vec<&'a str>,
    /// For each item, its key with `=`, and what stands before its comma.
    around_values: Vec<(&'a str, &'a str)>,
    has_final_comma: bool,
}

fn first_line_end(gap: &str) -> Option<usize> {
    gap.find(['\r', '\n'])
}

/// What remains of the gaps around a removed item: all but its own line.
fn joined_gaps(mut before: String, after: String, is_last: bool) -> String {
    match (before.rfind('\n'), after.find('\n')) {
        (Some(last), Some(first)) => {
            before.truncate(last);
            before + &after[first..]
        }
        (_, None) if !is_last || before.contains('#') => before,
        _ => after,
    }
}

/// Writes `new` in the style of the value that it replaces.
fn replacement(old: &Toml, written: &str, new: &RawValue) -> String {
    // Only TOML 1.1 has times without seconds.
    let has_seconds = |text: &str| text.find(':').is_none_or(|colon| text.as_bytes().get(colon + 3) == Some(&b':'));
    let is_date = |text: &str| {
        text.starts_with(|c: char| c.is_ascii_digit()) && has_seconds(text) && is_spelling_of(text, &new.value())
    };
    let needs_no_escape = |text: &str| !text.contains('\'') && !write::has_control(text);
    match new.as_str() {
        // Other programs that read the file expect a date.
        Some(text) if old.is_datetime() && is_date(text) => text.to_owned(),
        Some(text) if written.starts_with('\'') && needs_no_escape(text) => format!("'{text}'"),
        _ => write::inline(new),
    }
}
