use super::*;

fn record(seen: &mut SeenChanges, revision: i64) {
    let (key, value) = (b"k".to_vec(), Vec::new());
    seen.record_put(&KeyValue { key, value, create_revision: 1, mod_revision: revision, version: 1, lease: 0 }, || 0);
}

/// A check of the put at revision 9 has begun.
fn checking() -> SeenChanges {
    let mut seen = SeenChanges::default();
    record(&mut seen, 9);
    record(&mut seen, 5);
    assert!(!seen.begin_check());
    seen.record_lost_stream();
    assert!(seen.begin_check() && !seen.begin_check());
    seen
}

fn next_revision(seen: &mut SeenChanges) -> Option<i64> {
    seen.next_to_check().map(|(change, _)| change.revision)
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

/// The revisions that are checked after a lost stream, if the store has them all.
fn checked_revisions(seen: &mut SeenChanges) -> Vec<i64> {
    seen.record_lost_stream();
    let check = || {
        let (change, lost_streams) = seen.next_to_check()?;
        seen.record_finding(Finding::Consistent, lost_streams);
        Some(change.revision)
    };
    std::iter::from_fn(check).collect()
}

#[test]
fn the_newest_delete_is_checked_after_each_lost_stream_until_a_put_follows() {
    let mut seen = SeenChanges::default();
    record(&mut seen, 9);
    [8, 12, 11].into_iter().for_each(|revision| seen.record_delete(b"k", revision));
    assert_eq!(checked_revisions(&mut seen), [9, 12]);
    record(&mut seen, 10);
    assert_eq!(checked_revisions(&mut seen), [10, 12]);
    record(&mut seen, 13);
    assert_eq!(checked_revisions(&mut seen), [13]);
}
