//! The manager for Rust types.
//!
//! - `enums`: finds the enums of the defaults
//! - `conversion`, `typed_value`: make a value of the layers
//! - `handlers`: calls the program's handlers
//! - `typed_engine`: validation, and the task that watches; `typed_changes`: changes that a program awaits
//! - `builder`: the constructors and options

pub(super) mod builder;
mod conversion;
mod enums;
mod handlers;
pub(super) mod typed_changes;
pub(super) mod typed_engine;
pub(super) mod typed_value;
