//! Writes to standard error. While the user's command runs as a child process, a thread does that, so that a full pipe
//! or a paused terminal delays no signal, lease renewal or health check.

use std::io::{self, Write};
use std::sync::mpsc::{self, Receiver, SyncSender};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use common::escape::escape;

/// How many messages wait while standard error is blocked. Later ones are dropped.
const MAX_QUEUED: usize = 1000;
/// How long the exit waits for the queued messages.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

/// The queue of the thread, while there is one.
static QUEUE: Mutex<Option<SyncSender<Vec<u8>>>> = Mutex::new(None);

fn queue() -> MutexGuard<'static, Option<SyncSender<Vec<u8>>>> {
    QUEUE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Standard error. Each write must be a whole message.
pub(crate) struct Stderr;

impl Write for Stderr {
    fn write(&mut self, message: &[u8]) -> io::Result<usize> {
        // If standard error is closed or blocked, there is nowhere to report that.
        match &*queue() {
            Some(queue) => drop(queue.try_send(message.to_vec())),
            None => drop(io::stderr().write_all(message)),
        }
        Ok(message.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The writer of every log. Each write is one event, and becomes one line: the line breaks and terminal escapes that a
/// server or a name has brought in are escaped.
pub(crate) struct LogWriter {
    prefix: &'static str,
}

impl LogWriter {
    /// Prints the events as they are formatted.
    pub(crate) const PLAIN: Self = Self { prefix: "" };
    /// Prints the events as messages of this program.
    pub(crate) const MESSAGES: Self = Self { prefix: "gocore-etcd: " };
}

impl Write for LogWriter {
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        let line = format!("{}{}\n", self.prefix, escape(String::from_utf8_lossy(event).trim()));
        Stderr.write_all(line.as_bytes())?;
        Ok(event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// While this exists, writing to [`Stderr`] does not block. Dropping it waits briefly for the queued messages.
pub(crate) struct BackgroundWriter {
    /// Disconnected when the thread has written everything.
    written: Receiver<()>,
}

impl BackgroundWriter {
    /// Starts the thread, so no fork may follow. If the system provides no thread, writes may block.
    pub(crate) fn start() -> Self {
        let (sender, messages) = mpsc::sync_channel::<Vec<u8>>(MAX_QUEUED);
        let (done, written) = mpsc::channel();
        let started = thread::Builder::new().spawn(move || {
            messages.iter().for_each(|message| drop(io::stderr().write_all(&message)));
            drop(done);
        });
        *queue() = started.is_ok().then_some(sender);
        Self { written }
    }
}

impl Drop for BackgroundWriter {
    fn drop(&mut self) {
        drop(queue().take());
        let _ = self.written.recv_timeout(FLUSH_TIMEOUT);
    }
}
