//! The last known state of services and configurations, in files of the client's `cache_dir`, so that a program can
//! start while etcd is unavailable.
//!
//! There is one file for each range of keys, and one more for what each configuration manager has accepted. A file
//! holds keys and values as etcd has returned them, so everything that reads them from etcd can read them from a file
//! too. `format` encodes and checks its content, `file` reads and replaces it, and `writer` decides when. `fallback`
//! decides when a program starts with it.
//!
//! A client also remembers etcd's newest response about each range. Once it has one, it uses that instead of the files,
//! which may be older.

use std::collections::{HashMap, HashSet};
use std::fmt;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::watch;

use crate::base::blocking;
use crate::base::client_config::{Address, ClientConfig};
use crate::base::error::{Error, ErrorKind};
use crate::base::sync::locked;
use crate::base::tasks::Tasks;
use crate::base::time::{Deadline, SuspendAwareInstant};
use crate::protocol::watch::Watch;

mod fallback;
mod file;
mod format;
mod stamp;
mod writer;

pub(crate) use self::fallback::{CacheFallback, Cached, ResponseOrCached};
use self::file::CacheFile;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) use self::format::fuzz;
use self::format::{CacheIdentity, checksum};
pub(crate) use self::stamp::ResponseStamp;
use self::writer::CacheFileWriter;
pub(crate) use self::writer::LazySnapshot;

/// How often the client checks whether its files still exist.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// With more ranges than this, the client forgets the state of those that nothing uses any more.
const MAX_RANGES: usize = 1024;

/// The cache of a client. Does nothing if the client has no `cache_dir`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Cache(Option<Arc<Directory>>);

#[derive(Debug)]
struct Directory {
    path: PathBuf,
    /// The user and the endpoints, see [`CacheIdentity::cluster`].
    cluster: String,
    /// Whether the client connects in the background, and so can start while etcd is unavailable.
    is_lazy: bool,
    tasks: Tasks,
    /// When the oldest unanswered request stops waiting for etcd and may use the cache. None after a response.
    first_wait_deadline: Mutex<Option<Deadline>>,
    ranges: Mutex<Ranges>,
}

#[derive(Debug, Default)]
struct Ranges {
    by_prefix: HashMap<String, Arc<RangeState>>,
    /// The checksums of the prefixes whose newest response was forgotten.
    forgotten: HashSet<u64>,
}

#[derive(Debug)]
struct RangeState {
    newest: Mutex<LatestResponse>,
    /// When etcd has denied access, unless it has permitted a later request.
    denied_at: watch::Sender<Option<SuspendAwareInstant>>,
    /// The file with etcd's last response that could be read.
    response_file: Arc<CacheFileWriter>,
    /// The files with what each configuration manager has accepted last, by its name.
    accepted_files: Mutex<HashMap<String, Arc<CacheFileWriter>>>,
    /// The file that all managers shared up to 0.15.0. A manager reads it while it has none of its own.
    shared_accepted_file: Arc<CacheFileWriter>,
    /// Whether the files of other programs' managers are to be removed, because etcd has denied access.
    removes_other_files: AtomicBool,
}

/// What this client knows about a range from etcd.
#[derive(Clone, Debug, Default)]
enum LatestResponse {
    #[default]
    Nothing,
    Received {
        state: LazySnapshot,
        stamp: ResponseStamp,
        /// When it was last known to be the newest.
        current_at: SuspendAwareInstant,
    },
    /// etcd has denied access, or its response was forgotten. So the files must not be used.
    Withheld,
}

impl Cache {
    pub(crate) fn new(config: &ClientConfig, addresses: &[Address], tasks: &Tasks) -> Self {
        let Some(path) = config.cache_path() else { return Self(None) };
        let mut endpoints: Vec<_> = addresses.iter().map(Address::to_string).collect();
        endpoints.sort();
        let user = config.credentials.as_ref().map_or("", |credentials| &credentials.name);
        let directory = Arc::new(Directory {
            path,
            cluster: format!("{user}@{}", endpoints.join(",")),
            is_lazy: config.lazy,
            tasks: tasks.clone(),
            first_wait_deadline: Mutex::default(),
            ranges: Mutex::default(),
        });
        tasks.spawn_surviving_close(Arc::clone(&directory).replace_deleted_files());
        Self(Some(directory))
    }

