//! What scheduled jobs cost: while they wait, at a due time, and when they are steered.

use std::time::{Duration, UNIX_EPOCH};

use gocore_etcd_core::{Client, JobSchedule, OnceOptions, Result};
use gocore_etcd_tests::eventually;
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client_of};
use tokio::sync::mpsc::unbounded_channel;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::TTL;
use crate::meter::{MeteredServer, cost_of, cost_with_timers};

const PERIOD: Duration = Duration::from_secs(4);
const STANDBYS: u64 = 20;

/// Sleeps until the middle of a period, when no host has anything to do.
async fn until_middle_of_period() {
    let since_middle = (UNIX_EPOCH.elapsed().expect("after 1970") + PERIOD / 2).as_millis() % PERIOD.as_millis();
    sleep(PERIOD - Duration::from_millis(since_middle as u64)).await;
}

#[tokio::test]
async fn a_due_time_costs_four_proposals_and_about_one_request_for_each_standby() {
    let server = MeteredServer::start().await;
    let (sender, mut runs) = unbounded_channel();
    let mut hosts = JoinSet::new();
    for host in 0..=STANDBYS {
        let (client, sender) = (server.client().await, sender.clone());
        if host == 0 {
            let long_ago = client.once_with("job", OnceOptions::due(UNIX_EPOCH).ttl(TTL)).await.expect("once");
            long_ago.expect("the first run").finish().await.expect("finish");
        }
        hosts.spawn(async move {
            let work = |_| std::future::ready(sender.send(()).map_err(Into::into));
            client.run_on_schedule("job", JobSchedule::every(PERIOD)?.ttl(TTL), work).await
        });
        if host == 0 {
            timeout(WAIT_TIMEOUT, runs.recv()).await.expect("it makes up for the missed due time");
        }
    }
    until_middle_of_period().await;
    // A standby that comes before the runner's claim sends more. If none waited, that would show in each period.
    let mut costs = Vec::new();
    while costs.len() < 15 {
        let (requests, proposals) = cost_with_timers(&server, async || {
            sleep(PERIOD / 2).await;
            until_middle_of_period().await;
        })
        .await;
        if proposals == 4 && (8 + STANDBYS..8 + 2 * STANDBYS).contains(&requests) {
            return;
        }
        costs.push((requests, proposals));
    }
    panic!("the requests and proposals of each period: {costs:?}");
}

/// Schedules jobs that are not due during the test, and waits until etcd knows of them.
async fn schedule_idle_jobs(server: &MeteredServer, client: &Client, count: usize) -> JoinSet<Result<()>> {
    let mut jobs = JoinSet::new();
    for name in (0..count).map(|number| number.to_string()) {
        let (client, rarely) = (client.clone(), JobSchedule::every(Duration::from_secs(1_500_000_000)));
        jobs.spawn(async move { client.run_on_schedule(&name, rarely?, |_| async { Ok(()) }).await });
    }
    let observer = client_of(&server.etcd).await;
    let are_listed = async || {
        let listed = observer.job_status().await.expect("job_status");
        (listed.iter().filter(|job| job.hosts.len() == 1).count() == count).then_some(())
    };
    eventually(WAIT_TIMEOUT, "the jobs are listed", are_listed).await;
    jobs
}

#[tokio::test]
async fn jobs_that_wait_share_one_lease_and_two_watches_and_make_no_proposal() {
    let server = MeteredServer::start().await;
    let (client, mut etcd) = (server.client().await, server.etcd.client().await);
    let mut running = Vec::new();
    for count in [1, 50] {
        running.push(schedule_idle_jobs(&server, &client, count).await);
        server.until_watchers(2).await;
        assert_eq!(etcd.leases().await.expect("leases").leases().len(), 1, "{count}");
    }
    // The reads of a job's start may come late. A job that polled would show in each second.
    let is_idle = async || {
        let (requests, proposals) = cost_with_timers(&server, async || sleep(Duration::from_millis(1200)).await).await;
        assert_eq!(proposals, 0);
        (requests == 0).then_some(())
    };
    eventually(WAIT_TIMEOUT, "a second without a request", is_idle).await;
    drop(running);
    server.until_watchers(0).await;
    let has_no_lease = async || server.etcd.client().await.leases().await.expect("leases").leases().is_empty();
    eventually(WAIT_TIMEOUT, "the lease is revoked", async || has_no_lease().await.then_some(())).await;
}

#[tokio::test]
async fn steering_costs_one_proposal_and_the_list_three_requests() {
    let server = MeteredServer::start().await;
    let (operator, direct) = (server.client().await, client_of(&server.etcd).await);
    // No real host, which would add its own requests.
    let schedule = r#"{"schedule":{"every_ms":1000},"since_ms":1}"#;
    direct.kv().put(direct.key([".gocore", "schedules", "job"]), schedule).await.expect("put");
    let host = r#"{"host":"a","pid":1,"jobs":["job"]}"#;
    direct.kv().put(direct.key([".gocore", "job-hosts", "1"]), host).await.expect("put");
    assert_eq!(cost_of(&server, async || drop(operator.job_status().await.expect("job_status"))).await, (3, 0));
    assert_eq!(cost_of(&server, async || operator.pause_job("job").await.expect("pause")).await, (3, 1));
    assert_eq!(cost_of(&server, async || operator.pause_job("job").await.expect("pause")).await, (2, 0));
    assert_eq!(cost_of(&server, async || operator.request_run("job").await.expect("request")).await, (3, 1));
    assert_eq!(cost_of(&server, async || operator.resume_job("job").await.expect("resume")).await, (2, 1));
    assert_eq!(cost_of(&server, async || assert!(operator.reset_job("job").await.expect("reset"))).await, (2, 1));
}
