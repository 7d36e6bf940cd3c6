//! A host of the job "job", whose runs end when the test says so.

use std::sync::Arc;
use std::time::Duration;

use gocore_etcd_core::{Client, JobSchedule, JobState, JobStatus, Result, Run};
use gocore_etcd_tests::eventually;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use crate::fixtures::WAIT_TIMEOUT;

/// A period that does not end during a test.
pub(crate) const LONG: Duration = Duration::from_secs(1_500_000_000);
pub(crate) const SHORT: Duration = Duration::from_millis(300);
/// For how long a test checks that nothing starts.
pub(crate) const QUIET_TIME: Duration = Duration::from_millis(500);

pub(crate) fn every(period: Duration) -> JobSchedule {
    JobSchedule::every(period).expect("a period")
}

/// Work in progress. It succeeds when this is dropped.
pub(crate) struct Work {
    pub(crate) run: Arc<Run>,
    failure: oneshot::Sender<&'static str>,
}

impl Work {
    pub(crate) fn fail(self, reason: &'static str) {
        self.failure.send(reason).expect("the work still runs");
    }
}

pub(crate) struct Host {
    pub(crate) task: JoinHandle<Result<()>>,
    started: mpsc::UnboundedReceiver<Work>,
}

impl Host {
    pub(crate) fn start(client: &Client, schedule: JobSchedule) -> Self {
        let (sender, started) = mpsc::unbounded_channel();
        let work = move |run| {
            let (failure, ended) = oneshot::channel();
            // If the test no longer listens, the work succeeds.
            drop(sender.send(Work { run, failure }));
            async move { ended.await.map_or(Ok(()), |reason| Err(reason.into())) }
        };
        let client = client.clone();
        Self { task: tokio::spawn(async move { client.run_on_schedule("job", schedule, work).await }), started }
    }

    pub(crate) async fn next(&mut self) -> Work {
        timeout(WAIT_TIMEOUT, self.started.recv()).await.expect("a run starts").expect("it is still scheduled")
    }

    pub(crate) async fn is_quiet(&mut self) -> bool {
        !matches!(timeout(QUIET_TIME, self.started.recv()).await, Ok(Some(_)))
    }

    pub(crate) async fn until_returned(self) {
        timeout(WAIT_TIMEOUT, self.task).await.expect("it returns").expect("no panic").expect("no error");
    }
}

/// Waits until the one job of the client's prefix has such a status.
pub(crate) async fn until_status(client: &Client, is_wanted: impl Fn(&JobStatus) -> bool) -> JobStatus {
    let find = async || client.job_status().await.expect("job_status").pop().filter(&is_wanted);
    eventually(WAIT_TIMEOUT, "the job has the status", find).await
}

/// Waits until so many hosts are listed, and their schedule.
pub(crate) async fn until_hosts(client: &Client, count: usize) -> JobStatus {
    until_status(client, |job| job.hosts.len() == count && !job.schedule.is_empty()).await
}

/// Waits until the listed runs have these states, the newest first.
pub(crate) async fn until_states(client: &Client, states: &[JobState]) -> JobStatus {
    until_status(client, |job| job.runs.iter().map(|run| &run.state).eq(states)).await
}
