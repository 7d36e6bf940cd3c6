//! A job starts once per period. With retries, it does not start again in a period in which it has succeeded.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::SystemTime;

use gocore_etcd_core::Run;

use crate::network::locked;
use crate::world::report_violation;

struct LastRun {
    due: SystemTime,
    fencing_token: i64,
    has_succeeded: bool,
}

/// The last run of each job.
#[derive(Clone, Default)]
pub struct Periods(Arc<Mutex<HashMap<String, LastRun>>>);

impl Periods {
    /// Records that the client `client_name` has started a run of a job.
    pub fn record_start(&self, client_name: &str, run: &Run, allows_retry: bool) {
        let started = LastRun { due: run.due(), fencing_token: run.token(), has_succeeded: false };
        let Some(last) = locked(&self.0).insert(run.key().to_owned(), started) else { return };
        if run.due() < last.due {
            report_violation(format!("{client_name} starts a period of {} after a later one", run.key()));
        }
        if run.due() == last.due && (!allows_retry || last.has_succeeded) {
            report_violation(format!("{client_name} starts a period of {} a second time", run.key()));
        }
    }

    /// Records that `Run::finish` has returned without an error.
    pub fn record_success(&self, client_name: &str, run: &Run) {
        match locked(&self.0).get_mut(run.key()) {
            Some(last) if last.fencing_token == run.token() => last.has_succeeded = true,
            Some(last) if last.due == run.due() => {
                report_violation(format!(
                    "a period of {} was started again, although {client_name} has finished it",
                    run.key()
                ));
            }
            _ => {}
        }
    }
}
