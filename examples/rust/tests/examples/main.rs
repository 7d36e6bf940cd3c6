//! The programs in Rust that users copy.

mod fixtures;
mod guide;
mod programs;
