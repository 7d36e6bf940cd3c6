//! The manager for Rust types.
//!
//! - `enums`: finds the enums of the defaults
//! - `conversion`, `typed_value`: make a value of the layers
//! - `typed_engine`, `typed_changes`: validation, handlers, and the task that watches
//! - `builder`: the constructors and options

pub(super) mod builder;
mod conversion;
mod enums;
pub(super) mod typed_changes;
pub(super) mod typed_engine;
pub(super) mod typed_value;
