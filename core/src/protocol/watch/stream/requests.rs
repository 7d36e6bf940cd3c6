//! What is still to be sent on one watch stream, and which requests to create a watch have no response yet.

use std::collections::VecDeque;
use std::time::Duration;

use super::catch_up::CatchUp;
use crate::base::time::Deadline;
use crate::protocol::watch::subscription::Progress;
use crate::transport::timing::STREAM_TIMEOUT;

/// The pause before a watch starts again after the server ended it or refused it, which it would do again at once.
const RESTART_PAUSE: Duration = Duration::from_secs(1);

/// The number is the id of the watch.
pub(super) enum Request {
    Create(i64),
    Cancel(i64),
}

/// The requests of one stream that were not sent yet.
#[derive(Default)]
pub(super) struct Requests {
    pub(super) creations: VecDeque<i64>,
    pub(super) cancellations: VecDeque<i64>,
    /// The creations without a response, in the order of their timeouts, which all have the same length.
    pub(super) unanswered: VecDeque<(Deadline, i64)>,
    /// No creation is overdue before this time. While etcd answers earlier creations, or the stream is busy, a
    /// creation waits for its turn.
    pub(super) not_before: Option<Deadline>,
    /// The progress requests for resumed watches. None if no watch is catching up.
    pub(super) catch_up: Option<CatchUp>,
    /// The refused watches, in the order of their pauses, which all have the same length.
    restarts: VecDeque<(Deadline, i64)>,
}

impl Requests {
    pub(super) fn push(&mut self, request: Request) {
        match request {
            Request::Create(id) => {
                self.creations.push_back(id);
                self.unanswered.push_back((Deadline::after(STREAM_TIMEOUT), id));
            }
            Request::Cancel(id) => self.cancellations.push_back(id),
        }
    }

    /// Plans what follows a response to the watch `id`. Returns whether the watch stays on the stream.
    pub(super) fn follow_up(&mut self, id: i64, progress: Progress) -> bool {
        if progress == Progress::Continues {
            return true;
        }
        // Nothing is sent if the server has forgotten the watch.
        self.push(Request::Cancel(id));
        match progress {
            Progress::Recreate => self.push(Request::Create(id)),
            Progress::Refused => self.restarts.push_back((Deadline::after(RESTART_PAUSE), id)),
            Progress::Continues | Progress::Ended => {}
        }
        progress != Progress::Ended
    }

    /// When the pause of the next refused watch ends.
    pub(super) fn next_restart(&self) -> Deadline {
        self.restarts.front().map_or(Deadline::NEVER, |(at, _)| *at)
    }

    pub(super) fn take_restart(&mut self) -> Option<i64> {
        self.restarts.pop_front().map(|(_, id)| id)
    }

    /// When the next creation is overdue. `is_answered` returns None for a watch that has ended.
    pub(super) fn next_creation_deadline(&mut self, is_answered: impl Fn(i64) -> Option<bool>) -> Deadline {
        while let Some((deadline, id)) = self.unanswered.front() {
            match is_answered(*id) {
                Some(false) => {
                    return self.not_before.filter(|at| (*at).min(*deadline) == *deadline).unwrap_or(*deadline);
                }
                Some(true) => self.not_before = Some(Deadline::after(STREAM_TIMEOUT)),
                None => {}
            }
            self.unanswered.pop_front();
        }
        Deadline::NEVER
    }
}

#[cfg(test)]
mod tests;
