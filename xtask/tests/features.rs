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
    let (of_xtask, of_tests) = (crates(&["--package=xtask", "--edges=no-dev"]), crates(&[]));
    assert!(of_xtask.iter().any(|line| line.starts_with("clap v")), "{of_xtask:?}");
    let compiled_twice: Vec<_> = of_xtask.difference(&of_tests).collect();
    assert!(compiled_twice.is_empty(), "enable their missing features in xtask/Cargo.toml: {compiled_twice:?}");
}
