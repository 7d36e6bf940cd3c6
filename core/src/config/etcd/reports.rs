//! Reads the reports of the programs that watch a configuration. `reporter.rs` writes them.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use futures_util::{FutureExt, StreamExt, stream};

use super::saved::Saved;
use super::{EtcdSource, read};
use crate::base::error::{Error, ErrorExt, ErrorKind, Result, printable};
use crate::base::time::Deadline;
use crate::kv::{Change, KvWatch, WatchUpdate};
use crate::protocol::kv_client::{KeyValue, Range};
use crate::transport::CallKind;
use crate::transport::wire::LeaseTimeToLiveRequest;
use settings::report::{LeaseState, Renewals, Report, Target};

const OP: &str = "config.reports";

/// How long a report must be absent before its program counts as gone. One that has lost its lease restores it sooner.
const RESTORE_TIME: Duration = Duration::from_secs(2);
/// How often a watch looks at the clock while a report is absent.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// How many leases are asked about at a time.
const MAX_REQUESTS: usize = 64;

/// The reports about a configuration.
pub struct Reports<'a>(pub &'a EtcdSource);

impl Reports<'_> {
    /// All reports that have not ended, sorted by id. One request for up to 1,000.
    ///
    /// # Errors
    /// Those of a read. PermissionDenied names the permission.
    pub async fn list(&self) -> Result<Vec<Report>> {
        let prefix = self.0.reports.prefix();
        let listing = self.0.kv(OP).list_all(Range::prefix(prefix)).await;
        let kvs = listing.map_err(|error| with_permission(error, prefix))?.kvs;
        Ok(kvs.iter().map(|kv| report(prefix, kv)).filter(|report| !report.ended).collect())
    }

    /// Follows the reports. To follow a save, start before it.
    ///
    /// # Errors
    /// Closed.
    pub fn watch(&self) -> Result<ReportWatch> {
        let prefix = self.0.reports.prefix().to_owned();
        let watch = self.0.client.kv().watch(Range::prefix(&*prefix))?;
        Ok(ReportWatch { watch, prefix, known: BTreeMap::new(), is_connected: true, snapshots: 0 })
    }

    /// Asks etcd about those of the leases for which `renewals` has not seen a renewal yet. One request each, and no
    /// proposal.
    ///
    /// # Errors
    /// Those of a read.
    ///
    /// # Cancel safety
    /// Safe: `renewals` keeps the answers so far.
    pub async fn check_renewals(&self, leases: impl Iterator<Item = i64>, renewals: &mut Renewals) -> Result<()> {
        let ask = async |id| {
            let (request, asked) = (LeaseTimeToLiveRequest { id, keys: false }, Instant::now());
            let response = self.0.kv(OP).call(&request, &[], CallKind::Read).await?;
            // The TTL is -1 if the lease has ended, and longer than the granted one just after a change of the leader.
            let ttl = u32::try_from(response.ttl).ok().filter(|_| response.ttl <= response.granted_ttl);
            let raft_term = response.header.map_or(0, |header| header.raft_term);
            Result::Ok((id, ttl.map(|ttl| LeaseState { asked, answered: Instant::now(), ttl, raft_term })))
        };
        let open: Vec<_> = leases.filter(|lease| !renewals.is_renewed(*lease)).collect();
        let mut answers = stream::iter(open).map(ask).buffer_unordered(MAX_REQUESTS);
        while let Some(answer) = answers.next().await {
            if let (lease, Some(state)) = answer? {
                renewals.record(lease, state);
            }
        }
        Ok(())
    }

    /// Whether the values that a save has set or removed are still as it has left them. Costs one load.
    ///
    /// # Errors
    /// Those of a read.
    pub async fn is_still_stored(&self, saved: &Saved) -> Result<bool> {
        Ok(saved.is_contained_in(&read(&self.0.kv(OP), &self.0.prefix, 0).await?))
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
    watch: KvWatch,
    prefix: String,
    known: BTreeMap<Vec<u8>, Known>,
    is_connected: bool,
    snapshots: u64,
}

