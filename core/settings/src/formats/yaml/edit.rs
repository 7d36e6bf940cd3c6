//! Changes the values of a YAML text and keeps the rest as it was written: comments, order, quotes and line endings.
//!
//! `slots` finds where the entries of a map or list are in the text, and `editor`, `block` (YAML's block style),
//! `brackets` (flow style) and `replace` change the text. `heirs` finds the changes that would rewrite what inherits
//! from an anchor.

mod block;
mod brackets;
mod editor;
mod heirs;
mod replace;
mod slots;

pub(crate) use self::brackets::json as write_json;
use self::editor::{Editor, MergeKeys};
pub(crate) use self::heirs::Heirs;
use super::decode;
use super::layout::Layout;
use super::read::{Kind, Tree};
use crate::formats::{EditError, MAX_NODES};
use crate::tree::raw_value::{Entries, RawMap, RawValue};
use crate::tree::value::Value;

/// The maximum number of editing passes. One is enough, unless a change has an effect elsewhere: on the aliases of a
/// value, or on a string at the end of the file.
const MAX_PASSES: usize = 4;

/// Changes the text so that it has the values of `new`, and the text of each scalar that has one there. New entries are
/// added at the end of their map. No comment is removed, except on the lines of removed values.
pub(crate) fn edit_document(text: &str, new: &RawMap, heirs: Heirs) -> Result<String, EditError> {
    if text.contains('\r') && !text.contains('\n') {
        return edit_document(&text.replace('\r', "\n"), new, heirs).map(|edited| edited.replace('\n', "\r"));
    }
    // NEL and a lone CR cannot be told apart from the line feeds that replace them for the parser.
    if text.contains('\u{85}') || text.replace("\r\n", "").contains('\r') {
        return Err(EditError::Impossible);
    }
    // An unquoted string may be read back longer or shorter, for example if a comment follows it. So if the first
    // attempt fails, the second one quotes the strings.
    edit(text, new, heirs, true).or_else(|_| edit(text, new, heirs, false))
}

fn edit(text: &str, new: &RawMap, heirs: Heirs, may_omit_quotes: bool) -> Result<String, EditError> {
    let newline =
        if text.lines().next().is_some_and(|line| text[line.len()..].starts_with("\r\n")) { "\r\n" } else { "\n" };
    let (mut edited, mut was_commented_json) = (text.to_owned(), false);
    // A value cannot be omitted in a list or in brackets, so after the first pass any null is accepted for it.
    let mut required = new.clone();
    forget_empty_texts(&mut required.entries);
    for pass in 0..=MAX_PASSES {
        let tree = Tree::read(&edited, MAX_NODES).map_err(|_| EditError::Impossible)?;
        let old = document(&tree).ok_or(EditError::Impossible)?;
        if (if pass == 0 { new } else { &required }).has_same_value_and_text(&old) && is_read_whole(&edited, &tree) {
            let keeps_final_newline = text.is_empty() || text.ends_with('\n');
            let shorter = edited.strip_suffix(newline).filter(|_| !keeps_final_newline);
            let is_same =
                |text: &&str| Tree::read(text, MAX_NODES).is_ok_and(|tree| document(&tree).as_ref() == Some(&old));
            return Ok(shorter.filter(is_same).map_or_else(|| edited.clone(), str::to_owned));
        }
        // If the result is no longer JSON, further passes would take its comments for entries, and remove them.
        if was_commented_json {
            break;
        }
        was_commented_json = tree.commented_json.is_some();
        let layout = Layout { may_omit_quotes, ..slots::detect_layout(&tree) };
        let merge_keys = match heirs {
            Heirs::Keep => MergeKeys::Keep,
            Heirs::MayRewrite if pass > 1 => MergeKeys::Expand,
            Heirs::MayRewrite => MergeKeys::ExpandToRemove,
        };
        let mut editor = Editor::new(&tree, layout, newline, merge_keys);
        match tree.node(0) {
            Some(root) if root.is_flow && old.entries.is_empty() => editor.fill_empty_root(root, &new.entries),
            Some(root) if matches!(root.kind, Kind::Map(_)) => {
                editor.edit_root(root, &old.entries, &new.entries).ok_or(EditError::Impossible)?;
            }
            root => editor.insert_document(root, &new.entries),
        }
        if heirs == Heirs::Keep {
            // The first pass makes the caller's changes. Later ones undo their effects on other values.
            editor.check_heirs_stay(text, /* is_undoing */ pass > 0)?;
        }
        // Restores the Unicode line and paragraph separators, which were replaced for the parser.
        edited = tree.separators.unmask(editor.finish().ok_or(EditError::Impossible)?);
    }
    Err(EditError::Impossible)
}

/// The document of a text; an empty one if there is none. None if it is not a valid map.
fn document(tree: &Tree<'_>) -> Option<RawMap> {
    if tree.trailing_text.is_some() {
        return None;
    }
    match decode::root(tree).ok()? {
        RawValue::Map(document) => Some(document),
        RawValue::Scalar { value: Value::Null, .. } => Some(RawMap::default()),
        _ => None,
    }
}

/// An edit of an anchor can make a `<<` replace an entry above it, for which a file is refused.
fn is_read_whole(text: &str, tree: &Tree<'_>) -> bool {
    tree.anchors.is_empty() || decode::read_file(text).is_ok()
}

/// Copies only the maps that change.
fn forget_empty_texts(entries: &mut Entries) {
    fn has_empty_text(value: &RawValue) -> bool {
        match value {
            RawValue::List(items) => items.iter().any(has_empty_text),
            RawValue::Map(map) => map.entries.values().any(has_empty_text),
            scalar => scalar.is_omitted(),
        }
    }
    fn forget(value: &mut RawValue) {
        match value {
            RawValue::Scalar { text, .. } => drop(text.take_if(|text| text.is_empty())),
            RawValue::List(items) => items.iter_mut().for_each(forget),
            RawValue::Map(map) => forget_empty_texts(&mut map.entries),
            RawValue::EnvVariable { .. } => {}
        }
    }
    if entries.values().any(has_empty_text) {
        entries.values_mut().for_each(forget);
    }
}

#[cfg(test)]
mod tests;
