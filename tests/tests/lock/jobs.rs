//! Jobs start once in a period, and their runs never overlap.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use gocore_etcd_core::{Client, ErrorKind, JobState, OnceOptions, Range, Run};
use gocore_etcd_tests::{Log, Proxy, Server, eventually};
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::fixtures::{WAIT_TIMEOUT, client, client_of, client_with_short_timeout};
use crate::lock_or_election::Kind;

/// The key that records the last run of the job named "job".
const RECORD: &str = "/go-core/.gocore/jobs/job";

fn due(seconds: u64) -> OnceOptions {
    OnceOptions::due(UNIX_EPOCH + Duration::from_secs(seconds))
}

async fn once(client: &Client, options: OnceOptions) -> Option<Run> {
    client.once_with("job", options).await.expect("once")
}

async fn state(client: &Client) -> JobState {
    client.jobs().await.expect("jobs")[0].state
}

#[tokio::test]
async fn of_many_hosts_exactly_one_starts_each_period() {
    let server = Server::plain().await;
    let mut clients = Vec::new();
    for _ in 0..4 {
        clients.push(client_of(&server).await);
    }
    for period in 1..=15 {
        let mut hosts = JoinSet::new();
        for client in &clients {
            let client = client.clone();
            hosts.spawn(async move {
                let Some(run) = once(&client, due(period)).await else { return 0 };
                run.finish().await.expect("finish");
                1
            });
        }
        assert_eq!(hosts.join_all().await.iter().sum::<u32>(), 1, "period {period}");
        assert!(once(&clients[0], due(period - 1).retry(true)).await.is_none(), "a host whose clock is behind");
    }
}

#[tokio::test]
async fn a_period_is_due_at_its_start_and_its_run_is_listed() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    // The period is so long that it does not end during the test.
    let every = Duration::from_secs(1_500_000_000);
    let run = client.once("a/job", every).await.expect("once").expect("the first");
    assert_eq!((run.due(), run.attempt(), run.key()), (UNIX_EPOCH + every, 1, "/go-core/locks/a/job"));
    assert_eq!(state(&client).await, JobState::Running);
    run.fail(&"é".repeat(300)).await.expect("fail");
    run.finish().await.expect("the first result counts");
    assert!(client.once("a/job", every).await.expect("once").is_none());
    let job = client.jobs().await.expect("jobs").remove(0);
    assert_eq!((job.name.as_str(), job.due, job.state, job.token), ("a/job", run.due(), JobState::Failed, run.token()));
    assert!(job.reason == "é".repeat(200) && job.duration.is_some() && job.pid == std::process::id(), "{job:?}");
    let too_late = OnceOptions::due(SystemTime::now() + Duration::from_secs(2 * 86_400));
    for (options, argument) in
        [(OnceOptions::every(Duration::ZERO), "every: "), (due(1 << 40), "due: "), (too_late, "due: ")]
    {
        let error = client.once_with("job", options).await.expect_err(argument);
        assert!(error.kind() == ErrorKind::InvalidArgument && error.to_string().contains(argument), "{error}");
    }
}

#[tokio::test]
async fn while_its_lock_is_held_a_period_stays_unclaimed_with_a_warning() {
    let server = Server::plain().await;
    let log = Log::capture("gocore_etcd_core::lock::job=warn");
    let (first, second) = (client_of(&server).await, client_of(&server).await);
    let run = once(&first, due(1)).await.expect("the first");
    assert!(once(&second, due(1).retry(true)).await.is_none());
    assert_eq!(log.lines(&["WARN", "not started"]).len(), 0, "another host runs this period");
    assert!(once(&second, due(2)).await.is_none());
    assert_eq!(log.lines(&["WARN", "an earlier run"]).len(), 1);
    run.finish().await.expect("finish");
    let lock = first.lock("job", Duration::ZERO).await.expect("lock");
    assert!(once(&second, due(2)).await.is_none());
    assert_eq!(log.lines(&["WARN", "holds its lock"]).len(), 1);
    lock.unlock().await.expect("unlock");
    assert!(once(&second, due(2)).await.is_some());
}

#[tokio::test]
async fn only_a_retry_repeats_a_failed_or_interrupted_run() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    once(&client, due(1)).await.expect("the first").fail("no disk").await.expect("fail");
    assert!(once(&client, due(1)).await.is_none());
    let lost = once(&client, due(1).retry(true)).await.expect("after a failure");
    client.kv().delete(Range::prefix("/go-core/locks/")).await.expect("delete");
    assert_eq!(lost.finish().await.expect_err("its lock is gone").kind(), ErrorKind::Lost);
    assert_eq!(state(&client).await, JobState::Interrupted);
    assert!(once(&client, due(1)).await.is_none());
    let third = once(&client, due(1).retry(true)).await.expect("after an interruption");
    assert_eq!(third.attempt(), 3);
    third.finish().await.expect("finish");
    assert_eq!(state(&client).await, JobState::Succeeded);
    assert!(once(&client, due(1).retry(true)).await.is_none());
}

#[tokio::test]
async fn a_record_far_in_the_future_or_malformed_is_an_error_with_the_command_that_resets_it() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let once_after_run_due_in = async |seconds| {
        let run = once(&client, OnceOptions::due(SystemTime::now() + Duration::from_secs(seconds))).await;
        run.expect("a later period").finish().await.expect("finish");
        client.once("job", Duration::from_secs(1)).await
    };
    assert!(once_after_run_due_in(100).await.expect("clocks may differ a little").is_none());
    let error = once_after_run_due_in(3600).await.expect_err("a wrong clock").to_string();
    let host = client.jobs().await.expect("jobs").remove(0).host;
    assert!(error.contains(&format!("host {host}")) && error.contains("`gocore-etcd jobs --reset job`"), "{error}");
    client.kv().put(RECORD, "[").await.expect("put");
    let error = client.once_with("job", due(1)).await.expect_err("no JSON");
    assert_eq!((error.kind(), error.key()), (ErrorKind::Malformed, Some(RECORD)));
    assert_eq!(client.jobs().await.expect("jobs"), []);
    client.kv().delete(RECORD).await.expect("delete");
    assert!(once(&client, due(1)).await.is_some());
}

