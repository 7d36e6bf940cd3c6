//! Changes maps and lists in brackets (`{…}`, `[…]`), on one line or several.
//!
//! A [`Slot`] is the position of one entry or item in the text.

use super::editor::{Editor, EntryEdit};
use super::slots::Slot;
use crate::formats::json_string;
use crate::formats::yaml::read::{Node, skip_whitespace};
use crate::formats::yaml::write::{write_inline, write_key};
use crate::tree::raw_value::RawValue;

impl Editor<'_> {
    pub(super) fn edit_in_brackets(
        &mut self,
        collection: &Node,
        slots: &[Slot<'_>],
        edits: &[EntryEdit<'_>],
    ) -> Option<()> {
        let closing = collection.end.checked_sub(1)?;
        let (Some(first), Some(last)) = (slots.first(), slots.last()) else {
            let entries = edits.iter().filter_map(|edit| match edit {
                EntryEdit::Insert(name, value) => Some(self.entry_in_brackets(*name, value, "")),
                _ => None,
            });
            self.fill_brackets(closing, entries.collect());
            return Some(());
        };
        let ends_in_comma = self.comma(last).is_some();
        // Whether each new entry gets its own line.
        let multiline = self.begins_line(last.start) && self.text.get(last.end..closing)?.contains('\n');
        let indent =
            if multiline { self.text[self.line_start(last.start)..last.start].to_owned() } else { String::new() };
        let entry = |editor: &Self, name: &Option<&str>, value| {
            editor.entry_in_brackets(*name, value, &editor.text[last.content_start..last.end])
        };
        if !edits.iter().any(|edit| matches!(edit, EntryEdit::Change(..))) && !self.has_comments_in_brackets(collection)
        {
            let all = edits.iter().filter_map(|edit| match edit {
                EntryEdit::Insert(name, value) => Some(entry(self, name, value)),
                _ => None,
            });
            let all: Vec<String> = all.collect();
            let end = if multiline { self.line_end(last.end) } else { last.end };
            self.replace_range(
                first.start..end,
                all.join(if multiline { ",\n" } else { ", " }).replace('\n', &format!("\n{indent}")),
            );
            return Some(());
        }
        let last_kept = edits.iter().rposition(|edit| !matches!(edit, EntryEdit::Remove(_))).unwrap_or(0);
        let mut previous: Option<&Slot<'_>> = None;
        for (at, edit) in edits.iter().enumerate() {
            let has_comma = at < last_kept || ends_in_comma;
            let comma = if has_comma { "," } else { "" };
            match edit {
                EntryEdit::Change(slot, old, new) => {
                    self.edit_value(slot, old, new, 0, true)?;
                    match self.comma(slot) {
                        Some(comma) if !has_comma => self.replace_range(comma..comma + 1, ""),
                        None if has_comma => self.replace_range(slot.end..slot.end, ","),
                        _ => {}
                    }
                    previous = Some(slot);
                }
                EntryEdit::Remove(slot) => self.remove_in_brackets(slot, closing, previous.is_none()),
                EntryEdit::Insert(name, value) => {
                    let entry = entry(self, name, value);
                    let after = previous.map(|previous| self.comma(previous).map_or(previous.end, |comma| comma + 1));
                    match after {
                        Some(after) if multiline => {
                            let line = self.next_line_start(after);
                            self.replace_range(line..line, format!("{indent}{entry}{comma}\n"));
                        }
                        None if multiline && self.begins_line(first.start) => {
                            let line = self.line_start(first.start);
                            self.replace_range(line..line, format!("{indent}{entry}{comma}\n"));
                        }
                        Some(after) => self.replace_range(after..after, format!(" {entry}{comma}")),
                        None => self.replace_range(first.start..first.start, format!("{entry}{comma} ")),
                    }
                }
            }
        }
        Some(())
    }

    /// Writes the first entries before the `closing` bracket.
    pub(super) fn fill_brackets(&mut self, closing: usize, entries: Vec<String>) {
        let indent = " ".repeat(self.column(closing));
        let text = match self.begins_line(closing) && !entries.is_empty() {
            true => format!("  {}\n{indent}", entries.join(&format!(",\n{indent}  "))),
            false => entries.join(", "),
        };
        self.replace_range(closing..closing, text);
    }

    /// Whether a collection in brackets may have a comment. The parser sees those of JSON as blanks.
    pub(super) fn has_comments_in_brackets(&self, collection: &Node) -> bool {
        let range = collection.start..collection.end;
        let written = self.tree.text_with_comments().and_then(|text| text.get(range.clone()));
        collection.is_flow
            && written.is_some_and(|written| written.contains('#') || Some(written) != self.text.get(range))
    }

    /// Writes an entry or item. A string gets the quotes of the value `style_example`.
    pub(super) fn entry_in_brackets(&self, name: Option<&str>, value: &RawValue, style_example: &str) -> String {
        let mut entry = String::new();
        match name {
            Some(name) if self.is_json => entry = format!("{}: ", json_string(name)),
            Some(name) => {
                // A long key is written in YAML's explicit form, `? key : value`.
                let is_long = write_key(&mut entry, name);
                entry.push_str(if is_long { " : " } else { ": " });
            }
            None => {}
        }
        match value.as_written_str() {
            Some(text) if !self.is_json => entry.push_str(&self.layout.format_string(text, style_example, true)),
            _ => entry.push_str(&self.format_inline(value)),
        }
        entry
    }

    /// Writes a value on one line.
    pub(super) fn format_inline(&self, value: &RawValue) -> String {
        if self.is_json { json(value) } else { write_inline(value) }
    }

    /// The position of the comma after an entry.
    fn comma(&self, slot: &Slot<'_>) -> Option<usize> {
        Some(skip_whitespace(self.text, slot.end)).filter(|comma| self.text[*comma..].starts_with(','))
    }

    /// Removes an entry. `is_first` says that all entries before it are removed too.
    fn remove_in_brackets(&mut self, slot: &Slot<'_>, closing: usize, is_first: bool) {
        const BLANK: [char; 2] = [' ', '\t'];
        let end = self.comma(slot).map_or(slot.end, |comma| comma + 1);
        let rest = self.text[end..closing].trim_start_matches(BLANK);
        if self.begins_line(slot.start) && rest.starts_with(['\r', '\n', '#']) {
            self.replace_range(self.line_start(slot.start)..self.next_line_start(end), "");
        } else if is_first {
            self.replace_range(slot.start..closing - rest.len(), "");
        } else {
            self.replace_range(self.text[..slot.start].trim_end_matches(BLANK).len()..end, "");
        }
    }
}

/// Writes a value as JSON, except for floats that JSON lacks and scalars that have their own text.
pub(crate) fn json(value: &RawValue) -> String {
    let list = |items: Vec<String>| items.join(", ");
    match value {
        RawValue::List(items) => format!("[{}]", list(items.iter().map(json).collect())),
        RawValue::Map(map) if !map.is_overridden_by_null => {
            let entry = |(name, value): (&String, &RawValue)| format!("{}: {}", json_string(name), json(value));
            format!("{{{}}}", list(map.entries.iter().map(entry).collect()))
        }
        scalar => scalar.as_written_str().map_or_else(|| write_inline(scalar), json_string),
    }
}
