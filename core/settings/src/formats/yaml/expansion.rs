//! Measures how much a text grows when its aliases are resolved, without resolving them.

use std::num::Saturating;

use super::read::{Kind, Tree};

type Count = Saturating<usize>;

/// How many keys and values the aliases add. Entries that a later one replaces count too.
pub(super) fn alias_values(tree: &Tree<'_>) -> usize {
    if !tree.nodes().iter().any(|node| matches!(node.kind, Kind::Alias(_))) {
        return 0;
    }
    let mut meter = Meter { tree, sizes: vec![Saturating(0); tree.nodes().len()], alias_values: Saturating(0) };
    meter.measure(0);
    meter.alias_values.0
}

struct Meter<'a> {
    tree: &'a Tree<'a>,
    /// By the index of the node. An anchor ends before its aliases, so its size is known by then.
    sizes: Vec<Count>,
    alias_values: Count,
}

impl Meter<'_> {
    /// The size of a node after its aliases are resolved.
    fn measure(&mut self, index: usize) -> Count {
        let Some(node) = self.tree.node(index) else { return Saturating(0) };
        let mut size = Saturating(node.weight());
        match &node.kind {
            Kind::List(children) | Kind::Map(children) => {
                children.iter().for_each(|child| size += self.measure(*child));
            }
            Kind::Alias(target) => {
                size = self.sizes[*target];
                self.alias_values += size;
            }
            Kind::Scalar(_) | Kind::Merge => {}
        }
        self.sizes[index] = size;
        size
    }
}
