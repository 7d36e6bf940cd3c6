//! Tests of `Agent`, a child process that takes commands and reports events as lines of JSON, and of the cleanup after
//! a killed test.

use std::panic::AssertUnwindSafe;
use std::process::Command;
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use gocore_etcd_tests::{Agent, Server, needs};
use serde_json::json;

const WAIT_TIMEOUT: Duration = Duration::from_secs(10);

#[tokio::test]
async fn an_agent_takes_commands_and_reports_events() {
    let mut agent = Agent::spawn("cat", [""; 0]);
    agent.send(&json!({"event": "first", "n": 1})).unwrap();
    agent.send(&json!({"event": "second", "n": 2})).unwrap();
    assert_eq!(agent.expect("second", WAIT_TIMEOUT).await.body["n"], 2);
    agent.freeze();
    agent.send(&json!({"event": "third"})).unwrap();
    assert!(tokio::time::timeout(Duration::from_millis(100), agent.expect("third", WAIT_TIMEOUT)).await.is_err());
    agent.thaw();
    agent.expect("third", WAIT_TIMEOUT).await;
    assert_eq!(agent.next().await.unwrap().name(), "first", "what was passed over is still there");
    agent.close_stdin();
    assert!(agent.wait(WAIT_TIMEOUT).await.success());
    assert_eq!(agent.next().await, None);
}

/// Whatever an agent does instead of answering, the failure shows its last lines.
#[tokio::test]
async fn the_failure_of_an_agent_that_exits_hangs_or_prints_garbage_shows_its_last_lines() {
    let table = [
        ("echo before >&2; exit 3", "the agent exited without `answer`"),
        ("echo before; exec sleep 60", "no `answer` within 1s"),
        (r"echo before; printf '\377 rubbish\n'; exec sleep 60", "\u{fffd} rubbish"),
    ];
    for (script, why) in table {
        let mut agent = Agent::spawn("sh", ["-c", script]);
        let last = agent.last_lines();
        let until_written = async || last.to_string().contains("before").then_some(());
        gocore_etcd_tests::eventually(WAIT_TIMEOUT, "its line", until_written).await;
        let expected = AssertUnwindSafe(agent.expect("answer", Duration::from_secs(1))).catch_unwind().await;
        let panic = *expected.expect_err("it does not answer").downcast::<String>().expect("a string");
        assert!(panic.contains(why) && panic.contains("\n  before"), "{panic}");
    }
}

/// Set in the process that the test starts, and then kills.
const IS_TO_BE_KILLED: &str = "GOCORE_ETCD_TO_BE_KILLED";

async fn start_a_server_and_wait() {
    let server = Server::plain().await;
    // With one thread, libtest has printed the name of the test without ending its line.
    println!("\n{}", json!({"event": "started", "endpoint": server.address().to_string()}));
    std::future::pending::<()>().await;
}

#[tokio::test]
async fn nothing_is_left_behind_when_the_test_process_is_killed() {
    needs!(Linux);
    if std::env::var_os(IS_TO_BE_KILLED).is_some() {
        return start_a_server_and_wait().await;
    }
    let me = std::env::current_exe().unwrap();
    let dir = tempfile::tempdir().unwrap();
    let mut command = Command::new(me);
    command.args(["process::nothing_is_left_behind_when_the_test_process_is_killed", "--exact", "--nocapture"]);
    command.env(IS_TO_BE_KILLED, "1");
    // The killed process leaves its files behind, so this test removes them.
    command.env("TMPDIR", dir.path());
    let mut agent = Agent::spawn_command(command);
    let started = agent.expect("started", Duration::from_secs(60)).await;
    let address = started.body["endpoint"].as_str().unwrap();
    std::net::TcpStream::connect(address).expect("it runs");
    agent.kill();
    let started = Instant::now();
    while std::net::TcpStream::connect(address).is_ok() {
        assert!(started.elapsed() < WAIT_TIMEOUT, "the server outlived its test process");
        std::thread::yield_now();
    }
}
