//! Passes the core's log records to Python's logging.
//!
//! A Python thread takes the records from a bounded buffer. A forked child must create a new log.

use std::sync::Arc;
use std::time::Duration;

use gocore_etcd_core::bridge::{self, CompletionQueue, ForkGuarded, LogLevel, LogRecord};
use pyo3::prelude::*;

/// Level (Python's number), target, text.
type Line = (u8, &'static str, String);

/// The log records, for one thread that takes them.
#[pyclass(frozen, module = "gocore_etcd._native")]
pub(crate) struct Log(ForkGuarded<Inner>);

struct Inner {
    log: Arc<bridge::Log>,
    /// Contains at most one wake-up. Closing it ends the log.
    wake: Arc<CompletionQueue<()>>,
}

#[pymethods]
impl Log {
    /// Starts to collect records.
    #[new]
    fn new() -> Self {
        let (log, wake) = (bridge::Log::new(LogLevel::Debug), Arc::new(CompletionQueue::default()));
        let wake_sender = wake.clone();
        log.listen(move || {
            // This fails if the queue is closed. Then the program is exiting and the log has no reader.
            let _ = wake_sender.push(());
        });
        Self(ForkGuarded::new(Inner { log, wake }))
    }

    /// Waits for records and takes all of them. Returns them as (level, target, text), and how many were dropped before
    /// them. None once the log is closed and empty, and in a forked child.
    fn take(&self, py: Python<'_>) -> Option<(Vec<Line>, u64)> {
        let inner = self.0.get("log.take").ok()?;
        py.detach(|| {
            inner.wake.take(Duration::MAX)?;
            // Take all records: the next wake-up comes only after the buffer was empty.
            let (records, dropped) = inner.log.take(usize::MAX);
            Some((records.into_iter().map(to_line).collect(), dropped))
        })
    }

    /// How many warnings and errors were logged so far. 0 in a forked child.
    fn warning_count(&self) -> u64 {
        self.0.get("log.warning_count").map_or(0, |inner| inner.log.warning_count())
    }

    /// Ends the log. `take` still returns the remaining records.
    fn close(&self) {
        if let Ok(inner) = self.0.get("log.close") {
            inner.wake.close();
        }
    }
}

fn to_line(record: LogRecord) -> Line {
    let number = match record.level {
        LogLevel::Error => 40,
        LogLevel::Warn => 30,
        LogLevel::Info => 20,
        LogLevel::Debug => 10,
    };
    let (message, details) = record.text.split_at(record.message_length);
    let text = match details.trim_start() {
        "" => message.to_owned(),
        details => format!("{message} ({details})"),
    };
    (number, record.target, text)
}
