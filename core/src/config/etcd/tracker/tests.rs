use super::*;
use crate::base::error::ErrorKind;
use crate::protocol::kv_client::KeyValue;
use crate::protocol::watch::Snapshot;

const PREFIX: &str = "/p/config/c/";

fn kv(path: &str, value: &str, revision: i64) -> KeyValue {
    let (key, value) = (format!("{PREFIX}{path}").into_bytes(), value.as_bytes().to_vec());
    KeyValue { key, value, create_revision: revision, mod_revision: revision, version: 1, lease: 0 }
}

fn snapshot(revision: i64, leaves: &[(&str, &str)]) -> Update {
    Update::Resync(Snapshot { revision, kvs: leaves.iter().map(|(path, value)| kv(path, value, revision)).collect() })
}

/// Creates an update from paths and values. An empty value deletes the key. If `is_consistent` is false, the update
/// leads to a state that may never have existed in etcd.
fn events(revision: i64, is_consistent: bool, changes: &[(&str, &str)]) -> Update {
    let change = |(path, value): &(&str, &str)| match *value {
        "" => Change::delete(format!("{PREFIX}{path}").into_bytes(), revision),
        value => Change::put(kv(path, value, revision)),
    };
    Update::Events { revision, changes: changes.iter().map(change).collect(), coalesced: !is_consistent, is_consistent }
}

fn tracker(first: Update) -> Tracker {
    let mut tracker = Tracker::new("config.watch", PREFIX.into());
    tracker.update(first);
    tracker
}

/// The next report: the document as JSON and the changed paths, or the kind of error and its key.
fn next_report(tracker: &mut Tracker) -> Option<String> {
    match tracker.next() {
        Ok(change) => change.map(|change| {
            let document = change.document.unwrap();
            assert_eq!(document.revision(), change.revision);
            format!("{} {} {}", change.revision, document.to_json(), change.changed.join(" "))
        }),
        Err(error) => {
            assert_eq!(error.kind(), ErrorKind::Malformed);
            Some(format!("malformed {}", error.key().unwrap()))
        }
    }
}

#[track_caller]
fn assert_reports(tracker: &mut Tracker, expected: &[&str]) {
    let reported: Vec<String> = std::iter::from_fn(|| next_report(tracker)).collect();
    assert_eq!(reported, expected);
}

