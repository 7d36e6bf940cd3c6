//! What C and Python need for jobs and contenders, beyond the public API.

use std::sync::Arc;

use super::op::Timeout;
use crate::base::error::Result;
use crate::base::keyspace::check_name;
use crate::base::time::MAX_UNIX_SECONDS;
use crate::client::Client;
use crate::lock::Lock;
use crate::lock::job::Run;

/// The last second of the year 9999, in milliseconds since 1970.
pub const MAX_DUE_MS: i64 = MAX_UNIX_SECONDS as i64 * 1000;

/// [`Run::finish`], or with a `failure` [`Run::fail`]. Unless `timeout` is the default, it waits for that long, also
/// beyond the client's request timeout. The timeout starts now.
pub fn end_run(
    run: Arc<Run>,
    failure: Option<String>,
    timeout: Timeout,
) -> impl Future<Output = Result<()>> + Send + 'static {
    let deadline = (timeout != Timeout::Default).then(|| timeout.deadline());
    async move { run.end(failure.as_deref(), deadline).await }
}

/// Returns the lock that a run of a job holds, so that it can have a separate handle.
pub fn lock_of_run(run: &Run) -> Arc<Lock> {
    run.shared_lock()
}

/// The key of the stored schedule of the job `name`.
///
/// # Errors
/// InvalidArgument if that is no name of a job.
pub fn schedule_key(client: &Client, op: &'static str, name: &str) -> Result<String> {
    Ok(client.keyspace().schedule_key(check_name(op, "name", name)?))
}

/// Converts a timestamp of a job or of a contender (a holder of a lock, or a waiter for it) to milliseconds since 1970,
/// the form that C and Python get.
pub fn unix_millis(time: std::time::SystemTime) -> i64 {
    time.duration_since(std::time::UNIX_EPOCH).map_or(0, |since| i64::try_from(since.as_millis()).unwrap_or(i64::MAX))
}