#[derive(Debug)]
struct Known {
    report: Report,
    /// While the key is absent: when the report is dropped.
    ends: Option<Deadline>,
}

impl ReportWatch {
    /// Returns all reports: at the first call the current ones, and then after each change. Waits without a timeout,
    /// also while etcd is unavailable.
    ///
    /// A report that has [ended](Report::ended) is in one list only. Any other stays in the list until it has been
    /// absent for 2 s in which etcd could be reached, because its program may only have lost its lease.
    ///
    /// # Errors
    /// Closed. PermissionDenied, which names the permission, is returned once, and the watch keeps trying.
    ///
    /// # Cancel safety
    /// Safe.
    pub async fn next(&mut self) -> Result<Vec<Report>> {
        let mut has_changed = false;
        loop {
            // All programs report at the same moment, so one list has all updates that have arrived.
            while let Some(update) = self.watch.next().now_or_never() {
                has_changed |= self.apply(update)?;
            }
            if self.drop_absent() || has_changed {
                let reports = self.known.values().map(|known| known.report.clone()).collect();
                self.known.retain(|_, known| !known.report.ended);
                return Ok(reports);
            }
            let is_any_absent = self.known.values().any(|known| known.ends.is_some());
            tokio::select! {
                update = self.watch.next() => has_changed = self.apply(update)?,
                () = tokio::time::sleep(CHECK_INTERVAL), if is_any_absent => {}
            }
        }
    }

    /// How often all reports were read. After the first time, that means that changes were missed: a report that is
    /// gone may have exited cleanly.
    pub fn snapshots(&self) -> u64 {
        self.snapshots
    }

    /// Returns whether a report has changed.
    fn apply(&mut self, update: Result<WatchUpdate>) -> Result<bool> {
        let absent = |known: &mut Known| {
            known.ends.get_or_insert_with(|| Deadline::after(RESTORE_TIME));
        };
        match update.map_err(|error| with_permission(error, &self.prefix))? {
            WatchUpdate::Snapshot { kvs, .. } => {
                self.snapshots += 1;
                self.known.values_mut().for_each(absent);
                kvs.into_iter().for_each(|kv| self.insert(kv));
                Ok(true)
            }
            WatchUpdate::Changes { changes, .. } => {
                let mut has_changed = false;
                for change in changes {
                    has_changed |= match change {
                        Change::Put(kv) | Change::PutWithPrev { kv, .. } => {
                            self.insert(kv);
                            true
                        }
                        Change::Delete { key, .. } | Change::DeleteWithPrev { key, .. } => {
                            self.known.get_mut(&key).map(absent).is_some()
                        }
                    };
                }
                Ok(has_changed)
            }
            WatchUpdate::Connected(is_connected) => {
                self.is_connected = is_connected;
                self.restart_absences();
                Ok(false)
            }
        }
    }

    fn insert(&mut self, kv: KeyValue) {
        let report = report(&self.prefix, &kv);
        self.known.insert(kv.key, Known { report, ends: None });
    }

    fn restart_absences(&mut self) {
        let absent = self.known.values_mut().filter_map(|known| known.ends.as_mut());
        absent.for_each(|ends| *ends = Deadline::after(RESTORE_TIME));
    }

    /// Returns whether a report was dropped.
    fn drop_absent(&mut self) -> bool {
        let before = self.known.len();
        self.known.retain(|_, known| !(self.is_connected && known.ends.is_some_and(Deadline::has_passed)));
        self.known.len() < before
    }
}

fn report(prefix: &str, kv: &KeyValue) -> Report {
    Report::read(printable(kv.key.get(prefix.len()..).unwrap_or_default()), &kv.value, kv.lease, kv.mod_revision)
}

fn with_permission(error: Error, prefix: &str) -> Error {
    match error.kind() {
        ErrorKind::PermissionDenied => error.append_detail(&format!("the user needs read on the prefix {prefix}")),
        _ => error,
    }
    .with_op(OP)
}
