//! `gocore-etcd test-server`

use std::fs;
use std::process::Stdio;

use gocore_etcd_core::{Client, ClientConfig};
use gocore_etcd_tests::fixtures::WAIT_TIMEOUT;
use gocore_etcd_tests::free_port;
use gocore_etcd_tests::{Etcd, eventually};

use crate::shell::{Job, Shell};

/// A shell whose test servers have their data in this folder.
async fn shell_with_etcd(folder: &tempfile::TempDir) -> Shell {
    let etcd = Etcd::find().path.display().to_string();
    Shell::open().await.with_env("ETCD_BIN", etcd).with_env("TMPDIR", folder.path().display().to_string())
}

async fn until_removed(folder: &tempfile::TempDir) {
    let is_empty = async || fs::read_dir(folder.path()).unwrap().next().is_none().then_some(());
    eventually(WAIT_TIMEOUT, "the data is removed", is_empty).await;
}

#[tokio::test]
async fn a_command_has_a_server_of_its_own() {
    let folder = tempfile::tempdir().unwrap();
    let shell = shell_with_etcd(&folder).await.with_env("ETCDCTL_USER", "somebody:else").with_env("ETCD_NAME", "other");
    let shell = shell.with_env("GOCORE_ETCD_PASSWORD_FILE", "/of/another/etcd");
    let program = env!("CARGO_BIN_EXE_gocore-etcd");
    let script = format!("'{program}' config set app port 1 >&2 && '{program}' config get app port; exit 4");
    let finished = shell.run(&["test-server", "--", "sh", "-c", &script]).await;
    assert_eq!((finished.code, finished.out.as_str()), (4, "1\n"), "{finished:?}");
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
}

#[tokio::test]
async fn the_server_exits_when_standard_input_closes_or_gocore_etcd_is_killed() {
    let folder = tempfile::tempdir().unwrap();
    let shell = shell_with_etcd(&folder).await;
    for is_killed in [false, true] {
        let mut child = shell.command(&["test-server"]).stdin(Stdio::piped()).spawn().unwrap();
        let input = child.stdin.take();
        let mut job = Job::of(child);
        let address = job.line().await;
        let client = Client::connect(ClientConfig::new([address.as_str()])).await.unwrap();
        client.kv().put("/a", "b").await.unwrap();
        client.close().await.unwrap();
        if is_killed {
            Job::signal(job.pid(), libc::SIGKILL);
        } else {
            drop(input);
        }
        job.remaining_output().await;
        assert_eq!(job.exited().await.code(), (!is_killed).then_some(0));
        until_removed(&folder).await;
        let refused = tokio::net::TcpStream::connect(address).await;
        assert!(refused.is_err(), "etcd has ended");
    }
}

#[tokio::test]
async fn with_a_port_the_server_runs_until_ctrl_c_and_a_second_one_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let shell = shell_with_etcd(&folder).await;
    let (port, _reservation) = free_port();
    let port = port.to_string();
    // Its standard input is closed from the start.
    let mut job = shell.start(&["test-server", "--port", &port]);
    let address = job.line().await;
    assert_eq!(address, format!("127.0.0.1:{port}"));

    let second = shell.run(&["test-server", "--port", &port, "--", "echo", "started"]).await;
    assert_eq!((second.code, second.out.as_str()), (70, ""), "{second:?}");
    assert!(second.err.contains(&format!("port {port} is in use")), "{second:?}");

    let client = Client::connect(ClientConfig::new([address.as_str()])).await.unwrap();
    client.kv().put("/a", "b").await.unwrap();
    Job::signal(-job.pid(), libc::SIGINT);
    job.exited().await;
    until_removed(&folder).await;

    // The connection that was open does not keep the port from being used again.
    let again = shell.run(&["test-server", "--port", &port, "--", "printenv", "ETCDCTL_ENDPOINTS"]).await;
    assert_eq!((again.code, again.out.trim()), (0, address.as_str()), "{again:?}");
}

#[tokio::test]
async fn without_an_etcd_it_explains_how_to_get_one() {
    let shell = Shell::open().await.with_env("ETCD_BIN", "").with_env("PATH", "/nowhere");
    let finished = shell.run(&["test-server", "--", "true"]).await;
    assert_eq!((finished.code, finished.err.lines().count()), (127, 1), "{finished:?}");
    assert!(finished.err.contains("https://github.com/etcd-io/etcd/releases"), "{finished:?}");
}
