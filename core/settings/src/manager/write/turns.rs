//! Lets the writes of one manager take turns, from their first load to their save. Otherwise each save would make all
//! others start again.
//!
//! This only saves work, and is no lock: a turn includes functions of the program, which may wait for another write.

#![expect(clippy::disallowed_types, reason = "nobody waits for longer than a turn may last")]

use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::OwnedMutexGuard;
use tokio::time::{Instant, timeout_at};

use common::sync::locked;
use common::time::Deadline;

/// If a turn lasts longer, no write waits for it. So in an outage, all fail at about the same time.
const TURN_TIMEOUT: Duration = Duration::from_millis(500);

/// The queue in which writes wait. One with an overdue turn is given up at the next conflict.
#[derive(Default)]
pub(crate) struct Turns(Mutex<Arc<Queue>>);

/// Gives out turns in the order of arrival.
#[derive(Default)]
struct Queue {
    head: Arc<tokio::sync::Mutex<()>>,
    /// When the newest turn has begun.
    began_at: Mutex<Option<Instant>>,
}

/// Ends when it is dropped.
pub(crate) struct Turn {
    /// None if the write has not waited for an overdue turn to end.
    head_of_queue: Option<OwnedMutexGuard<()>>,
}

impl Turns {
    /// Waits until the earlier turns have ended, or one of them is overdue. It is overdue sooner for a caller with a
    /// short timeout, who needs the rest of that for the write.
    pub(crate) async fn take(&self) -> Turn {
        let queue = Arc::clone(&locked(&self.0));
        let mut head_of_queue = pin!(Arc::clone(&queue.head).lock_owned());
        let patience = Deadline::from_task_scope().remaining().map_or(TURN_TIMEOUT, |left| TURN_TIMEOUT.min(left / 3));
        loop {
            let began_at = *locked(&queue.began_at);
            let deadline = began_at.unwrap_or_else(Instant::now) + patience;
            if let Ok(guard) = timeout_at(deadline, &mut head_of_queue).await {
                *locked(&queue.began_at) = Some(Instant::now());
                return Turn { head_of_queue: Some(guard) };
            }
            if began_at == *locked(&queue.began_at) {
                return Turn { head_of_queue: None };
            }
        }
    }

    /// The turn in which a write tries again after a conflict. One that others do not wait for queues again, or all
    /// writes that an overdue turn has released would keep making each other start again.
    pub(crate) async fn after_conflict(&self, turn: Turn) -> Turn {
        let head = {
            let mut queue = locked(&self.0);
            let began_at = *locked(&queue.began_at);
            if began_at.is_some_and(|began_at| began_at.elapsed() >= TURN_TIMEOUT) {
                *queue = Arc::default();
            }
            Arc::clone(&queue.head)
        };
        if turn.head_of_queue.as_ref().is_some_and(|guard| Arc::ptr_eq(OwnedMutexGuard::mutex(guard), &head)) {
            return turn;
        }
        drop(turn);
        self.take().await
    }
}

#[cfg(test)]
mod tests;
