//! A run that must stop: at a deployment, at `close` and at its time limit.

use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use etcd_client::{AlarmAction, AlarmOptions, AlarmType};
use gocore_etcd_core::JobState::{Failed, Interrupted, Running, Succeeded};
use gocore_etcd_core::bridge::{StopSignal, WorkGuard, WorkOwner};
use gocore_etcd_core::lock::job::supervised::{RunOutcome, Scheduler, prepare_schedule};
use gocore_etcd_core::{Client, ErrorKind, JobSchedule, LossReason, OnceOptions, Run};
use gocore_etcd_tests::fixtures::is_pending_for_a_while;
use gocore_etcd_tests::{Log, Proxy, Server, eventually};
use tokio::time::timeout;

use crate::fixtures::{WAIT_TIMEOUT, client, client_of};
use crate::job_host::{Host, LONG, SHORT, every, until_hosts, until_states, until_status};

const WARNINGS: &str = "gocore_etcd_core::lock::job=warn";

/// After this, the schedule `every(LONG)` has missed its latest due time.
async fn record_first_success(client: &Client) {
    let run = client.once_with("job", OnceOptions::due(UNIX_EPOCH)).await.expect("once").expect("a run");
    run.finish().await.expect("finish");
}

/// Claims the next due time as C and Python do, which begin the work later.
async fn claim(client: &Client, schedule: JobSchedule) -> (Scheduler, Arc<Run>) {
    let scheduler = prepare_schedule(client, "job", schedule).expect("a scheduler");
    let run = timeout(WAIT_TIMEOUT, scheduler.next_run(client)).await.expect("in time").expect("no error");
    (scheduler, run.expect("a run"))
}

/// Work like that of a thread, which goes on when it is told to stop.
fn begin_work(run: &Run) -> WorkGuard {
    run.begin_work(StopSignal::OnLost).expect("it may begin")
}

async fn is_locked(client: &Client) -> bool {
    !client.contenders("job").await.expect("contenders").is_empty()
}

#[tokio::test]
async fn a_stop_lets_the_run_finish_and_starts_no_other() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let mut host = Host::start(&client, every(SHORT));
    let work = host.next().await;
    let of_once = client.once("other", LONG).await.expect("once").expect("a run");
    let mut stopping = pin!(client.stop_jobs(WAIT_TIMEOUT));
    assert!(is_pending_for_a_while(&mut stopping).await);
    drop(work);
    assert!(host.is_quiet().await);
    host.until_returned().await;
    assert!(is_pending_for_a_while(&mut stopping).await && of_once.is_held());
    of_once.finish().await.expect("finish");
    assert!(stopping.await);
    assert!(client.jobs().await.expect("jobs").iter().all(|job| job.state == Succeeded));

    assert!(client.once("later", LONG).await.expect("once").is_none());
    Host::start(&client, every(SHORT)).until_returned().await;
    assert!(client.stop_jobs(Duration::ZERO).await);
}

#[tokio::test]
async fn a_run_that_outlasts_the_stop_is_interrupted_and_keeps_its_lock_until_it_ends() {
    let server = Server::plain().await;
    let (client, log) = (client_of(&server).await, Log::capture(WARNINGS));
    record_first_success(&client).await;
    let (_scheduler, run) = claim(&client, every(LONG)).await;
    let _work = begin_work(&run);
    assert!(!client.stop_jobs(Duration::from_millis(10)).await);
    assert_eq!((run.loss().await, run.loss_reason()), (true, Some(LossReason::Stopped)));
    assert_eq!(run.put("/k", "").await.expect_err("it must stop").kind(), ErrorKind::Lost);
    assert!(is_locked(&client).await);
    assert_eq!(run.finish().await.expect_err("too late").kind(), ErrorKind::Lost);
    assert!(!is_locked(&client).await);
    until_states(&client, &[Interrupted, Succeeded]).await;
    Scheduler::conclude(run, RunOutcome::Succeeded).await;
    assert!(!client.metrics().lines().any(|line| line.contains("losses_total{") && !line.ends_with(" 0")));
    client.close().await.expect("close");
    assert_eq!((log.lines(&["WARN", "result"]).len(), log.lines(&["was interrupted", "Stopped"]).len()), (1, 1));
}

#[tokio::test]
async fn a_stop_reports_a_run_that_closing_has_interrupted_and_one_warning_names_it() {
    let server = Server::plain().await;
    let (client, log) = (client_of(&server).await, Log::capture(WARNINGS));
    record_first_success(&client).await;
    let mut host = Host::start(&client, every(LONG));
    let work = host.next().await;
    let (have_ended, closed) = tokio::join!(client.prepare_stop_jobs(WAIT_TIMEOUT), client.close());
    assert!(!have_ended && closed.is_ok(), "{closed:?}");
    host.until_returned().await;
    drop(work);
    assert_eq!((log.lines(&["WARN", "result"]).len(), log.lines(&["was interrupted", "stop_jobs"]).len()), (1, 1));
}

