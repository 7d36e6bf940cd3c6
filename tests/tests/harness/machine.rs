//! What a machine lacks is a named skip, or an error in CI.

use std::process::Command;
use std::{env, fs};

use gocore_etcd_release::test_report::{Report, Totals};
use gocore_etcd_tests::needs::Need;
use gocore_etcd_tests::skip::REPORT_FILE_VARIABLE;
use gocore_etcd_tests::{needs, needs_etcd};

/// Set in a process in which this tool is broken.
const BROKEN_TOOL: &str = "GOCORE_ETCD_BROKEN_TOOL";

#[test]
fn a_tool_that_exists_but_does_not_work_is_a_named_skip_or_an_error_in_ci() {
    const NAME: &str = "machine::a_tool_that_exists_but_does_not_work_is_a_named_skip_or_an_error_in_ci";
    needs!(Linux);
    if let Ok(tool) = env::var(BROKEN_TOOL) {
        match tool.as_str() {
            "gcc" => needs!(Sanitizer("thread")),
            "python3" => needs!(Python),
            "unshare" => needs!(Namespaces(needs::OWN_MOUNTS)),
            _ => needs_etcd!("3.5.7", "combined gets"),
        }
        panic!("the test was not skipped");
    }
    for (tool, script, why) in [
        ("gcc", "echo cannot find libtsan.so.2 >&2; exit 1", "gcc fails: cannot find libtsan.so.2"),
        ("gcc", "echo '#!/bin/false' >\"$4\"; chmod +x \"$4\"", "a program with -fsanitize=thread fails"),
        ("python3", "echo False 3.9.2", "python3 is 3.9.2, older than 3.11"),
        ("unshare", "echo Operation not permitted >&2; exit 1", "unshare fails: Operation not permitted"),
        ("etcd", "echo etcd Version: 3.5.6", "needs etcd 3.5.7 for combined gets"),
    ] {
        for is_ci in [false, true] {
            let dir = tempfile::tempdir().expect("a directory");
            let report = dir.path().join("report");
            let install = r#"printf '#!/bin/sh\n%s\n' "$1" >$0; chmod +x $0; shift; PATH="$PWD:$PATH" exec "$@""#;
            let mut test = Command::new("sh");
            test.args(["-c", install, tool, script]).arg(env::current_exe().expect("this program"));
            test.args(["--exact", NAME, "--test-threads=2"]).current_dir(&dir).env_remove("GOCORE_ETCD_PYTHON");
            test.env(BROKEN_TOOL, tool).env("ETCD_BIN", "./etcd").env(REPORT_FILE_VARIABLE, &report);
            let output = test.env("CI", is_ci.to_string()).output().expect("it runs");
            assert_eq!(output.status.success(), !is_ci, "{output:?}");
            let said =
                String::from_utf8(if is_ci { output.stdout } else { fs::read(report).expect("a skip") }).unwrap();
            assert!(said.contains(NAME) && said.contains(why), "{said}");
        }
    }
}

#[test]
fn a_listed_skip_is_reported_and_allowed_in_ci() {
    const NAME: &str = "machine::a_listed_skip_is_reported_and_allowed_in_ci";
    if env::var_os(BROKEN_TOOL).is_some() {
        needs!(Program("zsh"));
        panic!("the test was not skipped");
    }
    let dir = tempfile::tempdir().expect("a directory");
    let report = dir.path().join("report");
    let mut test = Command::new(env::current_exe().expect("this program"));
    test.args(["--exact", NAME, "--test-threads=2"]).env(BROKEN_TOOL, "zsh").env("PATH", dir.path());
    let output = test.env("CI", "true").env(REPORT_FILE_VARIABLE, &report).output().expect("it runs");
    assert!(output.status.success(), "{output:?}");
    assert_eq!(fs::read_to_string(report).expect("a skip"), format!("{NAME}: there is no zsh\n"));
}

#[test]
fn a_skipped_test_is_taken_from_the_passed_ones_once_and_an_omitted_part_is_not() {
    const NAME: &str = "machine::a_skipped_test_is_taken_from_the_passed_ones_once_and_an_omitted_part_is_not";
    if let Ok(missing) = env::var(BROKEN_TOOL) {
        let reports = if missing == "test" { Need::skips_test } else { Need::omits_part };
        return assert!(reports(Need::Program("/no/tool")) && reports(Need::Program("/no/other")));
    }
    for (missing, skipped) in [("test", 1), ("part", 0)] {
        let dir = tempfile::tempdir().expect("a directory");
        let report = Report(dir.path().join("report"));
        let mut test = Command::new(env::current_exe().expect("this program"));
        test.args(["--exact", NAME]).env(BROKEN_TOOL, missing).env_remove("CI").env(REPORT_FILE_VARIABLE, &report.0);
        assert!(test.output().expect("it runs").status.success());
        let (not_run, totals) = report.read().expect("a report");
        assert_eq!((not_run.lines().count(), totals), (2, Totals { passed: -skipped, failed: 0, skipped }));
    }
}

#[test]
fn a_command_must_exist_and_succeed() {
    assert_eq!(Need::Command(&["true"]).missing(), None);
    assert_eq!(Need::Command(&["false"]).missing().as_deref(), Some("false fails: exit status: 1"));
    assert_eq!(Need::Program("/no/tool").missing().as_deref(), Some("there is no /no/tool"));
}

/// Their test programs are empty here.
#[cfg(not(target_os = "linux"))]
#[test]
fn the_tests_of_the_c_library_the_command_line_and_the_packages() {
    needs!(Linux);
}
