//! The README's commands do not depend on the layout of cargo's build folder, which Cargo 1.100 has changed.

use std::env;
use std::process::Command;

use gocore_etcd_release::paths::{target, workspace};
use gocore_etcd_tests::cargo::remove_package_env;
use gocore_etcd_tests::needs;

#[test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
fn the_demo_and_a_test_of_c_pass_with_the_new_layout() {
    needs!(C, Command(&["rustup", "run", "nightly", "rustc", "--version"]));
    let target = target().join("new-layout");
    for (args, expected) in [
        (&["demo"][..], "Every promise held"),
        (&["test", "--test", "c_abi", "c_programs_hold_locks_and_lead"], "\n1 passed, 0 failed, 0 skipped\n"),
    ] {
        let mut xtask = Command::new("rustup");
        remove_package_env(xtask.current_dir(workspace()).args(["run", "nightly", "cargo", "xtask"]).args(args));
        xtask.env("CARGO_UNSTABLE_BUILD_DIR_NEW_LAYOUT", "true").env("CARGO_TARGET_DIR", &target);
        // These lead to the cargo and the files of the current run.
        for (name, _) in env::vars().filter(|(name, _)| name == "CARGO" || name.starts_with("GOCORE_ETCD_BUILT_")) {
            xtask.env_remove(name);
        }
        let output = xtask.output().expect("rustup runs");
        let (out, err) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
        assert!(output.status.success() && out.contains(expected), "{out}\n{err}");
    }
    assert!(!target.join("debug/deps").exists(), "this toolchain is too old for the new layout");
}
