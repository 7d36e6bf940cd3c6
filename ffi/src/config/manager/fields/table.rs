//! What the library keeps of the program's table.

use std::collections::HashMap;

use settings::tree::raw_value::RawValue;

use super::scalar::Scalar;

/// A struct of settings. Its members lie inside it, and do not overlap.
pub(crate) struct Table {
    pub(super) size: usize,
    pub(super) members: Vec<Member>,
    /// The index of each member, by its name without case, `_` and `-`.
    pub(super) by_name: HashMap<String, usize>,
    /// The offset of the member that receives the key, if the struct is an entry of a map.
    pub(super) key_offset: Option<usize>,
}

pub(super) struct Member {
    /// The name of its setting.
    pub(super) name: String,
    pub(super) offset: usize,
    pub(super) shape: Shape,
    pub(super) element: Element,
    /// None if it is required, and for one struct, whose members have the defaults.
    pub(super) default: Option<RawValue>,
    pub(super) help: String,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    One,
    List { len_offset: usize },
    Map { len_offset: usize },
}

/// The type of a member, or of its items.
pub(super) enum Element {
    Scalar(Scalar),
    Struct(Table),
}

impl Member {
    pub(super) fn is_required(&self) -> bool {
        self.default.is_none() && self.section().is_none()
    }

    /// The table of a member that is one struct.
    pub(super) fn section(&self) -> Option<&Table> {
        match (&self.element, self.shape) {
            (Element::Struct(table), Shape::One) => Some(table),
            _ => None,
        }
    }
}

impl Element {
    pub(super) fn size(&self) -> usize {
        match self {
            Self::Scalar(scalar) => scalar.size,
            Self::Struct(table) => table.size,
        }
    }
}
