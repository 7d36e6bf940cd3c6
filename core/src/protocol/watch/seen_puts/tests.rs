use super::*;

fn record(seen: &mut SeenPuts, revision: i64) {
    let (key, value) = (b"k".to_vec(), Vec::new());
    seen.record(&KeyValue { key, value, create_revision: 1, mod_revision: revision, version: 1, lease: 0 }, || 0);
}

/// A check of the put at revision 9 has begun.
fn checking() -> SeenPuts {
    let mut seen = SeenPuts::default();
    record(&mut seen, 9);
    record(&mut seen, 5);
    assert!(!seen.begin_check());
    seen.record_lost_stream();
    assert!(seen.begin_check() && !seen.begin_check());
    seen
}

fn next_revision(seen: &mut SeenPuts) -> Option<i64> {
    seen.next_to_check().map(|(put, _)| put.revision)
}

#[test]
fn a_put_of_the_restored_store_does_not_replace_the_one_to_check() {
    let mut seen = checking();
    record(&mut seen, 20);
    seen.record_lost_stream();
    assert_eq!(next_revision(&mut seen), Some(9));
}

#[test]
fn a_put_that_the_store_has_is_checked_again_after_the_next_lost_stream() {
    let mut seen = checking();
    seen.record_finding(Finding::Consistent, 1);
    assert_eq!((next_revision(&mut seen), seen.restored_since(0)), (None, None));
    seen.record_lost_stream();
    assert!(seen.begin_check());
    assert_eq!(next_revision(&mut seen), Some(9));
}

#[test]
fn an_answer_from_before_a_lost_stream_does_not_count() {
    let mut seen = checking();
    seen.record_lost_stream();
    seen.record_finding(Finding::Consistent, 1);
    assert_eq!(next_revision(&mut seen), Some(9));
}

#[test]
fn a_restore_concerns_only_earlier_watches_and_is_found_once() {
    let mut seen = checking();
    seen.record_finding(Finding::Restored(7), 1);
    assert_eq!((seen.restored_since(0), seen.restored_since(1)), (Some(7), None));
    seen.record_lost_stream();
    assert_eq!(next_revision(&mut seen), None);
}