    /// The cache of all keys that begin with `prefix`.
    pub(crate) fn range(&self, prefix: &str) -> CachedRange {
        CachedRange(self.0.as_ref().map(|directory| Handle {
            directory: Arc::clone(directory),
            range: directory.range(prefix),
            accepted_file: None,
        }))
    }
}

impl Directory {
    fn range(&self, prefix: &str) -> Arc<RangeState> {
        let Ranges { by_prefix, forgotten } = &mut *locked(&self.ranges);
        if let Some(range) = by_prefix.get(prefix) {
            return Arc::clone(range);
        }
        if by_prefix.len() >= MAX_RANGES {
            by_prefix.retain(|prefix, range| {
                let is_used = Arc::strong_count(range) > 1 || range.writers().any(|writer| writer.is_running());
                if !is_used && !matches!(*locked(&range.newest), LatestResponse::Nothing) {
                    forgotten.insert(checksum(prefix.as_bytes()));
                }
                is_used
            });
        }
        let writer = |manager| {
            let identity = CacheIdentity { cluster: self.cluster.clone(), prefix: prefix.to_owned(), manager };
            CacheFileWriter::new(CacheFile::new(&self.path, identity), self.tasks.clone())
        };
        let newest = if forgotten.remove(&checksum(prefix.as_bytes())) {
            LatestResponse::Withheld
        } else {
            LatestResponse::Nothing
        };
        let range = RangeState {
            newest: Mutex::new(newest),
            denied_at: watch::Sender::new(None),
            response_file: writer(None),
            accepted_files: Mutex::default(),
            shared_accepted_file: writer(Some(String::new())),
            removes_other_files: AtomicBool::new(false),
        };
        Arc::clone(by_prefix.entry(prefix.to_owned()).or_insert(Arc::new(range)))
    }

    /// Rewrites files that were deleted, periodically and once more when the client closes.
    async fn replace_deleted_files(self: Arc<Self>) {
        loop {
            let is_closing = Deadline::after(CHECK_INTERVAL).run_within(self.tasks.closing()).await.is_ok();
            let ranges: Vec<_> = locked(&self.ranges).by_prefix.values().cloned().collect();
            if !ranges.is_empty() {
                let check = move || ranges.iter().for_each(|range| range.check_files());
                if let Err(error) = blocking::run(check).await {
                    tracing::debug!(%error, "the files of the cache could not be checked");
                }
            }
            if is_closing {
                return;
            }
        }
    }
}

impl RangeState {
    fn writers(&self) -> impl Iterator<Item = Arc<CacheFileWriter>> + use<> {
        let accepted: Vec<_> = locked(&self.accepted_files).values().cloned().collect();
        [&self.response_file, &self.shared_accepted_file].map(Arc::clone).into_iter().chain(accepted)
    }

    /// Blocks on disk I/O.
    fn check_files(&self) {
        self.writers().for_each(|writer| writer.write_if_missing());
        if self.removes_other_files.swap(false, Ordering::Relaxed) {
            // Their writers decide about this client's files: the denial may have ended.
            let own: Vec<_> = self.writers().map(|writer| writer.file.path()).collect();
            match self.response_file.file.remove_files_of_managers(&own) {
                Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                    tracing::warn!(%error, "etcd has denied access, and the cached state cannot be removed");
                }
                _ => {}
            }
        }
    }
}

/// The cache of one range of keys. All of a client's handles for the same range share it.
#[derive(Clone, Default)]
pub(crate) struct CachedRange(Option<Handle>);

#[derive(Clone, Debug)]
struct Handle {
    directory: Arc<Directory>,
    range: Arc<RangeState>,
    /// Only for a configuration manager.
    accepted_file: Option<Arc<CacheFileWriter>>,
}

impl Handle {
    fn writer(&self) -> &Arc<CacheFileWriter> {
        self.accepted_file.as_ref().unwrap_or(&self.range.response_file)
    }
}

impl CachedRange {
    /// The same range for the configuration manager with this name, which has a file of its own.
    pub(crate) fn managed(&self, name: &str) -> Self {
        Self(self.0.clone().map(|handle| {
            let new = || {
                CacheFileWriter::new(handle.range.response_file.file.of_manager(name), handle.directory.tasks.clone())
            };
            let file = Arc::clone(locked(&handle.range.accepted_files).entry(name.to_owned()).or_insert_with(new));
            Handle { accepted_file: Some(file), ..handle }
        }))
    }

