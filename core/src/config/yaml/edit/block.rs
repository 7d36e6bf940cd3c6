//! Changes maps and lists whose entries are on lines of their own.

use super::editor::{Editor, EntryEdit};
use super::slots::Slot;
use crate::config::value::Map;

impl Editor<'_> {
    /// Changes the entries or items of a block.
    pub(super) fn edit_block(&mut self, slots: &[Slot<'_>], parts: &[EntryEdit<'_>]) -> Option<()> {
        let first = slots.first()?;
        let column = self.column(first.start);
        let stays = parts.iter().any(|part| matches!(part, EntryEdit::Change(..)));
        if !stays && !self.begins_line(first.start) {
            return None;
        }
        let mut above: Option<&Slot<'_>> = None;
        // Whether the lines above, from the `-` of the whole map or list on, were removed.
        let mut is_joined = false;
        for (at, part) in parts.iter().enumerate() {
            match part {
                EntryEdit::Change(slot, old, new) => {
                    self.edit_value(slot, old, new, column, false)?;
                    (above, is_joined) = (Some(*slot), false);
                }
                EntryEdit::Remove(slot) if is_joined || !self.begins_line(slot.start) => {
                    let next = match parts.get(at + 1)? {
                        EntryEdit::Change(next, ..) | EntryEdit::Remove(next) => next.start,
                        EntryEdit::Insert(..) => return None,
                    };
                    // The next entry moves up, unless there is a comment above it.
                    let end = self.next_line(slot.end);
                    let is_next = self.text.get(end..next)?.trim().is_empty();
                    self.replace_range(slot.start..if is_next { next } else { self.line_end(slot.end) }, "");
                    (above, is_joined) = (Some(*slot), is_next);
                }
                EntryEdit::Remove(slot) => {
                    self.remove_lines(slot);
                    above = Some(slot);
                }
                EntryEdit::Insert(name, value) => {
                    let lines = match name {
                        Some(name) => {
                            self.layout.format_entries(&Map::from([((*name).to_owned(), (*value).clone())]), column)
                        }
                        None => self.layout.format_item(value, column),
                    };
                    match above {
                        Some(above) => {
                            let at = self.next_line(above.end);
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
