//! Watches a file. Notifications determine when to read it; the content determines what to report.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{BoxFuture, FutureExt};
use tokio::time::{Instant, sleep_until};

use super::notifications::Notifications;
use super::{FileSource, LOAD, OPEN_WRITER, SeenContent};
use crate::document::{Document, DocumentExt};
use crate::source::{ConfigChange, PendingLoad, SourceWatch, WatchState};
use crate::tree::raw_value::{PartlyRead, RawMap};
use crate::tree::unread_name::UnreadName;
use crate::watched::Watched;
use common::error::{Error, ErrorKind, Result};
use common::pending_read::PendingRead;
use common::sync::locked;

/// Saving a file causes several events. The file is read once there has been no event for this long. Further events
/// postpone that by at most `MAX_DEBOUNCE_DELAY`.
const DEBOUNCE_DELAY: Duration = Duration::from_millis(50);
const MAX_DEBOUNCE_DELAY: Duration = Duration::from_secs(1);
/// How long a write must be the last one if nobody was seen to open the file, so that no close may follow.
const UNSEEN_WRITER_DELAY: Duration = Duration::from_secs(1);
/// Some programs delete or truncate a file before they write it again. A file counts as deleted after it was missing or
/// empty for this time.
const DELETION_DELAY: Duration = Duration::from_secs(1);
/// How often to read the file without a notification. Network file systems do not report writes of other machines.
pub(super) const READ_INTERVAL: Duration = Duration::from_secs(10);
/// The read interval if the system lacks the memory, threads or file descriptors for notifications or for a read.
const SHORT_READ_INTERVAL: Duration = Duration::from_secs(2);

pub(super) struct FileWatch {
    source: FileSource,
    notifications: Arc<Notifications>,
    reading: PendingRead<Result<Reading>>,
    /// When to read the file next.
    next_read_at: Instant,
    /// The first event since the last read at which no writer had the file open.
    first_event_at: Option<Instant>,
    /// The number of writes at the last event, and when the last of them was noticed.
    write_count: u64,
    written_at: Instant,
    /// Since when a writer has kept the file from being read. A manager reports that if it takes long.
    pending_load: PendingLoad,
    has_warned_of_writer: bool,
    missing_since: Option<Instant>,
    /// What was reported last; None before the first report.
    reported: Option<Report>,
    /// The last valid document, which still applies after an error. Only used to find the changed paths.
    document: Watched,
    /// Whether the last valid document had values. A manager keeps them while the file is missing.
    had_values: bool,
    /// That of the last [`Reading`].
    is_blank: bool,
}

/// The result of reading the file.
struct Reading {
    /// The time until the next read without a notification.
    interval: Duration,
    found: Result<Document>,
    /// Whether the file counts as missing although it exists. Only a manager is told the difference.
    is_blank: bool,
}

impl Reading {
    /// Blocks on disk I/O.
    fn of(source: &FileSource, notifications: &Arc<Notifications>) -> Self {
        let file_state = &source.state;
        // Watch before reading, so that no change in between is missed.
        let folders = || source.secrets.as_ref().map(|secrets| secrets.folders());
        let watched_folders = folders();
        let interval = if notifications.watch_path(file_state) { READ_INTERVAL } else { SHORT_READ_INTERVAL };
        let found = source.read_document(/* is_for_watch */ true);
        // The next read watches the new folders of secrets.
        let interval = if folders() == watched_folders { interval } else { DEBOUNCE_DELAY };
        let is_not_found = found.as_ref().is_err_and(|error| error.kind() == ErrorKind::NotFound);
        let is_blank = source.seen_by_manager.is_some() && is_not_found && file_state.file.exists();
        Self { interval, found, is_blank }
    }
}

#[derive(PartialEq)]
enum Report {
    /// With its unknown tags and unread secrets, because one that comes or goes changes no value.
    Document(Watched, Option<Arc<Vec<PartlyRead>>>, Vec<UnreadName>),
    Missing,
    Blank,
    /// The message of an error.
    Error(String),
}

impl Report {
    fn of(document: Arc<RawMap>) -> Self {
        let (partly_read, unread) = (document.partly_read.clone(), document.unread_names().to_vec());
        Self::Document(Watched(document), partly_read, unread)
    }
}

impl FileWatch {
    pub(super) fn new(source: FileSource) -> Self {
        let notifications = Arc::new(Notifications::new(source.secrets.clone()));
        *locked(&source.notifications) = Arc::downgrade(&notifications);
        Self {
            source,
            notifications,
            reading: PendingRead::none(),
            next_read_at: Instant::now(),
            first_event_at: None,
            write_count: 0,
            written_at: Instant::now(),
            pending_load: PendingLoad::default(),
            has_warned_of_writer: false,
            missing_since: None,
            reported: None,
            document: Watched::default(),
            had_values: false,
            is_blank: false,
        }
    }

