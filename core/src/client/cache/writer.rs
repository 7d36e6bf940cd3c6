//! Writes one cache file in the background: many changes become one write, and a failed write is repeated.

use std::fmt;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use super::file::CacheFile;
use super::stamp::ResponseStamp;
use crate::base::blocking;
use crate::base::sync::locked;
use crate::base::tasks::Tasks;
use crate::base::time::{Deadline, SuspendAwareInstant};
use crate::protocol::kv_client::Snapshot;

/// How long a change waits for further ones, so that thousands of changes are few writes.
const DELAY: Duration = Duration::from_secs(1);
/// When a failed write is tried again, for example because the disk was full.
pub(super) const RETRY_DELAY: Duration = Duration::from_secs(60);

/// The keys and values of a range. They are only copied when they are needed, on a thread for disk I/O.
#[derive(Clone)]
pub(crate) struct LazySnapshot {
    is_empty: bool,
    snapshot: Arc<dyn Fn() -> Snapshot + Send + Sync>,
}

impl LazySnapshot {
    pub(crate) fn new(is_empty: bool, snapshot: impl Fn() -> Snapshot + Send + Sync + 'static) -> Self {
        Self { is_empty, snapshot: Arc::new(snapshot) }
    }

    pub(super) fn snapshot(&self) -> Snapshot {
        (self.snapshot)()
    }
}

/// Omits the values, which may be secrets.
impl fmt::Debug for LazySnapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("State").field("is_empty", &self.is_empty).finish_non_exhaustive()
    }
}

#[derive(Debug)]
pub(super) struct CacheFileWriter {
    pub(super) file: CacheFile,
    tasks: Tasks,
    progress: Mutex<Progress>,
}

#[derive(Debug, Default)]
struct Progress {
    /// What the file should contain. None if this client has nothing for it.
    content: Option<Content>,
    /// What it contained before etcd denied access, and when that last happened.
    withheld: Option<(Content, SuspendAwareInstant)>,
    next: Option<Step>,
    is_running: bool,
    /// Whether this client has written or removed the file, or is about to.
    has_changed_file: bool,
    /// Whether the last write failed, which is logged once.
    has_failed: bool,
}

#[derive(Clone, Debug)]
struct Content {
    state: LazySnapshot,
    /// The revision and time of the etcd response that it came from. None if it was read from the file.
    stamp: Option<ResponseStamp>,
    /// Its age at `known_at`. Not stored as an instant, because it may exceed the time since the machine started.
    age_then: Duration,
    known_at: SuspendAwareInstant,
    /// If false, it only replaces a file that exists.
    creates_file: bool,
}

impl Content {
    /// How long ago it was last known to be the newest.
    fn age(&self) -> Duration {
        self.age_then.saturating_add(self.known_at.elapsed())
    }
}

/// What to do with the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    /// Set its modification time.
    Touch,
    /// Write the content, or remove the file if there is none.
    Replace,
}

impl CacheFileWriter {
    pub(super) fn new(file: CacheFile, tasks: Tasks) -> Arc<Self> {
        Arc::new(Self { file, tasks, progress: Mutex::default() })
    }

    pub(super) fn is_running(&self) -> bool {
        locked(&self.progress).is_running
    }

    /// Reads the file, and remembers its content in case it is deleted. Blocks on disk I/O.
    pub(super) fn read(&self) -> Result<Option<(Snapshot, Duration)>, String> {
        let Some((snapshot, age)) = self.file.read()? else { return Ok(None) };
        let copy = snapshot.clone();
        let state = LazySnapshot::new(copy.kvs.is_empty(), move || copy.clone());
        let mut progress = locked(&self.progress);
        if !progress.has_changed_file {
            progress.content = Some(Content {
                state,
                stamp: None,
                age_then: age,
                known_at: SuspendAwareInstant::now(),
                creates_file: true,
            });
        }
        Ok(Some((snapshot, age)))
    }

    /// What this client has read, has written or is about to write, and how long ago that was known to be the newest.
    pub(super) fn content(&self) -> Option<(Snapshot, Duration)> {
        let content = locked(&self.progress).content.clone()?;
        Some((content.state.snapshot(), content.age()))
    }

    pub(super) fn persist(self: &Arc<Self>, stamp: ResponseStamp, state: LazySnapshot) {
        self.replace_content(stamp, state, true);
    }

    /// As [`Self::persist`], but creates no file that this client would not have otherwise.
    pub(super) fn refresh(self: &Arc<Self>, stamp: ResponseStamp, state: LazySnapshot) {
        self.replace_content(stamp, state, false);
    }

    fn replace_content(self: &Arc<Self>, stamp: ResponseStamp, state: LazySnapshot, creates_file: bool) {
        let mut progress = locked(&self.progress);
        if progress.content.as_ref().and_then(|content| content.stamp).is_none_or(|known| stamp.supersedes(&known)) {
            let withheld = progress.withheld.take().map(|(content, _)| content);
            let creates_file = creates_file || progress.content.take().or(withheld).is_some_and(|it| it.creates_file);
            let known_at = stamp.received_at;
            progress.content =
                Some(Content { state, stamp: Some(stamp), age_then: Duration::ZERO, known_at, creates_file });
            self.schedule(&mut progress, Step::Replace);
        }
    }

