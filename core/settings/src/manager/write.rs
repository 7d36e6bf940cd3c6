//! What a write changes in the base, which is the source that the manager writes to.
//!
//! - `assignment`, `dotted_keys`: what `set` and `unset` change
//! - `section`, `unknown_fields`: what `set` leaves alone if its value is a changed copy of a section
//! - `inference`, `upper_values`: what `update` changes, without the secrets of other layers
//! - `overridden`: the warnings of changes that a higher layer hides, and of values that `set` has left out
//! - `unnamed_file`: writes that cannot be meant for the file of the current directory
//! - `turns`: lets the writes of one manager take turns
//! - `attempt`: what a write keeps between its steps

pub(super) mod assignment;
pub(super) mod attempt;
mod dotted_keys;
pub(super) mod inference;
pub(super) mod overridden;
pub(super) mod section;
pub(super) mod turns;
mod unknown_fields;
pub(super) mod unnamed_file;
pub(super) mod upper_values;
