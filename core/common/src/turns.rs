//! Makes futures that compute for long take turns with the runtime's timers and sockets.
//!
//! Reading large settings takes some microseconds for each value, between two awaits. A runtime polls dozens of ready
//! tasks before it looks at its timers. So concurrent reads would add up, and could delay a renewal until a lock is
//! lost. Here the futures of a thread share a budget, and when that is spent, they all pause for a moment.
//!
//! No future holds a permit, so one that is no longer polled delays no other. A paused future wakes itself, and does
//! not use a timer or `yield_now`: those would never end under a foreign executor that blocks a thread of tokio.

use std::cell::Cell;
use std::future::poll_fn;
use std::task::Poll;
use std::time::{Duration, Instant};

use futures_util::future::BoxFuture;

/// How long the futures of a thread may compute in all before they pause. A poll that has begun is finished.
const BUDGET: Duration = Duration::from_millis(50);
/// Enough for the runtime to poll its timers and sockets several times, and a hundredth of the budget.
const PAUSE: Duration = Duration::from_micros(500);

#[derive(Clone, Copy)]
enum State {
    /// How much of the budget is spent.
    Working(Duration),
    /// Begins only when a future is turned away, because its task may go on computing after the last poll.
    PausedUntil(Instant),
}

thread_local! {
    static STATE: Cell<State> = const { Cell::new(State::Working(Duration::ZERO)) };
}

/// Runs `work`, and counts the time of its polls against the budget of the thread.
///
/// # Cancel safety
/// As safe as `work`.
pub fn in_turns<'a, T>(work: impl Future<Output = T> + Send + 'a) -> BoxFuture<'a, T> {
    let mut work = Box::pin(work);
    Box::pin(poll_fn(move |cx| {
        let began = Instant::now();
        let Some(spent) = begin_turn(began) else {
            cx.waker().wake_by_ref();
            return Poll::Pending;
        };
        let polled = work.as_mut().poll(cx);
        // This replaces what futures inside `work` have counted.
        STATE.set(State::Working(spent + began.elapsed()));
        polled
    }))
}

/// Gives this thread a new budget, for a poll that cannot be repeated later.
pub fn renew_budget() {
    STATE.set(State::Working(Duration::ZERO));
}

/// How much of the budget is spent. None if the future must pause.
fn begin_turn(now: Instant) -> Option<Duration> {
    let state = match STATE.get() {
        // A run of the simulation must not depend on real time.
        State::Working(spent) if spent >= BUDGET && !cfg!(simulation) => State::PausedUntil(now + PAUSE),
        State::PausedUntil(end) if now >= end => State::Working(Duration::ZERO),
        state => state,
    };
    STATE.set(state);
    match state {
        State::Working(spent) => Some(spent),
        State::PausedUntil(_) => None,
    }
}

#[cfg(test)]
mod tests;
