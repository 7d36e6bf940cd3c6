//! Captures the library's log. It is printed when a test fails, and tests can read it.

use std::io;
use std::sync::{Arc, Mutex, Once};
use std::thread;
use std::time::Duration;

use tracing::subscriber::{DefaultGuard, set_default};
use tracing_subscriber::EnvFilter;
use tracing_subscriber::fmt::format::FmtSpan;

use crate::eventually;

/// The target of the warning about an old etcd. Whether it appears depends on the machine.
const VERSION_WARNING: &str = "gocore_etcd_core::transport::upkeep::server_version";

/// Sends `tracing` events to the captured output of the test, filtered by `RUST_LOG` (default: `warn`). Servers and
/// clusters call this when they start.
pub fn init() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new("warn"));
        // Fails if the test has already set its own subscriber, which then stays.
        let _ = tracing_subscriber::fmt().with_env_filter(filter).with_test_writer().try_init();
    });
}

/// Captures the log of the current thread until it is dropped. This includes the library's log if the test and all
/// tasks of its clients run on one thread, as with `#[tokio::test]`. It is printed when the test panics.
pub struct Log {
    buffer: Buffer,
    _subscribed: DefaultGuard,
}

impl Log {
    /// Starts to capture. `filter` has the syntax of `RUST_LOG`. The warning about an old etcd is left out.
    pub fn capture(filter: &str) -> Log {
        Log::with(filter, FmtSpan::NONE)
    }

    /// Like [`Log::capture`], with a line for each span that begins.
    pub fn with_spans(filter: &str) -> Log {
        Log::with(filter, FmtSpan::NEW)
    }

    fn with(filter: &str, spans: FmtSpan) -> Log {
        let buffer = Buffer::default();
        let writer = buffer.clone();
        let subscriber = tracing_subscriber::fmt()
            .with_env_filter(EnvFilter::new(format!("{VERSION_WARNING}=off,{filter}")))
            .with_ansi(false)
            .with_span_events(spans)
            .with_writer(move || writer.clone());
        Log { buffer, _subscribed: set_default(subscriber.finish()) }
    }

    /// The whole log so far.
    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.buffer.0.lock().expect("not poisoned")).into_owned()
    }

    /// The lines that contain all of `words`.
    pub fn lines(&self, words: &[&str]) -> Vec<String> {
        let text = self.text();
        text.lines().filter(|line| words.iter().all(|word| line.contains(word))).map(str::to_owned).collect()
    }

    /// Waits for a line that contains all of `words`, and returns it.
    ///
    /// # Panics
    /// After `within`.
    pub async fn until(&self, within: Duration, words: &[&str]) -> String {
        eventually(within, &format!("a line with {words:?}"), async || self.lines(words).pop()).await
    }
}

impl Drop for Log {
    fn drop(&mut self) {
        if thread::panicking() {
            println!("--- the library's log:\n{}---", self.text());
        }
    }
}

#[derive(Clone, Default)]
struct Buffer(Arc<Mutex<Vec<u8>>>);

impl io::Write for Buffer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().expect("not poisoned").extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
