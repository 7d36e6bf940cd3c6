use super::{ONLY_IN_CI, command, summary, with_ignored_tests};

const TESTS_RAN: bool = true;
const NO_TEST_RAN: bool = false;

#[test]
fn the_summary_names_what_was_not_run_once() {
    assert_eq!(summary(&[], TESTS_RAN, ""), "not run: nothing");
    let text = summary(&[], TESTS_RAN, "b: no g++\na: no cmake\nb: no g++\n");
    assert_eq!(text, "not run:\n  no cmake:\n    a\n  no g++:\n    b");
}

#[test]
fn the_summary_is_short_however_much_was_not_run() {
    let skipped: String = (0..100).map(|n| format!("test {n:02}: takes long: run it with `--all`\n")).collect();
    let text = summary(&[], TESTS_RAN, &skipped);
    assert_eq!(
        text,
        "not run:\n  takes long: run it with `--all`:\n    test 00\n    test 01\n    test 02\n    and 97 more"
    );
}

#[test]
fn the_summary_names_all_that_is_left_to_ci() {
    let skipped = ["a", "b", "c", "d"].map(|what| format!("{what}: {ONLY_IN_CI}\n")).concat();
    assert_eq!(summary(&[], TESTS_RAN, &skipped), format!("not run:\n  {ONLY_IN_CI}:\n    a\n    b\n    c\n    d"));
}

#[test]
fn the_summary_reports_a_partial_run_and_a_failed_build() {
    let args = ["--test", "lock"].map(str::to_owned);
    let text = summary(&args, TESTS_RAN, "");
    assert_eq!(text, "only the selected tests were run (--test lock); of those, not run: nothing");
    for args in [&args[..], &[]] {
        assert_eq!(summary(args, NO_TEST_RAN, ""), "no test was run");
    }
}

#[test]
fn only_a_package_that_is_tested_alone_gets_other_features_than_the_demo() {
    let adds_features = |args: &str| {
        let test = command(&args.split_whitespace().map(str::to_owned).collect::<Vec<_>>());
        test.get_args().any(|arg| arg.to_string_lossy().contains("features"))
    };
    for args in ["--package gocore-etcd-core --lib", "--package=gocore-etcd-core", "--lib -p gocore-etcd-core"] {
        assert!(adds_features(args), "{args}");
    }
    for args in ["", "--no-run", "--doc", "--lib", "--test lock -- operators"] {
        assert!(!adds_features(args), "{args}");
    }
}

#[test]
fn all_includes_the_ignored_ones_among_the_selected_tests() {
    for (args, expected) in [
        ("--test dist", "--test dist -- --include-ignored"),
        ("--test dist -- wheel", "--test dist -- wheel --include-ignored"),
        ("--test dist -- --ignored", "--test dist -- --ignored"),
    ] {
        assert_eq!(with_ignored_tests(&args.split(' ').map(str::to_owned).collect::<Vec<_>>()).join(" "), expected);
    }
}
