//! How a watch continues after its subscription has ended, and the reads with which it recovers.

use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinHandle;

use super::cursor::Cursor;
use super::target::Target;
use super::{ResyncCause, Watches};
use crate::base::error::{Error, ErrorExt, ErrorKind, Result};
use crate::base::pending_read::PendingRead;
use crate::base::time::Backoff;
use crate::protocol::kv_client::{KvClient, StoreRevision};

/// The name of the operation in errors.
const RESYNC: &str = "watch.resync";

/// The pause between two attempts to read.
const MIN_PAUSE: Duration = Duration::from_millis(50);
const MAX_PAUSE: Duration = Duration::from_secs(2);

const COMPACTIONS_BEFORE_WARNING: u32 = 3;

/// An attempt to read. Its result is None if the client closes.
pub(super) type Attempt<T> = PendingRead<Option<Result<T>>>;

/// Why a subscription has ended. The consumer first takes the changes that it has delivered.
#[derive(Debug)]
pub(super) enum Interruption {
    /// The buffer was full. A new subscription continues here.
    Paused(Cursor),
    /// The watch continues here if the read shows that the store has what was seen. The read starts at once, because a
    /// restored store may have reached the watch's revision when the consumer comes.
    Failed(Cursor, Attempt<StoreRevision>),
    /// The next changes are gone. A new watch can start at the revision.
    Gone(ResyncCause, i64),
    /// etcd cannot accept the request for this watch, so it has ended. The consumer takes the error.
    TooLarge(Option<Error>),
}

/// The error with which a lossless watch ends.
pub(super) fn gone_error(target: &Target, why: ResyncCause, revision: i64) -> Error {
    let why = match why {
        ResyncCause::Compacted => "were compacted",
        ResyncCause::SharedAtProxy => {
            "are uncertain, because etcd's gRPC proxy may skip some if the user may read only this key: connect to a \
             member, or permit the key as a prefix"
        }
        _ => "are lost, because the cluster was restored or replaced",
    };
    let detail = format!("the watch has ended: its next changes {why}; a new one can start at revision {revision}");
    Error::new(ErrorKind::Compacted, RESYNC).with_key(&target.key).with_detail(detail).with_compact_revision(revision)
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
    /// How many reads were compacted since the last successful one.
    compactions: u32,
    /// The errors that were already returned since the last successful read.
    returned_errors: Vec<ErrorKind>,
}

impl Retries {
    pub(super) fn new() -> Self {
        Self { backoff: Backoff::new(MIN_PAUSE, MAX_PAUSE), compactions: 0, returned_errors: Vec::new() }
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
                    *self = Self::new();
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
            // The concurrency limit warns of the errors that all watches share.
            self.compactions += u32::from(error.kind() == ErrorKind::Compacted);
            if self.compactions == COMPACTIONS_BEFORE_WARNING {
                self.compactions += 1;
                tracing::warn!(
                    %error, "the snapshots of a watch are compacted before they have arrived; trying again"
                );
            }
            tracing::debug!(%error, "the read for a watch failed; trying again");
            pause = self.backoff.next_pause();
        }
    }
}
