//! Replaces one value by another.

use std::ops::Range;

use super::editor::Editor;
use super::slots::{Slot, is_block};
use crate::tree::path::Node;
use crate::tree::raw_value::RawValue;

const BLANK: [char; 2] = [' ', '\t'];

impl Editor<'_> {
    /// `column` is that of the key or the `-` before the value.
    pub(super) fn replace_value(
        &mut self,
        slot: &Slot<'_>,
        old: &RawValue,
        new: &RawValue,
        column: usize,
        in_brackets: bool,
    ) {
        let start = if self.keeps_properties(slot, old, new) { slot.content_start } else { slot.value_start };
        let has_old_text = slot.end > start;
        if in_brackets {
            let blank = if has_old_text { "" } else { " " };
            return self.replace_range(start..slot.end, format!("{blank}{}", self.format_in_brackets(slot, new)));
        }
        let text = self.text_after_indicator(slot, new, column);
        let (first, below) = text.split_once('\n').unwrap_or((&text, ""));
        let (span, lines) = self.ranges_to_replace(slot, start, !first.is_empty() && below.is_empty());
        // The blanks before a value stay, unless its further lines must be in the column of its first one.
        let is_collection_after_dash = slot.map_key.is_none() && new.as_str().is_none() && !below.is_empty();
        if span.is_empty() || first.is_empty() || is_collection_after_dash {
            let blanks = self.text[slot.after_indicator..span.start].trim_end_matches(BLANK).len();
            self.replace_range(slot.after_indicator + blanks..span.end, first);
        } else {
            self.replace_range(span, first.trim_start_matches(BLANK));
        }
        self.replace_range(lines, below);
    }

    /// Whether the anchor and the tag of a value stay. A tag only fits strings, and an anchor may stay before any
    /// simple value.
    fn keeps_properties(&self, slot: &Slot<'_>, old: &RawValue, new: &RawValue) -> bool {
        let properties = &self.text[slot.value_start..slot.content_start];
        let has_tag = properties.split_whitespace().any(|word| word.starts_with('!'));
        let is_simple = |value: &RawValue| value.items().is_none() && value.entries().is_none();
        let are_texts = old.as_str().is_some() && new.as_written_str().is_some() && !properties.contains("!!binary");
        is_simple(old) && is_simple(new) && (!has_tag || are_texts)
    }

    fn format_in_brackets(&self, slot: &Slot<'_>, new: &RawValue) -> String {
        match new.as_written_str() {
            Some(text) if !self.is_json => {
                self.layout.format_string(text, &self.text[slot.content_start..slot.end], true)
            }
            _ => self.format_inline(new),
        }
    }

    /// What follows the key or the `-`, up to the end of the last line. Strings keep their notation.
    fn text_after_indicator(&self, slot: &Slot<'_>, new: &RawValue, column: usize) -> String {
        let written = &self.text[slot.content_start..slot.end];
        if let Some(text) = new.as_written_str() {
            if let Some(lines) = self.layout.format_block_scalar(text, written) {
                // If the header specifies an indent, it is the file's indent width.
                let has_indent_indicator = lines.header.contains(|c: char| c.is_ascii_digit());
                let old_column = self.block_scalar_column(slot).filter(|_| !has_indent_indicator);
                return lines.format_with_header(old_column.unwrap_or(column + self.layout.indent_width));
            }
            let is_block = written.starts_with(['|', '>']);
            let has_lines = text.trim_end_matches('\n').contains('\n');
            if !is_block && (!has_lines || written.starts_with(['"', '\''])) {
                return format!(" {}\n", self.layout.format_string(text, written, false));
            }
        }
        self.layout.format_value(new, column, slot.map_key.is_none())
    }

    /// The column of the lines of a block scalar, if it has any.
    fn block_scalar_column(&self, slot: &Slot<'_>) -> Option<usize> {
        let has_lines = slot.node.start > slot.content_start && slot.node.start < slot.end;
        let first = self.text[slot.content_start..].lines().next()?;
        (has_lines && !first.contains(|c: char| c.is_ascii_digit())).then(|| self.column(slot.node.start))
    }

    /// The span of a value on the line where it starts, and the further lines that belong to it. `start` is its
    /// position, including its anchor and tag if they are replaced too. A value below its key stays there if the new
    /// one `fits_in_place`.
    fn ranges_to_replace(&self, slot: &Slot<'_>, start: usize, fits_in_place: bool) -> (Range<usize>, Range<usize>) {
        let below = self.next_line_start(slot.end);
        let written = &self.text[slot.content_start..slot.end];
        let is_below = self.text[slot.after_indicator..slot.node.start.max(slot.after_indicator)].contains('\n');
        if written.starts_with(['|', '>']) {
            let header = slot.content_start + written.find(char::is_whitespace).unwrap_or(written.len());
            let lines = self.next_line_start(header);
            (start..header, lines..below.max(lines))
        } else if is_below && (is_block(slot.node) || !fits_in_place) {
            let properties = self.text[slot.value_start..slot.content_start].trim_end();
            let end = if properties.is_empty() { slot.after_indicator } else { slot.value_start + properties.len() };
            (start.min(end)..end, self.line_start(slot.node.start)..below)
        } else {
            (start..slot.end, below..below)
        }
    }
}
