//! Runs the recipe for axum, and the test that it has.

use std::process::Stdio;

use gocore_etcd_core::etcd_client::{AlarmAction, AlarmOptions, AlarmType};
use gocore_etcd_core::{Document, JobState};
use gocore_etcd_tests::cargo::{build_files, cargo, remove_package_env};
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client_of};
use gocore_etcd_tests::skip::skips_long_test_outside_ci;
use gocore_etcd_tests::{Etcd, Server, eventually, free_port};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::process::{Child, Command};
use tokio::time::timeout;

#[test]
fn its_own_test_passes_with_the_test_server() {
    if skips_long_test_outside_ci("`cargo test` of a recipe, under `test-server`") {
        return;
    }
    let build = cargo(&["build", "--locked", "--bin", "gocore-etcd"]);
    let [program] = build_files(build, ["gocore-etcd"]).expect("it is built");
    let mut command = std::process::Command::new(program);
    command.args(["test-server", "--", env!("CARGO"), "test", "--locked", "--bin", "axum_service"]);
    command.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../..")).env("ETCD_BIN", &Etcd::find().path);
    let output = remove_package_env(&mut command).output().expect("it runs");
    assert!(output.status.success() && String::from_utf8_lossy(&output.stdout).contains("1 passed"), "{output:?}");
}

async fn status_at(address: &str, key: &str) -> String {
    let mut connection = TcpStream::connect(address).await.expect("it listens");
    connection.write_all(format!("GET / HTTP/1.0\r\nx-api-key: {key}\r\n\r\n").as_bytes()).await.expect("sent");
    let mut response = String::new();
    connection.read_to_string(&mut response).await.expect("a response");
    response.split(' ').nth(1).expect("a status").to_owned()
}

async fn expect_work(service: &mut Child) {
    let mut lines = BufReader::new(service.stdout.as_mut().expect("piped")).lines();
    let line = timeout(WAIT_TIMEOUT, lines.next_line()).await.expect("it leads").expect("UTF-8");
    assert_eq!(line.as_deref(), Some("sending invoices"));
}

#[tokio::test]
async fn instances_follow_their_settings_and_hand_over_the_work_at_sigterm() {
    let (server, directory) = (Server::plain().await, tempfile::tempdir().expect("a directory"));
    let client = client_of(&server).await;
    let (view, source) = (client.service_view("billing").unwrap(), client.config_source("billing").unwrap());
    let store = async |database: std::net::SocketAddr, key: &str| {
        source
            .save(&Document::from_yaml(&format!("{{database: '{database}', api_key: {key}}}")).unwrap())
            .await
            .unwrap()
    };
    let listed = async |count| {
        let instances = async || view.instances().ok().filter(|instances| instances.len() == count);
        eventually(WAIT_TIMEOUT, &format!("{count} instances"), instances).await
    };
    let start = || {
        let mut command = Command::new(env!("CARGO_BIN_EXE_axum_service"));
        command.env("ETCDCTL_ENDPOINTS", server.endpoint()).env("LISTEN", "127.0.0.1:0").current_dir(directory.path());
        command.stdout(Stdio::piped()).kill_on_drop(true).spawn().expect("it runs")
    };
    let database = TcpListener::bind("127.0.0.1:0").await.unwrap();
    store(database.local_addr().unwrap(), "one").await;
    let mut leader = start();
    expect_work(&mut leader).await;
    let address = listed(1).await.remove(0).address;
    let mut follower = start();
    listed(2).await;
    assert_eq!([status_at(&address, "one").await, status_at(&address, "two").await], ["200", "401"]);

    store(database.local_addr().unwrap(), "two").await;
    let is_rotated = async || (status_at(&address, "two").await == "200").then_some(());
    eventually(WAIT_TIMEOUT, "the new key applies", is_rotated).await;

    assert_eq!(client.leader("invoices").await.unwrap().expect("a leader").identity, address);
    // SAFETY: plain system call; the process is our child and not yet waited for.
    assert_eq!(unsafe { libc::kill(leader.id().expect("it runs").try_into().expect("a pid"), libc::SIGTERM) }, 0);
    assert!(timeout(WAIT_TIMEOUT, leader.wait()).await.expect("it exits").expect("it ran").success());
    assert_ne!(listed(1).await[0].address, address);
    expect_work(&mut follower).await;

    let not_listening = TcpSocket::new_v4().unwrap();
    not_listening.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    store(not_listening.local_addr().unwrap(), "two").await;
    listed(0).await;
}

#[tokio::test]
async fn its_job_finishes_at_sigterm() {
    let (server, directory) = (Server::plain().await, tempfile::tempdir().expect("a directory"));
    let client = client_of(&server).await;
    let mut command = Command::new(env!("CARGO_BIN_EXE_axum_service"));
    command.env("ETCDCTL_ENDPOINTS", server.endpoint()).env("LISTEN", "127.0.0.1:0").current_dir(directory.path());
    command.env("BILLING_DATABASE", server.address().to_string()).env("BILLING_API_KEY", "one");
    let mut service = command.stdout(Stdio::piped()).kill_on_drop(true).spawn().expect("it runs");
    eventually(WAIT_TIMEOUT, "the job has a host", async || client.request_run("reminders").await.ok()).await;
    let mut lines = BufReader::new(service.stdout.take().expect("piped")).lines();
    let mut line = String::new();
    while !line.contains("reminders") {
        line = timeout(WAIT_TIMEOUT, lines.next_line()).await.expect("it prints").expect("UTF-8").expect("it runs");
    }
    // SAFETY: plain system call; the process is our child and not yet waited for.
    assert_eq!(unsafe { libc::kill(service.id().expect("it runs").try_into().expect("a pid"), libc::SIGTERM) }, 0);
    assert!(timeout(WAIT_TIMEOUT, service.wait()).await.expect("it exits").expect("it ran").success());
    assert_eq!(client.jobs().await.expect("jobs")[0].state, JobState::Succeeded);
}

#[tokio::test]
async fn it_serves_and_logs_while_etcd_is_full() {
    let (server, directory) = (Server::plain().await, tempfile::tempdir().expect("a directory"));
    let mut etcd = server.client().await;
    let mut member = AlarmOptions::new();
    member.with_member(etcd.status().await.expect("status").leader());
    etcd.alarm(AlarmAction::Activate, AlarmType::Nospace, Some(member)).await.expect("an alarm");
    let (port, _reservation) = free_port();
    let address = format!("127.0.0.1:{port}");
    let mut command = Command::new(env!("CARGO_BIN_EXE_axum_service"));
    command.env("ETCDCTL_ENDPOINTS", server.endpoint()).env("LISTEN", &address).current_dir(directory.path());
    command.env("BILLING_DATABASE", server.address().to_string()).env("BILLING_API_KEY", "one");
    let mut service = command.stderr(Stdio::piped()).kill_on_drop(true).spawn().expect("it runs");
    let mut lines = BufReader::new(service.stderr.take().expect("piped")).lines();
    let mut awaited = vec!["campaigning has failed", "WARN"];
    while !awaited.is_empty() {
        let line = timeout(WAIT_TIMEOUT, lines.next_line()).await.expect("it logs").expect("UTF-8").expect("it runs");
        awaited.retain(|text| !line.contains(text));
    }
    assert_eq!(status_at(&address, "one").await, "200");
}
