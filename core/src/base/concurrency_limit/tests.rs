use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use proptest::bool::weighted;
use proptest::collection::vec;
use proptest::prelude::*;

use super::*;
use crate::base::error::{Error, ErrorKind};

const MAX: u32 = 32;

#[test]
fn an_outage_reduces_the_limit_to_one_and_successes_restore_it() {
    let mut state = State::new(MAX);
    let mut pauses = Vec::new();
    while state.limit > 1 {
        // For each piece of work, `begin` returns how often the limit has been reduced so far.
        let started: Vec<u32> = std::iter::from_fn(|| state.begin()).collect();
        assert_eq!(started.len() as u32, state.limit);
        // All of them fail, which counts as one failure.
        pauses.push(
            started.iter().filter_map(|reductions| state.record_result(*reductions, true)).max().expect("a pause"),
        );
        started.iter().for_each(|_| {
            state.release_permit();
        });
    }
    assert_eq!(pauses.len() as u32, MAX.ilog2());
    assert!(pauses.is_sorted() && pauses.iter().all(|pause| *pause <= MAX_PAUSE), "{pauses:?}");
    for _ in 0..MAX {
        let reductions = state.begin().expect("nothing is in flight");
        assert_eq!(state.record_result(reductions, false), None);
        state.release_permit();
    }
    assert_eq!((state.limit, state.pause), (MAX, MIN_PAUSE));
}

#[test]
fn concurrent_failures_reduce_the_limit_once() {
    let mut state = State::new(MAX);
    let (first, second) = (state.begin().expect("free"), state.begin().expect("free"));
    state.record_result(first, true);
    let limit = state.limit;
    state.record_result(second, true);
    assert_eq!(state.limit, limit);
}

/// Counts a piece of work that is running, also if it is dropped.
struct Running<'a>(&'a AtomicU32);

impl<'a> Running<'a> {
    fn begin(running: &'a AtomicU32, peak: &AtomicU32) -> Self {
        peak.fetch_max(running.fetch_add(1, Ordering::Relaxed) + 1, Ordering::Relaxed);
        Self(running)
    }
}

impl Drop for Running<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

proptest! {
    /// Work starts more often than it ends, so that the limit is reached.
    #[test]
    fn the_limit_is_never_exceeded_and_never_zero(steps in vec((weighted(0.6), weighted(0.2)), 1..400)) {
        let mut state = State::new(MAX);
        let mut in_flight = Vec::new();
        for (starts, fails) in steps {
            if starts {
                let has_room = in_flight.len() < state.limit as usize;
                let started = state.begin();
                prop_assert_eq!(started.is_some(), has_room, "{} in flight, limit {}", in_flight.len(), state.limit);
                in_flight.extend(started);
            } else if let Some(reductions) = in_flight.pop() {
                state.record_result(reductions, fails);
                // After a reduction, more than the new limit may be in flight. Then no waiter is woken.
                prop_assert_eq!(state.release_permit(), state.limit.saturating_sub(in_flight.len() as u32));
            }
            prop_assert_eq!(state.in_flight as usize, in_flight.len());
            prop_assert!((1..=MAX).contains(&state.limit));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn all_work_gets_a_permit_even_if_some_fails_or_is_dropped() {
    let limit = Arc::new(ConcurrencyLimit::new(MAX));
    let (running, peak) = (Arc::new(AtomicU32::new(0)), Arc::new(AtomicU32::new(0)));
    let tasks: Vec<_> = (0..500_u32)
        .map(|number| {
            let (limit, running, peak) = (limit.clone(), running.clone(), peak.clone());
            tokio::spawn(async move {
                let work = async {
                    let _running = Running::begin(&running, &peak);
                    tokio::time::sleep(Duration::from_millis(10)).await;
                    if number % 50 == 7 { Err(Error::new(ErrorKind::Unavailable, "test")) } else { Ok(()) }
                };
                // Some time out while they wait for a permit.
                let max_wait = Duration::from_millis(if number % 9 == 8 { 15 } else { 600_000 });
                tokio::time::timeout(max_wait, limit.run(work)).await.is_ok()
            })
        })
        .collect();
    for (number, task) in (0_u32..).zip(tasks) {
        assert!(task.await.expect("no panic") || number % 9 == 8, "{number} got no permit");
    }
    assert_eq!(peak.load(Ordering::Relaxed), MAX);
    assert_eq!(locked(&limit.state).in_flight, 0);
}
