use super::Failures;

/// Output of cargo and of the test programs.
const CARGO_TEST_OUTPUT: &str = "\
     Running tests/kv/main.rs (target/debug/deps/kv-0e181a789af84355)

running 3 tests
test keys::good ... ok
test keys::bad ... FAILED
test txns::worse ... FAILED

failures:

---- keys::bad stdout ----
the server's log

thread 'keys::bad' (1) panicked at tests/kv/keys.rs:7:5:
two are one
stack backtrace:
   0: __rustc::rust_begin_unwind
             at /rustc/library/std/src/panicking.rs:689:5

---- txns::worse stdout ----
a program said:

failures:
    none of ours

---- txns::worse stdout ----
three are one
--- the log of etcd alone at 127.0.0.1:1:
{\"level\":\"warn\",\"msg\":\"too slow\"}
---

failures:
    keys::bad
    txns::worse

test result: FAILED. 1 passed; 2 failed; 0 ignored; 0 measured; 0 filtered out; finished in 0.10s

error: test failed, to rerun pass `-p gocore-etcd-tests --test kv`
     Running tests/lock/main.rs (target/debug/deps/lock-0e181a789af84355)
error: test failed, to rerun pass `-p gocore-etcd-tests --test lock`

Caused by:
  process didn't exit successfully: `target/debug/deps/lock-0e181a789af84355` (signal: 6, SIGABRT: process abort signal)
error: 2 targets failed:
    `-p gocore-etcd-tests --test kv`
    `-p gocore-etcd-tests --test lock`
";

fn parsed(output: &str) -> Failures {
    let mut failures = Failures::default();
    output.lines().for_each(|line| failures.read_line(line));
    failures
}

#[test]
fn failed_tests_are_listed_after_their_output() {
    let report = "
keys::bad printed last:
  the server's log
  thread 'keys::bad' (1) panicked at tests/kv/keys.rs:7:5:
  two are one

txns::worse printed last:
  a program said:
  three are one
  --- the log of etcd alone at 127.0.0.1:1:
  ---

failed: cargo xtask test --test kv
  keys::bad
  txns::worse

failed: cargo xtask test --test lock
  the program exited before its tests had finished
";
    assert_eq!(parsed(CARGO_TEST_OUTPUT).to_string(), report);
}

#[test]
fn failed_examples_of_the_documentation_are_named_too() {
    let (tests, _) = CARGO_TEST_OUTPUT.split_once("     Running tests/lock").unwrap();
    let examples = tests.replace("error: test failed", "error: doctest failed").replace("--test kv", "--doc");
    assert!(parsed(&examples).to_string().contains("failed: cargo xtask test --doc\n  keys::bad\n"));
}

#[test]
fn a_run_without_failures_prints_nothing() {
    let failures = parsed("running 0 tests\ntest result: ok. 0 passed; 0 failed; 0 ignored; 0 measured\n");
    assert!(failures.to_string().is_empty() && failures.any_was_run());
    assert!(!parsed("error: could not compile `gocore-etcd-core`").any_was_run());
}

#[test]
fn of_many_failures_all_are_named_and_few_have_their_output() {
    let mut failures = Failures::default();
    failures.read_line("failures:");
    let names: Vec<_> = (0..50).map(|number| format!("test_{number}")).collect();
    for name in &names {
        failures.read_line(&format!("---- {name} stdout ----"));
        (0..1000).for_each(|line| failures.read_line(&format!("line {line}")));
    }
    failures.read_line("failures:");
    names.iter().for_each(|name| failures.read_line(&format!("    {name}")));
    failures.read_line("error: test failed, to rerun pass `--lib`");
    let report = failures.to_string();
    assert!(names.iter().all(|name| report.contains(&format!("\n  {name}\n"))), "{report}");
    assert!(report.lines().count() < 250, "{report}");
}
