//! Receives the system's notifications that a file may have changed or been replaced.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::{fs, io};

use tokio::sync::Notify;

use self::system::Watcher;
use self::writer::{Action, Writer};
use super::links;
use super::secrets::{DATA_LINK, Secrets};
use super::state::FileState;
use common::sync::locked;

#[cfg_attr(target_os = "linux", path = "notifications/linux.rs")]
#[cfg_attr(not(target_os = "linux"), path = "notifications/portable.rs")]
mod system;
mod writer;

/// What a [`Watcher`] reports.
enum Event<'a> {
    /// Something has happened to an entry of a watched directory.
    Entry(&'a Path, Action),
    /// A directory was removed or renamed, or events were dropped. The watcher must be replaced.
    Lost,
}

#[derive(Default)]
pub(super) struct Notifications {
    changed: Arc<Notify>,
    writer: Arc<Mutex<Writer>>,
    /// Set if the files of a directory of secrets are watched.
    secrets: Option<Arc<Secrets>>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    watched: Option<ActiveWatcher>,
    has_warned: bool,
}

struct ActiveWatcher {
    resolved: ResolvedPath,
    /// Whether one of the directories was removed or renamed. The system then no longer watches its path, even if there
    /// is a new directory.
    has_lost_directory: Arc<AtomicBool>,
    _watcher: Watcher,
}

/// The names and directories on the path to a file.
#[derive(Clone, PartialEq, Eq)]
struct ResolvedPath {
    /// The names that the path depends on: each symbolic link on it, and the file itself or the first missing part.
    names: BTreeSet<PathBuf>,
    /// The directories that contain these names, with device and inode, to notice when a directory was replaced by
    /// another.
    directories: BTreeMap<PathBuf, (u64, u64)>,
    /// Those of them that have secrets, each with what the names of its files begin with.
    secret_folders: Vec<(PathBuf, String)>,
}

impl Notifications {
    pub(super) fn new(secrets: Option<Arc<Secrets>>) -> Self {
        Self { secrets, ..Self::default() }
    }

    /// Waits for a notification since the last call.
    ///
    /// # Cancel safety
    /// Safe.
    pub(super) async fn changed(&self) {
        self.changed.notified().await;
    }

    pub(super) fn writer(&self) -> Writer {
        *locked(&self.writer)
    }

    /// Whether the file was written, and not closed or replaced since.
    pub(super) fn is_being_written(&self) -> bool {
        self.writer().is_unfinished
    }

    /// Stops waiting for a writer until it writes again, unless it has done so since `write_count`.
    pub(super) fn forget_writer(&self, write_count: u64) {
        let mut writer = locked(&self.writer);
        if writer.write_count == write_count && writer.is_unfinished {
            writer.note(Action::Finished);
        }
    }

    /// Watches all names that the path depends on now. Returns false if the system provides no notifications.
    ///
    /// Must be called on a thread that blocks the application's signals, because the watcher's thread inherits the
    /// signal mask.
    pub(super) fn watch_path(&self, file_state: &FileState) -> bool {
        let mut state = locked(&self.state);
        match self.update_watcher(&mut state.watched, &file_state.file) {
            Ok(()) => true,
            Err(error) => {
                state.watched = None;
                if !std::mem::replace(&mut state.has_warned, true) {
                    log!(WARN, %error, file = file_state.display_path, "the system sends no notifications of changes: the file is read every 2 s");
                }
                false
            }
        }
    }

    fn update_watcher(&self, watched: &mut Option<ActiveWatcher>, file: &Path) -> io::Result<()> {
        let mut result = Ok(());
        // After starting a watcher, resolve the path again: it may have changed before it was watched.
        for _ in 0..3 {
            result = match self.replace_outdated(watched, file) {
                Ok(false) => return Ok(()),
                Ok(true) => Ok(()),
                // A rotation has just removed a directory.
                Err(error) if error.kind() == io::ErrorKind::NotFound => Err(error),
                Err(error) => return Err(error),
            };
        }
        result
    }

