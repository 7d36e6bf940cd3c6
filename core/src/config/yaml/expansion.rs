//! Measures how much a text grows when its aliases are resolved and its paths are written out, without doing either.

use std::num::Saturating;

use super::read::{Kind, Tree};

type Count = Saturating<usize>;

/// How much a text grows. Entries that a later one replaces count too.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Expansion {
    /// How many keys and values its aliases add.
    pub(crate) alias_values: usize,
    /// If it is a map: the length of the paths of all its leaves. A list is one leaf.
    pub(crate) path_bytes: usize,
}

impl Expansion {
    /// `path_length` is that of the path at which the text stands in its document.
    pub(super) fn of(tree: &Tree<'_>, path_length: usize) -> Self {
        let mut meter = Meter { tree, sizes: vec![Size::default(); tree.nodes().len()], alias_values: Saturating(0) };
        let root = meter.measure(0);
        let path_bytes = root.path_bytes + root.leaves * Saturating(path_length + 1);
        Self { alias_values: meter.alias_values.0, path_bytes: path_bytes.0 }
    }
}

/// The size of a node after its aliases are resolved.
#[derive(Clone, Copy, Default)]
struct Size {
    values: Count,
    /// For a scalar, which may be a key.
    text_length: usize,
    /// For a map.
    leaves: Count,
    path_bytes: Count,
}

struct Meter<'a> {
    tree: &'a Tree<'a>,
    /// By the index of the node. An anchor ends before its aliases, so its size is known by then.
    sizes: Vec<Size>,
    alias_values: Count,
}

impl Meter<'_> {
    fn measure(&mut self, index: usize) -> Size {
        let Some(node) = self.tree.node(index) else { return Size::default() };
        let mut size = Size { values: Saturating(node.weight()), text_length: node.text_length(), ..Size::default() };
        if let Kind::List(children) | Kind::Map(children) = &node.kind {
            children.iter().for_each(|child| size.values += self.measure(*child).values);
        }
        match &node.kind {
            Kind::Alias(target) => {
                size = self.sizes[*target];
                self.alias_values += size.values;
            }
            Kind::Map(children) => {
                children.chunks_exact(2).for_each(|pair| self.add_paths(&mut size, pair[0], pair[1]))
            }
            Kind::Scalar(_) | Kind::Merge | Kind::List(_) => {}
        }
        self.sizes[index] = size;
        size
    }

    fn add_paths(&self, map: &mut Size, key: usize, value: usize) {
        let (nodes, below) = (self.tree.nodes(), self.sizes[value]);
        map.path_bytes += below.path_bytes;
        match (&nodes[key].kind, &nodes[value].kind) {
            (Kind::Merge, Kind::List(merged)) => merged.iter().for_each(|item| self.add_paths(map, key, *item)),
            (Kind::Merge, _) => map.leaves += below.leaves,
            _ => {
                let leaves = below.leaves.max(Saturating(1));
                map.leaves += leaves;
                map.path_bytes += leaves * Saturating(self.sizes[key].text_length + 1);
            }
        }
    }
}
