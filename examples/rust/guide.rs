//! The programs of docs/rust.md in one executable, because each would take seconds to link.
//!
//! `SECTION=durations cargo run --bin guide -- [ARGUMENT]...` runs the program of that section.

// build.rs writes a module for each program, and `run`, which calls the `main` of one.
include!(concat!(env!("OUT_DIR"), "/guide.rs"));

fn main() -> anyhow::Result<()> {
    run(&std::env::var("SECTION")?)
}
