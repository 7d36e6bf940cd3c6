//! What is still to be sent on one watch stream, and which requests to create a watch have no response yet.

use std::collections::{HashMap, VecDeque};

use super::OPEN_TIMEOUT;
use crate::time::Deadline;
use crate::watch::subscription::Subscription;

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
    /// No creation is overdue before this time. While etcd answers earlier creations, later ones wait for their turn.
    pub(super) not_before: Option<Deadline>,
}

impl Requests {
    pub(super) fn push(&mut self, request: Request) {
        match request {
            Request::Create(id) => {
                self.creations.push_back(id);
                self.unanswered.push_back((Deadline::after(OPEN_TIMEOUT), id));
            }
            Request::Cancel(id) => self.cancellations.push_back(id),
        }
    }

    /// When the next creation is overdue.
    pub(super) fn next_creation_deadline(&mut self, watches: &HashMap<i64, Subscription>) -> Deadline {
        while let Some((deadline, id)) = self.unanswered.front() {
            match watches.get(id).map(Subscription::is_answered) {
                Some(false) => {
                    return self.not_before.filter(|at| (*at).min(*deadline) == *deadline).unwrap_or(*deadline);
                }
                Some(true) => self.not_before = Some(Deadline::after(OPEN_TIMEOUT)),
                None => {}
            }
            self.unanswered.pop_front();
        }
        Deadline::NEVER
    }
}

#[cfg(test)]
mod tests;
