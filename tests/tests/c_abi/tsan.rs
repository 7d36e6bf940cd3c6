//! ThreadSanitizer reports no race in a correct program, and still finds one in a program that has one.

use std::process::Command;

use gocore_etcd_tests::{Server, skip_or_fail_in_ci};

use crate::fixtures::{compile_with, has_cplusplus, root};

#[tokio::test]
async fn thread_sanitizer_sees_in_which_order_handlers_and_calls_run() {
    // Without the library, gcc prints the name without a path.
    let found = Command::new("gcc").arg("-print-file-name=libtsan.so").output();
    if !has_cplusplus() || !found.is_ok_and(|output| output.stdout.contains(&b'/')) {
        return skip_or_fail_in_ci("ThreadSanitizer over a program in C++", "gcc has no libtsan");
    }
    let server = Server::plain().await;
    let program = compile_with("races.cpp", &["-fsanitize=thread"]);
    let suppressions = root().join("ffi/install/gocore_etcd.tsan.supp");
    for has_race in [false, true] {
        let mut command = Command::new("timeout");
        command.arg("300").arg(&program).arg(server.endpoint()).args(has_race.then_some("race"));
        command.env("TSAN_OPTIONS", format!("suppressions={}", suppressions.display()));
        let output = tokio::task::spawn_blocking(move || command.output().expect("it runs")).await.expect("it ends");
        let printed = String::from_utf8_lossy(&output.stderr);
        assert_eq!(printed.contains("data race"), has_race, "{printed}");
        assert_eq!(output.status.success(), !has_race, "{printed}");
    }
}