#[tokio::test]
async fn a_claim_and_a_result_whose_responses_are_lost_are_recognized() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (ours, other, etcd) = (client([proxy.endpoint()]).await, client_of(&server).await, server.client().await);
    let drop_response_in_state = async |wanted| {
        let is_applied =
            async || other.jobs().await.expect("jobs").first().is_some_and(|job| job.state == wanted).then_some(());
        eventually(WAIT_TIMEOUT, "the write is applied", is_applied).await;
        proxy.drop_connections();
        proxy.end_fault();
    };
    ours.lock("warm", Duration::ZERO).await.expect("lock").unlock().await.expect("unlock");
    // The delay leaves time to drop the connection before the response arrives.
    proxy.delay(Duration::from_millis(400));
    let (run, ()) = tokio::join!(once(&ours, due(1)), drop_response_in_state(JobState::Running));
    let run = run.expect("it finds its own claim");
    proxy.hold_responses();
    let (finished, ()) = tokio::join!(timeout(WAIT_TIMEOUT, run.finish()), drop_response_in_state(JobState::Succeeded));
    finished.expect("in time").expect("it finds its own result");
    assert_eq!((run.attempt(), Kind::Lock.contenders(&etcd, "job").await.len()), (1, 0));
}

#[tokio::test]
async fn a_result_is_recorded_in_the_background_while_the_lock_is_held() {
    let server = Server::plain().await;
    let log = Log::capture("gocore_etcd_core::lock::job=warn");
    let proxy = Proxy::start(server.address());
    let (other, etcd) = (client_of(&server).await, server.client().await);
    let ours = client_with_short_timeout(&proxy, Duration::from_secs(4)).await;
    let run = once(&ours, due(1)).await.expect("the first");
    proxy.reset_and_refuse_connections();
    timeout(Duration::from_millis(50), run.fail("the first result")).await.expect_err("no answer");
    let error = run.finish().await.expect_err("no answer");
    assert!(error.is_retryable() && error.to_string().contains("in the background") && run.is_held(), "{error}");
    drop(run);
    proxy.end_fault();
    Kind::Lock.until_contenders(&etcd, "job", 0).await;
    assert_eq!(other.jobs().await.expect("jobs")[0].reason, "the first result");
    assert_eq!(log.lines(&["WARN"]), [""; 0]);
}

#[tokio::test]
async fn closing_records_a_pending_result_before_it_releases_the_lock() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (ours, other) = (client([proxy.endpoint()]).await, client_of(&server).await);
    let run = once(&ours, due(1)).await.expect("the first");
    proxy.reset_and_refuse_connections();
    timeout(Duration::from_millis(50), run.finish()).await.expect_err("no answer");
    let (closed, ()) = tokio::join!(ours.close_within(WAIT_TIMEOUT), async {
        run.lost().await;
        proxy.end_fault();
    });
    closed.expect("close");
    assert_eq!(state(&other).await, JobState::Succeeded);
    assert!(other.try_lock("job", Duration::ZERO).await.expect("try_lock").is_some());
}

#[tokio::test]
async fn a_result_that_is_not_recorded_before_the_lock_is_lost_is_a_warning() {
    let server = Server::plain().await;
    let log = Log::capture("gocore_etcd_core::lock::job=warn");
    let proxy = Proxy::start(server.address());
    let ours = client([proxy.endpoint()]).await;
    let run = once(&ours, due(1).ttl(Duration::from_secs(3))).await.expect("the first");
    proxy.reset_and_refuse_connections();
    assert_eq!(run.finish().await.expect_err("no answer").kind(), ErrorKind::Lost);
    log.until(WAIT_TIMEOUT, &["WARN", "result may not be recorded"]).await;
}

#[tokio::test]
async fn a_run_that_is_dropped_or_closed_without_a_result_is_a_warning() {
    let server = Server::plain().await;
    let log = Log::capture("gocore_etcd_core::lock::job=warn");
    let client = client_of(&server).await;
    once(&client, due(1)).await.expect("the first").finish().await.expect("finish");
    assert_eq!(log.lines(&["WARN"]), [""; 0]);
    assert!(once(&client, due(2)).await.is_some());
    assert_eq!(log.lines(&["WARN", "without a result"]).len(), 1);
    let kept = once(&client, due(3)).await.expect("the third");
    client.close().await.expect("close");
    assert_eq!(log.lines(&["WARN", "without a result"]).len(), 2);
    drop(kept);
    assert_eq!(log.lines(&["WARN", "without a result"]).len(), 2);
}

#[tokio::test]
async fn the_host_in_a_record_cannot_forge_a_line_of_the_log() {
    let server = Server::plain().await;
    let (client, log) = (client_of(&server).await, Log::capture("gocore_etcd_core::lock=info"));
    let record = r#"{"due_ms":1000,"token":1,"attempt":1,"host":"a\u001b[31m\nforged","pid":1,"started_ms":1000}"#;
    client.kv().put(RECORD, record).await.expect("put");
    assert!(once(&client, due(1)).await.is_none());
    assert_eq!((log.text().lines().count(), log.lines(&[r"a\u{1b}[31m\nforged"]).len()), (1, 1), "{}", log.text());
}
