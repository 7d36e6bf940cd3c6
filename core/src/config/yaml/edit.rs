//! Changes the values of a YAML text and keeps the rest as it was written: comments, order, quotes and line endings.
//!
//! `slots` finds where the entries of a map or list are in the text, `align` matches a list's old items with its new
//! ones, and `editor`, `block` (YAML's block style), `brackets` (flow style) and `replace` change the text.

mod align;
mod block;
mod brackets;
mod editor;
mod replace;
mod slots;

use self::editor::Editor;
use super::decode;
use super::layout::Layout;
use super::read::{Kind, MAX_NODES, Tree};
use crate::config::change::{self, Change};
use crate::config::value::{Map, Value};

/// The maximum number of editing passes. One is enough, unless a change has an effect elsewhere: on the aliases of a
/// value, or on a string at the end of the file.
const MAX_PASSES: usize = 4;

/// Returns the text with `changes` applied. New entries are added at the end of their map. No comment is removed,
/// except on the lines of removed values.
///
/// Returns None if the text cannot be changed in this way.
pub(crate) fn edit_document(text: &str, changes: &[Change]) -> Option<String> {
    // NEL and a lone CR cannot be told apart from the line feeds that replace them for the parser.
    if text.contains('\u{85}') || text.replace("\r\n", "").contains('\r') {
        return None;
    }
    let mut new = document(&Tree::read(text, MAX_NODES).ok()?)?;
    change::apply(&mut new, changes);
    // An unquoted string may be read back longer or shorter, for example if a comment follows it. So if the first
    // attempt fails, the second one quotes the strings.
    [true, false].into_iter().find_map(|may_omit_quotes| edit(text, &new, may_omit_quotes))
}

fn edit(text: &str, new: &Map, may_omit_quotes: bool) -> Option<String> {
    let newline =
        if text.lines().next().is_some_and(|line| text[line.len()..].starts_with("\r\n")) { "\r\n" } else { "\n" };
    let (mut edited, mut was_commented_json) = (text.to_owned(), false);
    for pass in 0..=MAX_PASSES {
        let tree = Tree::read(&edited, MAX_NODES).ok()?;
        let old = document(&tree)?;
        if old == *new {
            let keeps_final_newline = text.is_empty() || text.ends_with('\n');
            let shorter = edited.strip_suffix(newline).filter(|_| !keeps_final_newline);
            let is_same =
                |text: &&str| Tree::read(text, MAX_NODES).is_ok_and(|tree| document(&tree).as_ref() == Some(new));
            return Some(shorter.filter(is_same).map_or_else(|| edited.clone(), str::to_owned));
        }
        // If the result is no longer JSON, further passes would take its comments for entries, and remove them.
        if was_commented_json || (tree.commented_json.is_some() && old.is_empty()) {
            return None;
        }
        was_commented_json = tree.commented_json.is_some();
        let layout = Layout { may_omit_quotes, ..slots::detect_layout(&tree) };
        let expands_merge_keys = pass > 1;
        let mut editor = Editor::new(&tree, layout, newline, expands_merge_keys);
        match tree.node(0) {
            Some(root) if matches!(root.kind, Kind::Map(_)) && !(root.is_flow && old.is_empty()) => {
                editor.edit_root(root, &old, new)?;
            }
            root => editor.insert_document(root, new),
        }
        // Restores the Unicode line and paragraph separators, which were replaced for the parser.
        edited = tree.separators.unmask(editor.finish()?);
    }
    None
}

/// The document of a text; an empty one if there is none.
fn document(tree: &Tree<'_>) -> Option<Map> {
    match decode::root(tree).ok()?.value() {
        Value::Map(document) => Some(document),
        Value::Null => Some(Map::new()),
        _ => None,
    }
}

#[cfg(test)]
mod tests;
