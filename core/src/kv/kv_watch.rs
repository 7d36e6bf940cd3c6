//! Watching keys: first a snapshot of the current state, then every change.

use crate::base::error::{Error, ErrorExt, Result};
use crate::base::event_stream::{self, EventStream};
use crate::base::tasks::Tasks;
use crate::client::Client;
use crate::kv::Kv;
use crate::protocol::kv_client::{KeyValue, Range};
use crate::protocol::watch::{self, Delivery};

const OP: &str = "kv.watch";

/// One change of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Change {
    /// The key was put. If [`KeyValue::version`] is 1, it was created.
    Put(KeyValue),
    /// The key was deleted, or its lease ended.
    Delete {
        /// The key.
        key: Vec<u8>,
        /// The revision of the deletion.
        revision: i64,
    },
    /// [`Change::Put`] for a watch with [`WatchOptions::prev_kv`].
    PutWithPrev {
        /// The key as it was written.
        kv: KeyValue,
        /// The previous key-value pair. None if the key was created, or if etcd has compacted the previous revision.
        prev_kv: Option<KeyValue>,
    },
    /// [`Change::Delete`] for a watch with [`WatchOptions::prev_kv`].
    DeleteWithPrev {
        /// The key.
        key: Vec<u8>,
        /// The revision of the deletion.
        revision: i64,
        /// The previous key-value pair. None if etcd has compacted the previous revision.
        prev_kv: Option<KeyValue>,
    },
}

/// What a watch returns.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum WatchUpdate {
    /// All keys at this revision. It replaces everything that was received before. It comes first, and again in place
    /// of changes that the [watch](Kv::watch) cannot report.
    Snapshot {
        /// The revision of the store.
        revision: i64,
        /// The keys with their values, sorted by key.
        kvs: Vec<KeyValue>,
    },
    /// The changes of one revision. Revisions arrive in order, and each change once.
    Changes {
        /// The revision.
        revision: i64,
        /// In no particular order.
        changes: Vec<Change>,
        /// The consumer was slow, so only the newest change of each key is included.
        coalesced: bool,
    },
    /// Whether the watch is connected. While it is not, changes are delayed.
    Connected(bool),
}

/// Options for [`Kv::watch_with`]. The default is what [`Kv::watch`] does.
///
/// ```
/// use gocore_etcd_core::WatchOptions;
///
/// let options = WatchOptions::new().start_revision(1234).prev_kv(true);
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct WatchOptions {
    start_revision: i64,
    prev_kv: bool,
    no_put: bool,
    no_delete: bool,
    lossless: bool,
    pub(crate) tolerates_proxy: bool,
}

impl WatchOptions {
    /// The default options: what [`Kv::watch`] does.
    pub fn new() -> Self {
        Self::default()
    }

    /// Starts with the changes of this revision instead of a snapshot. If the store has not reached the revision yet,
    /// the watch logs a warning and waits for it. A revision from before a restore is no longer valid. 0, the default,
    /// starts with a snapshot.
    ///
    /// If etcd has compacted these changes, a snapshot still comes first, but a [lossless](WatchOptions::lossless)
    /// watch ends with Compacted. The compacted revision itself is available; only etcd before 3.4.36 and 3.5.18 drops
    /// a delete of that revision.
    pub fn start_revision(mut self, revision: i64) -> Self {
        self.start_revision = revision;
        self
    }

    /// Whether each change includes the previous key-value pair, as [`Change::PutWithPrev`] and
    /// [`Change::DeleteWithPrev`].
    pub fn prev_kv(mut self, prev_kv: bool) -> Self {
        self.prev_kv = prev_kv;
        self
    }

    /// Whether to omit puts. Snapshots are complete nevertheless.
    ///
    /// The client filters, because it needs all events to resume the watch. A `coalesced` update is returned even if no
    /// change is left in it: a change that passed the filter may have been replaced by a newer one.
    pub fn no_put(mut self, no_put: bool) -> Self {
        self.no_put = no_put;
        self
    }

    /// Whether to omit deletes, as [`WatchOptions::no_put`] does with puts.
    pub fn no_delete(mut self, no_delete: bool) -> Self {
        self.no_delete = no_delete;
        self
    }

    /// Whether the watch returns every change however slow its consumer is, so that it can serve as a queue or a log.
    ///
    /// Nothing is coalesced, and only the first update can be a snapshot. That is read at once, in the background, so a
    /// write that follows the call closely may be part of it; [`Kv::watch_from_now`] avoids that.
    ///
    /// While its buffer is full, the watch pauses. It holds at most that buffer and one message of etcd, which has up
    /// to 1,000 revisions. After a pause with large values, a message has only about 2 MB or one revision. Other
    /// watches go on meanwhile.
    ///
    /// If etcd no longer has the next changes, the watch first returns those that it has. Then it ends with Compacted,
    /// which has a [`compact_revision`](Error::compact_revision). See "Every change, for a queue or a log" in
    /// `docs/keys.md`.
    pub fn lossless(mut self, lossless: bool) -> Self {
        self.lossless = lossless;
        self
    }

