//! Finds where the entries of a document are written in its text.

use super::read::{Kind, Node, Tree};
use crate::formats::{MAX_NODES, Place};
use crate::tree::path::index;

/// The place of each entry that these keys and indexes lead to. None for one that comes from an alias or from `<<`.
pub(crate) fn places_of(text: &str, paths: &[Vec<String>]) -> Vec<Option<Place>> {
    let tree = Tree::read(text, MAX_NODES).ok();
    paths.iter().map(|keys| place_of(tree.as_ref()?, keys)).collect()
}

fn place_of(tree: &Tree<'_>, keys: &[String]) -> Option<Place> {
    let root = tree.node(0)?;
    let (key, value) = keys.iter().try_fold((root, root), |(_, parent), name| child(tree, parent, name))?;
    let has_anchor = tree.anchors.values().any(|at| (key.start..value.end).contains(at));
    Some(Place { line: key.line, has_anchor })
}

/// The key and the value of the last entry with this name. An item of a list is both.
fn child<'a>(tree: &'a Tree<'_>, parent: &Node, name: &str) -> Option<(&'a Node, &'a Node)> {
    match &parent.kind {
        Kind::List(items) => tree.node(*items.get(index(name)?)?).map(|item| (item, item)),
        Kind::Map(children) => children
            .chunks_exact(2)
            .filter_map(|entry| tree.node(entry[0]).zip(tree.node(entry[1])))
            .rfind(|(key, _)| matches!(&key.kind, Kind::Scalar(key) if key.as_str() == Some(name))),
        _ => None,
    }
}
