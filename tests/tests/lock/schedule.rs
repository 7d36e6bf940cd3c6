//! `run_on_schedule` runs each due time on one host, and no failure ends it.

use std::error::Error;
use std::future::pending;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use etcd_client::Permission;
use gocore_etcd_core::{Client, ErrorKind, Job, JobSchedule, JobState, OnceOptions, Range, Result};
use gocore_etcd_tests::fixtures::client_of_user;
use gocore_etcd_tests::{Log, Server, eventually};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use crate::fixtures::{WAIT_TIMEOUT, client_of};
use crate::job_host::{LONG, QUIET_TIME, SHORT, every};

/// The due time and the attempt of a run that has started.
type Start = (SystemTime, u32);

#[derive(Clone, Copy)]
enum Work {
    Succeeds,
    Fails,
    Panics,
    NeverEnds,
}

/// Runs the job "job" in a task.
fn host(client: &Client, schedule: JobSchedule, work: Work, starts: &UnboundedSender<Start>) -> JoinHandle<Result<()>> {
    let (client, starts) = (client.clone(), starts.clone());
    tokio::spawn(async move {
        let running = client.run_on_schedule("job", schedule, |run| {
            starts.send((run.due(), run.attempt())).expect("the test listens");
            async move {
                match work {
                    Work::Succeeds => Ok(()),
                    Work::Fails => Err(Box::<dyn Error + Send + Sync>::from("no disk")),
                    Work::Panics => std::panic::resume_unwind(Box::new("a bug")),
                    Work::NeverEnds => pending().await,
                }
            }
        });
        running.await
    })
}

async fn next(starts: &mut UnboundedReceiver<Start>) -> Start {
    timeout(WAIT_TIMEOUT, starts.recv()).await.expect("a run starts").expect("a sender")
}

/// Records a run for this due time. After one for 0, each schedule with `every` has missed its latest due time.
async fn record_run(client: &Client, due: Duration) {
    let run = client.once_with("job", OnceOptions::due(UNIX_EPOCH + due)).await.expect("once").expect("a run");
    run.finish().await.expect("finish");
}

async fn until_state(client: &Client, state: JobState) -> Job {
    let find = async || client.jobs().await.expect("jobs").pop().filter(|job| job.state == state);
    eventually(WAIT_TIMEOUT, state.as_str(), find).await
}

fn last_success(client: &Client) -> Option<u64> {
    let series = r#"gocore_etcd_job_last_success_timestamp_seconds{key="/go-core/.gocore/jobs/job"} "#;
    client.metrics().lines().find_map(|line| line.strip_prefix(series)?.parse().ok())
}

#[tokio::test]
async fn by_default_each_due_time_starts_once_whatever_its_work_does() {
    let server = Server::plain().await;
    for work in [Work::Succeeds, Work::Fails, Work::Panics] {
        let (sender, mut starts) = unbounded_channel();
        let clients = [client_of(&server).await, client_of(&server).await, client_of(&server).await];
        let hosts = clients.each_ref().map(|client| host(client, every(SHORT), work, &sender));
        let mut last_due = UNIX_EPOCH;
        for _ in 0..4 {
            let (due, attempt) = next(&mut starts).await;
            assert!(last_due < due && due <= SystemTime::now() && attempt == 1, "{due:?} after {last_due:?}");
            last_due = due;
        }
        for (client, host) in clients.iter().zip(hosts) {
            client.close().await.expect("close");
            host.await.expect("no panic").expect("closing is no error");
        }
    }
}

#[tokio::test]
async fn only_a_missed_due_time_runs_at_the_start() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let (sender, mut starts) = unbounded_channel();
    // No run at all, and one at a time of another schedule.
    for last in [None, Some(Duration::from_secs(1))] {
        if let Some(last) = last {
            record_run(&client, last).await;
        }
        let host = host(&client, every(LONG), Work::Succeeds, &sender);
        assert!(timeout(QUIET_TIME, starts.recv()).await.is_err(), "after {last:?}");
        host.abort();
    }
    record_run(&client, LONG / 3).await;
    let _host = host(&client, every(LONG / 3), Work::Succeeds, &sender);
    assert_eq!(next(&mut starts).await, (UNIX_EPOCH + LONG, 1));
}

