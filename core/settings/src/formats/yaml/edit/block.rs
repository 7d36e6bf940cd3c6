//! Changes maps and lists whose entries are on lines of their own.

use super::editor::{Editor, EntryEdit};
use super::slots::Slot;
use crate::tree::raw_value::Entries;

impl Editor<'_> {
    /// Changes the entries or items of a block. `slots` are their positions in the text. Returns None if the block
    /// cannot be edited entry by entry.
    pub(super) fn edit_block(&mut self, slots: &[Slot<'_>], edits: &[EntryEdit<'_>]) -> Option<()> {
        let first = slots.first()?;
        let column = self.column(first.start);
        let keeps_an_entry = edits.iter().any(|edit| matches!(edit, EntryEdit::Change(..)));
        if !keeps_an_entry && !self.begins_line(first.start) {
            return None;
        }
        let mut above: Option<&Slot<'_>> = None;
        // Whether this entry has moved up behind the `-` of the enclosing list item, because the entries before it were
        // removed.
        let mut is_after_dash = false;
        for (at, edit) in edits.iter().enumerate() {
            match edit {
                EntryEdit::Change(slot, old, new) => {
                    self.edit_value(slot, old, new, column, false)?;
                    (above, is_after_dash) = (Some(*slot), false);
                }
                EntryEdit::Remove(slot) if is_after_dash || !self.begins_line(slot.start) => {
                    let next = match edits.get(at + 1)? {
                        EntryEdit::Change(next, ..) | EntryEdit::Remove(next) => next.start,
                        EntryEdit::Insert(..) => return None,
                    };
                    // The next entry moves up, unless there is a comment above it.
                    let end = self.next_line_start(slot.end);
                    let next_moves_up = self.text.get(end..next)?.trim().is_empty();
                    self.replace_range(slot.start..if next_moves_up { next } else { self.line_end(slot.end) }, "");
                    (above, is_after_dash) = (Some(*slot), next_moves_up);
                }
                EntryEdit::Remove(slot) => {
                    self.remove_lines(slot);
                    above = Some(slot);
                }
                EntryEdit::Insert(name, value) => {
                    let lines = match name {
                        Some(name) => {
                            self.layout.format_entries(&Entries::from([((*name).to_owned(), (*value).clone())]), column)
                        }
                        None => self.layout.format_item(value, column),
                    };
                    match above {
                        Some(above) => {
                            let at = self.next_line_start(above.end);
                            self.replace_range(at..at, lines);
                        }
                        None => {
                            let indent = " ".repeat(column);
                            self.replace_range(first.start..first.start, format!("{}{indent}", &lines[column..]));
                        }
                    }
                }
            }
        }
        Some(())
    }
}