    fn delivery(&self) -> Delivery {
        if self.lossless { Delivery::Lossless { tolerates_proxy: self.tolerates_proxy } } else { Delivery::EveryChange }
    }

    fn check(&self) -> Result<()> {
        if self.no_put && self.no_delete {
            return Err(Error::invalid(OP, "no_put", "together with no_delete, it leaves no change"));
        }
        if self.start_revision < 0 {
            return Err(Error::invalid(OP, "start_revision", "must not be negative"));
        }
        Ok(())
    }

    fn wants(&self, change: &watch::Change) -> bool {
        match change {
            watch::Change::Put { .. } => !self.no_put,
            watch::Change::Delete { .. } => !self.no_delete,
        }
    }
}

/// A watch on keys. Dropping it ends the watch. It keeps its client alive.
#[derive(Debug)]
#[must_use = "the watch ends when this is dropped"]
pub struct KvWatch {
    watch: watch::Watch,
    options: WatchOptions,
    tasks: Tasks,
    _client: Client,
}

impl KvWatch {
    /// Waits for the next update, without a timeout. If etcd cannot be reached, the watch resumes as soon as it can.
    ///
    /// # Errors
    /// Closed if the client was closed, and Compacted if a [lossless](WatchOptions::lossless) watch has ended; no
    /// updates follow. After any other error, the watch continues: call again.
    /// PermissionDenied, Unauthenticated and similar errors mean that etcd does not let the user read the range, also
    /// if the user loses the permission later. Each of them is returned once. When the range can be read again,
    /// the watch continues where it was. (If the server refused the user's password, the next
    /// attempt follows after up to 30 s.) ResourceExhausted, also once, means that the range is too large for a request.
    ///
    /// # Cancel safety
    /// Safe: an update is removed only when it is returned.
    pub async fn next(&mut self) -> Result<WatchUpdate> {
        loop {
            let update = tokio::select! {
                biased;
                () = self.tasks.closing() => return Err(self.tasks.closed_error(OP)),
                update = self.watch.next_or_error() => update.map_err(|error| error.with_op(OP))?,
            };
            if let Some(update) = self.to_public_update(update) {
                return Ok(update);
            }
        }
    }

    /// The results of [`next`](Self::next) as a stream.
    pub fn into_stream(self) -> EventStream<Result<WatchUpdate>> {
        event_stream::of_results(self, |mut source| async { (source.next().await, source) })
    }

    /// None if the filter removes all changes.
    fn to_public_update(&self, update: watch::Update) -> Option<WatchUpdate> {
        match update {
            watch::Update::Events { revision, mut changes, coalesced, .. } => {
                changes.retain(|change| self.options.wants(change));
                let changes: Vec<_> =
                    changes.into_iter().map(|change| Change::new(change, self.options.prev_kv)).collect();
                (coalesced || !changes.is_empty()).then_some(WatchUpdate::Changes { revision, changes, coalesced })
            }
            watch::Update::Resync(watch::Snapshot { revision, kvs }) => Some(WatchUpdate::Snapshot { revision, kvs }),
            watch::Update::Connected(connected) => Some(WatchUpdate::Connected(connected)),
        }
    }
}

impl Kv {
    /// Watches a range. Only its key and end are used; its other settings have no effect.
    ///
    /// The watch returns a snapshot, then each change once, in order, also across lost connections. For a slow consumer
    /// or after a compaction, it can return only the newest change of each key, or a new snapshot. After a restore
    /// without `--bump-revision --mark-compacted`, it can keep wrong data without a sign. See "No missed changes" in
    /// `docs/guarantees.md`.
    ///
    /// A client usually notices such a restore too: after a lost connection, it checks that etcd still has the newest
    /// put that any of its watches has seen, and the newest delete after that. It can overlook a restore that has undone
    /// neither, for example only a delete from before the watch began. It can also do so if etcd has compacted their
    /// revisions by then, or behind etcd's gRPC proxy, which hides the outage.
    ///
    /// The first watch of a client opens a stream, which later watches share. A snapshot is one request for each
    /// page; the first has 1,000 keys. Resuming at a member that lags, or after a refusal, is one request. A lost stream
    /// costs the client up to two reads, which show whether etcd was restored.
    ///
    /// Through etcd's gRPC proxy, the watch asks for a slightly larger range, so that the proxy does not merge it with
    /// other watches and skip changes. If the range has no end, or the user may read no key after it, the watch asks for a
    /// slightly smaller one, without the last keys that have 256 bytes 0xff in a row. Neither is possible if the user may
    /// read only a single key. The proxy can then skip changes while another client replays more than 1,000 of them, so
    /// a lossless watch ends at once, with Compacted.
    ///
    /// # Errors
    /// InvalidArgument for an empty key or an end that is not after the key. Closed if the client was closed.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(client: gocore_etcd_core::Client) -> gocore_etcd_core::Result<()> {
    /// use gocore_etcd_core::{ErrorKind, Range, WatchUpdate};
    ///
    /// let mut watch = client.kv().watch(Range::prefix(client.key(["flags"]) + "/"))?;
    /// loop {
    ///     match watch.next().await {
    ///         Ok(WatchUpdate::Snapshot { kvs, .. }) => println!("{} flags", kvs.len()),
    ///         Ok(WatchUpdate::Changes { changes, .. }) => println!("changed: {changes:?}"),
    ///         Err(error) if error.kind() == ErrorKind::Closed => return Ok(()),
    ///         Err(error) => println!("not for now: {error}"),
    ///         _ => {}
    ///     }
    /// }
    /// # }
    /// ```
    pub fn watch(&self, range: impl Into<Range>) -> Result<KvWatch> {
        self.watch_with(range, WatchOptions::new())
    }