#[tokio::test]
async fn a_run_whose_future_is_dropped_is_a_warning() {
    let server = Server::plain().await;
    let (client, log) = (client_of(&server).await, Log::capture(WARNINGS));
    record_first_success(&client).await;
    let mut host = Host::start(&client, every(LONG));
    let work = host.next().await;
    host.task.abort();
    host.task.await.expect_err("it is cancelled");
    drop(work);
    assert_eq!(log.lines(&["WARN", "was interrupted"]).len(), 1);
    until_states(&client, &[Interrupted, Succeeded]).await;
}

#[tokio::test]
async fn a_due_time_whose_work_has_not_begun_goes_to_another_host_without_a_trace() {
    let server = Server::plain().await;
    let log = Log::capture(WARNINGS);
    for way in ["stop", "close", "drop"] {
        let (leaving, other) = (client_of(&server).await, client_of(&server).await);
        other.reset_job("job").await.expect("reset");
        record_first_success(&other).await;
        let (_scheduler, run) = claim(&leaving, every(LONG)).await;
        // It has seen the claim, which has used the only attempt.
        let mut standby = Host::start(&other, every(LONG));
        assert!(standby.is_quiet().await);
        match way {
            "stop" => assert!(!leaving.stop_jobs(Duration::ZERO).await),
            "close" => leaving.close().await.expect("close"),
            _ => {}
        }
        if way != "drop" {
            assert!(run.begin_work(StopSignal::OnLost).is_none());
            Scheduler::conclude(run.clone(), RunOutcome::Stopped).await;
        }
        drop(run);
        let work = standby.next().await;
        assert_eq!((work.run.due(), work.run.attempt()), (UNIX_EPOCH + LONG, 1), "{way}");
        drop(work);
        until_states(&other, &[Succeeded, Succeeded]).await;
        assert!(other.stop_jobs(WAIT_TIMEOUT).await);
        leaving.close().await.expect("close");
    }
    assert_eq!(log.lines(&["interrupted"]), [""; 0]);
}

#[tokio::test]
async fn a_claim_whose_response_is_on_its_way_is_handed_back_at_close() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (leaving, other) = (client([proxy.endpoint()]).await, client_of(&server).await);
    record_first_success(&other).await;
    proxy.delay(Duration::from_millis(200));
    let mut host = Host::start(&leaving, every(LONG));
    let is_claimed = async || other.jobs().await.expect("jobs").pop().filter(|job| job.state == Running);
    eventually(WAIT_TIMEOUT, "the claim is applied", is_claimed).await;
    let (closed, ()) = tokio::join!(leaving.close(), async { proxy.end_fault() });
    closed.expect("close");
    // A stall lets the response arrive first.
    let expected = if host.is_quiet().await { &[Succeeded][..] } else { &[Interrupted, Succeeded] };
    until_states(&other, expected).await;
    assert!(!is_locked(&other).await);
}

#[tokio::test]
async fn a_due_time_that_is_handed_back_obeys_a_pause_and_a_request_does_not() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    record_first_success(&client).await;
    let (_scheduler, run) = claim(&client, every(LONG)).await;
    client.pause_job("job").await.expect("pause");
    drop(run);
    until_states(&client, &[Succeeded]).await;
    let mut host = Host::start(&client, every(LONG));
    assert!(host.is_quiet().await);
    host.task.abort();

    client.request_run("job").await.expect("request");
    drop(claim(&client, every(LONG)).await);
    assert_eq!(Host::start(&client, every(LONG)).next().await.run.attempt(), 1);
}

#[tokio::test]
async fn a_hand_back_warns_if_the_schedule_has_changed() {
    let server = Server::plain().await;
    let (client, log) = (client_of(&server).await, Log::capture(WARNINGS));
    record_first_success(&client).await;
    let (_scheduler, run) = claim(&client, every(LONG)).await;
    let _newer = Host::start(&client, every(LONG - Duration::from_secs(1)));
    until_status(&client, |job| job.schedule == "every 1499999999s").await;
    drop(run);
    log.until(WAIT_TIMEOUT, &["WARN", "its schedule has changed"]).await;
}

