//! Collects the changes of a YAML text.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::slots::{Slot, slots};
use crate::formats::MAX_BYTES;
use crate::formats::align::{self, Step};
use crate::formats::yaml::decode;
use crate::formats::yaml::layout::Layout;
use crate::formats::yaml::read::{Kind, Node, Tree};
use crate::formats::yaml::write::write_inline;
use crate::tree::path::Node as _;
use crate::tree::raw_value::{Entries, RawValue};
use crate::tree::value::Value;

const NULL: &RawValue = &RawValue::Scalar { value: Value::Null, text: None };

pub(super) struct Editor<'a> {
    pub(super) tree: &'a Tree<'a>,
    pub(super) text: &'a str,
    pub(super) layout: Layout,
    /// Whether the document is JSON, which has quotes everywhere.
    pub(super) is_json: bool,
    newline: &'static str,
    merge_keys: MergeKeys,
    /// The start and the end of the value of each `<<` in a map whose inherited entries are to change.
    pub(super) overridden_merges: BTreeMap<usize, usize>,
    changes: Vec<(Range<usize>, String)>,
}

/// When a merge key (`<<`) is replaced by the entries that it merges.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum MergeKeys {
    /// Never.
    Keep,
    /// If one of these entries is to be removed.
    ExpandToRemove,
    /// In each map that changes, because earlier passes did not produce the new document.
    Expand,
}

/// What happens to an entry or item.
pub(super) enum EntryEdit<'a> {
    /// Its place in the text, its old value and its new value, which may be equal.
    Change(&'a Slot<'a>, &'a RawValue, &'a RawValue),
    Remove(&'a Slot<'a>),
    /// A new value, with its key if it is a map entry.
    Insert(Option<&'a str>, &'a RawValue),
}

impl<'a> Editor<'a> {
    pub(super) fn new(tree: &'a Tree<'a>, layout: Layout, newline: &'static str, merge_keys: MergeKeys) -> Self {
        let first = tree.nodes().get(..2).and_then(|nodes| tree.text.get(nodes[1].start..));
        let is_json = tree.commented_json.is_some()
            || (tree.node(0).is_some_and(|root| root.is_flow) && first.is_some_and(|key| key.starts_with('"')));
        let overridden_merges = BTreeMap::new();
        Self { tree, text: &tree.text, layout, is_json, newline, merge_keys, overridden_merges, changes: Vec::new() }
    }

    /// Replaces a range of the text.
    pub(super) fn replace_range(&mut self, range: Range<usize>, new: impl Into<String>) {
        let new = new.into();
        if !range.is_empty() || !new.is_empty() {
            self.changes.push((range, new));
        }
    }

    /// The text with all changes. None if they overlap.
    pub(super) fn finish(mut self) -> Option<String> {
        self.write_out_aliases()?;
        self.changes.sort_by_key(|(range, _)| (range.start, range.end));
        let text = self.tree.text_with_comments()?;
        let (mut edited, mut at) = (String::with_capacity(text.len()), 0);
        for (range, new) in &self.changes {
            edited.push_str(text.get(at..range.start)?);
            // The last line of the text may have no end.
            let appends_line = range.start == self.text.len() && new.ends_with('\n');
            if appends_line && !edited.is_empty() && !edited.ends_with('\n') {
                edited.push_str(self.newline);
            }
            edited.push_str(&new.replace('\n', self.newline));
            at = range.end;
        }
        edited.push_str(text.get(at..)?);
        Some(edited)
    }

    /// Tells whether the changes so far replace the text at a position.
    pub(super) fn is_replaced(&self) -> impl Fn(usize) -> bool + use<> {
        let mut replaced: Vec<Range<usize>> = self.changes.iter().map(|(range, _)| range.clone()).collect();
        replaced.sort_by_key(|range| (range.start, range.end));
        move |at| {
            let next = replaced.partition_point(|range| range.start <= at);
            next.checked_sub(1).is_some_and(|range| replaced[range].contains(&at))
        }
    }

