//! The demo and the tests reuse the crates that `cargo xtask` has compiled for itself.

use std::collections::BTreeSet;

use gocore_etcd_release::cargo::{cargo, output_of};

/// One line for each crate that cargo compiles for this selection of packages, with its features.
fn crates(selection: &[&str]) -> BTreeSet<String> {
    let mut tree = cargo(&["tree", "--locked", "--prefix=none", "--format={p} {f}"]);
    let output = output_of(tree.args(selection)).expect("cargo lists them");
    output.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

#[test]
fn the_dependencies_of_xtask_have_the_same_features_as_in_the_tests() {
    // Cargo chooses the features of macros and build scripts separately, so they could hide a difference in the others.
    for (xtask_edges, test_edges) in
        [("normal,build", "normal,build,dev"), ("normal,no-proc-macro", "normal,dev,no-proc-macro")]
    {
        let of_xtask = crates(&["--package=xtask", "--edges", xtask_edges]);
        assert!(of_xtask.iter().any(|line| line.starts_with("clap v")), "{of_xtask:?}");
        let of_tests = crates(&["--edges", test_edges]);
        let compiled_twice: Vec<_> = of_xtask.difference(&of_tests).collect();
        assert!(compiled_twice.is_empty(), "enable their missing features in xtask/Cargo.toml: {compiled_twice:?}");
    }
}
