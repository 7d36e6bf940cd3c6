//! Each language reads a duration that Rust has stored into a type of its own, and stores twice as much.

use std::process::Command;
use std::time::Duration;

use gocore_etcd_core::config::{self, Manager};
use gocore_etcd_release::paths::workspace;
use gocore_etcd_tests::agents::{Language, Programs};
use gocore_etcd_tests::c::{Library, built_library};
use gocore_etcd_tests::fixtures::client_of;
use gocore_etcd_tests::python::Python;
use gocore_etcd_tests::{Server, needs};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::fixtures::{WAIT_TIMEOUT, agent, send};

#[derive(Serialize, Deserialize)]
struct Settings {
    #[serde(with = "config::duration")]
    timeout: Duration,
}

/// Stores durations in each unit that Rust writes, and expects that `double` doubles them.
async fn assert_doubles(double: impl AsyncFn(&Server)) {
    let server = Server::plain().await;
    let source = client_of(&server).await.config_source("shop").expect("a name");
    let settings = Manager::new("shop", Settings { timeout: Duration::ZERO }).source(source);
    settings.read().await.expect("read");
    for timeout in [Duration::from_millis(5_430_250), Duration::from_millis(250), Duration::from_micros(15)] {
        settings.update(|_| Settings { timeout }).await.expect("update");
        double(&server).await;
        assert_eq!(settings.read().await.expect("read").timeout, 2 * timeout);
    }
}

async fn run(command: Command, server: &Server) {
    let output = tokio::process::Command::from(command).arg(server.endpoint()).output().await.expect("it runs");
    assert!(output.status.success(), "{output:?}");
}

#[tokio::test]
async fn python_shares_a_duration_with_rust() {
    const PROGRAM: &str = "
import dataclasses, datetime, sys
from gocore_etcd import Client, config

@dataclasses.dataclass
class Settings:
    timeout: datetime.timedelta

with Client(sys.argv[1]) as client:
    settings = config.Manager('shop', Settings, source=client.config_source('shop'))
    settings.set('timeout', 2 * settings.read().timeout)
";
    needs!(Python);
    let python = Python::with_package().unwrap_or_else(|why| panic!("{why:#}"));
    assert_doubles(async |server| {
        let mut command = python.command();
        command.args(["-c", PROGRAM]);
        run(command, server).await;
    })
    .await;
}

#[tokio::test]
async fn cplusplus_shares_a_duration_with_rust() {
    needs!(Cplusplus);
    let dir = built_library().with_file_name("agents");
    let (source, program) = (workspace().join("tests/agents/c/double_timeout.cpp"), dir.join("double_timeout"));
    let compiled = Library::linked(built_library(), &dir).and_then(|library| library.compile(&source, &program, &[]));
    compiled.unwrap_or_else(|why| panic!("{why:#}"));
    assert_doubles(async |server| run(Command::new(&program), server).await).await;
}

#[tokio::test]
async fn go_shares_a_duration_with_rust() {
    needs!(Go);
    let programs = Programs::build_for_languages(&[Language::Go]).unwrap_or_else(|why| panic!("{why:#}"));
    assert_doubles(async |server| {
        let dir = tempfile::tempdir().expect("a directory");
        let mut go = agent(&programs.available[0], "/go-core", &[server.endpoint()]).await;
        send(&mut go, json!({"do": "double_timeout", "name": "shop", "path": dir.path()}));
        go.expect("saved", WAIT_TIMEOUT).await;
    })
    .await;
}
