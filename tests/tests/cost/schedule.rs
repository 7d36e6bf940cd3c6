//! What a due time of a short job costs, if the job has run before.

use std::time::{Duration, UNIX_EPOCH};

use gocore_etcd_core::{JobSchedule, OnceOptions};
use gocore_etcd_tests::fixtures::WAIT_TIMEOUT;
use tokio::sync::mpsc::unbounded_channel;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::TTL;
use crate::meter::{MeteredServer, cost_with_timers};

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
