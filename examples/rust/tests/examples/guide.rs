//! Runs the programs of docs/rust.md. `tests/tests/client/dependency.rs` runs the first one, and that for aws-lc-rs.

use std::fs;
use std::time::Duration;

use gocore_etcd_core::Descriptor;
use gocore_etcd_release::dev_build::DevBuild;
use gocore_etcd_tests::fixtures::client_of;
use gocore_etcd_tests::{Etcd, Server, eventually, repeat_if_stalled};
use tempfile::{TempDir, tempdir};
use tokio::net::{TcpListener, TcpSocket};
use tokio::process::{Child, Command};
use tokio::time::timeout;

use crate::fixtures::{WAIT_TIMEOUT, send_signal};

fn program(section: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_guide"));
    command.env("SECTION", section).env_remove("RUST_LOG").kill_on_drop(true);
    command
}

fn program_at(section: &str, server: &Server) -> Command {
    let mut command = program(section);
    command.env("ETCDCTL_ENDPOINTS", server.endpoint());
    command
}

/// Returns the standard output and the standard error of a program that succeeds.
async fn output_of(command: &mut Command) -> (String, String) {
    let output = timeout(WAIT_TIMEOUT, command.output()).await.expect("it exits").expect("it runs");
    assert!(output.status.success(), "{output:?}");
    (String::from_utf8_lossy(&output.stdout).into(), String::from_utf8_lossy(&output.stderr).into())
}

async fn terminate(child: &mut Child) {
    send_signal(child, libc::SIGTERM);
    assert!(timeout(WAIT_TIMEOUT, child.wait()).await.expect("it exits").expect("it ran").success());
}

fn directory_with(settings: &str) -> TempDir {
    let directory = tempdir().expect("a directory");
    fs::write(directory.path().join("shop.yaml"), settings).expect("written");
    directory
}

/// Expects that a program which works for longer than its TTL prints this, and closes its client.
async fn assert_keeps_its_lock(section: &str, last_line: &str) {
    repeat_if_stalled(async |stalls| {
        let server = Server::plain().await;
        stalls.watch(&server);
        let (output, _) = output_of(&mut program_at(section, &server)).await;
        assert!(output.lines().last().is_some_and(|line| line.starts_with(last_line)), "{output}");
        assert_eq!(server.metrics().await.requests_of("LeaseRevoke"), 1);
    })
    .await;
}

#[tokio::test]
async fn a_client_with_its_own_runtime_keeps_its_lock_while_a_task_blocks() {
    assert_keeps_its_lock("a_runtime_of_the_clients_own", "written at revision").await;
}

#[tokio::test]
async fn a_synchronous_program_keeps_its_lock_between_its_calls() {
    assert_keeps_its_lock("a_synchronous_program", "importing batch 4").await;
}

#[tokio::test]
async fn at_sigterm_a_follower_ends_and_a_leader_finishes_its_step_before_the_next_one_begins() {
    let (server, log) = (Server::plain().await, tempfile::NamedTempFile::new().expect("a file"));
    let client = client_of(&server).await;
    let lines = || fs::read_to_string(log.path()).expect("read").lines().map(str::to_owned).collect::<Vec<_>>();
    let until_begun = async |pid: u32| {
        let has_begun = async || (lines().last() == Some(&format!("{pid} begins"))).then_some(());
        eventually(WAIT_TIMEOUT, "its step begins", has_begun).await;
    };
    let mut hosts = Vec::new();
    for count in 1..=3 {
        let output = fs::File::options().append(true).open(log.path()).expect("opened");
        hosts.push(program_at("ending_in_rust", &server).stdout(output).spawn().expect("it runs"));
        let candidates = async || client.kv().list(client.below(["elections"])).await.expect("list").kvs.len();
        eventually(WAIT_TIMEOUT, "it campaigns", async || (candidates().await == count).then_some(())).await;
    }
    let [first, second] = [0, 1].map(|host| hosts[host].id().expect("it runs"));
    terminate(&mut hosts[2]).await;
    until_begun(first).await;
    terminate(&mut hosts[0]).await;
    until_begun(second).await;
    let lines = lines();
    let handover = lines.iter().position(|line| *line == format!("{second} begins")).expect("it has begun");
    assert_eq!(lines[handover - 1], format!("{first} ends"), "{lines:?}");
    assert!(lines[handover..].iter().all(|line| line.starts_with(&format!("{second} "))), "{lines:?}");
    assert_eq!(server.metrics().await.requests_of("LeaseRevoke"), 2, "both have closed their clients");
}

