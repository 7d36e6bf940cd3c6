//! Jobs: steering
//!
//! Any client can run a scheduled job now, pause it or reset it, for all its hosts. The calls for one job keep their
//! order, as the writes of one key do. See "Steering" in docs/reference/job-rules.md.

use std::ffi::{c_char, c_void};
use std::sync::Arc;

use gocore_etcd_core::bridge::{Span, Timeout, request_timeout, schedule_key};
use gocore_etcd_core::{Client, Result};

use super::listing::{gocore_etcd_job_listing, gocore_etcd_jobs_callback};
use crate::client::gocore_etcd_client;
use crate::common::args::{handle, parse_timeout, string};
use crate::common::callback::completion::ffi_call_async;
use crate::common::client_shared::ClientShared;
use crate::common::entry_point::{OK, ffi_call};
use crate::common::error::{gocore_etcd_error, gocore_etcd_status};
use crate::common::out::{Out, OutValue};
use crate::common::request::{Request, async_call, check_open};
use crate::common::subscription::{gocore_etcd_done_callback, gocore_etcd_user_free};
use crate::common::write_order::{Write, within};

/// The checked arguments of a call that changes the stored schedule of a job.
struct Steering {
    op: &'static str,
    client: Arc<ClientShared>,
    name: String,
    /// That of the stored schedule.
    key: String,
    timeout: Timeout,
}

impl Steering {
    fn read(op: &'static str, client: *mut gocore_etcd_client, name: *const c_char, timeout_ms: i64) -> Result<Self> {
        let client = handle(op, "client", client)?;
        let name = string(op, "name", name)?.to_owned();
        let key = schedule_key(&client.client, op, &name)?;
        let timeout = parse_timeout(op, timeout_ms)?;
        check_open(op, &client)?;
        Ok(Self { op, client, name, key, timeout })
    }

    fn write<T: 'static>(&self, change: Change<T>) -> Write<T> {
        let (op, key) = (self.op, self.key.clone());
        let change = change(self.client.client.clone(), self.name.clone());
        self.client.writes.write(op, Span::of_key(key.clone()), self.timeout, move |left| within(op, left, key, change))
    }

    fn wait<T: Send + 'static>(self, change: Change<T>) -> Result<T> {
        self.client.wait(self.op, Timeout::Never, self.write(change).blocking())
    }

    /// Only the start follows the earlier writes. Neither later writes nor closing must wait for the run.
    fn run_and_wait(&self) -> Request<gocore_etcd_job_listing> {
        let (client, name) = (self.client.client.clone(), self.name.clone());
        let timeout = match self.timeout {
            Timeout::Default => Timeout::After(request_timeout(&client)),
            given => given,
        };
        let earlier = self.client.writes.release(self.op, self.key.clone().into(), Timeout::Never, async { Ok(()) });
        Box::pin(within(self.op, timeout, self.key.clone(), async move {
            earlier.await?;
            Ok(vec![Box::pin(client.run_job(&name)).await?].into())
        }))
    }
}

/// A call of the core for the job with this name.
type Change<T> = fn(Client, String) -> Request<T>;

const REQUEST_RUN: Change<()> = |client, name| Box::pin(async move { client.request_run(&name).await });
const PAUSE: Change<()> = |client, name| Box::pin(async move { client.pause_job(&name).await });
const RESUME: Change<()> = |client, name| Box::pin(async move { client.resume_job(&name).await });
const RESET: Change<bool> = |client, name| Box::pin(async move { client.reset_job(&name).await });

/// Asks for one more run of the job's latest due time, on any of its hosts, also during a pause. It starts after a run
/// in progress. Requests that wait together become one run.
///
/// `timeout_ms`: 0 is the default. Each request takes at most the client's request timeout.
///
/// Ownership: borrows `client`; the caller frees `*err`. Threads: any; blocks for a few requests. Errors: those of any
/// request; NOT_FOUND if no host schedules the job.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_request_run(
    client: *mut gocore_etcd_client,
    name: *const c_char,
    timeout_ms: i64,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "job.request_run";
    ffi_call(op, err, || Steering::read(op, client, name, timeout_ms)?.wait(REQUEST_RUN).map(|()| OK))
}

/// As gocore_etcd_job_request_run, with a callback that frees its error. See CALLS WITH A CALLBACK.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_request_run_async(
    client: *mut gocore_etcd_client,
    name: *const c_char,
    timeout_ms: i64,
    callback: gocore_etcd_done_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("job.request_run_async", callback, (user_data, user_free), err, |op| {
        let steering = Steering::read(op, client, name, timeout_ms)?;
        async_call(op, steering.client.clone(), steering.write(REQUEST_RUN).queued())
    })
}

