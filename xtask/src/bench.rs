//! The options of `cargo xtask bench`, from the sources of the benchmark. With them, `--help` and a wrong option are
//! answered before its optimized build, which takes minutes.
#![allow(dead_code, reason = "only the benchmark reads the options")]

#[path = "../bench/src/options.rs"]
mod options;
#[path = "../bench/src/rows.rs"]
mod rows;

pub(crate) use options::Options;
