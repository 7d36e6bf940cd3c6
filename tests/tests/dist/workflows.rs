//! The workflows for GitHub run all of CI, and get the tools that the packages need.

use std::fs;

use crate::root;

fn read(path: &str) -> String {
    fs::read_to_string(root().join(path)).expect("it is committed")
}

/// The `go` line of a module is the oldest Go that it accepts. The tools that make the packages may need a newer patch.
#[test]
fn the_workflows_install_the_newest_patch_of_the_go_that_builds_etcd() {
    let module = read("tools/etcd/go.mod");
    let oldest = module.lines().find_map(|line| line.strip_prefix("go ")).expect("a version");
    let (without_patch, _) = oldest.rsplit_once('.').expect("a patch number");
    let action = read(".github/actions/setup/action.yml");
    for setting in [&format!("go-version: \"{without_patch}\""), "check-latest: true"] {
        assert!(action.lines().any(|line| line.trim() == setting), "the action lacks `{setting}`");
    }
}

#[test]
fn github_runs_each_part_of_ci() {
    let parts = |path: &str, start: &str| -> Vec<String> {
        let text = read(path);
        let list = text.lines().filter_map(|line| line.trim().strip_prefix(start)).next_back().expect("a list");
        list.trim_end_matches([')', ']']).split([' ', ',']).filter(|it| !it.is_empty()).map(str::to_owned).collect()
    };
    assert_eq!(parts(".github/workflows/ci.yml", "part: ["), parts(".ci/run", "parts=("));
}
