//! Our locks together with etcd's own tools, used as the manual says: etcdctl and the Lock service.

use std::process::Stdio;
use std::time::Duration;

use gocore_etcd_core::Client;
use gocore_etcd_tests::binary::tool;
use gocore_etcd_tests::{Server, eventually, needs};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;
use tokio::time::timeout;

use crate::fixtures::{WAIT_TIMEOUT, client_of};

const TTL: Duration = Duration::from_secs(120);

/// Call this before a client exists. The first build blocks the test's runtime for minutes, so leases would expire.
pub(crate) fn build_tools() {
    drop(["etcdctl", "etcdutl"].map(tool));
}

pub(crate) fn etcdctl(server: &Server, arguments: &str) -> Command {
    let mut command = tool("etcdctl");
    command.args(["--endpoints", &server.endpoint()]).args(arguments.split(' '));
    command
}

pub(crate) async fn output_of(command: &mut Command) -> String {
    let output = command.output().await.expect("it runs");
    assert!(output.status.success(), "{command:?}: {output:?}");
    String::from_utf8(output.stdout).expect("text")
}

async fn until_contenders(client: &Client, count: usize) {
    let has_count = async || (client.contenders("a").await.expect("contenders").len() == count).then_some(());
    eventually(WAIT_TIMEOUT, "the contenders", has_count).await;
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn etcdctl_lock_and_our_lock_exclude_each_other() {
    needs!(Go);
    build_tools();
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let ours = client.lock("a", TTL).await.expect("lock");
    let mut theirs = etcdctl(&server, "lock /go-core/locks/a").stdout(Stdio::piped()).spawn().expect("it runs");
    let mut lines = BufReader::new(theirs.stdout.take().expect("piped")).lines();
    until_contenders(&client, 2).await;
    assert!(timeout(Duration::from_secs(1), lines.next_line()).await.is_err(), "etcdctl waits");
    ours.unlock().await.expect("unlock");
    let key = timeout(WAIT_TIMEOUT, lines.next_line()).await.expect("etcdctl owns it").expect("text");
    assert!(key.is_some_and(|key| key.starts_with("/go-core/locks/a/")));
    assert!(client.try_lock("a", TTL).await.expect("try_lock").is_none());
    // SAFETY: plain system call; the process is our child and not yet waited for.
    assert_eq!(unsafe { libc::kill(theirs.id().expect("it runs").cast_signed(), libc::SIGTERM) }, 0);
    drop(timeout(WAIT_TIMEOUT, client.lock("a", TTL)).await.expect("etcdctl has released it").expect("lock"));
}

#[tokio::test]
async fn the_lock_service_and_our_lock_exclude_each_other() {
    let server = Server::plain().await;
    let (client, mut etcd) = (client_of(&server).await, server.client().await);
    let ours = client.lock("a", TTL).await.expect("lock");
    let mut service = etcd.lock_client();
    let mut theirs = tokio::spawn(async move { service.lock("/go-core/locks/a", None).await });
    until_contenders(&client, 2).await;
    assert!(timeout(Duration::from_secs(1), &mut theirs).await.is_err(), "the service waits");
    ours.unlock().await.expect("unlock");
    let theirs = timeout(WAIT_TIMEOUT, theirs).await.expect("the service owns it").expect("no panic").expect("lock");
    assert!(client.try_lock("a", TTL).await.expect("try_lock").is_none());
    etcd.unlock(theirs.key()).await.expect("unlock");
    drop(timeout(WAIT_TIMEOUT, client.lock("a", TTL)).await.expect("the service has released it").expect("lock"));
}
