//! Requests, pauses and resets reach all hosts of a job, and the list shows what they have done.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use etcd_client::Permission;
use gocore_etcd_core::JobState::{Failed, Running, Succeeded};
use gocore_etcd_core::{ErrorKind, OnceOptions};
use gocore_etcd_tests::fixtures::client_of_user;
use gocore_etcd_tests::{Log, Server, eventually};
use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::fixtures::{WAIT_TIMEOUT, client_of};
use crate::job_host::{Host, LONG, SHORT, every, until_hosts, until_states, until_status};

const RECORD: &str = "/go-core/.gocore/jobs/job";
const SCHEDULE: &str = "/go-core/.gocore/schedules/job";

#[tokio::test]
async fn a_request_is_one_more_attempt_of_the_latest_due_time_and_those_that_wait_become_one() {
    let server = Server::plain().await;
    let (client, operator) = (client_of(&server).await, client_of(&server).await);
    assert_eq!(operator.request_run("job").await.expect_err("no host").kind(), ErrorKind::NotFound);
    let mut host = Host::start(&client, every(LONG));
    until_hosts(&operator, 1).await;
    let (run, ()) = tokio::join!(operator.run_job("job"), async { host.next().await.fail("no disk") });
    let run = run.expect("run_job");
    assert_eq!((run.due, run.attempt, run.state, run.reason.as_str()), (UNIX_EPOCH + LONG, 1, Failed, "no disk"));

    operator.request_run("job").await.expect("request");
    let work = host.next().await;
    for _ in 0..3 {
        operator.request_run("job").await.expect("request");
    }
    assert!(until_states(&operator, &[Running, Failed]).await.is_requested);
    drop(work);
    assert_eq!(host.next().await.run.attempt(), 3);
    assert!(host.is_quiet().await);
    let status = until_states(&operator, &[Succeeded, Succeeded, Failed]).await;
    assert_eq!((status.is_requested, status.problem.as_str()), (false, ""));
}

#[tokio::test]
async fn a_paused_job_starts_only_on_request_and_makes_up_for_nothing() {
    let server = Server::plain().await;
    let (client, operator) = (client_of(&server).await, client_of(&server).await);
    assert_eq!(operator.pause_job("job").await.expect_err("no schedule").kind(), ErrorKind::NotFound);
    let mut host = Host::start(&client, every(SHORT));
    let work = host.next().await;
    operator.pause_job("job").await.expect("pause");
    assert!(work.run.is_held());
    drop(work);
    assert!(host.is_quiet().await);
    until_hosts(&operator, 1).await;
    operator.request_run("job").await.expect("request");
    host.next().await;
    until_states(&operator, &[Succeeded, Succeeded]).await;

    assert!(operator.reset_job("job").await.expect("reset"));
    let status = until_hosts(&operator, 1).await;
    assert!(status.is_paused && status.next_due.is_none() && status.runs.is_empty(), "{status:?}");
    assert!(host.is_quiet().await);
    let resumed = SystemTime::now();
    operator.resume_job("job").await.expect("resume");
    assert!(host.next().await.run.due() > resumed);
}

#[tokio::test]
async fn a_job_is_listed_from_its_start_until_it_is_reset_without_a_host() {
    let server = Server::plain().await;
    let (client, operator) = (client_of(&server).await, client_of(&server).await);
    let series = || client.metrics().lines().filter(|line| line.starts_with("gocore_etcd_job_")).count();
    let (mut first, second) = (Host::start(&client, every(LONG)), Host::start(&operator, every(LONG)));
    let status = until_hosts(&operator, 2).await;
    assert_eq!((status.name.as_str(), status.schedule.as_str()), ("job", "every 1500000000s"));
    assert_eq!((status.next_due, status.runs.len(), status.problem.as_str()), (Some(UNIX_EPOCH + 2 * LONG), 0, ""));
    assert_eq!(operator.jobs().await.expect("jobs"), []);
    second.task.abort();
    until_hosts(&operator, 1).await;
    operator.request_run("job").await.expect("request");
    first.next().await;
    eventually(WAIT_TIMEOUT, "both series", async || (series() == 2).then_some(())).await;

    first.task.abort();
    assert_eq!((until_hosts(&operator, 0).await.problem.as_str(), series()), ("no host schedules it", 0));
    operator.pause_job("job").await.expect("pause");
    assert!(operator.reset_job("job").await.expect("reset"));
    assert!(until_status(&operator, |job| job.schedule.is_empty()).await.is_paused);
    operator.resume_job("job").await.expect("resume");
    assert_eq!(operator.job_status().await.expect("job_status"), []);
    assert!(!operator.reset_job("other").await.expect("reset"));
}

