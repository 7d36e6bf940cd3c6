//! Writes the Rust programs of the manual that need other crates to a file that guide.rs includes.

use std::path::PathBuf;
use std::{env, fs};

const PAGES: [&str; 3] = ["../../docs/rust.md", "../../docs/reference/rust-programs.md", "../../docs/lifecycle.md"];

/// The program of this section needs aws-lc-rs, which the workspace does not build.
const TESTED_ELSEWHERE: &str = "crypto_providers";

fn main() {
    let pages = PAGES.map(|page| {
        println!("cargo::rerun-if-changed={page}");
        fs::read_to_string(page).expect("the page")
    });
    let (mut modules, mut calls) = (String::new(), String::new());
    for section in pages.iter().flat_map(|page| page.split("\n##")) {
        let heading = section.lines().next().unwrap_or_default().trim_start_matches(['#', ' ']);
        let name = heading.to_lowercase().replace(' ', "_").replace('\'', "");
        // A second program in a section would repeat the name of its module, which does not compile.
        for block in section.split("```rust,ignore\n").skip(1).filter(|_| name != TESTED_ELSEWHERE) {
            let (program, _) = block.split_once("\n```").expect("the end of the block");
            let (program, main) = match program.split_once("#[tokio::test]\nasync fn ") {
                Some((_, test)) => (program.replace("tokio::test", "tokio::main"), test.split('(').next()),
                None => (program.to_owned(), None),
            };
            let run = format!(
                "pub(super) fn start() -> anyhow::Result<()> {{ {}().map_err(anyhow::Error::msg) }}",
                main.unwrap_or("main")
            );
            modules += &format!("mod {name} {{\n{program}\n{run}\n}}\n");
            calls += &format!("{name:?} => {name}::start(),\n");
        }
    }
    let unknown = r#"_ => anyhow::bail!("the manual has no program in a section {section}"),"#;
    let run = format!("fn run(section: &str) -> anyhow::Result<()> {{ match section {{\n{calls}{unknown}\n}} }}");
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets it"));
    fs::write(out.join("guide.rs"), modules + &run).expect("OUT_DIR is writable");
}
