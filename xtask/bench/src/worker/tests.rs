use std::process::Command;

use super::Worker;

/// A worker named "the other" that runs this shell script.
fn worker(script: &str) -> Worker {
    let mut command = Command::new("sh");
    command.args(["-c", script]);
    Worker::start("the other", command).expect("it starts")
}

#[test]
fn the_error_of_a_worker_that_exits_has_the_reason() {
    let panics = r#"read command; printf 'starting\npanic: lease not found\n\ngoroutine 1:\n' >&2; exit 2"#;
    let why = worker(panics).request("deregister_all", 1).expect_err("it has exited");
    assert_eq!(format!("{why:#}"), "the other: panic: lease not found (exit status: 2)");
    let why = worker("read command; echo 'no etcd' >&2; exit 1").request("get", 1).expect_err("it has exited");
    assert_eq!(format!("{why:#}"), "the other: no etcd (exit status: 1)");
}