/// As gocore_etcd_job_request_run, and waits for the end of that run. `*run` is a listing with this one run. A run that
/// has failed or was interrupted is GOCORE_ETCD_STATUS_OK too, so check gocore_etcd_job_state.
///
/// `timeout_ms` includes the run, so pass GOCORE_ETCD_WAIT_FOREVER or a long time: 0 is the client's request timeout.
/// After the timeout, a request that was stored stays.
///
/// Ownership: borrows `client`; the caller frees `*run` and `*err`. Threads: any; blocks. Errors: those of
/// gocore_etcd_job_request_run; NOT_FOUND also if the job was reset meanwhile.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_request_run_and_wait(
    client: *mut gocore_etcd_client,
    name: *const c_char,
    timeout_ms: i64,
    run: *mut *mut gocore_etcd_job_listing,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "job.run_job";
    ffi_call(op, err, || {
        let out = Out::new(op, "run", run)?;
        let steering = Steering::read(op, client, name, timeout_ms)?;
        out.give(steering.client.wait(op, Timeout::Never, steering.run_and_wait())?);
        Ok(OK)
    })
}

/// As gocore_etcd_job_request_run_and_wait, with a callback that frees its listing and error.
/// See CALLS WITH A CALLBACK.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_request_run_and_wait_async(
    client: *mut gocore_etcd_client,
    name: *const c_char,
    timeout_ms: i64,
    callback: gocore_etcd_jobs_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("job.run_job_async", callback, (user_data, user_free), err, |op| {
        let steering = Steering::read(op, client, name, timeout_ms)?;
        async_call(op, steering.client.clone(), steering.run_and_wait())
    })
}

/// Pauses a job: once this has returned, no host starts a due time until gocore_etcd_job_resume. A run in progress goes
/// on, and gocore_etcd_job_once ignores the pause.
///
/// `timeout_ms`: 0 is the default. Each request takes at most the client's request timeout.
///
/// Ownership: borrows `client`; the caller frees `*err`. Threads: any; blocks for a few requests. Errors: those of any
/// request; NOT_FOUND if the job has no schedule.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_pause(
    client: *mut gocore_etcd_client,
    name: *const c_char,
    timeout_ms: i64,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "job.pause";
    ffi_call(op, err, || Steering::read(op, client, name, timeout_ms)?.wait(PAUSE).map(|()| OK))
}

/// As gocore_etcd_job_pause, with a callback that frees its error. See CALLS WITH A CALLBACK.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_pause_async(
    client: *mut gocore_etcd_client,
    name: *const c_char,
    timeout_ms: i64,
    callback: gocore_etcd_done_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("job.pause_async", callback, (user_data, user_free), err, |op| {
        let steering = Steering::read(op, client, name, timeout_ms)?;
        async_call(op, steering.client.clone(), steering.write(PAUSE).queued())
    })
}

/// Ends the pause of a job. The due times before this call are not made up for.
///
/// `timeout_ms`: 0 is the default. Each request takes at most the client's request timeout.
///
/// Ownership: borrows `client`; the caller frees `*err`. Threads: any; blocks for a few requests. Errors: those of
/// gocore_etcd_job_pause.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_resume(
    client: *mut gocore_etcd_client,
    name: *const c_char,
    timeout_ms: i64,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "job.resume";
    ffi_call(op, err, || Steering::read(op, client, name, timeout_ms)?.wait(RESUME).map(|()| OK))
}

/// As gocore_etcd_job_resume, with a callback that frees its error. See CALLS WITH A CALLBACK.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_resume_async(
    client: *mut gocore_etcd_client,
    name: *const c_char,
    timeout_ms: i64,
    callback: gocore_etcd_done_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("job.resume_async", callback, (user_data, user_free), err, |op| {
        let steering = Steering::read(op, client, name, timeout_ms)?;
        async_call(op, steering.client.clone(), steering.write(RESUME).queued())
    })
}

/// Forgets a job's runs and its schedule, but never a pause. That removes the job from the lists, unless a host still
/// schedules it. `*existed` (which may be NULL) is whether anything was stored.
///
/// `timeout_ms`: 0 is the default. Each request takes at most the client's request timeout.
///
/// Ownership: borrows `client`; the caller frees `*err`. Threads: any; blocks for a few requests. Errors: those of any
/// request.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_reset(
    client: *mut gocore_etcd_client,
    name: *const c_char,
    timeout_ms: i64,
    existed: *mut bool,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "job.reset";
    ffi_call(op, err, || {
        let out = OutValue::new(existed);
        out.put(Steering::read(op, client, name, timeout_ms)?.wait(RESET)?);
        Ok(OK)
    })
}

/// Receives the result of gocore_etcd_job_reset_async. With GOCORE_ETCD_STATUS_OK `existed` is whether anything was
/// stored, and `err` is NULL. Otherwise the callback owns `err` and must free it.
pub type gocore_etcd_job_reset_callback = Option<
    extern "C" fn(user_data: *mut c_void, status: gocore_etcd_status, existed: bool, err: *mut gocore_etcd_error),
>;

/// As gocore_etcd_job_reset, with a callback that frees its error. See CALLS WITH A CALLBACK.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_reset_async(
    client: *mut gocore_etcd_client,
    name: *const c_char,
    timeout_ms: i64,
    callback: gocore_etcd_job_reset_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("job.reset_async", callback, (user_data, user_free), err, |op| {
        let steering = Steering::read(op, client, name, timeout_ms)?;
        async_call(op, steering.client.clone(), steering.write(RESET).queued())
    })
}
