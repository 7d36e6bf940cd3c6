//! Queues of the C library and the Python package: the completions (results) of asynchronous calls for the dispatcher
//! that delivers them to the application, and log records for their listener.
//!
//! Each completion belongs to a call in flight, so their number is bounded. A [`RingBuffer`] has a capacity.

use std::collections::VecDeque;
use std::sync::{Condvar, Mutex};
use std::time::Duration;

use crate::base::sync::locked;

/// The completions for one dispatcher.
#[derive(Debug)]
pub struct CompletionQueue<T> {
    state: Mutex<QueueState<T>>,
    filled: Condvar,
}

#[derive(Debug)]
struct QueueState<T> {
    queue: VecDeque<T>,
    closed: bool,
}

impl<T> Default for CompletionQueue<T> {
    fn default() -> Self {
        Self { state: Mutex::new(QueueState { queue: VecDeque::new(), closed: false }), filled: Condvar::new() }
    }
}

impl<T> CompletionQueue<T> {
    /// Adds a completion.
    ///
    /// # Errors
    /// The completion itself, after [`CompletionQueue::close`]: the caller must then handle what it carries.
    pub fn push(&self, completion: T) -> Result<(), T> {
        let mut state = locked(&self.state);
        if state.closed {
            return Err(completion);
        }
        state.queue.push_back(completion);
        drop(state);
        self.filled.notify_one();
        Ok(())
    }

    /// Waits for at least one completion and takes all. Empty if `timeout` passes first; None once the queue is
    /// closed and empty.
    pub fn take(&self, timeout: Duration) -> Option<Vec<T>> {
        let state = locked(&self.state);
        let waiting = |state: &mut QueueState<T>| state.queue.is_empty() && !state.closed;
        let (mut state, _) = match self.filled.wait_timeout_while(state, timeout, waiting) {
            Ok(waited) => waited,
            Err(poisoned) => poisoned.into_inner(),
        };
        let taken: Vec<T> = state.queue.drain(..).collect();
        (!(taken.is_empty() && state.closed)).then_some(taken)
    }

    /// Closes the queue. The dispatcher gets the remaining completions and then None.
    pub fn close(&self) {
        locked(&self.state).closed = true;
        self.filled.notify_all();
    }
}

/// The events of one subscription. When it is full, a new event replaces the oldest, and the loss is counted.
#[derive(Debug)]
pub struct RingBuffer<E> {
    state: Mutex<BufferState<E>>,
    capacity: usize,
}

#[derive(Debug)]
struct BufferState<E> {
    events: VecDeque<E>,
    dropped: u64,
    /// Whether the consumer was woken and has not emptied the buffer since.
    woken: bool,
}

impl<E> RingBuffer<E> {
    /// Holds at most `capacity` events.
    pub fn new(capacity: usize) -> Self {
        let state = BufferState { events: VecDeque::new(), dropped: 0, woken: false };
        Self { state: Mutex::new(state), capacity: capacity.max(1) }
    }

    /// Adds an event. True if the consumer must be woken, which is the case at most once until it has taken all
    /// events.
    pub fn push(&self, event: E) -> bool {
        let mut state = locked(&self.state);
        if state.events.len() >= self.capacity {
            state.events.pop_front();
            state.dropped += 1;
        }
        state.events.push_back(event);
        !std::mem::replace(&mut state.woken, true)
    }

    /// Takes up to `max` events. Also returns how many were dropped since the last call. If events are left, the
    /// consumer must call again by itself; if none are, the next push wakes it again.
    pub fn take(&self, max: usize) -> (Vec<E>, u64) {
        let mut state = locked(&self.state);
        let count = max.min(state.events.len());
        let taken = state.events.drain(..count).collect();
        state.woken = !state.events.is_empty();
        (taken, std::mem::take(&mut state.dropped))
    }
}
