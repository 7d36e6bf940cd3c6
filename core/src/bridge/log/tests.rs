use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use super::*;

/// The levels and strings of the records that contain `marker`, and how many records were dropped.
fn take_matching(log: &Log, marker: &str) -> (Vec<(LogLevel, String)>, u64) {
    let (records, dropped) = log.take(usize::MAX);
    // Other tests in this process log too.
    let records = records.into_iter().filter(|record| record.text.contains(marker));
    (records.map(|record| (record.level, record.text)).collect(), dropped)
}

fn log_with_wake_count(max: LogLevel) -> (Arc<Log>, Arc<AtomicUsize>) {
    let (log, wakes) = (Log::new(max), Arc::new(AtomicUsize::new(0)));
    let counted = wakes.clone();
    log.listen(move || {
        counted.fetch_add(1, Ordering::SeqCst);
    });
    (log, wakes)
}

#[test]
fn each_listener_gets_its_levels_and_the_message_precedes_the_fields() {
    let (verbose, _) = log_with_wake_count(LogLevel::Debug);
    let (warnings_only, _) = log_with_wake_count(LogLevel::Warn);
    tracing::debug!(key = "/a", "levels: a detail");
    tracing::trace!("levels: too verbose");
    tracing::warn!(count = 7, "levels: a warning");
    tracing::error!(target: "h2::somebody_else", "levels: not ours");
    let warning = (LogLevel::Warn, "levels: a warning count=7".to_owned());
    let detail = (LogLevel::Debug, "levels: a detail key=\"/a\"".to_owned());
    assert_eq!(take_matching(&verbose, "levels:").0, [detail, warning.clone()]);
    assert_eq!(take_matching(&warnings_only, "levels:").0, [warning]);
}

#[test]
fn a_slow_listener_is_woken_once_and_dropped_records_are_counted() {
    let (log, wakes) = log_with_wake_count(LogLevel::Error);
    for n in 0..CAPACITY + 3 {
        tracing::error!("slow: number {n}");
    }
    assert_eq!(wakes.load(Ordering::SeqCst), 1);
    let (records, dropped) = take_matching(&log, "slow:");
    assert!(records.len() <= CAPACITY && dropped >= 3, "{} records, {dropped} dropped", records.len());
    assert_eq!(records.last().map(|(_, text)| &**text), Some(&*format!("slow: number {}", CAPACITY + 2)));
}

#[test]
fn a_long_record_is_truncated_and_a_dropped_listener_is_removed() {
    let (log, wakes) = log_with_wake_count(LogLevel::Info);
    tracing::info!(key = "é".repeat(MAX_TEXT_BYTES), after = 1, "cut: a long key");
    let (records, _) = take_matching(&log, "cut:");
    let text = &records[0].1;
    assert!(text.starts_with("cut: a long key key=\"é") && text.ends_with("é…"), "{}", &text[text.len() - 20..]);
    assert!(text.len() < MAX_TEXT_BYTES + 30, "{}", text.len());

    // Another test may be logging at this moment and still wake the listener. The next record removes it.
    drop(log);
    tracing::info!("cut: no listener");
    let end = Instant::now() + Duration::from_secs(10);
    while Arc::strong_count(&wakes) > 1 {
        assert!(Instant::now() < end, "the wake function was not dropped");
        std::thread::yield_now();
    }
}

#[test]
fn a_record_is_one_line_without_terminal_escapes() {
    let (log, _) = log_with_wake_count(LogLevel::Info);
    let text = "a\u{1b}[31m\nb";
    tracing::info!(%text, "line: {text}");
    assert_eq!(take_matching(&log, "line: a").0[0].1, r"line: a\u{1b}[31m\nb text=a\u{1b}[31m\nb");
}
