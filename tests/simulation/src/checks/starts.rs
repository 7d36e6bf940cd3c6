//! A scheduled job starts never early, in the order of its due times, at most as often as it has attempts, and never
//! beside another run. A restore may repeat a due time, but not on a host that has used up its attempts.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, Weak};
use std::time::SystemTime;

use gocore_etcd_core::Run;

use crate::network::locked;
use crate::world::report_violation;

/// A job with its limit of starts for one due time.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct ScheduledJob {
    /// The name of the job.
    pub name: &'static str,
    /// How often it may start for one due time.
    pub attempts: u32,
}

struct Start {
    host: String,
    job: ScheduledJob,
    due: SystemTime,
    attempt: u32,
    run: Weak<Run>,
    is_before_restore: bool,
}

#[derive(Default)]
struct State {
    starts: Vec<Start>,
    /// The latest time that the clock has shown.
    latest_time: Option<SystemTime>,
}

/// All starts so far.
#[derive(Clone, Default)]
pub struct Starts(Arc<Mutex<State>>);

impl Starts {
    /// Call this before the clock is set.
    pub fn note_time(&self) {
        let mut state = locked(&self.0);
        state.latest_time = state.latest_time.max(Some(SystemTime::now()));
    }

    /// Call this before a restore, which makes etcd forget runs.
    pub fn note_restore(&self) {
        locked(&self.0).starts.iter_mut().for_each(|start| start.is_before_restore = true);
    }

    /// For how many due times the job has started.
    pub fn due_times_of(&self, job: ScheduledJob) -> usize {
        let state = locked(&self.0);
        state.starts.iter().filter(|start| start.job == job).map(|start| start.due).collect::<BTreeSet<_>>().len()
    }

    /// Records and checks that `host` starts the work of a run.
    pub fn record(&self, host: &str, job: ScheduledJob, run: &Arc<Run>) {
        self.note_time();
        let mut state = locked(&self.0);
        let (due, attempt) = (run.due(), run.attempt());
        let violation = |what: &str| report_violation(format!("{host} starts {} {what}", job.name));
        if Some(due) > state.latest_time {
            violation("early");
        }
        if attempt > job.attempts {
            violation("more often than it has attempts");
        }
        for earlier in state.starts.iter().filter(|earlier| earlier.job == job) {
            if earlier.is_before_restore {
                if earlier.host == host && earlier.due == due && earlier.attempt == job.attempts {
                    violation("again after a restore, although it has made the last attempt itself");
                }
            } else if (earlier.due, earlier.attempt) >= (due, attempt) {
                violation("for the same attempt again, or after a later one");
            } else if earlier.run.upgrade().is_some_and(|other| other.is_held()) {
                violation(&format!("while the run of {} holds the lock", earlier.host));
            }
        }
        let run = Arc::downgrade(run);
        state.starts.push(Start { host: host.to_owned(), job, due, attempt, run, is_before_restore: false });
    }
}
