//! A test passes only because its assertions held. A measured stall only gives it another attempt.

use std::process::Command;
use std::time::Duration;
use std::{env, thread};

use gocore_etcd_tests::fixtures::SHORT_WAIT;
use gocore_etcd_tests::skip::REPORT_FILE_VARIABLE;
use gocore_etcd_tests::{Etcd, Server, not_checked, repeat_if_stalled};

/// Set in a process in which this many attempts fail with a frozen server.
const VOID_ATTEMPTS: &str = "GOCORE_ETCD_VOID_ATTEMPTS";

#[tokio::test]
async fn void_attempts_are_printed_and_three_are_a_skip_or_an_error_in_ci() {
    const NAME: &str = "stalls::void_attempts_are_printed_and_three_are_a_skip_or_an_error_in_ci";
    if let Ok(count) = env::var(VOID_ATTEMPTS) {
        let (server, mut failures) = (Server::plain().await, 0..count.parse::<u32>().expect("a number"));
        server.freeze();
        return repeat_if_stalled(async |stalls| {
            stalls.watch_with_limit(&server, SHORT_WAIT);
            assert!(failures.next().is_none(), "its own words");
        })
        .await;
    }
    for (void, is_ci, succeeds, is_skipped) in [(2, true, true, false), (3, true, false, false), (3, false, true, true)]
    {
        let mut test = Command::new(env::current_exe().expect("this program"));
        test.args(["--exact", NAME]).env(VOID_ATTEMPTS, void.to_string()).env("CI", is_ci.to_string());
        let output = test.env_remove(REPORT_FILE_VARIABLE).env_remove("RUST_TEST_NOCAPTURE").output().expect("it runs");
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.success(), succeeds, "{output:?}");
        assert_eq!(stderr.matches("its own words").count(), void, "{stderr}");
        assert_eq!(stderr.contains(&format!("skipped: {NAME}: the machine was too busy")), is_skipped, "{stderr}");
    }
}

#[tokio::test]
#[should_panic = "a real fault"]
async fn a_failure_without_a_stall_fails_the_test_although_its_thread_was_blocked() {
    const LIMIT: Duration = Duration::from_secs(3);
    repeat_if_stalled(async |stalls| {
        let server = Server::plain().await;
        stalls.watch_with_limit(&server, LIMIT);
        thread::sleep(LIMIT + SHORT_WAIT);
        panic!("a real fault");
    })
    .await;
}

#[test]
#[should_panic = "no known bug"]
fn only_an_old_etcd_leaves_a_result_unchecked() {
    not_checked("two owners", &Etcd { version: "3.7.0".parse().expect("a version"), ..Etcd::find().clone() });
}