#[tokio::test]
async fn a_run_fails_at_its_time_limit_and_no_other_starts_until_its_work_has_ended() {
    let server = Server::plain().await;
    let (client, other, log) = (client_of(&server).await, client_of(&server).await, Log::capture(WARNINGS));
    let (_scheduler, run) = claim(&client, every(SHORT).time_limit(3 * SHORT)).await;
    let _work = begin_work(&run);
    let mut standby = Host::start(&other, every(SHORT));
    assert!(until_states(&other, &[Failed]).await.runs[0].reason.contains("time limit of 900ms"));
    assert_eq!(run.loss_reason(), Some(LossReason::Stopped));
    log.until(WAIT_TIMEOUT, &["WARN", "is due again", "due_times=2"]).await;
    assert!(standby.is_quiet().await);
    Scheduler::conclude(run, RunOutcome::Succeeded).await;
    let _next = standby.next().await;
    until_states(&other, &[Running, Failed]).await;
    assert_eq!((log.lines(&["due_times=3"]).len(), log.lines(&["interrupted"]).len()), (0, 0));

    let refused = client.run_on_schedule("job", every(SHORT).time_limit(Duration::ZERO), |_| async { Ok(()) }).await;
    assert_eq!(refused.expect_err("no time").kind(), ErrorKind::InvalidArgument);
}

#[tokio::test]
async fn a_full_database_stops_no_start_and_a_result_is_recorded_after_it() {
    let server = Server::plain().await;
    let (client, log) = (client_of(&server).await, Log::capture("gocore_etcd_core::lock::job=debug"));
    let mut etcd = server.client().await;
    let member = etcd.status().await.expect("status").header().expect("a header").member_id();
    let mut alarm = async |action| {
        let mut options = AlarmOptions::new();
        options.with_member(member);
        etcd.alarm(action, AlarmType::Nospace, Some(options)).await.expect("alarm");
    };
    alarm(AlarmAction::Activate).await;
    let mut host = Host::start(&client, every(SHORT));
    log.until(WAIT_TIMEOUT, &["storing a schedule failed"]).await;
    assert_eq!(client.pause_job("job").await.expect_err("it is full").kind(), ErrorKind::ResourceExhausted);
    alarm(AlarmAction::Deactivate).await;
    let work = host.next().await;
    until_hosts(&client, 1).await;

    alarm(AlarmAction::Activate).await;
    drop(work);
    log.until(WAIT_TIMEOUT, &["once etcd has room", "database space exceeded"]).await;
    alarm(AlarmAction::Deactivate).await;
    let _next = host.next().await;
    until_states(&client, &[Running, Succeeded]).await;
}

#[tokio::test]
async fn jobs_that_only_wait_cause_no_error_and_no_warning_at_a_close_in_an_outage() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (ours, log) = (client([proxy.endpoint()]).await, Log::capture("warn"));
    let mut host = Host::start(&ours, every(LONG));
    until_hosts(&ours, 1).await;
    assert!(host.is_quiet().await);
    let status = ours.status();
    assert!(status.watches.is_empty() && status.instances.is_empty(), "{status:?}");
    proxy.black_hole();
    ours.close().await.expect("close");
    host.until_returned().await;
    assert_eq!(log.lines(&["job"]), [""; 0]);
}

#[tokio::test]
async fn close_at_a_full_database_gives_up_a_result_and_releases_the_other_locks() {
    let server = Server::plain().await;
    let (ours, other, log) = (client_of(&server).await, client_of(&server).await, Log::capture(WARNINGS));
    let _lock = ours.lock("other", Duration::from_secs(600)).await.expect("lock");
    let mut host = Host::start(&ours, every(SHORT));
    let work = host.next().await;
    server.raise_full_database_alarm().await;
    drop(work);
    log.until(WAIT_TIMEOUT, &["once etcd has room"]).await;
    let overruns = log.lines(&["still in progress"]);
    assert!(host.is_quiet().await);
    assert_eq!(log.lines(&["still in progress"]), overruns);
    ours.close().await.expect("close");
    assert!(other.contenders("other").await.expect("contenders").is_empty());
    assert_eq!(log.lines(&["may not be recorded", "database space exceeded"]).len(), 1, "{}", log.text());
}

#[tokio::test]
async fn an_unanswered_grant_for_the_key_of_a_host_does_not_make_close_fail() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (ours, mut etcd) = (client([proxy.endpoint()]).await, server.client().await);
    proxy.hold_responses();
    let _host = Host::start(&ours, every(LONG));
    let is_granted = async || (!etcd.leases().await.expect("leases").leases().is_empty()).then_some(());
    eventually(WAIT_TIMEOUT, "the lease is granted", is_granted).await;
    ours.close().await.expect("close");
}

#[tokio::test]
async fn after_its_time_limit_a_run_keeps_the_lock_until_its_last_clone_is_dropped() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let mut host = Host::start(&client, every(SHORT).time_limit(SHORT));
    let work = host.next().await;
    until_states(&client, &[Failed]).await;
    assert!(host.is_quiet().await && is_locked(&client).await);
    drop(work);
    host.next().await;
}