    /// The same range with the file for service views, and for configuration sources without a manager.
    pub(crate) fn unmanaged(&self) -> Self {
        Self(self.0.clone().map(|handle| Handle { accepted_file: None, ..handle }))
    }

    /// Whether the client has a cache directory.
    pub(crate) fn is_enabled(&self) -> bool {
        self.0.is_some()
    }

    /// Remembers a response of etcd, unless a newer one is known. From now on, no load, watch or view of this client
    /// starts with an older state. If it shows that a denial has ended, the files are written again.
    pub(crate) fn record_response(&self, stamp: ResponseStamp, state: &LazySnapshot) {
        let Some(handle) = &self.0 else { return };
        let mut newest = locked(&handle.range.newest);
        if !matches!(&*newest, LatestResponse::Received { stamp: known, .. } if !stamp.supersedes(known)) {
            *newest = LatestResponse::Received { state: state.clone(), stamp, current_at: stamp.received_at };
        }
        handle.range.writers().for_each(|writer| writer.restore(stamp));
        handle
            .range
            .denied_at
            .send_if_modified(|denied_at| denied_at.take_if(|at| *at <= stamp.requested_at).is_some());
    }

    /// Writes a state to the file, unless that has a newer one. Returns at once.
    pub(crate) fn persist(&self, stamp: ResponseStamp, state: LazySnapshot) {
        let Some(handle) = &self.0 else { return };
        if handle.accepted_file.is_some() {
            // Otherwise they would keep older values, such as a password that was changed.
            handle.range.response_file.refresh(stamp, state.clone());
            handle.range.shared_accepted_file.refresh(stamp, state.clone());
        }
        handle.writer().persist(stamp, state);
    }

    /// Removes the files if etcd has denied access to the keys, so that no program starts with them.
    pub(crate) fn clear_if_denied(&self, error: &Error) {
        if let Some(handle) = self.0.as_ref().filter(|_| error.kind() == ErrorKind::PermissionDenied) {
            *locked(&handle.range.newest) = LatestResponse::Withheld;
            handle.range.writers().for_each(|writer| writer.withhold());
            handle.range.removes_other_files.store(true, Ordering::Relaxed);
            handle.range.denied_at.send_replace(Some(SuspendAwareInstant::now()));
        }
    }

    /// Waits until a denial has ended that `watch` has not noticed, because it was that of another call. Its next
    /// snapshot brings the files back. Never returns without a cache.
    ///
    /// # Cancel safety
    /// Safe.
    pub(crate) fn denial_ended(&self, watch: &Watch) -> impl Future<Output = ()> + Send + use<> {
        let waiting = self.0.as_ref().map(|handle| (Arc::clone(&handle.range), Box::pin(watch.read_permitted())));
        async move {
            let Some((range, read_permitted)) = waiting else { return std::future::pending().await };
            // Never fails: `range` owns the sender.
            drop(range.denied_at.subscribe().wait_for(Option::is_some).await);
            read_permitted.await;
            range.denied_at.send_replace(None);
        }
    }

    /// Records that the last stored state was still current `age` ago. Call this when a watch loses its connection or
    /// ends.
    pub(crate) fn confirm_current(&self, age: Duration) {
        let Some(handle) = &self.0 else { return };
        let at = SuspendAwareInstant::now().minus(age);
        if let LatestResponse::Received { current_at, .. } = &mut *locked(&handle.range.newest) {
            *current_at = at.max(*current_at);
        }
        handle.writer().confirm_current(at);
    }

    /// The configuration a manager accepted last. None once etcd has answered, unless `after_a_response` allows it.
    ///
    /// # Cancel safety
    /// Safe.
    pub(crate) async fn last_accepted(&self, after_a_response: bool) -> Option<Cached> {
        let handle = self.0.clone()?;
        let read = blocking::run(move || fallback::last_accepted(&handle, after_a_response)).await;
        let read = read.unwrap_or_else(|error| Err(error.to_string()));
        read.inspect_err(|why| tracing::warn!(why, "the last accepted configuration cannot be used")).ok()?
    }

    /// What to start with if etcd does not answer.
    pub(crate) fn fallback(&self) -> CacheFallback {
        CacheFallback::new(self.0.clone())
    }
}

impl fmt::Debug for CachedRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CachedRange").field("is_used", &self.is_enabled()).finish()
    }
}

#[cfg(test)]
mod tests;
