//! Waits until the running programs have applied a save, and says what became of it.

use std::collections::BTreeSet;
use std::io::{self, IsTerminal, Write};
use std::time::Duration;

use gocore_etcd_core::config::engine::{Outcome, Report, ReportWatch, Reports, Rollout, Saved};
use gocore_etcd_core::{Client, EtcdSource};
use serde::Serialize;
use tokio::time::{Instant, sleep, timeout};

use super::instance::Instance;
use crate::failure::{self, CliResult, Failure, print_message};
use crate::stderr::Stderr;

/// How long the first read of the reports may take.
const START_TIMEOUT: Duration = Duration::from_secs(10);
const CONNECT_INTERVAL: Duration = Duration::from_millis(2);
/// How often the clock and the connection are checked, and the progress is shown.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// How long the other instances have after a refusal, if that is undone. A silent one must not delay the rollback.
const TIME_AFTER_REFUSAL: Duration = Duration::from_secs(2);
/// How many instances of one state are named.
const MAX_NAMED: usize = 20;

/// Follows the reports about a configuration, from before a save.
pub(super) struct Waiter<'a> {
    client: &'a Client,
    source: &'a EtcdSource,
    watch: ReportWatch,
    /// The newest reports.
    reports: Vec<Report>,
    timeout: Duration,
}

impl<'a> Waiter<'a> {
    /// Reads the reports, so that nothing is saved by a user who could not wait for it.
    pub(super) async fn start(client: &'a Client, source: &'a EtcdSource, limit: Duration) -> CliResult<Self> {
        let mut watch = Reports(source).watch()?;
        let unavailable = |_| Failure::new(failure::UNAVAILABLE, "etcd does not send the reports; nothing was saved");
        let connect = async {
            let reports = watch.next().await;
            // The first reports are read before the watch connects, which must not count as an outage.
            while reports.is_ok() && is_disconnected(client) {
                sleep(CONNECT_INTERVAL).await;
            }
            reports
        };
        let reports = timeout(START_TIMEOUT, connect).await.map_err(unavailable)??;
        Ok(Self { client, source, watch, reports, timeout: limit })
    }

    /// Runs a change, and notes which instances come and go meanwhile: an editor may stay open for hours.
    pub(super) async fn during<T>(&mut self, mut change: impl Future<Output = T> + Unpin) -> T {
        loop {
            tokio::select! {
                result = &mut change => return result,
                reports = self.watch.next() => match reports {
                    Ok(reports) => self.reports = reports,
                    // The watch keeps trying, and a change must not be interrupted.
                    Err(error) => {
                        print_message(&format!("warning: {error}"));
                        return change.await;
                    }
                },
            }
        }
    }

    /// Waits until the instances that report now have decided on a save.
    pub(super) async fn wait(&mut self, saved: &Saved, ends_at_refusal: bool) -> CliResult<Verdict> {
        let started = Instant::now();
        let target = match saved.target() {
            Some(target) => target,
            None => Reports(self.source).target(saved.revision()).await?,
        };
        let mut rollout = Rollout::new(target, self.reports.clone());
        let (mut progress, mut refused_at) = (Progress::default(), None);
        loop {
            let is_disconnected = is_disconnected(self.client);
            if is_disconnected {
                rollout.note_outage();
            }
            if ends_at_refusal && is_refused(&rollout) {
                refused_at.get_or_insert_with(Instant::now);
            }
            let is_overdue = started.elapsed() >= self.timeout;
            if rollout.is_settled() || is_overdue || refused_at.is_some_and(|at| at.elapsed() >= TIME_AFTER_REFUSAL) {
                return Ok(Verdict::new(&rollout, is_overdue, is_disconnected));
            }
            let (applied, pending) = (rollout.count(Outcome::Applied), rollout.count(Outcome::Pending));
            progress.show(format!("applied by {applied}, waiting for {pending}"));
            tokio::select! {
                reports = self.watch.next() => {
                    self.reports = reports?;
                    rollout.update(self.reports.clone());
                }
                () = sleep(CHECK_INTERVAL) => {}
            }
        }
    }
}

