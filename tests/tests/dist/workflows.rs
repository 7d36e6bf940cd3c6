//! The workflows for GitHub get the tools that the packages need.

use std::fs;

use crate::root;

/// The `go` line of a module is the oldest Go that it accepts. The tools that make the packages may need a newer patch.
#[test]
fn the_workflows_install_the_newest_patch_of_the_go_that_builds_etcd() {
    let read = |path: &str| fs::read_to_string(root().join(path)).expect("it is committed");
    let module = read("tools/etcd/go.mod");
    let oldest = module.lines().find_map(|line| line.strip_prefix("go ")).expect("a version");
    let (without_patch, _) = oldest.rsplit_once('.').expect("a patch number");
    let action = read(".github/actions/setup/action.yml");
    for setting in [&format!("go-version: \"{without_patch}\""), "check-latest: true"] {
        assert!(action.lines().any(|line| line.trim() == setting), "the action lacks `{setting}`");
    }
}
