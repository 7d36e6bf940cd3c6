//! Finds the places of the entries of a map or the items of a list in the text.

use crate::formats::yaml::decode::key_text;
use crate::formats::yaml::layout::Layout;
use crate::formats::yaml::read::{Kind, Node, Tree, skip_whitespace};

/// The place of one entry or item.
pub(super) struct Slot<'a> {
    /// Its key; None for an item, and for the `<<` that merges another map.
    pub(super) map_key: Option<String>,
    /// The position of its key, or of the `-` before an item. In brackets, that of the item itself.
    pub(super) start: usize,
    /// The position after the `:` or `-`.
    pub(super) after_indicator: usize,
    pub(super) node: &'a Node,
    /// The position of the value, with its anchor, its tag and the `|` of a block scalar.
    pub(super) value_start: usize,
    /// The position of the value itself. For a block scalar it is that of its `|`.
    pub(super) content_start: usize,
    pub(super) end: usize,
}

/// The entries or items of a collection, in the order of the text. None if a key is not a string. `start` is the
/// position of the collection, as [`Slot::content_start`]; the parser skips the first `-` of some lists.
pub(super) fn slots<'a>(tree: &'a Tree<'_>, collection: &'a Node, start: usize) -> Option<Vec<Slot<'a>>> {
    let (children, is_map) = match &collection.kind {
        Kind::Map(children) => (children, true),
        Kind::List(children) => (children, false),
        _ => return None,
    };
    let text: &str = &tree.text;
    let mut at = start + usize::from(collection.is_flow && text[start..].starts_with(['{', '[']));
    let mut found = Vec::with_capacity(children.len());
    for entry in children.chunks(if is_map { 2 } else { 1 }) {
        let start = skip_whitespace(text, at);
        let node = tree.node(*entry.last()?)?;
        let (name, after_indicator) = match entry {
            [key, _] => {
                let key = tree.node(*key)?;
                let name = match &key.kind {
                    Kind::Merge => None,
                    Kind::Scalar(name) => Some(key_text(name.clone())?),
                    _ => return None,
                };
                let colon = skip_whitespace(text, key.end.max(start));
                (name, if text[colon..].starts_with(':') { colon + 1 } else { key.end })
            }
            _ if collection.is_flow => (None, start),
            _ => (None, start + 1),
        };
        let end = node.end.max(after_indicator);
        let value_start =
            Some(skip_whitespace(text, after_indicator)).filter(|value| *value < end).unwrap_or(after_indicator);
        let content_start = content_start(text, value_start, if is_block(node) { node.start } else { end });
        found.push(Slot { map_key: name, start, after_indicator, node, value_start, content_start, end });
        at = end;
        if collection.is_flow {
            let comma = skip_whitespace(text, at);
            at = if text[comma..].starts_with(',') { comma + 1 } else { at };
        }
    }
    Some(found)
}

/// Whether a value is a map or a list without brackets.
pub(super) fn is_block(node: &Node) -> bool {
    matches!(node.kind, Kind::List(_) | Kind::Map(_)) && !node.is_flow
}

/// The position after the anchor and the tag of a value.
fn content_start(text: &str, value_start: usize, end: usize) -> usize {
    let mut at = value_start;
    while at < end && text[at..].starts_with(['&', '!']) {
        let word_end = text[at..end].find([' ', '\t', '\r', '\n']).map_or(end, |length| at + length);
        at = skip_whitespace(text, word_end).min(end);
    }
    at
}

/// The indentation of a file: that of its first map and list below a key.
pub(super) fn detect_layout(tree: &Tree<'_>) -> Layout {
    let (mut map_indent, mut list_indent) = (None, None);
    for node in tree.nodes().iter().take(1000) {
        let Kind::Map(children) = &node.kind else { continue };
        if node.is_flow {
            continue;
        }
        for value in children.iter().skip(1).step_by(2).filter_map(|value| tree.node(*value)) {
            let line = tree.text[..value.start].rfind('\n').map_or(0, |newline| newline + 1);
            let extra_indent = (skip_whitespace(&tree.text, line) - line + 1).checked_sub(node.column);
            match &value.kind {
                _ if value.is_flow => {}
                Kind::Map(_) => map_indent = map_indent.or(extra_indent),
                Kind::List(_) => list_indent = list_indent.or(extra_indent),
                _ => {}
            }
        }
    }
    // The indentation indicator of a block scalar is a single digit, so the indent width is at most 9.
    Layout {
        indent_width: map_indent.filter(|width| (1..=9).contains(width)).unwrap_or(2),
        list_indent,
        ..Layout::DEFAULT
    }
}
