//! ThreadSanitizer reports nothing in a correct program, and still finds a race in a program that has one.

use std::path::Path;
use std::process::{Command, Output};

use gocore_etcd_tests::{Server, needs};

use crate::fixtures::{compile_with, root, skips_other_cplusplus_flags};

/// Runs a program with the documented options.
async fn run_sanitized(program: &Path, server: &Server, argument: Option<&str>) -> Output {
    let suppressions = root().join("ffi/install/gocore_etcd.tsan.supp");
    let mut command = Command::new("timeout");
    command.arg("300").arg(program).arg(server.endpoint()).args(argument);
    command.env("TSAN_OPTIONS", format!("suppressions=\"{}\"", suppressions.display()));
    tokio::task::spawn_blocking(move || command.output().expect("it runs")).await.expect("it ends")
}

#[tokio::test]
async fn thread_sanitizer_sees_in_which_order_handlers_and_calls_run() {
    if skips_other_cplusplus_flags() {
        return;
    }
    needs!(Cplusplus, Sanitizer("thread"));
    let server = Server::plain().await;
    let program = compile_with("races.cpp", &["-fsanitize=thread"]);
    for has_race in [false, true] {
        let output = run_sanitized(&program, &server, has_race.then_some("race")).await;
        let printed = String::from_utf8_lossy(&output.stderr);
        assert_eq!(printed.contains("data race"), has_race, "{printed}");
        assert_eq!(output.status.success(), !has_race, "{printed}");
    }
}

#[tokio::test]
async fn thread_sanitizer_finds_no_leak_of_threads_that_closing_could_not_join() {
    if skips_other_cplusplus_flags() {
        return;
    }
    needs!(Linux, Cplusplus, Sanitizer("thread"));
    let server = Server::plain().await;
    let program = compile_with("unjoined_threads.cpp", &["-fsanitize=thread"]);
    for how in ["log", "timeout", "free"] {
        let output = run_sanitized(&program, &server, Some(how)).await;
        assert!(output.status.success(), "{how}: {}", String::from_utf8_lossy(&output.stderr));
    }
}
