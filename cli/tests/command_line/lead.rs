//! `gocore-etcd lead` while etcd refuses its user.

use std::time::Duration;

use gocore_etcd_core::etcd_client::GetOptions;
use gocore_etcd_tests::fixtures::WAIT_TIMEOUT;
use gocore_etcd_tests::{Auth, Server, ServerOptions, eventually};

use crate::shell::{Job, Shell};

const LEAD: [&str; 4] = ["lead", "boss", "--id", "me"];
const COMMAND: [&str; 4] = ["--", "sh", "-c", "echo started; exec sleep 1000"];

async fn server_with_user() -> Server {
    Server::start(ServerOptions::new().auth(Auth::simple(Duration::from_secs(300)))).await
}

#[tokio::test]
async fn a_refusal_at_the_start_exits_with_77() {
    let server = Server::with_restricted_user().await;
    let denied = Shell::of_user(&server).await.run(&[LEAD, COMMAND].concat()).await;
    assert_eq!((denied.code, denied.out.as_str(), denied.err.lines().count()), (77, "", 1), "{denied:?}");
}

#[tokio::test]
async fn a_leader_leads_again_after_its_password_was_wrong_for_a_while() {
    let server = server_with_user().await;
    let (auth, mut root) = (server.auth().unwrap(), server.client().await);
    let mut job = Shell::of_user(&server).await.start(&[&LEAD[..], &["--ttl", "3"], &COMMAND].concat());
    assert_eq!(job.line().await, "started");
    root.user_change_password(auth.user.as_str(), "another").await.unwrap();
    let keys = root.get("/go-core/elections/", Some(GetOptions::new().with_prefix())).await.unwrap();
    root.lease_revoke(keys.kvs()[0].lease()).await.unwrap();
    job.stderr_line_with("trying again: election.candidacy: unauthenticated").await;
    root.user_change_password(auth.user.as_str(), auth.password.as_str()).await.unwrap();
    assert_eq!(job.stderr_line().await, "gocore-etcd: me is a candidate for boss again\n");
    assert_eq!(job.line().await, "started");

    drop(server);
    let loss = job.stderr_line_with("was lost").await;
    assert!(!loss.contains("password"), "the password is not blamed for a later outage: {loss}");
}

/// Its first campaign is the one that fails, as at a refusal at the start.
#[tokio::test]
async fn a_standby_leads_after_its_role_was_missing_when_its_turn_came() {
    let server = server_with_user().await;
    let (user, mut root) = (server.auth().unwrap().user.as_str(), server.client().await);
    // The leader is only a key, so it adds no watcher to etcd's metrics.
    let leader = "/go-core/elections/boss/1";
    root.put(leader, "other", None).await.unwrap();
    let mut job = Shell::of_user(&server).await.start(&[&LEAD[..], &["--ttl", "60"], &COMMAND].concat());
    // It watches the key of its lease, and that of the leader.
    let is_waiting = async || (server.metrics().await.watchers() >= 2).then_some(());
    eventually(WAIT_TIMEOUT, "it waits", is_waiting).await;
    root.user_revoke_role(user, user).await.unwrap();
    root.delete(leader, None).await.unwrap();
    job.stderr_line_with("permission denied").await;
    // Further attempts are refused meanwhile, without a message.
    tokio::time::sleep(Duration::from_millis(500)).await;
    root.user_grant_role(user, user).await.unwrap();
    assert_eq!(job.stderr_line().await, "gocore-etcd: me is a candidate for boss again\n");
    assert_eq!(job.line().await, "started");
    Job::signal(job.pid(), libc::SIGTERM);
    assert_eq!(job.exited().await.code(), Some(128 + 15));
}

#[tokio::test]
async fn a_standby_reports_an_outage_that_costs_its_place_and_leads_after_it() {
    let (shell, proxy) = Shell::with_own_server().await.behind_proxy();
    let leader = shell.client.key(["elections", "boss", "1"]);
    shell.client.kv().put(&*leader, "other").await.unwrap();
    let mut job = shell.start(&[&LEAD[..], &["--ttl", "3"], &COMMAND].concat());
    let is_waiting = async || (shell.server.metrics().await.watchers() >= 2).then_some(());
    eventually(WAIT_TIMEOUT, "it waits", is_waiting).await;
    proxy.reset_and_refuse_connections();
    assert!(job.stderr_line_with("trying again: ").await.contains("Connection refused"));
    proxy.end_fault();
    shell.client.kv().delete(&*leader).await.unwrap();
    assert_eq!(job.line().await, "started");
}
