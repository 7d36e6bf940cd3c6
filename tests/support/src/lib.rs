//! What the unit tests of `core/settings` share with those of the core and with the harness.
//!
//! It depends on neither of them. Otherwise each edit of the settings would compile the whole product before their
//! unit tests run.

pub mod arbitrary;
pub mod clock;
mod eventually;

pub use eventually::{WAIT_TIMEOUT, eventually};