    /// Removes the file, because etcd has denied access. Its content stays in memory.
    pub(super) fn withhold(self: &Arc<Self>) {
        let mut progress = locked(&self.progress);
        let earlier = progress.withheld.take().map(|(content, _)| content);
        progress.withheld = progress.content.take().or(earlier).map(|content| (content, SuspendAwareInstant::now()));
        self.schedule(&mut progress, Step::Replace);
    }

    /// Writes a withheld file again, if etcd has permitted a request that was sent after the denial. Nothing else would
    /// write that of a configuration manager, unless it accepts another configuration.
    pub(super) fn restore(self: &Arc<Self>, permitted: ResponseStamp) {
        let mut progress = locked(&self.progress);
        if let Some((content, _)) = progress.withheld.take_if(|(_, denied_at)| *denied_at <= permitted.requested_at) {
            progress.content = Some(content);
            self.schedule(&mut progress, Step::Replace);
        }
    }

    /// Records that the content, if it comes from etcd, was still the newest at this time.
    pub(super) fn confirm_current(self: &Arc<Self>, at: SuspendAwareInstant) {
        let mut progress = locked(&self.progress);
        if let Some(content) =
            progress.content.as_mut().filter(|content| content.stamp.is_some() && content.known_at < at)
        {
            content.known_at = at;
            self.schedule(&mut progress, Step::Touch);
        }
    }

    /// Blocks on disk I/O.
    pub(super) fn write_if_missing(self: &Arc<Self>) {
        let should_exist = |progress: &Progress| {
            progress.content.as_ref().is_some_and(|content| content.creates_file) && progress.next.is_none()
        };
        let file_should_exist = should_exist(&locked(&self.progress));
        if file_should_exist && self.file.is_missing() {
            let mut progress = locked(&self.progress);
            if should_exist(&progress) {
                // Writes the file if it is still missing then.
                self.schedule(&mut progress, Step::Touch);
            }
        }
    }

    fn schedule(self: &Arc<Self>, progress: &mut Progress, step: Step) {
        progress.next = progress.next.max(Some(step));
        progress.has_changed_file = true;
        if !std::mem::replace(&mut progress.is_running, true) {
            self.tasks.spawn_surviving_close(Arc::clone(self).run());
        }
    }

    /// Writes until there is nothing left to do. When the client closes, it writes at once.
    async fn run(self: Arc<Self>) {
        let mut delay = DELAY;
        loop {
            self.pause(delay).await;
            // The Go package go-core/etcd saves by deleting all keys in one request and writing new ones in the next.
            if locked(&self.progress).content.as_ref().is_some_and(|content| content.state.is_empty) {
                self.pause(DELAY).await;
            }
            let (step, content) = {
                let mut progress = locked(&self.progress);
                let Some(step) = progress.next.take() else {
                    progress.is_running = false;
                    return;
                };
                (step, progress.content.clone())
            };
            let writer = Arc::clone(&self);
            let applied = blocking::run(move || writer.apply(step, content)).await;
            delay = match &applied {
                Ok(Ok(())) | Err(blocking::Failure::NoThread(_)) => DELAY,
                Ok(Err(error)) if matches!(error.raw_os_error(), Some(libc::EMFILE | libc::ENFILE)) => DELAY,
                Ok(Err(_)) | Err(blocking::Failure::Panicked) => RETRY_DELAY,
            };
            self.handle_write_result(applied.unwrap_or_else(|failure| Err(io::Error::other(failure))));
        }
    }

    async fn pause(&self, delay: Duration) {
        // The timeout is the usual end of the pause. Closing ends it early.
        let _ = Deadline::after(delay).run_within(self.tasks.closing()).await;
    }

    fn apply(&self, step: Step, content: Option<Content>) -> io::Result<()> {
        let Some(content) = content else { return self.file.remove() };
        if !content.creates_file && self.file.is_missing() {
            return Ok(());
        }
        if step == Step::Touch && self.file.touch(content.age())? {
            return Ok(());
        }
        self.file.write(content.state.snapshot(), content.age())
    }

    /// Plans the next attempt after a failure, and logs the first of several.
    fn handle_write_result(&self, applied: io::Result<()>) {
        let mut progress = locked(&self.progress);
        let had_failed = std::mem::replace(&mut progress.has_failed, applied.is_err());
        let Err(error) = applied else { return };
        if error.kind() == io::ErrorKind::FileTooLarge {
            if progress.next != Some(Step::Replace) {
                progress.content = None;
                progress.next = None;
            }
        } else if !self.tasks.is_closing() || progress.next.is_some() {
            // The file may have an older state, which a touch must not mark as current.
            progress.next = Some(Step::Replace);
        }
        drop(progress);
        if !had_failed {
            let file = self.file.path();
            tracing::warn!(
                %error, file = %file.display(), "the last known state cannot be kept for the next start"
            );
        }
    }
}