fn is_disconnected(client: &Client) -> bool {
    client.status().watches.iter().any(|watch| watch.state != "current")
}

fn is_refused(rollout: &Rollout) -> bool {
    rollout.count(Outcome::Refused) + rollout.count(Outcome::Failed) > 0
}

/// A line on a terminal that is overwritten, and erased at the end.
#[derive(Default)]
struct Progress(String);

impl Progress {
    fn show(&mut self, line: String) {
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

/// What the instances have done with a save.
#[derive(Serialize)]
pub(super) struct Verdict {
    /// Whether at least one has applied it, and all others have ended.
    pub(super) applied: bool,
    instances: Vec<Instance>,
    #[serde(skip)]
    pub(super) is_refused: bool,
    /// Whether etcd could not be reached at the end.
    #[serde(skip)]
    is_disconnected: bool,
}

impl Verdict {
    fn new(rollout: &Rollout, is_overdue: bool, is_disconnected: bool) -> Self {
        let instance = |(report, outcome)| match outcome {
            Outcome::Applied | Outcome::Refused | Outcome::Failed => Instance::new(report),
            Outcome::Pending if is_overdue => Instance::without_decision(report, "silent"),
            _ => Instance::without_decision(report, outcome.as_str()),
        };
        let instances = rollout.instances().map(instance).collect();
        Self { applied: rollout.is_applied(), instances, is_refused: is_refused(rollout), is_disconnected }
    }

    fn with_state(&self, state: &str) -> impl Iterator<Item = &Instance> {
        self.instances.iter().filter(move |instance| instance.state == state)
    }

    /// Such as `applied by 3 of 4 instances`.
    pub(super) fn summary(&self) -> String {
        format!("applied by {} of {} instances", self.with_state("applied").count(), self.instances.len())
    }

    /// Names the instances that have not applied the save, and the values that have no effect.
    pub(super) fn print_problems(&self) {
        for state in ["refused", "failed", "silent", "superseded", "pending", "ended"] {
            for instance in self.with_state(state).take(MAX_NAMED) {
                print_message(&instance.to_string());
            }
            if let Some(more @ 1..) = self.with_state(state).count().checked_sub(MAX_NAMED) {
                print_message(&format!("{state}: {more} more, which --json lists"));
            }
        }
        let hiding: Vec<_> = self.with_state("applied").filter(|instance| !instance.hidden.is_empty()).collect();
        let paths: BTreeSet<_> = hiding.iter().flat_map(|instance| &instance.hidden).map(String::as_str).collect();
        if !paths.is_empty() {
            let paths = paths.into_iter().take(MAX_NAMED).collect::<Vec<_>>().join(", ");
            print_message(&format!("warning: in {} of the instances, a higher layer hides {paths}", hiding.len()));
        }
    }

    /// Fails unless the save was applied.
    pub(super) fn check(&self, name: &str) -> CliResult<()> {
        let (code, why) = match () {
            () if self.applied => return Ok(()),
            () if self.is_refused => (failure::NOT_APPLIED, "not all instances accept it"),
            () if self.instances.is_empty() => {
                (failure::NOT_FOUND, "no instance reports; programs need the option `report`")
            }
            () if self.with_state("ended").count() == self.instances.len() => {
                (failure::NOT_FOUND, "all instances have ended")
            }
            () if self.is_disconnected => (failure::UNAVAILABLE, "etcd cannot be reached to see who has applied it"),
            () if self.with_state("superseded").next().is_some() => {
                (failure::NOT_APPLIED, "a later save has replaced it")
            }
            () => (failure::NOT_APPLIED, "not all instances have answered within --wait-timeout"),
        };
        Err(Failure::new(code, format!("{name} was saved, but {why}")))
    }
}
