//! The documents agree with the programs in `examples/`.

use std::fs;

use gocore_etcd_release::paths::workspace;
use gocore_etcd_tests::documents::{self, Excerpt};

/// The files in the folders of `examples/` that are not examples.
const BUILD_FILES: [&str; 3] = ["Cargo.toml", "build.rs", "ruff.toml"];

fn read(path: &str) -> String {
    fs::read_to_string(workspace().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

#[test]
fn each_excerpt_repeats_lines_of_the_example_that_is_linked_before_it() {
    let excerpts = documents::excerpts();
    assert!(!excerpts.is_empty(), "the documents have excerpts");
    for Excerpt { block, example } in excerpts {
        let place = block.path_and_line;
        let example = example.unwrap_or_else(|| panic!("{place}: no link to an example comes before this excerpt"));
        // With the line break before it, the excerpt's first line must be a whole line too.
        let is_repeated = format!("\n{}", read(&example)).contains(&format!("\n{}", block.code));
        assert!(is_repeated, "{place}: {example} does not have these lines:\n{}", block.code);
    }
}

#[test]
fn the_index_links_to_every_example() {
    let index = read("examples/README.md");
    for folder in ["c", "cpp", "proxies", "python", "rust", "shell"] {
        for entry in fs::read_dir(workspace().join("examples").join(folder)).expect(folder) {
            let entry = entry.expect(folder);
            let name = entry.file_name().into_string().expect("text");
            if entry.path().is_file() && !BUILD_FILES.contains(&name.as_str()) {
                assert!(index.contains(&format!("]({folder}/{name})")), "examples/README.md lacks {folder}/{name}");
            }
        }
    }
}
