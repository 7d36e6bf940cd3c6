//! What the commands do while etcd is unavailable.

use std::time::Duration;

use gocore_etcd_tests::eventually;
use gocore_etcd_tests::fixtures::WAIT_TIMEOUT;
use serde_json::Value;

use crate::shell::{Job, Shell};

const EXIT_UNAVAILABLE: i32 = 69;

#[tokio::test]
async fn commands_wait_for_an_etcd_that_starts_later() {
    let (shell, proxy) = Shell::open().await.with_env("ETCDCTL_DIAL_TIMEOUT", "300ms").behind_proxy();
    proxy.reset_and_refuse_connections();
    let commands = [
        &["lock", "a"][..],
        &["lock", "b", "--timeout", "0"],
        &["lead", "a", "--id", "me"],
        &["register", "api", "one", "10.0.0.1:80"],
        &["lock", "stopped"],
    ];
    let mut jobs =
        Vec::from(commands.map(|it| shell.start(&[it, &["--wait-for-etcd", "--", "echo", "started"]].concat())));
    for job in &mut jobs {
        let message = job.stderr_line().await;
        assert!(message.contains("waiting for etcd: "), "{message:?}");
    }
    let mut stopped = jobs.pop().unwrap();
    Job::signal(stopped.pid(), libc::SIGTERM);
    assert_eq!(stopped.exited().await.code(), Some(128 + 15));
    let timed_out = shell.run(&["lock", "c", "--wait-for-etcd", "--timeout", "1", "--", "echo", "started"]).await;
    assert_eq!((timed_out.code, timed_out.out.as_str()), (EXIT_UNAVAILABLE, ""), "{timed_out:?}");
    proxy.end_fault();
    for job in &mut jobs {
        assert_eq!(job.line().await, "started");
        assert_eq!(job.exited().await.code(), Some(0));
    }
}

#[tokio::test]
async fn a_lazy_service_starts_at_once_and_is_registered_later() {
    let (shell, proxy) = Shell::open().await.behind_proxy();
    proxy.reset_and_refuse_connections();
    let script = "echo ready; exec sleep 1000";
    let mut job = shell.start(&["register", "api", "one", "10.0.0.1:80", "--lazy", "--", "sh", "-c", script]);
    assert_eq!(job.line().await, "ready");
    proxy.end_fault();
    eventually(WAIT_TIMEOUT, "the instance", async || shell.client.discover("api").await.unwrap().instances.pop())
        .await;
}

#[tokio::test]
async fn a_timeout_that_passes_while_etcd_does_not_answer_exits_as_unavailable() {
    let (shell, proxy) = Shell::open().await.behind_proxy();
    let _held = shell.client.lock("a", Duration::from_secs(30)).await.unwrap();
    let mut job = shell.start(&["lock", "a", "--timeout", "3", "--", "echo", "started"]);
    // `below` is the range of all keys under this path of the client's prefix.
    let queued = async || shell.client.kv().list(shell.client.below(["locks"])).await.unwrap().kvs.get(1).map(drop);
    eventually(WAIT_TIMEOUT, "it waits", queued).await;
    proxy.black_hole();
    assert_eq!(job.exited().await.code(), Some(EXIT_UNAVAILABLE));
}

#[tokio::test]
async fn a_timeout_names_the_failure_of_the_endpoint() {
    let (shell, proxy) = Shell::open().await.behind_proxy();
    let _held = shell.client.lock("a", Duration::from_secs(30)).await.unwrap();
    let mut job = shell.start(&["lock", "a", "--timeout", "5", "--", "echo", "started"]);
    let queued = async || shell.client.kv().list(shell.client.below(["locks"])).await.unwrap().kvs.get(1).map(drop);
    eventually(WAIT_TIMEOUT, "it waits", queued).await;
    proxy.reset_and_refuse_connections();
    // This timeout is shorter than the dial timeout.
    let connecting = shell.run(&["lock", "b", "--wait-for-etcd", "--timeout", "1", "--", "echo", "started"]).await;
    assert!(connecting.code == EXIT_UNAVAILABLE && connecting.err.contains(&proxy.endpoint()), "{connecting:?}");
    let message = loop {
        let line = job.stderr_line().await;
        if line.contains("was not acquired") {
            break line;
        }
    };
    assert!(message.contains(&proxy.endpoint()), "{message:?}");
    assert_eq!(job.exited().await.code(), Some(EXIT_UNAVAILABLE));
}

#[tokio::test]
async fn a_check_that_fails_prints_json_with_every_endpoint() {
    let (shell, first) = Shell::open().await.with_env("ETCDCTL_DIAL_TIMEOUT", "300ms").behind_proxy();
    let (shell, second) = shell.behind_proxy();
    first.reset_and_refuse_connections();
    second.reset_and_refuse_connections();
    let (first, second) = (first.endpoint(), second.endpoint());
    let finished = shell.run(&["--endpoints", &first, "check", "--json", &format!("--endpoints={second}")]).await;
    let report: Value = serde_json::from_str(&finished.out).unwrap();
    assert_eq!((finished.code, report["error"].as_str()), (EXIT_UNAVAILABLE, Some("no endpoint answers")));
    assert_eq!([&report["endpoints"][0]["endpoint"], &report["endpoints"][1]["endpoint"]], [&first, &second]);
    assert!(report["endpoints"][1]["problems"][0].is_string(), "{report}");
}

#[tokio::test]
async fn once_ends_and_names_the_cause_if_the_database_has_become_full() {
    let shell = Shell::with_own_server().await.with_env("ETCDCTL_COMMAND_TIMEOUT", "2s");
    let script = "trap 'exit 0' USR1; echo $$; while :; do sleep 0.05; done";
    let mut job = shell.start(&["once", "a", "--due", "60", "--ttl", "5s", "--", "sh", "-c", script]);
    let command = job.line().await.parse().unwrap();
    shell.server.raise_full_database_alarm().await;
    Job::signal(command, libc::SIGUSR1);
    job.stderr_line_with("database space exceeded").await;
    job.stderr_line_with("may not be recorded").await;
    assert_eq!(job.exited().await.code(), Some(0));
}