    /// Returns whether it has started another watcher.
    fn replace_outdated(&self, watched: &mut Option<ActiveWatcher>, file: &Path) -> io::Result<bool> {
        let resolved = ResolvedPath::new(file, self.secrets.as_deref())?;
        let is_current = |watched: &ActiveWatcher| {
            watched.resolved == resolved && !watched.has_lost_directory.load(Ordering::Acquire)
        };
        if watched.as_ref().is_some_and(is_current) {
            return Ok(false);
        }
        *watched = Some(self.watch(resolved)?);
        Ok(true)
    }

    fn watch(&self, resolved: ResolvedPath) -> io::Result<ActiveWatcher> {
        let has_lost_directory = Arc::new(AtomicBool::new(false));
        let (changed, names) = (Arc::clone(&self.changed), resolved.names.clone());
        let writer = Arc::clone(&self.writer);
        let (secrets, folders) = (self.secrets.clone(), resolved.secret_folders.clone());
        // None unless the path is in a folder of secrets.
        let is_read_secret = move |path: &Path| {
            let name = Some(path.file_name()?.to_string_lossy()).filter(|name| !name.starts_with('.'))?;
            let (secrets, folders) = (secrets.as_ref()?, folders.iter().filter(|it| path.parent() == Some(&it.0)));
            folders.map(|(_, above)| secrets.reads(&format!("{above}{name}"))).max()
        };
        // Weak, so that the end of a watcher that was replaced causes no read.
        let lost = Arc::downgrade(&has_lost_directory);
        let directories: Vec<_> = resolved.directories.keys().map(PathBuf::as_path).collect();
        let watcher = Watcher::start(&directories, move |event| match (event, lost.upgrade()) {
            (Event::Entry(path, action), _) if names.contains(path) || is_read_secret(path) == Some(true) => {
                let mut writer = locked(&writer);
                writer.note(action);
                // Reads include our own. They only change for how long a writer is waited for.
                if writer.is_unfinished || !matches!(action, Action::Opened | Action::ClosedByReader) {
                    changed.notify_one();
                }
            }
            // It may be a new folder, or a file that needs a warning. Nobody waits for its writer.
            (Event::Entry(path, Action::Finished | Action::Changed), _) if is_read_secret(path).is_some() => {
                changed.notify_one();
            }
            (Event::Lost, Some(lost)) => {
                // Its close may be among the dropped events.
                locked(&writer).note(Action::Finished);
                lost.store(true, Ordering::Release);
                changed.notify_one();
            }
            _ => {}
        })?;
        Ok(ActiveWatcher { resolved, has_lost_directory, _watcher: watcher })
    }
}

impl ResolvedPath {
    /// With `secrets`, `file` is their directory.
    fn new(file: &Path, secrets: Option<&Secrets>) -> io::Result<Self> {
        let (mut names, mut secret_folders) = (BTreeSet::new(), Vec::new());
        match secrets.map(Secrets::folders) {
            None => names = links::paths_to_watch(file),
            Some(folders) => {
                for above in [String::new()].into_iter().chain(folders.into_iter().map(|name| name + "/")) {
                    let folder = file.join(&above);
                    // Watching this name also watches the folder.
                    names.extend(links::paths_to_watch(&folder.join(DATA_LINK)));
                    // It fails for a folder that is missing, whose name is watched then.
                    secret_folders.extend(fs::canonicalize(folder).ok().map(|folder| (folder, above)));
                }
            }
        }
        let mut directories = BTreeMap::new();
        for directory in names.iter().filter_map(|name| name.parent()) {
            let found = fs::metadata(directory)?;
            directories.insert(directory.to_path_buf(), (found.dev(), found.ino()));
        }
        Ok(Self { names, directories, secret_folders })
    }
}
