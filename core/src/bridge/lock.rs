//! Locks and jobs for C and Python. As in `argument_checks`, invalid arguments are refused before a call starts.

use std::sync::Arc;
use std::time::Duration;

use super::op::Timeout;
use crate::base::error::Result;
use crate::base::time::MAX_UNIX_SECONDS;
use crate::client::Client;
use crate::coordination::lock_queue::Contender;
use crate::lock::job::{Job, OnceOptions, Run};
use crate::lock::{Lock, LockOptions};

/// The last second of the year 9999, in milliseconds since 1970.
pub const MAX_DUE_MS: i64 = MAX_UNIX_SECONDS as i64 * 1000;

/// [`Client::lock_with`]. Arguments are checked now; the future does the rest.
///
/// # Errors
/// InvalidArgument, Closed.
pub fn checked_lock(
    client: &Client,
    key: &str,
    ttl: Duration,
    options: LockOptions,
) -> Result<impl Future<Output = Result<Lock>> + Send + 'static + use<>> {
    client.prepare_lock(key, ttl, options)
}

/// [`Client::contenders`]. Arguments are checked now; the future does the rest.
///
/// # Errors
/// InvalidArgument, Closed.
pub fn checked_contenders(
    client: &Client,
    name: &str,
) -> Result<impl Future<Output = Result<Vec<Contender>>> + Send + 'static + use<>> {
    let op = "contenders.list";
    let (client, name) = (client.clone(), crate::base::keyspace::check_name(op, "name", name)?.to_owned());
    client.check_open(op)?;
    Ok(async move { client.contenders(&name).await })
}

/// [`Client::once_with`]. Arguments are checked now; the future does the rest.
///
/// # Errors
/// InvalidArgument, Closed.
pub fn checked_once(
    client: &Client,
    name: &str,
    options: OnceOptions,
) -> Result<impl Future<Output = Result<Option<Run>>> + Send + 'static + use<>> {
    client.prepare_once(name, options)
}

/// [`Client::jobs`]. Whether the client is open is checked now; the future does the rest.
///
/// # Errors
/// Closed.
pub fn checked_jobs(client: &Client) -> Result<impl Future<Output = Result<Vec<Job>>> + Send + 'static + use<>> {
    client.check_open("job.list")?;
    let client = client.clone();
    Ok(async move { client.jobs().await })
}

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

/// Converts a timestamp of a job or of a contender (a holder of a lock, or a waiter for it) to milliseconds since 1970,
/// the form that C and Python get.
pub fn unix_millis(time: std::time::SystemTime) -> i64 {
    time.duration_since(std::time::UNIX_EPOCH).map_or(0, |since| i64::try_from(since.as_millis()).unwrap_or(i64::MAX))
}
