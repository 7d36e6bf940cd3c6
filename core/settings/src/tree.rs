//! A tree of values and its paths. No I/O.
//!
//! - `value`, `value_kind`, `raw_value`: the values, plain and with how they were written
//! - `letter_case`, `declared_names`, `key_map`: how names are compared and found
//! - `path`, `path_limit`, `flatten`: the paths of values, and the flat view of a tree
//! - `list_items`, `change`: what differs between two trees
//! - `unread_name`: the variables and secrets of a layer that set nothing
//! - `json`: a tree as JSON text

pub(crate) mod change;
pub(crate) mod declared_names;
pub mod flatten;
pub(crate) mod json;
pub(crate) mod key_map;
pub mod letter_case;
pub(crate) mod list_items;
pub mod path;
pub mod path_limit;
pub mod raw_value;
pub(crate) mod unread_name;
pub mod value;
pub mod value_kind;
