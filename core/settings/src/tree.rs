//! A tree of values and its paths. No I/O.
//!
//! - `value`, `value_kind`, `raw_value`: the values, plain and with how they were written
//! - `letter_case`, `declared_names`, `key_map`: how names are compared and found
//! - `path`, `path_limit`, `flatten`: the paths of values, and the flat view of a tree
//! - `list_items`, `change`: what differs between two trees
//! - `json`: a tree as JSON text

pub(super) mod change;
pub(super) mod declared_names;
pub(super) mod flatten;
pub(super) mod json;
pub(super) mod key_map;
pub(super) mod letter_case;
pub(super) mod list_items;
pub(super) mod path;
pub(super) mod path_limit;
pub(super) mod raw_value;
pub(super) mod value;
pub(super) mod value_kind;