    async fn wait_until_due(&mut self) {
        loop {
            tokio::select! {
                biased;
                () = self.notifications.changed() => self.postpone_read(),
                () = sleep_until(self.next_read_at) => break,
            }
        }
        self.notifications.forget_writer(self.write_count);
    }

    fn postpone_read(&mut self) {
        // Discard a read that started before this change.
        self.reading = PendingRead::none();
        let writer = self.notifications.writer();
        let now = Instant::now();
        if self.write_count != writer.write_count {
            self.write_count = writer.write_count;
            self.written_at = now;
        }
        self.next_read_at = if writer.is_unfinished {
            self.note_open_writer();
            // Its close is the next event, unless it keeps the file open.
            self.written_at + if writer.has_opened() { READ_INTERVAL } else { UNSEEN_WRITER_DELAY }
        } else {
            now.min(*self.first_event_at.get_or_insert(now) + MAX_DEBOUNCE_DELAY) + DEBOUNCE_DELAY
        };
    }

    fn note_open_writer(&mut self) {
        self.pending_load.start();
        let is_overdue = self.pending_load.elapsed().is_some_and(|time| time >= READ_INTERVAL);
        if is_overdue && !std::mem::replace(&mut self.has_warned_of_writer, true) {
            log!(WARN, file = self.source.state.display_path, "{OPEN_WRITER}");
        }
    }

    /// Returns what to report, if anything has changed.
    fn change_to_report(&mut self, found: Result<Document>) -> Option<Result<ConfigChange>> {
        let now = Instant::now();
        let found = match found {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                let gone_at = *self.missing_since.get_or_insert(now) + DELETION_DELAY;
                // Wait in case the file is being rewritten. The first report does not wait.
                if self.reported.is_some() && now < gone_at {
                    self.next_read_at = gone_at;
                    return None;
                }
                Ok(None)
            }
            found => {
                self.missing_since = None;
                found.map(Some)
            }
        };
        let report = match &found {
            Ok(Some(document)) => Report::of(document.raw()),
            Ok(None) if self.is_blank => Report::Blank,
            Ok(None) => Report::Missing,
            Err(error) => Report::Error(error.to_string()),
        };
        // A manager may have loaded or saved a content that was gone again before this read.
        let seen = self.source.take_seen().map(|seen| match seen {
            SeenContent::Document(raw) => Report::of(raw),
            SeenContent::Missing => Report::Missing,
        });
        if let Some(Report::Document(seen, ..)) = &seen {
            self.had_values = !seen.is_empty();
        }
        if let Ok(Some(document)) = &found {
            if self.had_values && document.is_from_empty_text() {
                self.source.warn_of_lost_values();
            }
            self.had_values = !document.has_no_entries();
        }
        if self.reported.as_ref() == Some(&report) && seen.is_none_or(|seen| seen == report) {
            return None;
        }
        self.reported = Some(report);
        Some(found.map(|document| self.change(document)))
    }

    fn change(&mut self, document: Option<Document>) -> ConfigChange {
        let values = document.as_ref().map(Document::raw).map(Watched).unwrap_or_default();
        let changed = values.changed_since(&self.document);
        self.document = values;
        ConfigChange { document, revision: 0, changed }
    }
}

impl SourceWatch for FileWatch {
    /// If the future is dropped while it reads the file, the next call waits for the same result, because
    /// `next_read_at` has already passed.
    fn next(&mut self) -> BoxFuture<'_, Result<ConfigChange>> {
        async {
            loop {
                self.wait_until_due().await;
                let start = || {
                    let notifications = Arc::clone(&self.notifications);
                    let source = self.source.clone();
                    tokio::spawn(self.source.blocking(LOAD, move |_| Ok(Reading::of(&source, &notifications))))
                };
                let read = self.reading.result(start).await;
                if self.notifications.writer().write_count != self.write_count {
                    // The read may have seen a part of that write.
                    self.postpone_read();
                    continue;
                }
                self.first_event_at = None;
                self.pending_load.succeed();
                let ended = |_| Error::new(ErrorKind::Closed, LOAD).with_detail("the runtime has ended");
                let (interval, found) = match read.map_err(ended)? {
                    Ok(Reading { found: Err(error), .. }) if error.is_retryable() => (SHORT_READ_INTERVAL, Err(error)),
                    Ok(reading) => {
                        self.is_blank = reading.is_blank;
                        (reading.interval, reading.found)
                    }
                    Err(error) => (SHORT_READ_INTERVAL, Err(error)),
                };
                self.next_read_at = Instant::now() + interval;
                if let Some(report) = self.change_to_report(found) {
                    return report;
                }
            }
        }
        .boxed()
    }

    fn state(&self) -> WatchState {
        WatchState {
            staleness: None,
            pending_load: Some(self.pending_load.clone()),
            has_found_blank_file: self.is_blank,
        }
    }
}

#[cfg(test)]
mod tests;
