//! Writes scalars as they were written before: `1.10` and not `1.1`.
//!
//! The code that writes and edits YAML knows only values, not their source text. This module corrects its output
//! afterwards.

use std::ops::Range;

use super::decode;
use super::layout::write_document;
use super::read::{Kind, MAX_NODES, Tree};
use super::write::write_inline;
use crate::config::raw_value::{RawMap, RawValue};
use crate::config::value::Value;

/// Writes one value on one line, with the source text of its scalars.
pub(crate) fn write_inline_as_written(value: &RawValue) -> String {
    match value {
        RawValue::Scalar { text: Some(text), .. } => text.clone(),
        RawValue::Scalar { value, text: None } => write_inline(value),
        _ => with_source_text(write_inline(&value.value()), value),
    }
}

/// Writes a human-readable document, with the source text of its scalars.
pub(crate) fn write_document_as_written(root: &RawMap) -> String {
    with_source_text(write_document(&root.to_plain_map()), &RawValue::Map(root.clone()))
}

fn with_source_text(text: String, wanted: &RawValue) -> String {
    if has_own_spelling(wanted) { restore_written_form(&text, wanted).unwrap_or(text) } else { text }
}

/// Whether a scalar was written differently than [`write_inline`] would write it.
fn has_own_spelling(value: &RawValue) -> bool {
    match value {
        RawValue::Scalar { value, text } => text.as_ref().is_some_and(|text| *text != write_inline(value)),
        RawValue::List(items) => items.iter().any(has_own_spelling),
        RawValue::Map(map) => map.entries.values().any(has_own_spelling),
        RawValue::EnvVariable { .. } => false,
    }
}

/// Gives the scalars in `text`, which has the values of `wanted`, the spelling that they have in `wanted`. None if that
/// is impossible, for example because two of them share an anchor.
pub(crate) fn restore_written_form(text: &str, wanted: &RawValue) -> Option<String> {
    // A null may be written as no text (`a:`), but not in `{a: null}`. In that case the second attempt leaves such
    // values as `null`, and restores the text of the other scalars.
    let mut without_empty = wanted.clone();
    forget_empty_texts(&mut without_empty);
    respell(text, wanted, &without_empty).or_else(|| respell(text, &without_empty, &without_empty))
}

/// Gives the scalars in `text` the texts of `wanted`. None unless the result reads as `required`.
fn respell(text: &str, wanted: &RawValue, required: &RawValue) -> Option<String> {
    let tree = Tree::read(text, MAX_NODES).ok()?;
    let mut changes = Vec::new();
    add_changes(&tree, 0, wanted, false, &mut changes)?;
    let (mut edited, mut copied_until) = (String::with_capacity(text.len()), 0);
    for (range, new) in &changes {
        edited.push_str(tree.text_with_comments()?.get(copied_until..range.start)?);
        edited.push_str(new);
        copied_until = range.end;
    }
    let edited = if changes.is_empty() {
        text.to_owned()
    } else {
        // Restores the Unicode line and paragraph separators, which were replaced by placeholders for parsing.
        tree.separators.unmask(edited + tree.text_with_comments()?.get(copied_until..)?)
    };
    let found = decode::read(&edited).ok()?.value;
    // A text without a document is an empty map.
    let is_empty = found.value().is_null() && wanted.value().as_map().is_some_and(|map| map.is_empty());
    (is_empty || required.has_same_value_and_text(&found)).then_some(edited)
}

/// A null without any text cannot be written everywhere, so `null` is accepted in its place.
fn forget_empty_texts(value: &mut RawValue) {
    match value {
        RawValue::Scalar { text, .. } => drop(text.take_if(|text| text.is_empty())),
        RawValue::List(items) => items.iter_mut().for_each(forget_empty_texts),
        RawValue::Map(map) => map.entries.values_mut().for_each(forget_empty_texts),
        RawValue::EnvVariable { .. } => {}
    }
}

/// Adds the replacements below a node, in the order of the text. Only an entry of a map `may_be_empty`.
fn add_changes(
    tree: &Tree<'_>,
    index: usize,
    wanted: &RawValue,
    may_be_empty: bool,
    changes: &mut Vec<(Range<usize>, String)>,
) -> Option<()> {
    let Some(node) = tree.node(index) else { return Some(()) };
    match (&node.kind, wanted) {
        (Kind::Scalar(found), RawValue::Scalar { value, text: Some(text) }) if found == value => {
            let present = tree.text.get(node.start..node.end)?;
            if text.is_empty() && may_be_empty && !present.is_empty() {
                changes.push((tree.text[..node.start].trim_end_matches(' ').len()..node.end, String::new()));
            } else if !text.is_empty() && text != present {
                changes.push((node.start..node.end, format!("{}{text}", if present.is_empty() { " " } else { "" })));
            }
        }
        (Kind::List(children), RawValue::List(items)) => {
            for (child, item) in children.iter().zip(items) {
                add_changes(tree, *child, item, false, changes)?;
            }
        }
        (Kind::Map(children), RawValue::Map(map)) => {
            for pair in children.chunks_exact(2) {
                let key: Value = decode::value_at(tree, pair[0]).ok()?.value();
                if let Some(value) = decode::key_text(key).and_then(|key| map.entries.get(&key)) {
                    add_changes(tree, pair[1], value, true, changes)?;
                }
            }
        }
        _ => {}
    }
    Some(())
}
