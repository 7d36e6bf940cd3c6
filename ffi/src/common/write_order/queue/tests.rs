use std::time::Duration;

use super::*;

const PUT: Kind = Kind { is_plain_put: true, is_reported: true };
const OTHER: Kind = Kind { is_plain_put: false, is_reported: true };

fn key() -> Span {
    Span::of_key("a")
}

/// A queue with these writes, which have the numbers from 1.
fn queue_of(writes: impl IntoIterator<Item = (WriteKeys, Kind)>) -> Queue {
    let mut queue = Queue::default();
    for (keys, kind) in writes {
        queue.enter(&keys, kind, &CancelToken::new(), Instant::now());
    }
    queue
}

/// A success after the calls of all writes.
fn answered() -> Option<Instant> {
    Some(Instant::now() + Duration::from_secs(1))
}

fn puts(count: usize) -> Vec<(WriteKeys, Kind)> {
    vec![(key().into(), PUT); count]
}

#[test]
fn a_put_is_replaced_unless_a_write_before_the_next_put_may_read_its_key() {
    let compares = WriteKeys { used: vec![key()], ..WriteKeys::default() };
    let range = Span { key: "a".into(), end: "b".into() };
    for (between, is_replaced) in
        [(Span::of_key("b").into(), true), (key().into(), false), (compares, false), (range.into(), false)]
    {
        let mut queue = queue_of([puts(2), vec![(between.clone(), OTHER); 2], puts(1)].concat());
        assert_eq!(queue.replace_by_next(2, &key()), is_replaced, "{between:?}");
        assert!(!queue.replace_by_next(3, &key()) && !queue.replace_by_next(5, &key()));
    }
}

#[test]
fn a_put_that_was_called_after_closing_began_replaces_none_and_is_not_counted() {
    let mut queue = queue_of([puts(2), vec![(key().into(), Kind { is_reported: false, ..PUT })]].concat());
    assert!(!queue.replace_by_next(2, &key()));
    assert_eq!(queue.take_unsent(answered()), 1);
}

#[test]
fn replaced_puts_are_counted_unless_the_last_one_is_stored() {
    for (outcome, unsent) in [(Outcome::Stored, 0), (Outcome::Other, 3), (Outcome::Dropped, 4)] {
        let mut queue = queue_of(puts(5));
        for number in [3, 2, 4] {
            assert!(queue.replace_by_next(number, &key()));
            queue.leave(number, vec![key()], Outcome::Other);
        }
        queue.leave(1, vec![key()], Outcome::Stored);
        queue.leave(5, vec![key()], outcome);
        assert_eq!(queue.take_unsent(answered()), unsent);
    }
}

#[test]
fn each_write_that_had_to_wait_and_was_not_sent_is_counted_once() {
    let mut queue = queue_of(puts(4));
    queue.leave(1, vec![key()], Outcome::Dropped);
    queue.leave(2, vec![key()], Outcome::Dropped);
    queue.leave(3, vec![key()], Outcome::Other);
    assert_eq!(queue.take_unsent(answered()), 2);
    queue.leave(4, vec![key()], Outcome::Dropped);
    assert_eq!(queue.take_unsent(answered()), 0);
}

#[test]
fn writes_that_were_called_after_the_last_success_are_not_counted() {
    for last_success in [None, Some(Instant::now())] {
        let mut queue = queue_of(puts(3));
        queue.leave(2, vec![key()], Outcome::Dropped);
        assert_eq!(queue.take_unsent(last_success), 0);
    }
}

#[test]
fn writes_that_end_with_a_lease_are_not_counted() {
    let mut queue = queue_of(vec![(WriteKeys::of_put(b"a", 7), PUT); 3]);
    assert_eq!(queue.take_unsent(answered()), 0);
}

#[test]
fn skipping_begins_only_if_the_queue_does_not_fit_and_then_goes_on() {
    let mut queue = queue_of(puts(5));
    queue.leave(1, vec![key()], Outcome::Stored);
    assert!(!queue.must_skip(2, &key(), 4));
    assert!(queue.must_skip(2, &key(), 3) && queue.replace_by_next(2, &key()));
    queue.leave(2, vec![key()], Outcome::Other);
    assert!(queue.must_skip(3, &key(), 3));
}
