//! Finds the values of a document that have an unknown tag, also through an alias or `<<`.

use super::read::{Kind, Tree};
use super::unread::tag_error;
use crate::formats::MAX_BYTES;
use crate::tree::letter_case::lower;
use crate::tree::raw_value::PartlyRead;
use crate::tree::value::Value;

/// None if a tag concerns the whole document, or if the list would be longer than a text may be. The tree must have
/// been decoded, which limits its depth and its aliases.
pub(super) fn values(tree: &Tree<'_>) -> Option<Vec<PartlyRead>> {
    let mut search = Search { tree, keys: Vec::new(), found: Vec::new(), bytes_left: MAX_BYTES };
    search.visit(0)?;
    Some(search.found)
}

struct Search<'a> {
    tree: &'a Tree<'a>,
    /// The path of the current node.
    keys: Vec<&'a str>,
    found: Vec<PartlyRead>,
    bytes_left: usize,
}

impl<'a> Search<'a> {
    fn kind(&self, index: usize) -> Option<&'a Kind> {
        self.tree.node(index).map(|node| &node.kind)
    }

    fn visit(&mut self, index: usize) -> Option<()> {
        match self.kind(index)? {
            _ if self.tree.tags.contains_key(&index) => self.visit_as_one_value(index),
            Kind::Alias(target) => self.visit(*target),
            Kind::Map(children) => children.chunks_exact(2).try_for_each(|entry| self.visit_entry(entry[0], entry[1])),
            _ => self.visit_as_one_value(index),
        }
    }

    fn visit_entry(&mut self, key: usize, value: usize) -> Option<()> {
        match (self.kind(key)?, self.kind(value)?) {
            (Kind::Scalar(Value::Text(name)), _) => {
                self.keys.push(name);
                self.visit_as_one_value(key)?;
                self.visit(value)?;
                self.keys.pop().map(drop)
            }
            (Kind::Merge, Kind::List(maps)) if !self.tree.tags.contains_key(&value) => {
                maps.iter().try_for_each(|map| self.visit(*map))
            }
            (Kind::Merge, _) => self.visit(value),
            // Below a key that is no string, such as an alias, the path is not known.
            _ => self.visit_as_one_value(key).and_then(|()| self.visit_as_one_value(value)),
        }
    }

    /// Adds the current path if there is a tag anywhere in the node.
    fn visit_as_one_value(&mut self, index: usize) -> Option<()> {
        let Some(place) = self.first_tag(index) else { return Some(()) };
        let path = lower(&self.keys.join("."));
        let why = tag_error(place).to_string();
        self.bytes_left = self.bytes_left.checked_sub(path.len() + why.len())?;
        (!path.is_empty()).then(|| self.found.push(PartlyRead { path, why }))
    }

    fn first_tag(&self, index: usize) -> Option<&'a (usize, usize)> {
        self.tree.tags.get(&index).or_else(|| match self.kind(index)? {
            Kind::Alias(target) => self.first_tag(*target),
            Kind::List(children) | Kind::Map(children) => children.iter().find_map(|child| self.first_tag(*child)),
            Kind::Scalar(_) | Kind::Merge => None,
        })
    }
}