    /// Replaces the aliases of removed anchors by their values.
    fn write_out_aliases(&mut self) -> Option<()> {
        if self.tree.anchors.is_empty() {
            return Some(());
        }
        let is_removed = self.is_replaced();
        let mut length = 0;
        let mut written = Vec::new();
        for alias in self.tree.nodes() {
            let Kind::Alias(target) = alias.kind else { continue };
            let anchor = self.tree.anchors.get(&target)?;
            if is_removed(*anchor) && !is_removed(alias.start) {
                let value = write_inline(&decode::value_at(self.tree, target).ok()?);
                length += value.len();
                written.push((alias.start..alias.end, value));
            }
            if length > MAX_BYTES {
                return None;
            }
        }
        self.changes.extend(written);
        Some(())
    }

    /// Writes a whole document where there was none.
    pub(super) fn insert_document(&mut self, root: Option<&Node>, new: &Entries) {
        let range = root
            .filter(|root| root.end > root.start)
            .map_or(self.text.len()..self.text.len(), |root| root.start..root.end);
        let lines = if new.is_empty() { "{}\n".to_owned() } else { self.layout.format_entries(new, 0) };
        // An empty document in brackets has its own line break.
        let lines = if range.is_empty() { &lines } else { lines.trim_end_matches('\n') };
        self.replace_range(range, lines);
    }

    /// Writes the first entries of a document that is `{}`. The brackets stay unless they are alone in their line.
    pub(super) fn fill_empty_root(&mut self, root: &Node, new: &Entries) {
        let has_comment = self.is_json || self.text[root.start..root.end].contains('#');
        if !has_comment && root.column == 1 {
            return self.insert_document(Some(root), new);
        }
        let entries = new.iter().map(|(name, value)| self.entry_in_brackets(Some(name), value, "")).collect();
        self.fill_brackets(root.end.saturating_sub(1), entries);
    }

    pub(super) fn edit_root(&mut self, root: &Node, old: &Entries, new: &Entries) -> Option<()> {
        if new.is_empty() && !root.is_flow {
            let slots = slots(self.tree, root, root.start)?;
            self.replace_range(
                self.next_line_start(slots.last()?.end)..self.next_line_start(slots.last()?.end),
                "{}\n",
            );
            slots.iter().for_each(|slot| self.remove_lines(slot));
            return Some(());
        }
        self.edit_map(root, root.start, old, new)
    }

    /// Changes the entries of a map.
    fn edit_map(&mut self, map: &Node, start: usize, old: &Entries, new: &Entries) -> Option<()> {
        let slots = slots(self.tree, map, start)?;
        let mut added = new.clone();
        let has_merge_key = slots.iter().any(|slot| slot.map_key.is_none());
        let written: BTreeSet<&String> = slots.iter().filter_map(|slot| slot.map_key.as_ref()).collect();
        let loses_inherited = old.keys().any(|name| !new.contains_key(name) && !written.contains(name));
        let expands = has_merge_key
            && match self.merge_keys {
                MergeKeys::Keep => false,
                MergeKeys::ExpandToRemove => loses_inherited,
                MergeKeys::Expand => true,
            };
        let mut edits = Vec::with_capacity(slots.len());
        for slot in &slots {
            edits.push(match &slot.map_key {
                None if expands => EntryEdit::Remove(slot),
                None => EntryEdit::Change(slot, NULL, NULL),
                Some(name) => {
                    added.remove(name);
                    match (old.get(name), new.get(name)) {
                        (Some(old), Some(new)) => EntryEdit::Change(slot, old, new),
                        _ => EntryEdit::Remove(slot),
                    }
                }
            });
        }
        // An entry that comes from a merge key is only written if it has changed.
        added.retain(|name, value| expands || !old.get(name).is_some_and(|old| value.has_same_value_and_text(old)));
        let merges = slots.iter().filter(|slot| slot.map_key.is_none());
        if let Some(last) = merges.clone().next_back() {
            // A `<<` replaces the entries above it.
            let mut above =
                slots.iter().filter(|slot| slot.start < last.start).filter_map(|slot| slot.map_key.as_ref());
            let differs = |name: &String| {
                new.get(name).zip(old.get(name)).is_none_or(|(new, old)| !new.has_same_value_and_text(old))
            };
            if loses_inherited || !added.is_empty() || above.any(differs) {
                self.overridden_merges.extend(merges.map(|slot| (slot.start, slot.end)));
            }
        }
        edits.extend(added.iter().map(|(name, value)| EntryEdit::Insert(Some(name), value)));
        self.edit_collection(map, &slots, &edits)
    }

