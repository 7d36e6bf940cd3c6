//! Follows the reports about a configuration, for the commands that wait.

use std::io::{self, IsTerminal, Write};
use std::time::Duration;

use gocore_etcd_core::config::engine::{ReportWatch, Reports};
use gocore_etcd_core::own_timeouts::with_known_cause;
use gocore_etcd_core::{Client, EtcdSource};
use settings::report::{Renewals, Report};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::failure::{self, CliResult, Failure};
use crate::stderr::Stderr;

pub(super) const DEFAULT_WAIT_TIMEOUT: Duration = Duration::from_secs(30);
/// Within this time, a program renews its lease, or its report expires and is dropped.
pub(super) const RENEWAL_TIMEOUT: Duration = Duration::from_secs(20);
/// How long the first read of the reports may take.
const START_TIMEOUT: Duration = Duration::from_secs(10);
const CONNECT_INTERVAL: Duration = Duration::from_millis(2);
/// How often the clock and the connection are checked, and the progress is shown.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// How often etcd is asked about the leases, and how long it has for all of them.
const LEASE_INTERVAL: Duration = Duration::from_secs(1);
const LEASE_TIMEOUT: Duration = Duration::from_secs(3);

/// The newest reports about a configuration.
pub(super) struct LiveReports<'a> {
    client: &'a Client,
    pub(super) source: &'a EtcdSource,
    watch: ReportWatch,
    /// Includes those that have just ended.
    pub(super) reports: Vec<Report>,
    leases_asked_at: Option<Instant>,
}

fn no_reports(client: &Client) -> Failure {
    Failure::new(failure::UNAVAILABLE, with_known_cause(client, "etcd does not send the reports; nothing was changed"))
}

impl<'a> LiveReports<'a> {
    pub(super) async fn start(client: &'a Client, source: &'a EtcdSource) -> CliResult<Self> {
        let mut watch = Reports(source).watch()?;
        let connect = async {
            let reports = watch.next().await;
            // The first reports are read before the watch connects, which must not count as an outage.
            while reports.is_ok() && is_disconnected(client) {
                sleep(CONNECT_INTERVAL).await;
            }
            reports
        };
        let reports = timeout(START_TIMEOUT, connect).await.map_err(|_| no_reports(client))??;
        Ok(Self { client, source, watch, reports, leases_asked_at: None })
    }

    /// Fails if the watch of the reports is disconnected. For use before anything is changed.
    pub(super) fn check_connected(&self) -> CliResult<()> {
        if self.is_disconnected() { Err(no_reports(self.client)) } else { Ok(()) }
    }

    /// Waits for a moment, and returns whether the reports have changed.
    ///
    /// # Cancel safety
    /// Safe.
    pub(super) async fn refresh(&mut self) -> CliResult<bool> {
        let Ok(reports) = timeout(CHECK_INTERVAL, self.watch.next()).await else { return Ok(false) };
        self.reports = reports?;
        Ok(true)
    }

    pub(super) fn is_disconnected(&self) -> bool {
        is_disconnected(self.client)
    }

    /// Changes whenever changes of the reports were missed.
    pub(super) fn snapshots(&self) -> u64 {
        self.watch.snapshots()
    }

    /// Asks etcd whether these leases were renewed, if that is due. A lease about which it says nothing stays open.
    pub(super) async fn check_renewals(&mut self, leases: Vec<i64>, renewals: &mut Renewals) -> CliResult<()> {
        if self.leases_asked_at.is_some_and(|at| at.elapsed() < LEASE_INTERVAL) {
            return Ok(());
        }
        let checked = timeout(LEASE_TIMEOUT, Reports(self.source).check_renewals(leases.into_iter(), renewals)).await;
        self.leases_asked_at = Some(Instant::now());
        match checked {
            Ok(Err(error)) if !error.is_retryable() => Err(error.into()),
            _ => Ok(()),
        }
    }

    /// Whether one of these leases has missed a renewal, which is due after a third of its TTL. One request each. A lease
    /// about which etcd says nothing does not count.
    pub(super) async fn has_missed_renewal(&self, leases: &[i64]) -> bool {
        let ask = |&id: &i64| {
            let leases = self.client.leases();
            async move { timeout(LEASE_TIMEOUT, leases.time_to_live(id, false)).await }
        };
        leases.iter().map(ask).collect::<JoinSet<_>>().join_all().await.into_iter().any(|answer| match answer {
            Ok(Ok(lease)) => lease.is_none_or(|lease| lease.ttl < lease.granted_ttl / 2),
            _ => false,
        })
    }
}

fn is_disconnected(client: &Client) -> bool {
    client.status().watches.iter().any(|watch| watch.state != "current")
}

/// A line on a terminal that is overwritten, and erased at the end.
#[derive(Default)]
pub(super) struct Progress(String);

impl Progress {
    pub(super) fn show(&mut self, line: String) {
        if line != self.0 && io::stderr().is_terminal() {
            // The cursor returns to the start, so that a message replaces the line. Writing never fails.
            let _ = Stderr.write_all(format!("\x1b[K{line}\r").as_bytes());
            self.0 = line;
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.show(String::new());
    }
}
