//! `once --retry --wait` says why it still waits, and does not wait for what cannot come.

use std::time::{Duration, UNIX_EPOCH};

use gocore_etcd_core::OnceOptions;
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client_of_user};
use gocore_etcd_tests::{Auth, Proxy, Server, ServerOptions, eventually};
use tokio::time::timeout;

use crate::shell::{Job, Shell};

const EX_NOPERM: i32 = 77;
const TTL: Duration = Duration::from_secs(600);

fn start_waiter(shell: &Shell, flags: &[&str]) -> Job {
    shell.start(&[&["once", "a", "--retry", "--wait"], flags, &["--", "echo", "done"]].concat())
}

/// The holder watches its key and its session, and the waiter that key.
async fn until_it_waits(server: &Server) {
    eventually(WAIT_TIMEOUT, "it waits", async || (server.metrics().await.watchers() == 3).then_some(())).await;
}

async fn assert_runs_in_silence(mut job: Job) {
    assert_eq!(job.remaining_output().await, "done\n");
    assert_eq!((job.exited().await.code(), job.stderr_line().await), (Some(0), String::new()));
}

#[tokio::test]
async fn the_run_of_an_earlier_period_is_a_warning() {
    let shell = Shell::open().await;
    let run = shell.client.once_with("a", OnceOptions::due(UNIX_EPOCH + Duration::from_secs(60))).await.unwrap();
    let mut job = start_waiter(&shell, &["--due", "120"]);
    job.stderr_line_with("a job waits: an earlier run is still in progress").await;
    run.unwrap().finish().await.unwrap();
    assert_runs_in_silence(job).await;
}

#[tokio::test]
async fn waiting_for_a_whole_period_is_a_warning() {
    let shell = Shell::open().await;
    let lock = shell.client.lock("a", TTL).await.unwrap();
    let mut job = start_waiter(&shell, &["--every", "1s"]);
    job.stderr_line_with("a job has waited for a whole period").await;
    lock.unlock().await.unwrap();
    assert_runs_in_silence(job).await;
}

#[tokio::test]
async fn an_outage_of_a_ttl_is_one_line_and_the_wait_continues() {
    let (shell, proxy) = Shell::with_own_server().await.behind_proxy();
    let lock = shell.client.lock("a", TTL).await.unwrap();
    let mut job = start_waiter(&shell, &["--due", "60", "--ttl", "8"]);
    until_it_waits(&shell.server).await;
    proxy.reset_and_refuse_connections();
    // The line follows the TTL, and a read that times out.
    assert!(timeout(Duration::from_secs(8), job.stderr_line()).await.is_err(), "a short outage is silent");
    assert!(job.stderr_line_with("a job waits for etcd").await.contains("Connection refused"));
    lock.unlock().await.unwrap();
    proxy.end_fault();
    assert_runs_in_silence(job).await;
}

#[tokio::test]
async fn a_refused_password_or_permission_ends_the_wait() {
    for changes_password in [true, false] {
        let auth = Auth::simple(TTL);
        let server = Server::start(ServerOptions::new().auth(auth.clone())).await;
        let (proxy, user) = (Proxy::start(server.address()), auth.user.as_str());
        let shell = Shell::open().await.with_env("ETCDCTL_ENDPOINTS", proxy.endpoint());
        let shell = shell.with_env("ETCDCTL_USER", format!("{user}:{}", auth.password));
        let _lock = client_of_user(&server).await.lock("a", TTL).await.unwrap();
        let mut job = start_waiter(&shell, &["--prefix", "/go-core", "--due", "60", "--ttl", "3"]);
        until_it_waits(&server).await;
        let mut root = server.client().await;
        match changes_password {
            true => drop(root.user_change_password(user, "another").await.unwrap()),
            false => drop(root.user_revoke_role(user, user).await.unwrap()),
        }
        proxy.drop_connections();
        assert_eq!(job.exited().await.code(), Some(EX_NOPERM));
    }
}

#[tokio::test]
async fn a_job_whose_lock_is_taken_at_the_last_moment_does_not_say_that_it_was_not_started() {
    let (shell, proxy) = Shell::with_own_server().await.behind_proxy();
    proxy.delay(Duration::from_millis(100));
    let mut job = start_waiter(&shell, &["--due", "60"]);
    // It has found the lock free, and still needs several round trips to enter the queue.
    let has_lease = async || (shell.server.metrics().await.requests_of("LeaseGrant") > 0).then_some(());
    eventually(WAIT_TIMEOUT, "it starts its session", has_lease).await;
    let lock = shell.client.lock("a", TTL).await.unwrap();
    let message = timeout(Duration::from_secs(6), job.stderr_line()).await;
    assert_eq!(message.unwrap_or_default(), "");
    lock.unlock().await.unwrap();
    assert_runs_in_silence(job).await;
}
