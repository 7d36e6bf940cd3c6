//! Watches directories on systems other than Linux.

use std::io;
use std::path::{Path, PathBuf};

use notify::event::ModifyKind;
use notify::{EventKind, RecommendedWatcher, RecursiveMode, Watcher as _};

use super::Event;
use super::writer::Action;

/// Reports events until it is dropped.
pub(super) struct Watcher {
    _watcher: RecommendedWatcher,
}

impl Watcher {
    pub(super) fn start(directories: &[&Path], report: impl Fn(Event<'_>) + Send + 'static) -> io::Result<Self> {
        let watched: Vec<PathBuf> = directories.iter().map(PathBuf::from).collect();
        let is_loss = move |event: &notify::Event| {
            let is_gone = matches!(event.kind, EventKind::Remove(_) | EventKind::Modify(ModifyKind::Name(_)));
            event.need_rescan() || (is_gone && event.paths.iter().any(|path| watched.contains(path)))
        };
        let on_event = move |event: notify::Result<notify::Event>| match event {
            // Reads include our own.
            Ok(event) if event.kind.is_access() => {}
            Ok(event) if !is_loss(&event) => {
                event.paths.iter().for_each(|path| report(Event::Entry(path, Action::Changed)));
            }
            _ => report(Event::Lost),
        };
        let mut watcher = notify::recommended_watcher(on_event).map_err(io::Error::other)?;
        for directory in directories {
            watcher.watch(directory, RecursiveMode::NonRecursive).map_err(io::Error::other)?;
        }
        Ok(Self { _watcher: watcher })
    }
}
