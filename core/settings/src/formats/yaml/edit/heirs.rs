//! Keeps edits from rewriting the heirs of an anchor: its aliases, and the maps that merge it with `<<`.

use std::collections::BTreeSet;

use super::editor::Editor;
use super::slots::Slot;
use crate::formats::yaml::read::{Kind, Node, Tree};
use crate::formats::{EditError, MAX_NODES};
use crate::tree::raw_value::Entries;

/// What an edit does if a change would also reach values that are to stay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Heirs {
    /// Writes their values in place of what they inherit. For a caller who has given every value.
    MayRewrite,
    /// Fails.
    Keep,
}

impl Editor<'_> {
    /// Turns the alias of a map into a `<<` with the changed entries, so that the others are still inherited. None if
    /// no entry stays. An entry cannot be removed this way: unless the anchor loses it too, the next pass fails.
    pub(super) fn override_alias(
        &mut self,
        slot: &Slot<'_>,
        old: &Entries,
        new: &Entries,
        column: usize,
        in_brackets: bool,
    ) -> Option<()> {
        let mut changed = new.clone();
        changed.retain(|name, value| !old.get(name).is_some_and(|old| value.has_same_value_and_text(old)));
        if changed.len() == new.len() {
            return None;
        }
        let span = slot.value_start..slot.end;
        let alias = &self.text[span.clone()];
        if changed.is_empty() {
            // The alias counts as replaced, which `check_heirs_stay` looks for.
            self.replace_range(span, alias);
        } else if in_brackets || slot.map_key.is_none() {
            let entries = changed.iter().map(|(name, value)| self.entry_in_brackets(Some(name), value, ""));
            self.replace_range(span, format!("{{<<: {alias}, {}}}", entries.collect::<Vec<_>>().join(", ")));
        } else {
            let is_below = self.begins_line(span.start);
            let column = if is_below { self.column(span.start) } else { column + self.layout.indent_width };
            let mut lines = self.layout.format_entries(&changed, column);
            if is_below {
                self.replace_range(span, format!("<<: {alias}"));
            } else {
                self.replace_range(slot.after_indicator..span.end, "");
                lines.insert_str(0, &format!("{:column$}<<: {alias}\n", ""));
            }
            let below = self.next_line_start(slot.end);
            self.replace_range(below..below, lines);
        }
        Some(())
    }

    /// Fails if an alias would lose its anchor. While `is_undoing` the effects of earlier changes, also if an alias
    /// would be replaced, or an inherited value be overridden. The error has the lines of `original`.
    pub(super) fn check_heirs_stay(&self, original: &str, is_undoing: bool) -> Result<(), EditError> {
        let is_replaced = self.is_replaced();
        let is_overridden = |alias: &Node| {
            let next = self.overridden_merges.range(..=alias.start).next_back();
            next.is_some_and(|(_, end)| alias.start < *end)
        };
        let affected_anchor = |alias: &Node| {
            let Kind::Alias(target) = alias.kind else { return None };
            let anchor = *self.tree.anchors.get(&target)?;
            let is_affected = match is_replaced(alias.start) {
                true => is_undoing,
                false => is_replaced(anchor) || (is_undoing && is_overridden(alias)),
            };
            is_affected.then(|| anchor_name(self.tree, anchor))
        };
        let names: BTreeSet<&str> = self.tree.nodes().iter().filter_map(affected_anchor).collect();
        if names.is_empty() {
            return Ok(());
        }
        let original = Tree::read(original, MAX_NODES).map_err(|_| EditError::Impossible)?;
        let anchors: BTreeSet<_> =
            original.anchors.values().filter(|at| names.contains(anchor_name(&original, **at))).collect();
        let line = |at: &usize| 1 + original.text[..*at].matches('\n').count();
        Err(EditError::Heirs(anchors.into_iter().take(MAX_NAMED_ANCHORS).map(line).collect()))
    }
}

const MAX_NAMED_ANCHORS: usize = 10;

/// `at` is the position of its `&`.
fn anchor_name<'a>(tree: &'a Tree<'_>, at: usize) -> &'a str {
    let rest = tree.text.get(at + 1..).unwrap_or_default();
    rest.split(|c: char| !c.is_ascii_alphanumeric() && !matches!(c, '_' | '-')).next().unwrap_or_default()
}