#[tokio::test]
async fn a_failure_is_logged_and_recorded_and_the_metric_has_the_last_success() {
    let server = Server::plain().await;
    let log = Log::capture("gocore_etcd_core::lock::job=warn");
    let client = client_of(&server).await;
    let (sender, _starts) = unbounded_channel();
    let failed = client.once_with("job", OnceOptions::due(UNIX_EPOCH)).await.expect("once").expect("a run");
    failed.fail("long ago").await.expect("fail");
    assert_eq!(last_success(&client), None, "without a schedule");

    let failing = host(&client, every(LONG), Work::Fails, &sender);
    let has_failed = async || client.jobs().await.expect("jobs").pop().filter(|job| job.reason == "no disk");
    assert_eq!(eventually(WAIT_TIMEOUT, "the failure is recorded", has_failed).await.state, JobState::Failed);
    assert_eq!((log.lines(&["ERROR", "no disk"]).len(), last_success(&client)), (1, Some(0)));
    failing.abort();

    let began = UNIX_EPOCH.elapsed().expect("after 1970").as_secs();
    let _host = host(&client, every(SHORT), Work::Succeeds, &sender);
    let time = eventually(WAIT_TIMEOUT, "a success", async || last_success(&client).filter(|time| *time > 0)).await;
    assert!((began..=UNIX_EPOCH.elapsed().expect("after 1970").as_secs()).contains(&time));
}

#[tokio::test]
async fn the_reason_of_a_failure_has_its_causes() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let work = |_| async { Err(anyhow::anyhow!("no disk").context("no report").into()) };
    let failing = client.run_on_schedule("job", every(SHORT), work);
    tokio::select! {
        ended = failing => panic!("{ended:?}"),
        job = until_state(&client, JobState::Failed) => assert_eq!(job.reason, "no report: no disk"),
    }
}

#[tokio::test]
async fn a_new_host_takes_over_an_interrupted_run_while_attempts_are_left() {
    let server = Server::plain().await;
    let (first, second, third) = (client_of(&server).await, client_of(&server).await, client_of(&server).await);
    let (sender, mut starts) = unbounded_channel();
    record_run(&first, Duration::ZERO).await;
    let _first = host(&first, every(LONG).attempts(2), Work::NeverEnds, &sender);
    assert_eq!(next(&mut starts).await, (UNIX_EPOCH + LONG, 1));
    let _second = host(&second, every(LONG).attempts(2), Work::NeverEnds, &sender);
    assert!(timeout(QUIET_TIME, starts.recv()).await.is_err(), "runs do not overlap");
    first.close().await.expect("close");
    assert_eq!(next(&mut starts).await, (UNIX_EPOCH + LONG, 2));

    let _third = host(&third, every(LONG).attempts(2), Work::NeverEnds, &sender);
    third.kv().delete(Range::prefix("/go-core/locks/")).await.expect("delete");
    assert_eq!(until_state(&third, JobState::Interrupted).await.attempt, 2);
    // The work that has lost its lock is dropped, and its host sees that it has no result.
    eventually(WAIT_TIMEOUT, "the loss is seen", async || second.status().locks.is_empty().then_some(())).await;
    assert!(timeout(QUIET_TIME, starts.recv()).await.is_err(), "no attempt is left");
}

#[tokio::test]
async fn a_refusal_ends_the_call_only_at_its_start() {
    let server = Server::with_restricted_user().await;
    let log = Log::capture("gocore_etcd_core::lock::job=warn");
    let client = client_of_user(&server).await;
    let (sender, mut starts) = unbounded_channel();
    server.grant_permission(Permission::read_write("/go-core/.gocore/").with_prefix()).await;
    let ended = timeout(WAIT_TIMEOUT, host(&client, every(LONG), Work::Succeeds, &sender)).await.expect("in time");
    assert_eq!(ended.expect("no panic").expect_err("it may not read the lock").kind(), ErrorKind::PermissionDenied);

    server.grant_permission(Permission::read("/go-core/locks/").with_prefix()).await;
    let _host = host(&client, every(SHORT), Work::Succeeds, &sender);
    eventually(WAIT_TIMEOUT, "a warning", async || log.lines(&["cannot start", "permission denied"]).pop()).await;
    server.grant_permission(Permission::read_write("/go-core/locks/").with_prefix()).await;
    next(&mut starts).await;
}

#[tokio::test]
async fn a_malformed_record_is_logged_and_the_job_goes_on_after_a_reset() {
    let server = Server::plain().await;
    let log = Log::capture("gocore_etcd_core::lock::job=warn");
    let client = client_of(&server).await;
    let (sender, mut starts) = unbounded_channel();
    client.kv().put("/go-core/.gocore/jobs/job", "[").await.expect("put");
    let _host = host(&client, every(SHORT), Work::Succeeds, &sender);
    eventually(WAIT_TIMEOUT, "a warning", async || log.lines(&["WARN", "jobs --reset job"]).pop()).await;
    client.kv().delete("/go-core/.gocore/jobs/job").await.expect("delete");
    next(&mut starts).await;
}
