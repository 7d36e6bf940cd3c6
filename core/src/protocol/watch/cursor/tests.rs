use proptest::prelude::*;

use super::*;
use crate::protocol::kv_client::KeyValue;

impl Cursor {
    fn on(&mut self, message: Message) -> Step {
        self.step(message, ServerFeatures::ALL)
    }
}

fn compacted_at(compact_revision: i64) -> Message {
    Message { canceled: true, compact_revision, ..Message::default() }
}

fn stream_progress(revision: i64) -> Message {
    Message { cluster: 1, revision, is_stream_progress: true, ..Message::default() }
}

fn change_at(key: &str, revision: i64) -> Change {
    Change::delete(key.into(), revision)
}

fn events(revisions: &[i64]) -> Message {
    let events: Vec<_> = revisions.iter().map(|revision| change_at("a", *revision)).collect();
    Message { cluster: 1, revision: revisions.last().copied().unwrap_or(0), events, ..Message::default() }
}

#[test]
fn what_was_seen_is_not_delivered_again() {
    let mut cursor = Cursor::new(5);
    assert_eq!(cursor.on(events(&[3, 4, 5, 6])), Step::Deliver(vec![change_at("a", 5), change_at("a", 6)]));
    assert_eq!(cursor.next, 7);
    assert_eq!(cursor.on(events(&[5, 6])), Step::Deliver(vec![]));
}

#[test]
fn a_response_without_cluster_id_and_term_does_not_count_as_another_cluster() {
    let mut cursor = Cursor::new(5);
    cursor.on(Message { term: 3, ..events(&[5]) });
    for message in [Message { created: true, revision: 9, ..Message::default() }, events(&[7])] {
        assert!(matches!(cursor.on(message), Step::Deliver(_)));
    }
    let other = Message { cluster: 2, created: true, revision: 9, ..Message::default() };
    assert_eq!(cursor.on(other), Step::Gone(ResyncCause::OtherCluster));
}

#[test]
fn a_snapshot_of_another_cluster_is_read_again() {
    let message = |cluster| Message { cluster, created: true, revision: 9, ..Message::default() };
    for (snapshot_cluster, watch_cluster, same) in [(1, 1, true), (1, 0, true), (0, 1, true), (1, 2, false)] {
        let step =
            Cursor::after(StoreRevision { revision: 5, cluster: snapshot_cluster, term: 0 }).on(message(watch_cluster));
        assert_eq!(step, if same { Step::Deliver(vec![]) } else { Step::Gone(ResyncCause::OtherCluster) });
    }
}

#[test]
fn a_member_may_lag_only_right_after_the_snapshot() {
    let behind = || Message { cluster: 1, created: true, revision: 2, ..Message::default() };
    let mut cursor = Cursor::after(StoreRevision { revision: 5, cluster: 1, term: 0 });
    assert_eq!(cursor.clone().on(behind()), Step::Deliver(vec![]));
    cursor.expect_no_lag();
    assert_eq!(cursor.on(behind()), Step::MemberBehind);
}

#[test]
fn a_watch_from_a_chosen_revision_notices_a_restored_store_before_its_first_event() {
    let created_at = |revision| Message { cluster: 1, created: true, revision, ..Message::default() };
    let mut cursor = Cursor::at_user_revision(101);
    assert_eq!(cursor.on(created_at(100)), Step::Deliver(vec![]));
    assert_eq!(cursor.on(created_at(50)), Step::MemberBehind);
}

#[test]
fn events_that_were_seen_already_are_no_progress() {
    let mut cursor = Cursor::new(5);
    cursor.on(Message { revision: 100, ..events(&[3, 4]) });
    assert_eq!(cursor.next, 5, "those from 5 to 100 may still come");
}

#[test]
fn a_progress_notification_moves_the_place_to_resume_from_but_a_creation_does_not() {
    let mut cursor = Cursor::new(5);
    cursor.on(Message { cluster: 1, revision: 100, created: true, ..Message::default() });
    assert_eq!(cursor.next, 5, "events from 5 to 100 are still to come");
    cursor.on(Message { cluster: 1, revision: 100, ..Message::default() });
    assert_eq!(cursor.next, 101);
}