#[tokio::test]
async fn only_the_given_flags_of_clap_override_the_file() {
    let directory = directory_with("{verbose: true, origins: [a], server: {host: h, port: 1}}");
    for (flags, expected) in [("", "true [\"a\"] h:1\n"), ("--port 9 --origin x", "true [\"x\"] h:9\n")] {
        let mut command = program("flags_from_clap");
        command.arg("--config-dir").arg(directory.path()).args(flags.split_whitespace());
        assert_eq!(output_of(&mut command).await.0, expected);
    }
}

#[tokio::test]
async fn durations_have_units_in_variables_and_flags() {
    let (mut command, directory) = (program("durations"), tempdir().expect("a directory"));
    command.current_dir(&directory).env("SHOP_IDLE", "500ms").args(["--timeout", "2m"]);
    assert_eq!(output_of(&mut command).await.0, "Settings { timeout: 120s, idle: Some(500ms) }\n");
    assert!(!command.arg("--timout=1s").output().await.expect("it runs").status.success(), "a mistyped flag");
}

#[tokio::test]
async fn the_file_says_where_etcd_is() {
    let server = Server::plain().await;
    let directory = directory_with(&format!("etcd: {{endpoints: [{}], prefix: /shop}}", server.address()));
    let (output, _) = output_of(program("the_clients_options_as_a_field").current_dir(&directory)).await;
    assert_eq!(output, "connected below /shop, with the limit 10\n");
}

#[tokio::test]
async fn requests_with_reqwest_succeed_beside_a_dead_and_a_frozen_instance() {
    repeat_if_stalled(async |stalls| {
        let server = Server::plain().await;
        stalls.watch(&server);
        let (working, frozen) =
            tokio::try_join!(TcpListener::bind("127.0.0.1:0"), TcpListener::bind("127.0.0.1:0")).unwrap();
        let dead = TcpSocket::new_v4().unwrap();
        dead.bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let (client, mut registrations) = (client_of(&server).await, Vec::new());
        for address in [working.local_addr(), frozen.local_addr(), dead.local_addr()] {
            let address = address.unwrap().to_string();
            let instance = Descriptor::new("billing", &address, &address);
            registrations.push(client.register(instance, Duration::from_secs(60)).await.expect("register"));
        }
        let app = axum::Router::new().fallback(async |uri: http::Uri| uri.to_string());
        let mut command = program_at("http_with_reqwest", &server);
        tokio::select! {
            served = axum::serve(working, app) => panic!("{served:?}"),
            (output, _) = output_of(&mut command) => {
                assert_eq!(output, "/invoices/1\n/invoices/2\n/invoices/3\n/invoices/4\n");
            }
        }
    })
    .await;
}

#[tokio::test]
async fn the_subscriber_prints_the_log_of_the_library() {
    let (_, log) = output_of(&mut program_at("logging", &Server::plain().await)).await;
    assert!(log.lines().any(|line| line.contains("gocore_etcd_core::") && line.contains("connected")), "{log}");
}

#[tokio::test]
async fn the_test_passes_with_the_test_server() {
    let mut command = Command::new(&DevBuild::get().expect("it is built").cli);
    command.args(["test-server", "--", env!("CARGO_BIN_EXE_guide")]).env("SECTION", "tests");
    output_of(command.env("ETCD_BIN", &Etcd::find().path).kill_on_drop(true)).await;
}
