//! Helpers for programs that run while a test observes them.

use std::time::Duration;

use tokio::io::{AsyncBufRead, Lines};
use tokio::process::Child;

pub(crate) const WAIT_TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) fn send_signal(child: &Child, signal: i32) {
    let pid = child.id().expect("it runs").try_into().expect("a pid");
    // SAFETY: plain system call; the process is our child and not yet waited for.
    assert_eq!(unsafe { libc::kill(pid, signal) }, 0);
}

/// Skips lines until one contains `text`, and returns that one.
pub(crate) async fn next_line_with(lines: &mut Lines<impl AsyncBufRead + Unpin>, text: &str) -> String {
    let mut skipped = Vec::new();
    let found = async {
        loop {
            let line = lines.next_line().await.expect("UTF-8").expect("it runs");
            if line.contains(text) {
                return line;
            }
            skipped.push(line);
        }
    };
    let found = tokio::time::timeout(WAIT_TIMEOUT, found).await;
    found.unwrap_or_else(|_| panic!("no line contains {text:?}: {skipped:#?}"))
}
