//! The consumer's side of a watch: it reads snapshots where changes are missing, and returns what its stream delivers.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::mpsc;

use super::buffer::{Buffer, BufferItem};
use super::cursor::Cursor;
use super::staleness::Staleness;
use super::subscription::Subscription;
use super::target::Target;
use super::{ResyncCause, Update, Watches, stream};
use crate::error::{ErrorKind, Result, printable};
use crate::kv_client::{Range, Snapshot};
use crate::monitoring::{StatusEntryKind, StatusGuard};
use crate::tasks::PendingRead;
use crate::time::{Backoff, SuspendAwareInstant};

/// The name of the operation that reads a snapshot, for errors.
const RESYNC: &str = "watch.resync";

/// The pause between two attempts to read a snapshot.
const MIN_PAUSE: Duration = Duration::from_millis(50);
const MAX_PAUSE: Duration = Duration::from_secs(2);

/// One watch. Dropping it cancels the watch.
#[derive(Debug)]
pub(crate) struct Watch {
    watches: Watches,
    target: Arc<Target>,
    /// Where to start if not with a snapshot. None once the watch has started.
    start: Option<Cursor>,
    /// The subscription to a stream. None until the next snapshot was read.
    feed: Option<Feed>,
    /// Whether a snapshot must still be read although the events after it are already arriving.
    has_gap: bool,
    /// Why the next snapshot is needed. None for the first one.
    resync_cause: Option<ResyncCause>,
    /// Events up to this revision are contained in a snapshot that was returned.
    snapshot_revision: i64,
    /// When the read of that snapshot was sent.
    requested_at: SuspendAwareInstant,
    /// Whether the consumer calls [`Staleness::snapshot_applied`].
    consumer_marks_applied: bool,
    /// The connection state that the consumer received last; None if it received none.
    connected: Option<bool>,
    /// The attempt to read the next snapshot.
    reading: PendingRead<Option<Result<SnapshotRead>>>,
    backoff: Backoff,
    /// The errors that were already returned since the last successful snapshot.
    returned_errors: Vec<ErrorKind>,
    /// Lists the watch in the client's status, if the application created it.
    status_entry: Option<StatusGuard>,
}

/// A snapshot, when its read was sent and, if the watch had none, the feed of the changes after it.
type SnapshotRead = (Snapshot, SuspendAwareInstant, Option<Feed>);

/// A subscription to a stream. Dropping it ends the subscription.
#[derive(Debug)]
struct Feed {
    id: i64,
    buffer: Arc<Buffer>,
    stream: mpsc::UnboundedSender<stream::Command>,
}

impl Drop for Feed {
    fn drop(&mut self) {
        // If the stream's task has ended, there is nothing to cancel.
        self.stream.send(stream::Command::Cancel(self.id)).unwrap_or_default();
    }
}

impl Feed {
    /// `connected` is the connection state that the consumer received last.
    fn new(watches: &Watches, target: &Arc<Target>, cursor: Cursor, connected: Option<bool>) -> Self {
        let id = watches.0.last_id.fetch_add(1, Ordering::Relaxed) + 1;
        let buffer = Arc::new(Buffer::new(connected, target.clone()));
        let stream = watches.stream();
        stream.add(Subscription::new(id, cursor, buffer.clone(), connected));
        Self { id, buffer, stream: stream.commands() }
    }
}

impl Watch {
    /// Without `start`, the first update is a snapshot.
    pub(super) fn new(watches: Watches, target: Target, start: Option<Cursor>) -> Self {
        Self {
            watches,
            target: Arc::new(target),
            start,
            feed: None,
            has_gap: false,
            resync_cause: None,
            snapshot_revision: 0,
            requested_at: SuspendAwareInstant::ZERO,
            consumer_marks_applied: false,
            connected: None,
            reading: PendingRead::none(),
            backoff: Backoff::new(MIN_PAUSE, MAX_PAUSE),
            returned_errors: Vec::new(),
            status_entry: None,
        }
    }

    /// Lists the watch in the client's status. The library's internal watches are not listed.
    pub(super) fn listed_in_status(mut self) -> Self {
        let monitor = self.watches.0.kv_client.transport().monitor();
        self.status_entry = Some(monitor.add_status_entry(StatusEntryKind::Watch, self.target.clone()));
        self
    }

    /// For a consumer whose state other threads read. That state is current only after the consumer has called
    /// [`Staleness::snapshot_applied`].
    pub(crate) fn stale_until_snapshot_applied(mut self) -> Self {
        self.consumer_marks_applied = true;
        self
    }

    /// Tracks whether, and since when, the consumer may be missing changes.
    pub(crate) fn staleness(&self) -> &Staleness {
        &self.target.staleness
    }

    /// When the read of the last snapshot was sent. No update since that snapshot is older.
    pub(crate) fn snapshot_requested_at(&self) -> SuspendAwareInstant {
        self.requested_at
    }

    /// Waits for the next update. Failures are logged and retried indefinitely.
    ///
    /// # Cancel safety
    /// Safe: an update is removed only when it is returned.
    pub(crate) async fn next(&mut self) -> Update {
        loop {
            match self.next_or_error().await {
                Ok(update) => return update,
                Err(error) => {
                    tracing::warn!(%error, "a watch cannot start; trying again")
                }
            }
        }
    }

