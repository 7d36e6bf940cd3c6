//! The age of a watch: for how long its consumer may have missed changes.

use super::*;

const NEEDS_SNAPSHOT: bool = true;

fn at(seconds: u64) -> SuspendAwareInstant {
    SuspendAwareInstant::ZERO.plus(Duration::from_secs(seconds))
}

fn age(state: &State, now: u64) -> u64 {
    state.age(at(now)).as_secs()
}

#[test]
fn the_age_counts_from_the_first_disconnect_until_the_watch_is_connected_again() {
    let mut state = State::new(!NEEDS_SNAPSHOT, at(1));
    assert_eq!(age(&state, 3), 2, "from the creation");
    state.connected(|| at(3));
    assert_eq!(age(&state, 4), 0);
    state.disconnected(at(5));
    state.disconnected(at(7));
    assert_eq!(age(&state, 9), 4);
    state.connected(|| at(10));
    assert_eq!(age(&state, 10), 0);
    state.disconnected(at(10));
    assert_eq!(age(&state, 11), 6, "it had no time to catch up");
}

#[test]
fn a_state_from_the_cache_keeps_its_age_until_a_snapshot_is_applied() {
    let mut state = State::new(NEEDS_SNAPSHOT, at(1));
    state.start_from_cache(Duration::from_secs(1000), at(2));
    state.connected(|| at(2));
    state.snapshot_applied();
    assert_eq!(age(&state, 3), 1001, "no snapshot was delivered");
    state.snapshot = SnapshotState::Delivered(at(4));
    assert_eq!(age(&state, 5), 1003);
    state.disconnected(at(6));
    state.snapshot_applied();
    assert_eq!(age(&state, 7), 3, "as old as the snapshot");
    state.start_from_cache(Duration::from_secs(1000), at(8));
    assert_eq!(age(&state, 9), 5);
}

/// A current state whose task has run every second until 20.
fn running_until_20() -> (State, LastPoll) {
    let last_poll = LastPoll::default();
    let mut state = State { last_poll: Some(last_poll.clone()), ..State::new(!NEEDS_SNAPSHOT, at(10)) };
    last_poll.end_pause(at(10));
    state.connected(|| at(10));
    (11..=20).for_each(|second| last_poll.record(at(second)));
    (state, last_poll)
}

#[test]
fn a_long_pause_of_the_task_counts_until_etcd_answers() {
    let (state, last_poll) = running_until_20();
    assert_eq!((age(&state, 26), age(&state, 27)), (0, 7));
    last_poll.record(at(32));
    assert_eq!(age(&state, 33), 13, "running again is not enough");
    last_poll.record_answer(at(20), at(33));
    assert_eq!(age(&state, 33), 13, "nor is the answer to an earlier request");
    last_poll.record_answer(at(32), at(33));
    assert_eq!(age(&state, 33), 0);
}

#[test]
fn the_age_goes_on_if_the_connection_was_lost_during_a_pause() {
    let (mut state, _) = running_until_20();
    state.disconnected(at(32));
    assert_eq!(age(&state, 33), 13);
}