#[test]
fn a_watch_from_the_current_revision_reports_missed_changes_and_resumes_without_a_gap() {
    let started_at = |revision| Message { cluster: 1, revision, created: true, ..Message::default() };
    let mut cursor = Cursor::at_current_revision(100);
    assert_eq!(cursor.start_revision(), None);
    assert_eq!(cursor.on(Message { canceled: true, ..Message::default() }), Step::CanceledByServer);
    assert_eq!(cursor.start_revision(), None, "it has not begun");
    assert_eq!(cursor.on(started_at(100)), Step::Deliver(vec![]));
    assert_eq!(cursor.start_revision(), Some(100));

    let mut cursor = Cursor::at_current_revision(100);
    assert_eq!(cursor.on(started_at(105)), Step::ChangedBeforeStart);
    assert_eq!(cursor.start_revision(), Some(105));
    assert_eq!(cursor.on(events(&[107])), Step::Deliver(vec![change_at("a", 107)]));
    assert_eq!(cursor.on(started_at(107)), Step::Deliver(vec![]), "resumed, not begun");
}

#[test]
fn a_watch_resumes_at_the_last_revision_it_has_seen_which_etcd_refuses_if_the_next_was_compacted() {
    let mut cursor = Cursor::new(1);
    assert_eq!(cursor.start_revision(), Some(1));
    for (revision, start) in [(1, 1), (9, 9)] {
        cursor.on(events(&[revision]));
        assert_eq!(cursor.start_revision(), Some(start));
    }
    assert_eq!(cursor.on(events(&[9, 10])), Step::Deliver(vec![change_at("a", 10)]));
}

#[test]
fn compaction_and_a_restored_cluster_require_a_snapshot() {
    assert_eq!(Cursor::new(5).on(compacted_at(50)), Step::Gone(ResyncCause::Compacted));

    let mut cursor = Cursor::new(5);
    cursor.on(events(&[9]));
    let other = Message { cluster: 2, revision: 20, created: true, ..Message::default() };
    assert_eq!(cursor.clone().on(other), Step::Gone(ResyncCause::OtherCluster), "another cluster");
    let behind = Message { cluster: 1, revision: 3, created: true, ..Message::default() };
    assert_eq!(cursor.clone().on(behind), Step::MemberBehind, "a store behind what was seen");

    cursor.on(Message { term: 4, ..events(&[10]) });
    let resumed = |term| Message { cluster: 1, term, revision: 99, created: true, ..Message::default() };
    assert_eq!(cursor.clone().on(resumed(4)), Step::Deliver(vec![]));
    assert_eq!(
        cursor.on(resumed(3)),
        Step::MemberBehind,
        "a restored store that has passed the seen revision again, in an earlier term"
    );
}

#[test]
fn a_member_that_lags_at_the_first_creation_does_not_count_as_a_restore() {
    let mut cursor = Cursor::new(100);
    let lagging = Message { cluster: 1, revision: 98, created: true, ..Message::default() };
    assert_eq!(cursor.on(lagging), Step::Deliver(vec![]));
}

#[test]
fn a_start_that_the_store_has_yet_to_reach_is_waited_for_also_after_a_lost_connection() {
    let started_at = |revision| Message { cluster: 1, revision, created: true, ..Message::default() };
    let mut cursor = Cursor::at_user_revision(100);
    assert_eq!(cursor.on(started_at(50)), Step::StartInFuture);
    assert_eq!(cursor.on(events(&[50, 51])), Step::Deliver(vec![]));
    for revision in [51, 60, 55] {
        assert_eq!(cursor.on(started_at(revision)), Step::Deliver(vec![]));
        assert_eq!(cursor.on(Message { cluster: 1, revision, ..Message::default() }), Step::Deliver(vec![]));
        assert_eq!(cursor.start_revision(), Some(50));
    }
    assert_eq!((cursor.on(compacted_at(70)), cursor.start_revision()), (Step::StartLater, Some(70)));
    assert_eq!(cursor.on(events(&[70, 99])), Step::Deliver(vec![]));
    assert_eq!(cursor.on(events(&[100])), Step::Deliver(vec![change_at("a", 100)]));
    assert_eq!(cursor.on(started_at(99)), Step::MemberBehind, "behind what was seen");
}

