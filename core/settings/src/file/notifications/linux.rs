//! Watches directories with inotify. The crate notify ignores that its thread for inotify could not start, and then
//! aborts the process.

use std::io;
use std::path::{Path, PathBuf};

use inotify::{EventMask, Inotify, WatchDescriptor, WatchMask, Watches};

use super::Event;
use super::writer::Action;
use common::blocking;

/// Opens and closes tell whether a write will be followed by a close.
const CHANGES: WatchMask = WatchMask::ALL_EVENTS.difference(WatchMask::ACCESS);

/// A directory is no longer watched at its path, or the event that says so may have been dropped.
const LOSSES: EventMask =
    EventMask::IGNORED.union(EventMask::DELETE_SELF).union(EventMask::MOVE_SELF).union(EventMask::Q_OVERFLOW);

/// Reports events until it is dropped, or has reported [`Event::Lost`].
pub(super) struct Watcher {
    watches: Watches,
    directories: Vec<(WatchDescriptor, PathBuf)>,
}

impl Watcher {
    pub(super) fn start(directories: &[&Path], report: impl Fn(Event<'_>) + Send + 'static) -> io::Result<Self> {
        let inotify = Inotify::init()?;
        let mut watches = inotify.watches();
        let directories = directories.iter().map(|path| Ok((watches.add(path, CHANGES)?, path.to_path_buf())));
        let directories = directories.collect::<io::Result<Vec<_>>>()?;
        // Without a watch to remove, nothing could end the thread.
        if !directories.is_empty() {
            let directories = directories.clone();
            blocking::start_thread("gocore-etcd-fs", move || {
                if let Err(error) = report_until_lost(inotify, &directories, &report) {
                    log!(WARN, %error, "the notifications of changed files have ended, and are started again");
                }
                report(Event::Lost);
            })?;
        }
        Ok(Self { watches, directories })
    }
}

fn report_until_lost(
    mut inotify: Inotify,
    directories: &[(WatchDescriptor, PathBuf)],
    report: impl Fn(Event<'_>),
) -> io::Result<()> {
    let mut buffer = [0; 4096];
    loop {
        let events = match inotify.read_events_blocking(&mut buffer) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            events => events?,
        };
        for event in events {
            if event.mask.intersects(LOSSES) {
                return Ok(());
            }
            let action = match event.mask.difference(EventMask::ISDIR) {
                EventMask::OPEN | EventMask::CLOSE_NOWRITE if event.mask.contains(EventMask::ISDIR) => continue,
                EventMask::OPEN => Action::Opened,
                EventMask::CLOSE_NOWRITE => Action::ClosedByReader,
                EventMask::ATTRIB => Action::Changed,
                mask if mask.contains(EventMask::MODIFY) => Action::Written,
                _ => Action::Finished,
            };
            for (_, directory) in directories.iter().filter(|(watch, _)| *watch == event.wd) {
                report(Event::Entry(&directory.join(event.name.unwrap_or_default()), action));
            }
        }
    }
}

impl Drop for Watcher {
    fn drop(&mut self) {
        // Each removal causes the event IGNORED, which ends the thread. It fails if the system has removed the watch.
        self.directories.drain(..).for_each(|(watch, _)| drop(self.watches.remove(watch)));
    }
}
