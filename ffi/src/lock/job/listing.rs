//! Jobs: the last runs
//!
//! The last run of each job. Listings are plain values: they belong to no client and outlive it.

use std::ffi::{c_char, c_void};
use std::mem::take;
use std::ptr;

use gocore_etcd_core::bridge::{CancelToken, unix_millis};
use gocore_etcd_core::{Job, JobState};

use crate::client::gocore_etcd_client;
use crate::common::args::{handle, parse_timeout, read_handle_or};
use crate::common::callback::completion::{AsyncCall, ffi_call_async};
use crate::common::entry_point::{OK, ffi_call};
use crate::common::error::{gocore_etcd_error, gocore_etcd_status};
use crate::common::out::{self, Out, OutValue, StringLentToC};
use crate::common::subscription::gocore_etcd_user_free;

/// The run holds the lock and has no result yet.
pub const GOCORE_ETCD_JOB_RUNNING: i32 = 1;
/// The run has finished.
pub const GOCORE_ETCD_JOB_SUCCEEDED: i32 = 2;
/// The run has reported a failure.
pub const GOCORE_ETCD_JOB_FAILED: i32 = 3;
/// The run has no result, and no longer holds the lock.
pub const GOCORE_ETCD_JOB_INTERRUPTED: i32 = 4;

fn state_number(state: JobState) -> i32 {
    match state {
        JobState::Running => GOCORE_ETCD_JOB_RUNNING,
        JobState::Succeeded => GOCORE_ETCD_JOB_SUCCEEDED,
        JobState::Failed => GOCORE_ETCD_JOB_FAILED,
        JobState::Interrupted => GOCORE_ETCD_JOB_INTERRUPTED,
        _ => 0,
    }
}

/// A run of a job, as it is recorded.
///
/// Ownership: borrowed from its listing. Threads: any number may read it at once.
pub struct gocore_etcd_job {
    name: StringLentToC,
    reason: StringLentToC,
    host: StringLentToC,
    value: Job,
}

/// Runs of jobs.
///
/// Ownership: freed with gocore_etcd_job_listing_free. Threads: any number may read it at once.
pub struct gocore_etcd_job_listing(Vec<gocore_etcd_job>);

impl From<Vec<Job>> for gocore_etcd_job_listing {
    fn from(jobs: Vec<Job>) -> Self {
        let convert = |mut value: Job| gocore_etcd_job {
            name: take(&mut value.name).into(),
            reason: take(&mut value.reason).into(),
            host: take(&mut value.host).into(),
            value,
        };
        Self(jobs.into_iter().map(convert).collect())
    }
}

/// Lists the last run of each job, sorted by name. A record that cannot be read is left out, with a warning in the log.
///
/// `timeout_ms`: 0 is the default. Each request takes at most the client's request timeout.
///
/// Ownership: the caller frees `*listing` and `*err`. Threads: any; blocks for a few requests. Errors: those of any
/// request.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_jobs_list(
    client: *mut gocore_etcd_client,
    timeout_ms: i64,
    listing: *mut *mut gocore_etcd_job_listing,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "job.list";
    ffi_call(op, err, || {
        let out = Out::new(op, "listing", listing)?;
        let client = handle(op, "client", client)?;
        out.give(client.wait(op, parse_timeout(op, timeout_ms)?, client.client.prepare_jobs()?)?.into());
        Ok(OK)
    })
}

/// Receives the result of gocore_etcd_jobs_list_async or gocore_etcd_job_request_run_and_wait_async. With
/// GOCORE_ETCD_STATUS_OK `err` is NULL. Otherwise `listing` is NULL. The callback owns both and must free them.
pub type gocore_etcd_jobs_callback = Option<
    extern "C" fn(
        user_data: *mut c_void,
        status: gocore_etcd_status,
        listing: *mut gocore_etcd_job_listing,
        err: *mut gocore_etcd_error,
    ),
>;

