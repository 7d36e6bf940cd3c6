//! Runs the examples for Asio: the adapter for coroutines, and the whole service.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use gocore_etcd_core::JobState;
use gocore_etcd_tests::fixtures::client_of;
use gocore_etcd_tests::needs;
use gocore_etcd_tests::skip::skips_long_test_outside_ci;
use gocore_etcd_tests::{Agent, Server, debian, eventually, repeat_if_stalled, skip_or_fail_in_ci};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::clang::Clang;
use crate::examples::{line, request_run};
use crate::fixtures::{compile_with, root, run};

const WAIT_TIMEOUT: Duration = Duration::from_secs(60);
const CURRENCY: &str = "/go-core/config/billing/currency";
const SENT_BY: &str = "/go-core/invoices/sent-by";

/// The example from g++, and from clang if there is one. None if the test must be skipped, which this reports.
fn compile_with_asio(source: &str, standard: &str) -> Option<Vec<PathBuf>> {
    let what = "the examples for Asio, which must be downloaded";
    if skips_long_test_outside_ci(what) {
        return None;
    }
    let package = debian::unpack_package("libasio-dev", "./usr/include")
        .inspect_err(|why| skip_or_fail_in_ci(what, &format!("{why:#}")))
        .ok()?;
    let args = [standard, &format!("-isystem{}", package.join("usr/include").display())];
    let mut programs = vec![compile_with(&root().join(source).to_string_lossy(), &args)];
    programs.extend(Clang::get().map(|clang| clang.compile(source, &args)));
    Some(programs)
}

#[tokio::test]
async fn coroutines_and_futures_of_asio_wait_for_calls_and_throw_their_errors() {
    needs!(Cplusplus);
    let Some(programs) = compile_with_asio("examples/cpp/asio.cpp", "-std=c++20") else { return };
    let server = Server::plain().await;
    for program in &programs {
        assert_eq!(run(program.clone(), vec![server.endpoint()]).await.stdout, b"the report is written\n");
    }
    assert_eq!(value(&server, "/go-core/config/reports/edition").await, Some(programs.len().to_string()));
    server.raise_full_database_alarm().await;
    let output = tokio::process::Command::new(&programs[0]).arg(server.endpoint()).output().await.expect("it runs");
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    assert!(String::from_utf8_lossy(&output.stderr).contains("resource exhausted"), "{output:?}");
}

/// A running `service.cpp`.
struct Service {
    process: Agent,
    address: String,
}

impl Service {
    async fn start(program: &Path, server: &Server, directory: &Path) -> Self {
        let mut command = Command::new(program);
        command.args(["127.0.0.1", "0", &server.endpoint()]).current_dir(directory);
        command.env("BILLING_INVOICE_INTERVAL", "100ms").env("BILLING_GRACE_PERIOD", "5m");
        let mut process = Agent::spawn_command(command);
        let address = line(&mut process).await.expect("it starts").replace("serving at ", "");
        Self { process, address }
    }

    async fn connect(&self) -> TcpStream {
        TcpStream::connect(&self.address).await.expect("it listens")
    }

    async fn wait_for_price(&self, expected: &str) {
        let is_expected = async || (price(self.connect().await).await == expected).then_some(());
        eventually(WAIT_TIMEOUT, expected, is_expected).await;
    }

    async fn is_listed(&self, server: &Server) -> bool {
        value(server, &format!("/go-core/services/billing/{}", self.address)).await.is_some()
    }

    /// Waits until it is listed, and does the leader's work once more.
    async fn wait_until_it_leads(&self, server: &Server) {
        server.client().await.delete(SENT_BY, None).await.expect("delete");
        let leads = async || {
            let has_sent = value(server, SENT_BY).await.is_some_and(|sender| sender == self.address);
            (has_sent && self.is_listed(server).await).then_some(())
        };
        eventually(WAIT_TIMEOUT, "it is listed and leads", leads).await;
    }
}

async fn price(mut connection: TcpStream) -> String {
    connection.write_all(b"5\n").await.expect("a request");
    let mut answer = String::new();
    tokio::time::timeout(WAIT_TIMEOUT, connection.read_to_string(&mut answer)).await.expect("in time").expect("read");
    answer
}

async fn value(server: &Server, key: &str) -> Option<String> {
    let found = server.client().await.get(key, None).await.expect("get");
    found.kvs().first().map(|entry| entry.value_str().expect("text").to_owned())
}

async fn assert_finishes_its_job_at_sigterm(program: &Path) {
    repeat_if_stalled(async |stalls| {
        let (server, directory) = (Server::plain().await, tempfile::tempdir().expect("a directory"));
        let client = client_of(&server).await;
        let mut service = Service::start(program, &server, directory.path()).await;
        request_run(&client, "reminders").await;
        client.kv().wait_for("/go-core/invoices/reminded/0", WAIT_TIMEOUT).await.expect("the run begins");
        stalls.watch(&server);
        service.process.terminate();
        assert!(service.process.wait(WAIT_TIMEOUT).await.success());
        assert_eq!(client.jobs().await.expect("listed")[0].state, JobState::Succeeded);
    })
    .await;
}

#[tokio::test]
async fn the_service_reloads_outlasts_an_outage_and_hands_over_at_sigterm() {
    needs!(Cplusplus);
    let Some(programs) = compile_with_asio("examples/cpp/service.cpp", "-std=c++17") else { return };
    // If there is a build of clang, it is the second instance.
    let (program, other_program) = (&programs[0], programs.last().expect("one"));
    assert_finishes_its_job_at_sigterm(program).await;
    let mut server = Server::plain().await;
    let directory = tempfile::tempdir().expect("a directory");
    let mut first = Service::start(program, &server, directory.path()).await;
    first.wait_until_it_leads(&server).await;
    assert_eq!(price(first.connect().await).await, "5 EUR\n");
    server.client().await.put(CURRENCY, "USD", None).await.expect("put");
    first.wait_for_price("5 USD\n").await;
    // The cache is written in the background, at the latest when the client closes.
    let mut second = Service::start(other_program, &server, directory.path()).await;
    second.process.terminate();
    assert!(second.process.wait(WAIT_TIMEOUT).await.success());

    server.kill();
    assert_eq!(price(first.connect().await).await, "5 USD\n");
    let mut second = Service::start(other_program, &server, directory.path()).await;
    assert_eq!(price(second.connect().await).await, "5 USD\n", "from the cache");
    server.restart().await;
    server.client().await.put(CURRENCY, "CHF", None).await.expect("put");
    first.wait_for_price("5 CHF\n").await;
    second.wait_for_price("5 CHF\n").await;

    let last_request = first.connect().await;
    assert_eq!(price(first.connect().await).await, "5 CHF\n", "so the earlier connection was accepted too");
    first.process.terminate();
    second.wait_until_it_leads(&server).await;
    let is_closed = async || TcpStream::connect(&first.address).await.err();
    eventually(WAIT_TIMEOUT, "the port is closed", is_closed).await;
    assert!(!first.is_listed(&server).await);
    assert_eq!(price(last_request).await, "5 CHF\n");
    assert!(first.process.wait(WAIT_TIMEOUT).await.success());

    server.freeze();
    second.process.terminate();
    assert!(second.process.wait(WAIT_TIMEOUT).await.success(), "also while etcd is silent");
}