#[test]
fn a_store_that_repeats_the_last_revision_differently_was_restored() {
    let put = |value: &str, revision| {
        let (key, value) = (b"a".to_vec(), value.into());
        Change::put(KeyValue { key, value, create_revision: 2, mod_revision: revision, version: 1, lease: 0 })
    };
    let message = |events| Message { cluster: 1, revision: 20, events, ..Message::default() };
    let mut cursor = Cursor::new(5);
    cursor.on(message(vec![put("seen", 9)]));
    cursor.on(Message { created: true, ..message(vec![]) });
    let restored = Step::Gone(ResyncCause::Restored);
    assert_eq!(cursor.clone().on(message(vec![put("other", 9)])), restored);
    assert_eq!(cursor.clone().on(message(vec![put("seen", 10)])), restored);
    assert_eq!(cursor.clone().on(message(vec![])), restored, "progress without that change");
    assert_eq!(cursor.on(Message { revision: 8, ..message(vec![]) }), Step::Deliver(vec![]), "the member lags");
    assert_eq!(cursor.on(message(vec![put("seen", 9)])), Step::Deliver(vec![]));
    assert_eq!(cursor.on(message(vec![put("new", 10)])), Step::Deliver(vec![put("new", 10)]));
}

#[test]
fn a_read_tells_a_lagging_member_from_a_restored_store() {
    let mut cursor = Cursor::new(5);
    cursor.on(Message { term: 3, ..events(&[9]) });
    let continues = |revision, cluster, term| cursor.clone().confirm(StoreRevision { revision, cluster, term });
    assert!(continues(9, 1, 3) && continues(20, 1, 4));
    assert!(!continues(8, 1, 3) && !continues(20, 2, 3) && !continues(20, 1, 2));
}

#[test]
fn a_cancellation_for_another_reason_resumes() {
    let canceled = Message { canceled: true, ..Message::default() };
    assert_eq!(Cursor::new(5).on(canceled), Step::CanceledByServer);
}

#[test]
fn a_compaction_at_the_next_revision_loses_nothing_unless_the_server_drops_its_delete() {
    let mut cursor = Cursor::new(5);
    cursor.on(events(&[9]));
    let gone = Step::Gone(ResyncCause::Compacted);
    assert_eq!(cursor.clone().on(compacted_at(11)), gone);
    assert_eq!(cursor.clone().step(compacted_at(10), ServerFeatures::default()), gone);
    assert_eq!((cursor.on(compacted_at(10)), cursor.start_revision()), (Step::StartLater, Some(10)));
    assert_eq!(cursor.on(compacted_at(10)), Step::CanceledByServer, "no loop without a pause");
}

#[test]
fn a_watch_that_starts_at_the_compacted_revision_resumes_there() {
    let mut cursor = Cursor::at_user_revision(10);
    cursor.on(Message { cluster: 1, revision: 20, created: true, ..Message::default() });
    assert_eq!(cursor.start_revision(), Some(10));
}

#[test]
fn the_progress_of_the_stream_outlasts_a_compaction_and_hides_no_restore() {
    let mut cursor = Cursor::new(5);
    cursor.on(events(&[9]));
    cursor.on(stream_progress(30));
    assert_eq!(cursor.start_revision(), Some(9));
    assert_eq!(cursor.clone().on(events(&[9, 20])), Step::Gone(ResyncCause::Restored));
    assert_eq!(cursor.clone().on(compacted_at(32)), Step::Gone(ResyncCause::Compacted));
    assert_eq!((cursor.on(compacted_at(25)), cursor.start_revision()), (Step::StartLater, Some(25)));
    assert_eq!(cursor.on(events(&[31])), Step::Deliver(vec![change_at("a", 31)]));
}

proptest! {
    /// Whatever the server repeats when a watch resumes, every revision is delivered once, in order.
    #[test]
    fn no_gap_and_no_duplicate(chunks in proptest::collection::vec((0i64..8, 0i64..8), 1..40)) {
        let mut cursor = Cursor::new(1);
        let mut seen = Vec::new();
        for (repeated, length) in chunks {
            let from = (cursor.next - repeated).max(1);
            let revisions: Vec<i64> = (from..cursor.next.max(from) + length).collect();
            if let Step::Deliver(changes) = cursor.on(events(&revisions)) {
                seen.extend(changes.iter().map(Change::revision));
            }
        }
        let expected: Vec<i64> = (1..1 + seen.len() as i64).collect();
        prop_assert_eq!(seen, expected);
    }
}
