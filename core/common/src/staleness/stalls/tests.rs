//! Which sequences of streams count as repeated stalls.

use super::*;

const SILENT: bool = true;
const BROKEN: bool = false;

/// Whether the flag is set after these streams. Each answers at the given seconds, and then ends.
fn keep_stalling(streams: &[(&[u64], bool)]) -> bool {
    let mut stalls = Stalls::default();
    for (answers, was_silent) in streams {
        for second in *answers {
            stalls.record_answer(SuspendAwareInstant::ZERO.plus(Duration::from_secs(*second)));
        }
        stalls.record_end(*was_silent);
    }
    stalls.flag().is_set()
}

#[test]
fn ordinary_failures_are_no_repeated_stalls() {
    assert!(!keep_stalling(&[(&[0], SILENT)]), "one failure");
    assert!(!keep_stalling(&[(&[0, 3], SILENT), (&[], SILENT), (&[], SILENT)]), "one outage");
    assert!(!keep_stalling(&[(&[0], SILENT), (&[6, 9], SILENT), (&[15, 18], SILENT)]), "each has caught up");
    assert!(!keep_stalling(&[(&[0], SILENT), (&[6], BROKEN), (&[7], BROKEN)]), "restarts");
}

#[test]
fn streams_keep_stalling_from_the_second_stall_until_one_catches_up() {
    assert!(keep_stalling(&[(&[0, 3], SILENT), (&[9, 9], SILENT)]));
    assert!(keep_stalling(&[(&[0], SILENT), (&[6], SILENT), (&[], SILENT), (&[20], BROKEN), (&[22], BROKEN)]));
    assert!(!keep_stalling(&[(&[0], SILENT), (&[6], SILENT), (&[12, 15], BROKEN)]));
}
