//! Writes the Rust program of docs/getting-started.md to a file that a test includes and runs, with the endpoint of
//! the test's server.

use std::path::PathBuf;
use std::{env, fs};

fn main() {
    let page = "../docs/getting-started.md";
    println!("cargo::rerun-if-changed={page}");
    let text = fs::read_to_string(page).expect("the page");
    let (_, rest) = text.split_once("```rust\n").expect("a block in Rust");
    let (block, _) = rest.split_once("\n```").expect("the end of the Rust block");
    let program = block.replace("[\"127.0.0.1:2379\"]", "[endpoint()]");
    assert_ne!(program, block, "the program contains the endpoint to replace");
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets it"));
    fs::write(out.join("readme.rs"), program).expect("OUT_DIR is writable");
}