/// As gocore_etcd_jobs_list, with a callback that frees its listing and error. See CALLS WITH A CALLBACK.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_jobs_list_async(
    client: *mut gocore_etcd_client,
    timeout_ms: i64,
    callback: gocore_etcd_jobs_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("job.list_async", callback, (user_data, user_free), err, |op| {
        let client = handle(op, "client", client)?;
        let wait = (parse_timeout(op, timeout_ms)?, CancelToken::new());
        let (work, key) = (client.client.prepare_jobs()?, client.client.prefix().to_owned());
        Ok(AsyncCall {
            owner: client,
            timeout_and_cancel: wait,
            key,
            writes: false,
            work,
            convert: |jobs, _| gocore_etcd_job_listing::from(jobs),
        })
    })
}

/// The number of jobs.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_listing_len(listing: *const gocore_etcd_job_listing) -> usize {
    read_handle_or(listing, 0, |listing| listing.0.len())
}

/// The job at `index`, or NULL beyond the last.
///
/// Ownership: borrowed from `listing`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_listing_job(
    listing: *const gocore_etcd_job_listing,
    index: usize,
) -> *const gocore_etcd_job {
    read_handle_or(listing, ptr::null(), |listing| listing.0.get(index).map_or(ptr::null(), ptr::from_ref))
}

/// Frees a listing and its jobs. NULL is allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_listing_free(listing: *mut gocore_etcd_job_listing) {
    out::free(listing);
}

/// The name of the job. `*len` (which may be NULL) is its length.
///
/// Ownership: a UTF-8 string that lives as long as the listing of `job`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_name(job: *const gocore_etcd_job, len: *mut usize) -> *const c_char {
    let len = OutValue::new(len);
    read_handle_or(job, ptr::null(), |job| job.name.as_ptr_and_len(&len))
}

/// The due time of the run, in milliseconds since 1970.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_due_ms(job: *const gocore_etcd_job) -> i64 {
    read_handle_or(job, 0, |job| unix_millis(job.value.due))
}

/// GOCORE_ETCD_JOB_RUNNING, _SUCCEEDED, _FAILED or _INTERRUPTED.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_state(job: *const gocore_etcd_job) -> i32 {
    read_handle_or(job, 0, |job| state_number(job.value.state))
}

/// Why the run failed. Empty in other states. `*len` (which may be NULL) is its length.
///
/// Ownership: a UTF-8 string that lives as long as the listing of `job`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_reason(job: *const gocore_etcd_job, len: *mut usize) -> *const c_char {
    let len = OutValue::new(len);
    read_handle_or(job, ptr::null(), |job| job.reason.as_ptr_and_len(&len))
}

/// 1 for the first run of this due time.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_attempt(job: *const gocore_etcd_job) -> i64 {
    read_handle_or(job, 0, |job| job.value.attempt.into())
}

/// The name of the host that ran it. Empty if it is unknown. `*len` (which may be NULL) is its length.
///
/// Ownership: a UTF-8 string that lives as long as the listing of `job`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_host(job: *const gocore_etcd_job, len: *mut usize) -> *const c_char {
    let len = OutValue::new(len);
    read_handle_or(job, ptr::null(), |job| job.host.as_ptr_and_len(&len))
}

/// The id of the process that ran it.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_pid(job: *const gocore_etcd_job) -> i64 {
    read_handle_or(job, 0, |job| job.value.pid.into())
}

/// When the run started, in milliseconds since 1970 by the clock of its host.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_started_ms(job: *const gocore_etcd_job) -> i64 {
    read_handle_or(job, 0, |job| unix_millis(job.value.started))
}

/// How long the run took. 0 while it runs, and if it was interrupted.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_duration_ms(job: *const gocore_etcd_job) -> i64 {
    read_handle_or(job, 0, |job| job.value.duration.map_or(0, |duration| duration.as_millis() as i64))
}

/// The fencing token of the run's lock.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_token(job: *const gocore_etcd_job) -> i64 {
    read_handle_or(job, 0, |job| job.value.token)
}