#[tokio::test]
async fn a_first_due_time_that_passes_without_a_host_is_made_up_for() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let schedule = json!({"schedule": {"every_ms": LONG.as_secs() * 1000}, "since_ms": 1});
    client.kv().put(SCHEDULE, schedule.to_string()).await.expect("put");
    assert_eq!(Host::start(&client, every(LONG)).next().await.run.due(), UNIX_EPOCH + LONG);
}

#[tokio::test]
async fn a_record_of_version_0_18_opens_whole_and_its_run_during_a_pause_is_a_problem() {
    let server = Server::plain().await;
    let (client, log) = (client_of(&server).await, Log::capture("gocore_etcd_core::lock::job=warn"));
    // Version 0.18.0 writes these fields.
    let record = |started: u64| {
        let end = json!({"duration_ms": 1500, "failure": "disk"});
        json!({"due_ms": 7000, "token": 7, "attempt": 2, "host": "old", "pid": 9, "started_ms": started, "end": end})
    };
    client.kv().put(RECORD, record(8000).to_string()).await.expect("put");
    let job = client.jobs().await.expect("jobs").remove(0);
    let at = |seconds| UNIX_EPOCH + Duration::from_secs(seconds);
    assert_eq!((job.due, job.started, job.duration), (at(7), at(8), Some(Duration::from_millis(1500))));
    assert_eq!((job.token, job.attempt, job.host.as_str(), job.pid, job.reason.as_str()), (7, 2, "old", 9, "disk"));
    assert_eq!(until_status(&client, |_| true).await.runs, [job]);
    for refused in [client.pause_job("job").await, client.request_run("job").await] {
        let error = refused.expect_err("there are only such hosts");
        assert!(error.kind() == ErrorKind::NotFound && error.to_string().contains("0.18"), "{error}");
    }

    let run = client.once_with("job", OnceOptions::due(at(9))).await.expect("once").expect("a run");
    run.finish().await.expect("finish");
    let stored = client.kv().get(RECORD).await.expect("get").expect("a record").value;
    assert_eq!(serde_json::from_slice::<Value>(&stored).expect("JSON")["earlier"], json!([record(8000)]));

    let _host = Host::start(&client, every(LONG));
    until_hosts(&client, 1).await;
    client.pause_job("job").await.expect("pause");
    assert_eq!(log.lines(&["WARN", "ignore a pause"]).len(), 1);
    client.kv().put(RECORD, record(2 * LONG.as_secs() * 1000).to_string()).await.expect("put");
    assert!(until_status(&client, |_| true).await.problem.contains("during its pause"));
}

#[tokio::test]
async fn a_schedule_that_cannot_be_read_is_a_problem_until_the_job_is_reset() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    client.kv().put(SCHEDULE, "[").await.expect("put");
    client.kv().put("/go-core/.gocore/job-hosts/1", "[").await.expect("put");
    let mut host = Host::start(&client, every(SHORT));
    let error = client.pause_job("job").await.expect_err("no JSON");
    assert_eq!((error.kind(), error.key()), (ErrorKind::Malformed, Some(SCHEDULE)));
    assert!(until_status(&client, |_| true).await.problem.contains("jobs --reset job"));
    assert!(client.reset_job("job").await.expect("reset"));
    host.next().await;
}

#[tokio::test]
async fn the_list_has_the_schedule_of_the_hosts_after_an_old_one_has_stored_another() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let _host = Host::start(&client, every(LONG));
    let own = until_hosts(&client, 1).await.schedule;
    let of_old_host = json!({"schedule": {"every_ms": 1000}, "since_ms": LONG.as_secs() * 1000 + 1});
    client.kv().put(SCHEDULE, of_old_host.to_string()).await.expect("put");
    let status = until_hosts(&client, 1).await;
    assert_eq!((status.schedule, status.problem.as_str()), (own, ""));
}