    /// As [`Kv::watch`], but from a given revision on, with the previous value of each change, with a filter, or
    /// lossless. The options apply for the lifetime of the watch, also after a lost connection.
    ///
    /// # Errors
    /// Same as for [`Kv::watch`]; InvalidArgument for a negative revision, and for both filters together.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(client: gocore_etcd_core::Client) -> gocore_etcd_core::Result<()> {
    /// use gocore_etcd_core::WatchOptions;
    ///
    /// // `below` is the range of keys with the prefix "jobs/", under the client's prefix.
    /// // What has been seen up to the listing's revision is not reported again.
    /// let jobs = client.kv().list(client.below(["jobs"])).await?;
    /// let options = WatchOptions::new().start_revision(jobs.revision + 1);
    /// let watch = client.kv().watch_with(client.below(["jobs"]), options)?;
    /// # Ok(())
    /// # }
    /// ```
    pub fn watch_with(&self, range: impl Into<Range>, options: WatchOptions) -> Result<KvWatch> {
        let range = self.check_watch(range.into(), options)?;
        let start = (options.start_revision > 0).then_some(options.start_revision);
        Ok(self
            .wrap_watch(self.client.watches().watch_from(range, start, options.prev_kv, options.delivery()), options))
    }

    /// As [`Kv::watch_with`], but starts from now, without a snapshot. The watch has every write that begins after this
    /// call has returned, and none that had ended before it began.
    ///
    /// 1 request, which reads the current revision. No proposal.
    ///
    /// # Errors
    /// Those of [`Kv::watch_with`] and [`Kv::list`]; InvalidArgument for a start revision.
    ///
    /// # Cancel safety
    /// Safe: it only reads.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(client: gocore_etcd_core::Client) -> gocore_etcd_core::Result<()> {
    /// use gocore_etcd_core::WatchOptions;
    ///
    /// let mut replies = client.kv().watch_from_now("/replies/7", WatchOptions::new()).await?;
    /// client.kv().put("/requests/7", "ping").await?;
    /// let update = replies.next().await?;
    /// # Ok(())
    /// # }
    /// ```
    pub async fn watch_from_now(&self, range: impl Into<Range>, options: WatchOptions) -> Result<KvWatch> {
        let range = self.check_watch(range.into(), options)?;
        if options.start_revision != 0 {
            return Err(Error::invalid(OP, "start_revision", "cannot be given for a watch that starts from now"));
        }
        let read = self.kv_client.clone().with_op(OP).store_revision(range.clone()).await?;
        Ok(self
            .wrap_watch(self.client.watches().watch_after(range, read, options.prev_kv, options.delivery()), options))
    }

    /// Returns the range without its settings for reading.
    fn check_watch(&self, range: Range, options: WatchOptions) -> Result<Range> {
        range.check(OP)?;
        options.check()?;
        self.client.check_open(OP)?;
        Ok(Range::between(range.key, range.end))
    }

    fn wrap_watch(&self, watch: watch::Watch, options: WatchOptions) -> KvWatch {
        KvWatch { watch, options, tasks: self.client.tasks().clone(), _client: self.client.clone() }
    }
}

impl Change {
    fn new(change: watch::Change, with_prev: bool) -> Self {
        match (change, with_prev) {
            (watch::Change::Put { kv, .. }, false) => Self::Put(kv),
            (watch::Change::Put { kv, prev_kv }, true) => Self::PutWithPrev { kv, prev_kv: prev_kv.map(|kv| *kv) },
            (watch::Change::Delete { key, revision, .. }, false) => Self::Delete { key, revision },
            (watch::Change::Delete { key, revision, prev_kv }, true) => {
                Self::DeleteWithPrev { key, revision, prev_kv: prev_kv.map(|kv| *kv) }
            }
        }
    }
}
