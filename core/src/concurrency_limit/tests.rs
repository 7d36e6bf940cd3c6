use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use proptest::prelude::*;

use super::*;
use crate::error::{Error, ErrorKind};

const MAX: u32 = 32;

#[test]
fn an_outage_leaves_one_in_flight_and_successes_bring_back_the_rest() {
    let mut state = State::new(MAX);
    let mut pauses = Vec::new();
    while state.limit > 1 {
        let begun: Vec<u32> = std::iter::from_fn(|| state.begin()).collect();
        assert_eq!(begun.len() as u32, state.limit);
        // All of them fail, which is one failure.
        pauses.push(begun.iter().filter_map(|reductions| state.ended(*reductions, true)).max().expect("a pause"));
        begun.iter().for_each(|_| {
            state.left();
        });
    }
    assert_eq!(pauses.len() as u32, MAX.ilog2());
    assert!(pauses.is_sorted() && pauses.iter().all(|pause| *pause <= MAX_PAUSE), "{pauses:?}");
    for _ in 0..MAX {
        let reductions = state.begin().expect("nothing is in flight");
        assert_eq!(state.ended(reductions, false), None);
        state.left();
    }
    assert_eq!((state.limit, state.pause), (MAX, MIN_PAUSE));
}

#[test]
fn a_failure_that_began_before_the_last_cut_does_not_cut_again() {
    let mut state = State::new(MAX);
    let (first, second) = (state.begin().expect("free"), state.begin().expect("free"));
    state.ended(first, true);
    let limit = state.limit;
    state.ended(second, true);
    assert_eq!(state.limit, limit);
}

/// Counts a piece of work that is running, also if it is dropped.
struct Running<'a>(&'a AtomicU32);

impl<'a> Running<'a> {
    fn begin(running: &'a AtomicU32, most: &AtomicU32) -> Self {
        most.fetch_max(running.fetch_add(1, Ordering::Relaxed) + 1, Ordering::Relaxed);
        Self(running)
    }
}

impl Drop for Running<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

proptest! {
    #[test]
    fn the_limit_is_never_exceeded_and_never_zero(steps in proptest::collection::vec((any::<bool>(), any::<bool>()), 1..400)) {
        let mut state = State::new(MAX);
        let mut in_flight = Vec::new();
        for (begins, fails) in steps {
            if begins {
                let limit = state.limit;
                match state.begin() {
                    Some(reductions) => in_flight.push(reductions),
                    None => prop_assert!(in_flight.len() as u32 >= limit),
                }
            } else if let Some(reductions) = in_flight.pop() {
                state.ended(reductions, fails);
                let free = state.left();
                prop_assert!(free + in_flight.len() as u32 <= MAX.max(in_flight.len() as u32));
            }
            prop_assert_eq!(state.in_flight as usize, in_flight.len());
            prop_assert!((1..=MAX).contains(&state.limit));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn all_work_gets_its_turn_also_if_some_fails_or_is_dropped() {
    let limit = Arc::new(ConcurrencyLimit::new(MAX));
    let (running, most) = (Arc::new(AtomicU32::new(0)), Arc::new(AtomicU32::new(0)));
    let tasks: Vec<_> = (0..500_u32)
        .map(|number| {
            let (limit, running, most) = (limit.clone(), running.clone(), most.clone());
            tokio::spawn(async move {
                let work = async {
                    let _running = Running::begin(&running, &most);
                    tokio::time::sleep(Duration::from_millis(10)).await;
                    if number % 50 == 7 { Err(Error::new(ErrorKind::Unavailable, "test")) } else { Ok(()) }
                };
                // Some give up while they wait for their turn.
                let max_wait = Duration::from_millis(if number % 9 == 8 { 15 } else { 600_000 });
                tokio::time::timeout(max_wait, limit.run(work)).await.is_ok()
            })
        })
        .collect();
    for (number, task) in (0_u32..).zip(tasks) {
        assert!(task.await.expect("no panic") || number % 9 == 8, "{number} got no turn");
    }
    assert!(most.load(Ordering::Relaxed) <= MAX, "{most:?}");
    assert_eq!(locked(&limit.state).in_flight, 0);
}