#[tokio::test(start_paused = true)]
async fn first_the_present_document_then_each_change_with_its_paths() {
    let mut tracker = tracker(snapshot(5, &[("a", "1"), ("b.c", "x")]));
    assert_reports(&mut tracker, &[r#"5 {"a":1,"b":{"c":"x"}} a b.c"#]);
    tracker.update(events(6, true, &[("B.C", "z"), ("b.c", ""), ("d", "[]")]));
    assert_reports(&mut tracker, &[r#"6 {"a":1,"b":{"c":"z"},"d":[]} b.c d"#]);
    tracker.update(events(9, true, &[("a", "1")]));
    assert_reports(&mut tracker, &[r#"9 {"a":1,"b":{"c":"z"},"d":[]} "#]);
}

#[tokio::test(start_paused = true)]
async fn states_that_never_existed_are_not_reported() {
    let mut tracker = tracker(snapshot(5, &[("a", "1"), ("b", "1")]));
    assert_reports(&mut tracker, &[r#"5 {"a":1,"b":1} a b"#]);
    assert!(tracker.update(events(6, false, &[("a", "2")])).is_none());
    assert_reports(&mut tracker, &[]);
    tracker.update(events(7, true, &[("b", "2")]));
    assert_reports(&mut tracker, &[r#"7 {"a":2,"b":2} a b"#]);
    // The remaining events are lost. The snapshot contains what the tracker has already seen of them.
    tracker.update(events(8, false, &[("a", "3")]));
    let mut kvs = vec![kv("a", "3", 8), kv("b", "2", 7)];
    tracker.update(Update::Resync(Snapshot { revision: 8, kvs: kvs.clone() }));
    assert_reports(&mut tracker, &[r#"8 {"a":3,"b":2} a"#]);
    tracker.update(Update::Resync(Snapshot { revision: 20, kvs: kvs.clone() }));
    assert_reports(&mut tracker, &[]);
    kvs.remove(0);
    tracker.update(Update::Resync(Snapshot { revision: 21, kvs }));
    assert_reports(&mut tracker, &[r#"21 {"b":2} a"#]);
}

/// The Go package go-core/etcd saves by deleting all keys in one request and writing the new ones in the next.
#[tokio::test(start_paused = true)]
async fn a_save_by_a_go_program_is_one_change() {
    let mut tracker = tracker(snapshot(5, &[("a", "1"), ("b", "1")]));
    assert_reports(&mut tracker, &[r#"5 {"a":1,"b":1} a b"#]);
    assert_eq!(tracker.deletion_check_deadline(), Deadline::NEVER);
    tracker.update(events(6, true, &[("a", ""), ("b", "")]));
    assert_reports(&mut tracker, &[]);
    assert_eq!(tracker.deletion_check_deadline(), Deadline::after(DELETION_DELAY));
    tracker.update(events(7, true, &[("b", "2")]));
    assert_reports(&mut tracker, &[r#"7 {"b":2} a b"#]);
    assert_eq!(tracker.deletion_check_deadline(), Deadline::NEVER);
}

#[tokio::test(start_paused = true)]
async fn a_missing_document_is_reported_once_after_a_delay() {
    let mut tracker = tracker(snapshot(5, &[]));
    for (revision, paths) in [(5, vec![]), (7, vec!["a".to_owned()])] {
        let due = Deadline::after(DELETION_DELAY);
        assert_eq!(tracker.deletion_check_deadline(), due);
        tokio::time::advance(DELETION_DELAY / 2).await;
        tracker.update(Update::Connected(false));
        assert_eq!(tracker.deletion_check_deadline(), due, "other updates do not postpone it");
        assert_reports(&mut tracker, &[]);
        let expected = ConfigChange { document: None, revision, changed: paths };
        assert_eq!(tracker.confirm_deletion(), expected);
        assert_eq!(tracker.deletion_check_deadline(), Deadline::NEVER);
        if revision == 5 {
            tracker.update(events(6, true, &[("a", "1")]));
            assert_reports(&mut tracker, &[r#"6 {"a":1} a"#]);
            tracker.update(events(7, true, &[("a", "")]));
        }
    }
    tracker.update(events(8, true, &[("a", "1")]));
    tracker.update(events(9, true, &[("a", "")]));
    assert_eq!(tracker.deletion_check_deadline(), Deadline::NEVER, "that was reported already");
    assert_reports(&mut tracker, &[]);
}

#[tokio::test(start_paused = true)]
async fn after_a_watch_error_the_present_state_is_reported_although_it_has_not_changed() {
    let mut tracker = tracker(snapshot(5, &[("a", "1")]));
    assert_reports(&mut tracker, &[r#"5 {"a":1} a"#]);
    tracker.on_watch_error();
    assert_reports(&mut tracker, &[]);
    tracker.update(snapshot(5, &[("a", "1")]));
    assert_reports(&mut tracker, &[r#"5 {"a":1} "#]);
    tracker.update(events(6, true, &[("a", "")]));
    tracker.confirm_deletion();
    tracker.on_watch_error();
    tracker.update(snapshot(6, &[]));
    assert_eq!(tracker.deletion_check_deadline(), Deadline::after(DELETION_DELAY));
    tracker.confirm_deletion();
    tracker.update(snapshot(6, &[]));
    assert_eq!(tracker.deletion_check_deadline(), Deadline::NEVER);
}

#[tokio::test(start_paused = true)]
async fn a_malformed_value_is_reported_once_and_the_last_good_document_stays() {
    let mut tracker = tracker(snapshot(5, &[("a", "1"), ("b", "1")]));
    assert_reports(&mut tracker, &[r#"5 {"a":1,"b":1} a b"#]);
    tracker.update(events(6, true, &[("a", "["), ("b", "]")]));
    assert_reports(&mut tracker, &["malformed /p/config/c/a", "malformed /p/config/c/b"]);
    tracker.update(events(7, true, &[("b", "2")]));
    assert_reports(&mut tracker, &[]);
    tracker.update(events(8, true, &[("a", "{")]));
    assert_reports(&mut tracker, &["malformed /p/config/c/a"]);
    tracker.update(events(9, true, &[("a", "1")]));
    assert_reports(&mut tracker, &[r#"9 {"a":1,"b":2} b"#]);
}
