//! Lists the jobs of all hosts, and steers them.

use gocore_etcd_core::bridge::unix_millis;
use gocore_etcd_core::{Client as CoreClient, Job, JobStatus};
use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;

use crate::client::Client;
use crate::shared::call::{Call, catch_errors};
use crate::shared::operation::Operation;

/// The fields of `gocore_etcd.Job`. Python gets them as a dict, with points in time as milliseconds since 1970.
#[derive(IntoPyObject)]
struct JobFields {
    name: String,
    due: i64,
    state: &'static str,
    reason: String,
    attempt: u32,
    host: String,
    pid: u32,
    started: i64,
    /// In seconds.
    duration: Option<f64>,
    token: i64,
}

impl From<Job> for JobFields {
    fn from(job: Job) -> Self {
        Self {
            name: job.name,
            due: unix_millis(job.due),
            state: job.state.as_str(),
            reason: job.reason,
            attempt: job.attempt,
            host: job.host,
            pid: job.pid,
            started: unix_millis(job.started),
            duration: job.duration.map(|duration| duration.as_secs_f64()),
            token: job.token,
        }
    }
}

/// The fields of `gocore_etcd.JobStatus`, in the same way.
#[derive(IntoPyObject)]
struct JobStatusFields {
    name: String,
    schedule: String,
    next_due: Option<i64>,
    is_paused: bool,
    is_requested: bool,
    hosts: Vec<String>,
    runs: Vec<JobFields>,
    problem: String,
}

impl From<JobStatus> for JobStatusFields {
    fn from(status: JobStatus) -> Self {
        Self {
            name: status.name,
            schedule: status.schedule,
            next_due: status.next_due.map(unix_millis),
            is_paused: status.is_paused,
            is_requested: status.is_requested,
            hosts: status.hosts,
            runs: status.runs.into_iter().map(JobFields::from).collect(),
            problem: status.problem,
        }
    }
}

/// Starts listing the last runs; the result has the fields of each.
#[pyfunction]
pub(crate) fn job_list(py: Python<'_>, client: &Client, timeout_ns: Option<i64>) -> PyResult<Operation> {
    let call = Call::read("job.list", timeout_ns);
    let list = |client: CoreClient| async move { client.jobs().await };
    catch_errors(py, call.op, || {
        client.prepare(call, list, |py, jobs| jobs.into_iter().map(JobFields::from).collect::<Vec<_>>().into_py_any(py))
    })
}

/// Starts listing the jobs that are scheduled or have run; the result has the fields of each.
#[pyfunction]
pub(crate) fn job_status(py: Python<'_>, client: &Client, timeout_ns: Option<i64>) -> PyResult<Operation> {
    let call = Call::read("job.list", timeout_ns);
    let list = |client: CoreClient| async move { client.job_status().await };
    catch_errors(py, call.op, || {
        client.prepare(call, list, |py, jobs| {
            jobs.into_iter().map(JobStatusFields::from).collect::<Vec<_>>().into_py_any(py)
        })
    })
}

/// Defines a function that starts a method of the core's client for the job `name`. `$convert` makes its result.
macro_rules! steering_function {
    ($(#[$doc:meta])* $function:ident, $op:literal, $method:ident, $convert:expr) => {
        $(#[$doc])*
        #[pyfunction]
        pub(crate) fn $function(
            py: Python<'_>,
            client: &Client,
            timeout_ns: Option<i64>,
            name: &str,
        ) -> PyResult<Operation> {
            let (call, name) = (Call::write($op, timeout_ns).with_key(name.as_bytes()), name.to_owned());
            let steer = |client: CoreClient| async move { client.$method(&name).await };
            catch_errors(py, call.op, || client.prepare(call, steer, $convert))
        }
    };
}

steering_function! {
    /// Starts requesting a run; the result is None.
    job_request_run, "job.request_run", request_run, |py, ()| Ok(py.None())
}

steering_function! {
    /// Starts requesting a run and waiting for its end; the result has its fields.
    job_run, "job.run_job", run_job, |py, job| JobFields::from(job).into_py_any(py)
}

steering_function! {
    /// Starts pausing a job; the result is None.
    job_pause, "job.pause", pause_job, |py, ()| Ok(py.None())
}

steering_function! {
    /// Starts ending a pause; the result is None.
    job_resume, "job.resume", resume_job, |py, ()| Ok(py.None())
}

steering_function! {
    /// Starts forgetting a job; the result is whether there was anything.
    job_reset, "job.reset", reset_job, |py, existed| existed.into_py_any(py)
}