    /// Changes the items of a list.
    fn edit_list(&mut self, list: &Node, start: usize, old: &[RawValue], new: &[RawValue]) -> Option<()> {
        let slots = slots(self.tree, list, start)?;
        let to_edit = |step| {
            Some(match step {
                Step::Change(at, to) => EntryEdit::Change(slots.get(at)?, &old[at], &new[to]),
                Step::Remove(at) => EntryEdit::Remove(slots.get(at)?),
                Step::Insert(to) => EntryEdit::Insert(None, &new[to]),
            })
        };
        let edits: Vec<EntryEdit<'_>> = align::steps(old, new).into_iter().map(to_edit).collect::<Option<_>>()?;
        self.edit_collection(list, &slots, &edits)
    }

    fn edit_collection(&mut self, collection: &Node, slots: &[Slot<'_>], edits: &[EntryEdit<'_>]) -> Option<()> {
        match collection.is_flow {
            true if self.text[collection.start..].starts_with(['{', '[']) => {
                self.edit_in_brackets(collection, slots, edits)
            }
            // In `[a: 1]` the map has no brackets.
            true => None,
            false => self.edit_block(slots, edits),
        }
    }

    /// Changes a value. `column` is that of its key or `-`.
    pub(super) fn edit_value(
        &mut self,
        slot: &Slot<'_>,
        old: &RawValue,
        new: &RawValue,
        column: usize,
        in_brackets: bool,
    ) -> Option<()> {
        let needs_text = in_brackets || slot.map_key.is_none();
        if new.has_same_value_and_text(old) || (needs_text && new.is_omitted() && old.value().is_null()) {
            return Some(());
        }
        let before = self.changes.len();
        let has_comments = self.has_comments_in_brackets(slot.node);
        let changed = match (&slot.node.kind, old.entries().zip(new.entries()), old.items().zip(new.items())) {
            (Kind::Map(_), Some((old, new)), _) if has_comments || !(new.is_empty() || old.is_empty()) => {
                self.edit_map(slot.node, slot.content_start, old, new)
            }
            (Kind::Alias(_), Some((old, new)), _) if self.merge_keys == MergeKeys::Keep => {
                self.override_alias(slot, old, new, column, in_brackets)
            }
            (Kind::List(_), _, Some((old, new))) if has_comments || !(new.is_empty() || old.is_empty()) => {
                self.edit_list(slot.node, slot.content_start, old, new)
            }
            _ => None,
        };
        if changed.is_none() {
            self.changes.truncate(before);
            self.replace_value(slot, old, new, column, in_brackets);
        }
        Some(())
    }

    pub(super) fn remove_lines(&mut self, slot: &Slot<'_>) {
        self.replace_range(self.line_start(slot.start)..self.next_line_start(slot.end), "");
    }

    /// The start of the line that contains a position.
    pub(super) fn line_start(&self, at: usize) -> usize {
        self.text[..at].rfind('\n').map_or(0, |newline| newline + 1)
    }

    pub(super) fn next_line_start(&self, at: usize) -> usize {
        self.text[at..].find('\n').map_or(self.text.len(), |newline| at + newline + 1)
    }

    /// The end of the line that contains a position, before its line break.
    pub(super) fn line_end(&self, at: usize) -> usize {
        self.text[..self.next_line_start(at)].trim_end_matches(['\r', '\n']).len()
    }

    pub(super) fn column(&self, at: usize) -> usize {
        self.text[self.line_start(at)..at].chars().count()
    }

    /// Whether only blanks are before a position on its line.
    pub(super) fn begins_line(&self, at: usize) -> bool {
        let before = self.text[..at].trim_end_matches([' ', '\t']);
        before.is_empty() || before.ends_with('\n')
    }
}
