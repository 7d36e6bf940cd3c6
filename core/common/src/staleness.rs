//! How old the known state of something watched may be. Every `age()`, the status and the metrics read it here.

mod last_poll;
mod stalls;

use std::sync::{Arc, Mutex};
use std::time::Duration;

pub use self::last_poll::LastPoll;
use self::stalls::CATCH_UP_TIME;
pub use self::stalls::{StallFlag, Stalls};
use crate::sync::locked;
use crate::time::SuspendAwareInstant;

/// The staleness of the state that the consumer of a watch has. Clones share it, and any thread may read it.
///
/// The state is current while the watch is connected, its streams do not keep stalling, and its consumer needs no
/// snapshot (a full read of the keys). A resumed watch counts as connected here when it has caught up.
#[derive(Clone, Debug)]
pub struct Staleness(Arc<Mutex<State>>);

impl Staleness {
    /// For a watch that is not connected yet.
    pub fn new(needs_snapshot: bool) -> Self {
        Self(Arc::new(Mutex::new(State::new(needs_snapshot, SuspendAwareInstant::now()))))
    }

    /// For tests: a watch that has been disconnected since then.
    pub fn behind_since(since: SuspendAwareInstant) -> Self {
        Self(Arc::new(Mutex::new(State::new(/* needs_snapshot */ false, since))))
    }

    /// Whether changes arrive as they happen.
    pub fn is_current(&self) -> bool {
        locked(&self.0).is_current()
    }

    /// For how long changes may have been missed. Zero while the state is current and the task of its stream runs.
    pub fn age(&self) -> Duration {
        locked(&self.0).age(SuspendAwareInstant::now())
    }

    /// As [`Staleness::age`], without the age of a state from the cache file. None while the state is current.
    pub fn age_excluding_cache(&self) -> Option<Duration> {
        let state = locked(&self.0);
        (!state.is_current()).then(|| state.since.elapsed())
    }

    /// Whether the consumer has a state from etcd, and not one from the cache or none.
    pub fn has_snapshot(&self) -> bool {
        locked(&self.0).has_snapshot
    }

    /// The consumer starts with a state from the cache, which is `age` old.
    pub fn start_from_cache(&self, age: Duration) {
        locked(&self.0).start_from_cache(age, SuspendAwareInstant::now());
    }

    /// The consumer has applied the last snapshot that it received. Has no effect if there is none to apply.
    pub fn snapshot_applied(&self) {
        locked(&self.0).snapshot_applied();
    }

    /// The consumer has received a snapshot, and has yet to apply it.
    pub fn snapshot_delivered(&self, requested_at: SuspendAwareInstant) {
        locked(&self.0).snapshot = SnapshotState::Delivered(requested_at);
    }

    /// The state is not current until the consumer has applied another snapshot.
    pub fn snapshot_needed(&self) {
        let mut state = locked(&self.0);
        state.mark_stale(SuspendAwareInstant::now());
        state.snapshot = SnapshotState::Needed;
    }

    /// The earliest time at which a change that arrives now may have happened.
    pub fn earliest_change(&self) -> SuspendAwareInstant {
        locked(&self.0).earliest_change(SuspendAwareInstant::now())
    }

    /// As [`Staleness::snapshot_needed`], because changes since this time were discarded before the consumer took them.
    pub fn changes_discarded(&self, since: SuspendAwareInstant) {
        self.snapshot_needed();
        let mut state = locked(&self.0);
        state.since = state.since.min(since);
    }

    /// The watch is added to the stream with this task.
    pub fn follow(&self, last_poll: LastPoll, stall_flag: StallFlag) {
        let mut state = locked(&self.0);
        state.last_poll = Some(last_poll);
        state.stall_flag = Some(stall_flag);
    }

    /// Whether the watch was disconnected, and has not been connected since. A new watch is neither.
    pub fn is_interrupted(&self) -> bool {
        locked(&self.0).is_interrupted
    }

    /// Changes arrive again.
    pub fn connected(&self) {
        locked(&self.0).connected(SuspendAwareInstant::now);
    }

    /// Changes after `since` may be missing.
    pub fn disconnected(&self, since: SuspendAwareInstant) {
        locked(&self.0).disconnected(since);
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SnapshotState {
    Needed,
    /// The consumer has received one that was requested at this time, and is applying it.
    Delivered(SuspendAwareInstant),
    Applied,
}

/// The logic of [`Staleness`], with the current time as a parameter.
#[derive(Debug)]
struct State {
    /// None while the watch is not connected.
    connected_at: Option<SuspendAwareInstant>,
    is_interrupted: bool,
    snapshot: SnapshotState,
    has_snapshot: bool,
    /// While the state is not current: since when.
    since: SuspendAwareInstant,
    /// How old a state from the cache was at that time.
    initial_age: Duration,
    /// Both are None until the watch has a stream.
    last_poll: Option<LastPoll>,
    stall_flag: Option<StallFlag>,
}

impl State {
    fn new(needs_snapshot: bool, now: SuspendAwareInstant) -> Self {
        let snapshot = if needs_snapshot { SnapshotState::Needed } else { SnapshotState::Applied };
        Self {
            connected_at: None,
            is_interrupted: false,
            snapshot,
            has_snapshot: false,
            since: now,
            initial_age: Duration::ZERO,
            last_poll: None,
            stall_flag: None,
        }
    }

    fn is_current(&self) -> bool {
        let keeps_stalling = self.stall_flag.as_ref().is_some_and(StallFlag::is_set);
        self.connected_at.is_some() && self.snapshot == SnapshotState::Applied && !keeps_stalling
    }

    fn age(&self, now: SuspendAwareInstant) -> Duration {
        match self.is_current() {
            true => now.duration_since(self.current_until(now)),
            false => now.duration_since(self.since).saturating_add(self.initial_age),
        }
    }

    /// If a watch fails again before it has caught up, its age keeps counting from the earlier failure.
    fn earliest_change(&self, now: SuspendAwareInstant) -> SuspendAwareInstant {
        let has_caught_up = self.is_current() && self.connected_at.is_some_and(|at| now > at.plus(CATCH_UP_TIME));
        if has_caught_up { self.current_until(now) } else { self.since }
    }

    /// Until when a current state is known to have all changes: `now`, unless the task of its stream is paused.
    fn current_until(&self, now: SuspendAwareInstant) -> SuspendAwareInstant {
        self.last_poll.as_ref().and_then(|last_poll| last_poll.paused_since(now)).unwrap_or(now)
    }

    fn mark_stale(&mut self, since: SuspendAwareInstant) {
        self.since = self.earliest_change(since);
    }

    fn connected(&mut self, now: impl FnOnce() -> SuspendAwareInstant) {
        self.connected_at.get_or_insert_with(now);
        self.is_interrupted = false;
    }

    fn disconnected(&mut self, since: SuspendAwareInstant) {
        self.mark_stale(since);
        self.connected_at = None;
        self.is_interrupted = true;
    }

    fn start_from_cache(&mut self, age: Duration, now: SuspendAwareInstant) {
        if !self.has_snapshot {
            (self.since, self.initial_age) = (now, age);
        }
    }

    fn snapshot_applied(&mut self) {
        if let SnapshotState::Delivered(requested_at) = self.snapshot {
            (self.snapshot, self.has_snapshot) = (SnapshotState::Applied, true);
            (self.since, self.initial_age) = (requested_at, Duration::ZERO);
        }
    }
}

#[cfg(test)]
mod tests;
