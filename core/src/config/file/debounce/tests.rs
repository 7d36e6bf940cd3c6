use super::*;

/// The milliseconds at which the reads that count have begun, during a minute in which a writer keeps the file open.
fn counted_reads(has_event: impl Fn(u64) -> bool) -> Vec<u64> {
    let (start, mut debounce, mut counted) = (Instant::now(), Debounce::default(), Vec::new());
    let (mut read_at, mut reading) = (None, None);
    for millis in 0..60_000 {
        let now = start + Duration::from_millis(millis);
        if has_event(millis) {
            (read_at, reading) = (Some(debounce.on_event(now, true)), None);
        }
        if read_at.take_if(|at| *at <= now).is_some() {
            reading = Some((millis, now + debounce.begin_read(now, true).unwrap_or_default()));
        }
        if let Some((began, _)) = reading.take_if(|(_, counts_at)| *counts_at <= now) {
            debounce.end_read();
            counted.push(began);
        }
    }
    counted
}

#[test]
fn no_read_counts_between_the_halves_of_a_periodic_write() {
    const WRITE_TIME: u64 = 10;
    for period in [100, 200, 250, 333, 410, 500, 667, 1000, 1005, 1025, 2000] {
        let reads = counted_reads(|millis| [0, WRITE_TIME].contains(&(millis % period)));
        assert!(reads.len() >= 19, "every {period} ms: {reads:?}");
        assert!(reads.iter().all(|millis| millis % period >= WRITE_TIME), "every {period} ms: {reads:?}");
    }
}

#[test]
fn a_slow_rewrite_that_makes_a_read_void_is_not_read_in_halves() {
    const WRITE_TIME: u64 = 100;
    const PERIOD: u64 = WRITE_TIME + 1025;
    let reads = counted_reads(|millis| [0, WRITE_TIME].contains(&(millis % PERIOD)));
    assert!(reads.len() >= 19 && reads.iter().all(|millis| millis % PERIOD >= WRITE_TIME), "{reads:?}");
}

#[test]
fn a_writer_that_begins_after_a_silent_second_still_gets_two_seconds() {
    assert_eq!(counted_reads(|millis| [0, 1025, 1325].contains(&millis)), [2000]);
}

#[test]
fn the_last_read_has_a_fixed_time_and_does_not_follow_an_event() {
    assert_eq!(counted_reads(|millis| millis < 2240 && millis % 40 == 0), [2250]);
}

#[test]
fn a_writer_that_never_pauses_is_still_followed() {
    for period in [1, 7, 40] {
        assert!(counted_reads(|millis| millis % period == 0).len() >= 25, "every {period} ms");
    }
}

#[test]
fn a_slow_writer_gets_two_seconds() {
    assert_eq!(counted_reads(|millis| [0, 450, 900, 1500].contains(&millis)), [2000]);
}

#[test]
fn a_closed_file_is_read_soon_and_that_read_counts() {
    let (now, mut debounce) = (Instant::now(), Debounce::default());
    debounce.on_event(now, true);
    assert_eq!(debounce.on_event(now, false), now + DEBOUNCE_DELAY);
    assert_eq!(debounce.begin_read(now + DEBOUNCE_DELAY, false), None);
}
