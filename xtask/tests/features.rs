//! `cargo xtask`, the demo, the quick build of the wheel and the tests share the crates that they compile.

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

#[test]
fn the_demo_the_wheel_and_the_tests_have_the_same_features() {
    let script = include_str!("../../tools/cargo-for-tests").lines().last().expect("the packages");
    let wheel: Vec<_> = script.split_whitespace().collect();
    let name = |line: &String| line.split(' ').take(2).collect::<Vec<_>>().join(" ");
    for (edges, test_edges) in
        [("normal,build", "normal,build,dev"), ("normal,no-proc-macro", "normal,dev,no-proc-macro")]
    {
        let of_tests = crates(&["--edges", test_edges]);
        let names: BTreeSet<_> = of_tests.iter().map(name).collect();
        for selection in [&[][..], &wheel] {
            let built = crates(&[selection, &["--edges", edges]].concat());
            assert!(built.iter().any(|line| line.starts_with("gocore-etcd-core v")), "{built:?}");
            let compiled_twice: Vec<_> =
                built.difference(&of_tests).filter(|line| names.contains(&name(line))).collect();
            assert!(compiled_twice.is_empty(), "with other features in {selection:?}: {compiled_twice:?}");
        }
    }
}

/// With `signal`, tokio keeps a pair of sockets for ever, and cannot start a runtime after a daemon has closed them. The
/// shared build has that feature for the command line, so the tests of descriptors must leave the pair open.
#[test]
fn the_libraries_for_users_have_no_signal_driver() {
    for package in ["--package=gocore-etcd-ffi", "--package=gocore-etcd-python"] {
        let linked = crates(&[package, "--all-features", "--edges=normal"]);
        let tokio = linked.iter().find(|line| line.starts_with("tokio v")).expect("it uses tokio");
        // `process` starts that driver too, and enables this feature.
        assert!(!tokio.contains("signal-hook-registry"), "{package}: {tokio}");
    }
}
