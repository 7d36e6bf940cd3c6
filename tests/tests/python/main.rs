//! Tests the Python package with a real etcd: the wheel in its own environment, never the source tree.

mod hosts;
mod package;
mod readme;

use std::process::{Command, Output};

use gocore_etcd_release::paths::workspace;
use gocore_etcd_tests::python::Python;
use gocore_etcd_tests::skip::{count_pytest, omits_long_part_outside_ci};
use gocore_etcd_tests::{Etcd, omit_or_fail_in_ci};

/// The files that repeat promises of the others: in the documents' programs, with random inputs, and beside
/// python-etcd3.
const REPETITIONS: [&str; 6] = [
    "package/test_recipes.py",
    "package/test_tutorial.py",
    "config/test_config_class_property.py",
    "config/test_config_spellings_property.py",
    "config/test_config_write_property.py",
    "etcd3_api/test_etcd3_original.py",
];

/// How many processes pytest uses, each with its own etcd. The tests mostly wait. It uses one if the tests of Rust run
/// one at a time, as with `cargo xtask test --serial`.
fn processes() -> &'static str {
    if std::env::var_os("RUST_TEST_THREADS").is_some_and(|threads| threads == "1") { "1" } else { "4" }
}

/// Runs pytest over the package's tests. `place` follows the name of each skipped test in the report.
fn pytest(python: &Python, place: &str) {
    pytest_in("python/tests", python.command(), place);
}

/// As [`pytest`], for one folder of the workspace. The command starts Python.
fn pytest_in(folder: &str, mut pytest: Command, place: &str) {
    let dir = tempfile::tempdir().expect("a directory");
    pytest
        .current_dir(dir.path())
        .args(["-m", "pytest", "--color=no", "-rfEs", "--no-fold-skipped", "-n", processes()])
        .arg(workspace().join(folder));
    pytest.env("ETCD_BIN", &Etcd::find().path);
    if omits_long_part_outside_ci("Python's recipes, tutorial, random settings and comparisons with python-etcd3") {
        for file in REPETITIONS.map(|file| workspace().join("python/tests").join(file)) {
            assert!(file.is_file(), "{}", file.display());
            pytest.arg("--ignore").arg(file);
        }
    } else {
        let original = Python::with_original_etcd3().unwrap_or_else(|why| panic!("{why:#}"));
        pytest.env("GOCORE_ETCD_ORIGINAL_ETCD3", original.path());
    }
    // pytest cuts its summary at the width of the terminal.
    pytest.env("COLUMNS", "400");
    // The skips are judged below, together with their place.
    pytest.env_remove("CI");
    let output = pytest.output().expect("pytest starts");
    let printed = String::from_utf8_lossy(&output.stdout);
    count_pytest(&printed);
    for (test, why) in printed.lines().filter_map(|line| line.strip_prefix("SKIPPED ")?.split_once(" - ")) {
        let test = test.rsplit("::").next().unwrap_or(test);
        omit_or_fail_in_ci(&format!("{test}{place}"), why.trim_start_matches("Skipped: "));
    }
    checked(&pytest, &output);
}

/// Runs a command and returns its output, which is shown if it fails.
fn run_checked(mut command: Command) -> String {
    let output = command.output().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    checked(&command, &output)
}

fn checked(command: &Command, output: &Output) -> String {
    let (out, err) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "{command:?}: {}\n{out}\n{err}", output.status);
    out.into_owned()
}