    /// As [`Watch::next`], but returns an error if the range cannot be read for a reason that is not transient. Each
    /// kind of error is returned once until a snapshot succeeds. The watch continues: call again.
    ///
    /// # Errors
    /// PermissionDenied and other errors that a retry cannot fix.
    ///
    /// # Cancel safety
    /// As for [`Watch::next`].
    pub(crate) async fn next_or_error(&mut self) -> Result<Update> {
        if let Some(cursor) = self.start.take() {
            self.feed = Some(Feed::new(&self.watches, &self.target, cursor, self.connected));
        }
        loop {
            let Some(feed) = self.feed.as_ref().filter(|_| !self.has_gap) else {
                // Boxed, because this is rare, and many watches only wait for changes.
                let (snapshot, requested_at, feed) = Box::pin(self.snapshot()).await?;
                if let Some(why) = self.resync_cause.take() {
                    let (key, keys) = (printable(&self.target.key), snapshot.kvs.len());
                    tracing::info!(key, ?why, keys, "a watch missed changes; a new snapshot replaces them");
                }
                self.feed = feed.or(self.feed.take());
                self.has_gap = false;
                (self.snapshot_revision, self.requested_at) = (snapshot.revision, requested_at);
                self.target.staleness.snapshot_delivered(requested_at);
                if self.needs_snapshot() {
                    // The feed was invalidated while this snapshot waited for the consumer.
                    self.target.staleness.snapshot_needed();
                } else if !self.consumer_marks_applied {
                    self.target.staleness.snapshot_applied();
                }
                return Ok(Update::Resync(snapshot));
            };
            match feed.buffer.take().await {
                BufferItem::Events { revision, changes, coalesced, is_consistent }
                    if revision > self.snapshot_revision =>
                {
                    return Ok(Update::Events { revision, changes, coalesced, is_consistent });
                }
                BufferItem::Events { .. } => {}
                BufferItem::Connected(connected) => {
                    self.connected = Some(connected);
                    return Ok(Update::Connected(connected));
                }
                BufferItem::Gap => self.has_gap = true,
                BufferItem::Invalidated(why) => {
                    self.resync_cause = Some(why);
                    self.snapshot_revision = 0;
                    self.feed = None;
                }
            }
        }
    }

    /// Whether the next update is a snapshot. It may have been read long ago.
    pub(crate) fn needs_snapshot(&self) -> bool {
        let has_missed_changes = |feed: &Feed| self.has_gap || feed.buffer.needs_snapshot();
        self.start.is_none() && self.feed.as_ref().is_none_or(has_missed_changes)
    }

    /// Returns a function that says whether changes arrive without delay. Any thread may call it at any time.
    pub(crate) fn is_current_fn(&self) -> impl Fn() -> bool + Send + Sync + 'static + use<> {
        let staleness = self.staleness().clone();
        move || staleness.is_current()
    }

    /// Reads the next snapshot and, if the watch has no feed, subscribes to the changes after it at once: the caller
    /// may poll for the result much later. Retries until etcd answers.
    async fn snapshot(&mut self) -> Result<SnapshotRead> {
        let mut pause = Duration::ZERO;
        loop {
            let spawn_read = || {
                let (watches, target) = (self.watches.clone(), self.target.clone());
                let connected = self.feed.is_none().then_some(self.connected);
                // After an outage, many watches may need a snapshot at once.
                let is_initial_read = self.resync_cause.is_none() && pause.is_zero();
                self.watches.0.tasks.spawn_with_result(async move {
                    if !pause.is_zero() {
                        tokio::time::sleep(pause).await;
                    }
                    let range = Range::between(target.key.as_slice(), target.end.as_slice());
                    let mut kvs = Vec::new();
                    let kv_client = watches.0.kv_client.clone().with_op(RESYNC);
                    let reading = kv_client.for_each_page(range, |page| kvs.extend(page));
                    let requested_at = SuspendAwareInstant::now();
                    let read = watches.0.tasks.background_concurrency_limit(is_initial_read).run(reading).await?;
                    let feed = connected.map(|connected| {
                        // Set before subscribing, because the new stream may report a lost connection at once.
                        target.staleness.connected();
                        Feed::new(&watches, &target, Cursor::after(read), connected)
                    });
                    Ok((Snapshot { revision: read.revision, kvs }, requested_at, feed))
                })
            };
            let error = match self.reading.result(spawn_read).await {
                Ok(Some(Ok(read))) => {
                    self.backoff.reset();
                    self.returned_errors.clear();
                    return Ok(read);
                }
                Ok(Some(Err(error))) => error,
                // The client closes, or its runtime has ended. The next read would fail before its backoff, in a busy
                // loop.
                Ok(None) | Err(_) => {
                    self.backoff.pause().await;
                    continue;
                }
            };
            let is_transient = error.is_retryable() || matches!(error.kind(), ErrorKind::Compacted | ErrorKind::Closed);
            if !is_transient && !self.returned_errors.contains(&error.kind()) {
                self.returned_errors.push(error.kind());
                return Err(error);
            }
            tracing::debug!(%error, "reading a new snapshot failed; trying again");
            pause = self.backoff.next_pause();
        }
    }
}

/// Marks the state as stale, because other threads may still read the staleness after the watch has ended.
impl Drop for Watch {
    fn drop(&mut self) {
        self.target.staleness.snapshot_needed();
    }
}