#[tokio::test]
async fn the_wait_for_a_requested_run_warns_if_its_last_host_is_gone() {
    let server = Server::plain().await;
    let (log, client) = (Log::capture("gocore_etcd_core::lock::job=warn"), client_of(&server).await);
    let host = json!({"host": "a", "pid": 1, "jobs": ["job"]});
    client.kv().put("/go-core/.gocore/job-hosts/1", host.to_string()).await.expect("put");
    let lose_host = async {
        until_status(&client, |status| status.is_requested).await;
        client.kv().delete("/go-core/.gocore/job-hosts/1").await.expect("delete");
        let has_warned = async || log.text().contains("no host schedules its job any more").then_some(());
        eventually(WAIT_TIMEOUT, "the warning", has_warned).await;
    };
    tokio::select! {
        run = client.run_job("job") => panic!("{run:?}"),
        () = lose_host => {}
    }
}

#[tokio::test]
async fn the_role_of_an_operator_is_enough_to_see_and_steer() {
    let server = Server::with_restricted_user().await;
    let root = server.client().await;
    let schedule = json!({"schedule": {"every_ms": 1000}, "since_ms": 1});
    let record = json!({"due_ms": 0, "token": 1, "attempt": 1, "host": "a", "pid": 1, "started_ms": 0});
    let host = json!({"host": "a", "pid": 1, "jobs": ["job"]});
    for (key, value) in [(SCHEDULE, schedule), (RECORD, record), ("/go-core/.gocore/job-hosts/1", host)] {
        root.kv_client().put(key, value.to_string(), None).await.expect("put");
    }
    server.grant_permission(Permission::read("/go-core/locks/").with_prefix()).await;
    server.grant_permission(Permission::read_write("/go-core/.gocore/").with_prefix()).await;
    let operator = client_of_user(&server).await;
    operator.pause_job("job").await.expect("pause");
    operator.request_run("job").await.expect("request");
    assert!(until_hosts(&operator, 1).await.is_requested);
    operator.resume_job("job").await.expect("resume");
    assert!(operator.reset_job("job").await.expect("reset"));
}

#[tokio::test]
async fn hosts_store_their_keys_again_after_a_restore_and_take_requests() {
    let mut server = Server::plain().await;
    let backup = server.back_up();
    server.restart().await;
    let client = client_of(&server).await;
    let mut host = Host::start(&client, every(LONG));
    until_hosts(&client, 1).await;
    client.pause_job("job").await.expect("pause");
    server.restore(backup);
    server.restart().await;
    let operator = client_of(&server).await;
    assert!(!until_hosts(&operator, 1).await.is_paused);
    operator.request_run("job").await.expect("request");
    host.next().await;
}

#[tokio::test]
#[ignore = "takes long; `cargo xtask test --all` runs it"]
async fn a_thousand_jobs_that_are_due_at_once_run_once_each_under_overload() {
    const JOBS: usize = 1000;
    let server = Server::plain().await;
    let clients = [client_of(&server).await, client_of(&server).await];
    let starts: Arc<Vec<_>> = Arc::new((0..JOBS).map(|_| AtomicUsize::new(0)).collect());
    // One period from 1970 ends in a moment.
    let schedule = every(UNIX_EPOCH.elapsed().expect("after 1970") + Duration::from_secs(5)).attempts(2);
    let mut hosts = JoinSet::new();
    for (client, job) in clients.iter().flat_map(|client| (0..JOBS).map(move |job| (client, job))) {
        let (client, schedule, starts) = (client.clone(), schedule.clone(), starts.clone());
        let work = move |_| {
            starts[job].fetch_add(1, Ordering::Relaxed);
            std::future::ready(Ok(()))
        };
        hosts.spawn(async move { client.run_on_schedule(&job.to_string(), schedule, work).await });
    }
    let all_have_started = async {
        while starts.iter().any(|count| count.load(Ordering::Relaxed) == 0) {
            sleep(SHORT).await;
        }
    };
    timeout(20 * WAIT_TIMEOUT, all_have_started).await.expect("all start");
    for client in &clients {
        assert!(client.stop_jobs(4 * WAIT_TIMEOUT).await);
    }
    assert!(hosts.join_all().await.iter().all(Result::is_ok));
    assert!(starts.iter().all(|count| count.load(Ordering::Relaxed) == 1));
    let jobs = clients[0].job_status().await.expect("job_status");
    assert!(jobs.len() == JOBS && jobs.iter().all(|job| job.runs.len() == 1 && job.runs[0].state == Succeeded));
}
