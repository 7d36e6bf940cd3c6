//! The work of a job never starts beside other work whose key is still in etcd, even if that was told to stop. It
//! starts beyond its attempts, or in spite of a pause, at most once for each request.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, Weak};
use std::time::SystemTime;

use gocore_etcd_core::Run;
use gocore_etcd_core::lock::job::supervised::key_remaining;

use super::starts::ScheduledJob;
use crate::network::locked;
use crate::world::report_violation;

/// Exists for as long as the work of a run goes on.
pub struct Work(Arc<Run>);

/// A pause, from when `pause_job` has returned until `resume_job` is called.
struct Pause {
    from: SystemTime,
    until: Option<SystemTime>,
    /// etcd's revision at its start. A lock with a higher token was taken later.
    revision: i64,
}

/// What has happened since the last restore.
#[derive(Default)]
struct State {
    restores: u32,
    /// The due time and the attempt of the last start.
    last: Option<(SystemTime, u32)>,
    works: Vec<Weak<Work>>,
    due_times: BTreeSet<SystemTime>,
    pauses: Vec<Pause>,
    unused_requests: u32,
}

/// The starts of one job, and what an operator has done to it.
#[derive(Clone)]
pub struct SteeredStarts {
    /// The job.
    pub job: ScheduledJob,
    state: Arc<Mutex<State>>,
}

impl SteeredStarts {
    /// Nothing has started yet.
    pub fn new(job: ScheduledJob) -> Self {
        Self { job, state: Arc::default() }
    }

    /// Call this before a request is sent.
    pub fn note_request(&self) {
        locked(&self.state).unused_requests += 1;
    }

    /// Whether a pause has begun and not ended.
    pub fn is_paused(&self) -> bool {
        locked(&self.state).pauses.last().is_some_and(|pause| pause.until.is_none())
    }

    /// Call this when `pause_job` has returned.
    pub fn note_pause(&self, revision: i64) {
        locked(&self.state).pauses.push(Pause { from: SystemTime::now(), until: None, revision });
    }

    /// Call this before `resume_job`.
    pub fn note_resume(&self) {
        if let Some(pause) = locked(&self.state).pauses.last_mut() {
            pause.until.get_or_insert_with(SystemTime::now);
        }
    }

    /// Call this before a restore, which forgets runs and pauses, and may bring back a request.
    pub fn note_restore(&self) {
        let mut state = locked(&self.state);
        *state = State { restores: state.restores + 1, unused_requests: 1, ..State::default() };
    }

    /// How many restores there have been.
    pub fn restores(&self) -> u32 {
        locked(&self.state).restores
    }

    /// Whether work has started for this due time.
    pub fn has_started(&self, due: SystemTime) -> bool {
        locked(&self.state).due_times.contains(&due)
    }

    /// Records and checks that `host` starts the work of a run, which it has claimed after so many `restores`.
    pub fn record(&self, host: &str, run: &Arc<Run>, restores: u32) -> Arc<Work> {
        let work = Arc::new(Work(run.clone()));
        let mut state = locked(&self.state);
        if restores != state.restores {
            return work;
        }
        let (due, attempt) = (run.due(), run.attempt());
        let violation = |what: &str| report_violation(format!("{host} starts {} {what}", self.job.name));
        if due > SystemTime::now() {
            violation("early");
        }
        if state.last.replace((due, attempt)) >= Some((due, attempt)) {
            violation("for the same attempt again, or after a later one");
        }
        if state.works.iter().filter_map(Weak::upgrade).any(|other| !key_remaining(&other.0).is_zero()) {
            violation("beside work whose key is still renewed");
        }
        let is_in_pause = |pause: &Pause| match pause.until {
            None => run.token() > pause.revision,
            Some(until) => pause.from < due && due < until,
        };
        if attempt > self.job.attempts || state.pauses.iter().any(is_in_pause) {
            match state.unused_requests.checked_sub(1) {
                Some(left) => state.unused_requests = left,
                None => violation("beyond its attempts or in spite of a pause, without a request"),
            }
        }
        state.due_times.insert(due);
        state.works.push(Arc::downgrade(&work));
        work
    }
}
