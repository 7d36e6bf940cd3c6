//! Reads the reports of the programs that watch a configuration. `reporter.rs` writes them.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{EtcdSource, read};
use crate::config::report::{Report, Target};
use crate::error::{Error, ErrorKind, Result, printable};
use crate::kv::{KvView, KvViewChanges};
use crate::kv_client::{KeyValue, Range};
use crate::time::Deadline;

const OP: &str = "config.reports";

/// How long a report must be absent before its program counts as ended. One that has lost its lease restores it sooner.
const RESTORE_TIME: Duration = Duration::from_secs(2);
/// How often a watch looks at its connection while a report is absent.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// The reports about a configuration.
pub struct Reports<'a>(pub &'a EtcdSource);

impl Reports<'_> {
    /// All reports, sorted by id. One request per 1,000.
    ///
    /// # Errors
    /// Those of a read. PermissionDenied names the permission.
    pub async fn list(&self) -> Result<Vec<Report>> {
        let prefix = self.0.reports.prefix();
        let listing = self.0.kv(OP).list_all(Range::prefix(prefix)).await;
        Ok(listing.map_err(|error| with_permission(error, prefix))?.kvs.iter().map(|kv| report(prefix, kv)).collect())
    }

    /// Follows the reports. To follow a save, start before it.
    ///
    /// # Errors
    /// Closed.
    pub fn watch(&self) -> Result<ReportWatch> {
        let prefix = self.0.reports.prefix().to_owned();
        let view = self.0.client.kv().view(Range::prefix(&*prefix))?;
        Ok(ReportWatch { changes: view.changes(), view, prefix, known: BTreeMap::new() })
    }

    /// What was stored at the revision of a save, which need not have changed anything. 0 means now.
    ///
    /// # Errors
    /// Those of a read. Compacted.
    pub async fn target(&self, revision: i64) -> Result<Target> {
        let kv = self.0.kv(OP);
        let stored = read(&kv, &self.0.prefix, revision).await?;
        let stamp = stored.stamp();
        // A save that only deletes keys leaves no trace in the others.
        let has_deleted = revision > stamp.changed_at.max(1)
            && match read(&kv, &self.0.prefix, revision - 1).await {
                Err(error) if error.kind() == ErrorKind::Compacted => true,
                before => before?.leaves != stored.leaves,
            };
        Ok(Target { digest: stamp.digest, revision: if has_deleted { revision } else { stamp.changed_at } })
    }
}

/// Follows the reports about a configuration. It keeps its client alive.
#[derive(Debug)]
pub struct ReportWatch {
    view: KvView,
    changes: KvViewChanges,
    prefix: String,
    known: BTreeMap<Vec<u8>, Known>,
}

#[derive(Debug)]
struct Known {
    kv: KeyValue,
    report: Report,
    /// While the key is absent: when the report is dropped.
    ends: Option<Deadline>,
}

impl ReportWatch {
    /// Returns all reports: at the first call the current ones, and then after each change. Waits without a timeout,
    /// also while etcd is unavailable.
    ///
    /// A report stays in the list until it has been absent for 2 s in which etcd could be reached, because its program
    /// may only have lost its lease.
    ///
    /// # Errors
    /// Closed. PermissionDenied, which names the permission, is returned once, and the watch keeps trying.
    ///
    /// # Cancel safety
    /// Safe.
    pub async fn next(&mut self) -> Result<Vec<Report>> {
        loop {
            // First, because a caller may cancel each call before the interval has passed.
            if self.drop_ended() {
                return Ok(self.reports());
            }
            let is_any_absent = self.known.values().any(|known| known.ends.is_some());
            let has_changed = tokio::select! {
                biased;
                changed = self.changes.next() => {
                    changed.map_err(|error| with_permission(error, &self.prefix))?;
                    self.read_view();
                    true
                }
                () = tokio::time::sleep(CHECK_INTERVAL), if is_any_absent => false,
            };
            if has_changed {
                return Ok(self.reports());
            }
        }
    }

    fn reports(&self) -> Vec<Report> {
        self.known.values().map(|known| known.report.clone()).collect()
    }

    fn read_view(&mut self) {
        for known in self.known.values_mut() {
            known.ends.get_or_insert_with(|| Deadline::after(RESTORE_TIME));
        }
        for kv in self.view.list().kvs {
            match self.known.get_mut(&kv.key) {
                Some(known) if known.kv == kv => known.ends = None,
                _ => {
                    drop(self.known.insert(kv.key.clone(), Known { report: report(&self.prefix, &kv), kv, ends: None }))
                }
            }
        }
    }

    /// Returns whether a report was dropped.
    fn drop_ended(&mut self) -> bool {
        if !self.view.age().is_zero() {
            let absent = self.known.values_mut().filter_map(|known| known.ends.as_mut());
            absent.for_each(|ends| *ends = Deadline::after(RESTORE_TIME));
        }
        let before = self.known.len();
        self.known.retain(|_, known| !known.ends.is_some_and(Deadline::has_passed));
        self.known.len() < before
    }
}

fn report(prefix: &str, kv: &KeyValue) -> Report {
    Report::read(printable(kv.key.get(prefix.len()..).unwrap_or_default()), kv)
}

fn with_permission(error: Error, prefix: &str) -> Error {
    match error.kind() {
        ErrorKind::PermissionDenied => error.append_detail(&format!("the user needs read on the prefix {prefix}")),
        _ => error,
    }
    .with_op(OP)
}
