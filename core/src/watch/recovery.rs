//! The reads with which a watch recovers, and how a watch continues without a snapshot.

use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinHandle;

use super::cursor::Cursor;
use super::target::Target;
use super::{ResyncCause, Watches};
use crate::error::{Error, ErrorKind, Result};
use crate::kv_client::{KvClient, StoreRevision};
use crate::tasks::PendingRead;
use crate::time::Backoff;

/// The name of the operation in errors.
const RESYNC: &str = "watch.resync";

/// The pause between two attempts to read.
const MIN_PAUSE: Duration = Duration::from_millis(50);
const MAX_PAUSE: Duration = Duration::from_secs(2);

/// An attempt to read. Its result is None if the client closes.
pub(super) type Attempt<T> = PendingRead<Option<Result<T>>>;

/// Why a subscription has ended, if no snapshot follows. The consumer first takes the changes that it has delivered.
#[derive(Debug)]
pub(super) enum Interruption {
    /// The buffer was full. A new subscription continues here.
    Paused(Cursor),
    /// A lossless watch has failed. It continues here if the read shows that the store has what was seen. The read
    /// starts at once, because a restored store may have reached the watch's revision when the consumer comes.
    Failed(Cursor, Attempt<StoreRevision>),
    /// The next changes of a lossless watch are gone.
    Ended(Error),
}

impl Interruption {
    /// For a lossless watch. `revision` is the one at which a new watch can start, if the server has named it.
    pub(super) fn new(why: ResyncCause, revision: i64, cursor: &Cursor, watches: &Watches, target: &Target) -> Self {
        match why {
            ResyncCause::Compacted => Self::gone(target, revision, "were compacted"),
            ResyncCause::OtherCluster | ResyncCause::OtherHistory => Self::restored(target, revision),
            _ => Self::Failed(cursor.clone(), PendingRead::running(read_revision(watches, target, Duration::ZERO))),
        }
    }

    pub(super) fn restored(target: &Target, revision: i64) -> Self {
        Self::gone(target, revision, "are lost, because the cluster was restored or replaced")
    }

    fn gone(target: &Target, revision: i64, why: &str) -> Self {
        let detail = format!("the watch has ended: its next changes {why}; a new one can start at revision {revision}");
        let error = Error::new(ErrorKind::Compacted, RESYNC).with_key(&target.key).with_detail(detail);
        Self::Ended(error.with_compact_revision(revision))
    }
}

/// Reads the store's revision after `pause`. Fails if the user may not read the watched range.
pub(super) fn read_revision(
    watches: &Watches,
    target: &Target,
    pause: Duration,
) -> JoinHandle<Option<Result<StoreRevision>>> {
    let range = target.range();
    spawn_read(watches, pause, false, async move |kv_client| kv_client.store_revision(range).await)
}

/// Runs `read` in a task, after `pause`. Only an initial read is urgent: after an outage, many watches read at once.
pub(super) fn spawn_read<T: Send + 'static, F: Future<Output = Result<T>> + Send>(
    watches: &Watches,
    pause: Duration,
    is_initial: bool,
    read: impl FnOnce(KvClient) -> F + Send + 'static,
) -> JoinHandle<Option<Result<T>>> {
    let inner = Arc::clone(&watches.0);
    watches.0.tasks.spawn_with_result(async move {
        if !pause.is_zero() {
            tokio::time::sleep(pause).await;
        }
        let reading = read(inner.kv_client.clone().with_op(RESYNC));
        inner.tasks.background_concurrency_limit(is_initial).run(reading).await
    })
}

/// Repeats the reads of one watch until etcd answers.
#[derive(Debug)]
pub(super) struct Retries {
    backoff: Backoff,
    /// The errors that were already returned since the last successful read.
    returned_errors: Vec<ErrorKind>,
}

impl Retries {
    pub(super) fn new() -> Self {
        Self { backoff: Backoff::new(MIN_PAUSE, MAX_PAUSE), returned_errors: Vec::new() }
    }

    /// Waits for `attempt`, and for further ones, which `spawn` starts after the pause that it is given.
    ///
    /// # Errors
    /// Those that a retry cannot fix, each kind once until a read succeeds.
    ///
    /// # Cancel safety
    /// Safe: the attempt continues.
    pub(super) async fn read<T>(
        &mut self,
        attempt: &mut Attempt<T>,
        spawn: impl Fn(Duration) -> JoinHandle<Option<Result<T>>>,
    ) -> Result<T> {
        let mut pause = Duration::ZERO;
        loop {
            let error = match attempt.result(|| spawn(pause)).await {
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
            tracing::debug!(%error, "the read for a watch failed; trying again");
            pause = self.backoff.next_pause();
        }
    }
}
