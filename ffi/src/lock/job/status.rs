//! Jobs: the status
//!
//! What is known of each job, also before its first run: its schedule, its hosts, its last runs, and what is wrong with
//! it. See "Problems" in docs/reference/job-rules.md.

use std::ffi::{c_char, c_void};
use std::ptr;

use gocore_etcd_core::bridge::{CancelToken, unix_millis};
use gocore_etcd_core::{JobStatus, Result};

use super::listing::gocore_etcd_job_listing;
use crate::client::gocore_etcd_client;
use crate::common::args::{handle, parse_timeout, read_handle_or};
use crate::common::callback::completion::{AsyncCall, ffi_call_async};
use crate::common::client_shared::ClientShared;
use crate::common::entry_point::{OK, ffi_call};
use crate::common::error::{gocore_etcd_error, gocore_etcd_status};
use crate::common::out::{self, Out, OutValue, StringLentToC};
use crate::common::request::{Request, check_open};
use crate::common::subscription::gocore_etcd_user_free;

/// What is known of a job.
///
/// Ownership: borrowed from its listing. Threads: any number may read it at once.
pub struct gocore_etcd_job_status {
    name: StringLentToC,
    schedule: StringLentToC,
    problem: StringLentToC,
    next_due_ms: i64,
    is_paused: bool,
    is_requested: bool,
    hosts: Vec<StringLentToC>,
    runs: gocore_etcd_job_listing,
}

impl From<JobStatus> for gocore_etcd_job_status {
    fn from(status: JobStatus) -> Self {
        Self {
            name: status.name.into(),
            schedule: status.schedule.into(),
            problem: status.problem.into(),
            next_due_ms: status.next_due.map_or(-1, unix_millis),
            is_paused: status.is_paused,
            is_requested: status.is_requested,
            hosts: status.hosts.into_iter().map(Into::into).collect(),
            runs: status.runs.into(),
        }
    }
}

/// The status of each job, sorted by name. It belongs to no client and outlives it.
///
/// Ownership: freed with gocore_etcd_job_status_listing_free. Threads: any number may read it at once.
pub struct gocore_etcd_job_status_listing(Vec<gocore_etcd_job_status>);

impl From<Vec<JobStatus>> for gocore_etcd_job_status_listing {
    fn from(all: Vec<JobStatus>) -> Self {
        Self(all.into_iter().map(Into::into).collect())
    }
}

fn list(op: &'static str, client: &ClientShared) -> Result<Request<Vec<JobStatus>>> {
    check_open(op, client)?;
    let client = client.client.clone();
    Ok(Box::pin(async move { client.job_status().await }))
}

/// Lists each job that is scheduled or has run.
///
/// `timeout_ms`: 0 is the default. Each request takes at most the client's request timeout.
///
/// Ownership: the caller frees `*listing` and `*err`. Threads: any; blocks for a few requests. Errors: those of any
/// request.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_jobs_status(
    client: *mut gocore_etcd_client,
    timeout_ms: i64,
    listing: *mut *mut gocore_etcd_job_status_listing,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "job.list";
    ffi_call(op, err, || {
        let out = Out::new(op, "listing", listing)?;
        let client = handle(op, "client", client)?;
        out.give(client.wait(op, parse_timeout(op, timeout_ms)?, list(op, &client)?)?.into());
        Ok(OK)
    })
}

/// Receives the result of gocore_etcd_jobs_status_async. With GOCORE_ETCD_STATUS_OK `err` is NULL. Otherwise `listing`
/// is NULL. The callback owns both and must free them.
pub type gocore_etcd_jobs_status_callback = Option<
    extern "C" fn(
        user_data: *mut c_void,
        status: gocore_etcd_status,
        listing: *mut gocore_etcd_job_status_listing,
        err: *mut gocore_etcd_error,
    ),
>;

/// As gocore_etcd_jobs_status, with a callback that frees its listing and error. See CALLS WITH A CALLBACK.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_jobs_status_async(
    client: *mut gocore_etcd_client,
    timeout_ms: i64,
    callback: gocore_etcd_jobs_status_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("job.list_async", callback, (user_data, user_free), err, |op| {
        let client = handle(op, "client", client)?;
        Ok(AsyncCall {
            timeout_and_cancel: (parse_timeout(op, timeout_ms)?, CancelToken::new()),
            key: client.client.prefix().to_owned(),
            writes: false,
            work: list(op, &client)?,
            convert: |all, _| gocore_etcd_job_status_listing::from(all),
            owner: client,
        })
    })
}

/// The number of jobs.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_status_listing_len(listing: *const gocore_etcd_job_status_listing) -> usize {
    read_handle_or(listing, 0, |listing| listing.0.len())
}

/// The status of the job at `index`, or NULL beyond the last.
///
/// Ownership: borrowed from `listing`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_status_listing_status(
    listing: *const gocore_etcd_job_status_listing,
    index: usize,
) -> *const gocore_etcd_job_status {
    read_handle_or(listing, ptr::null(), |listing| listing.0.get(index).map_or(ptr::null(), ptr::from_ref))
}

/// Frees a listing and all that was borrowed from it. NULL is allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_status_listing_free(listing: *mut gocore_etcd_job_status_listing) {
    out::free(listing);
}

/// The name of the job. `*len` (which may be NULL) is its length.
///
/// Ownership: a UTF-8 string that lives as long as the listing of `job`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_status_name(job: *const gocore_etcd_job_status, len: *mut usize) -> *const c_char {
    let len = OutValue::new(len);
    read_handle_or(job, ptr::null(), |job| job.name.as_ptr_and_len(&len))
}

/// The schedule, as in "0 2 * * * Europe/Berlin" or "every 90s". Empty for a job of gocore_etcd_job_once. `*len` (which
/// may be NULL) is its length.
///
/// Ownership: a UTF-8 string that lives as long as the listing of `job`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_status_schedule(
    job: *const gocore_etcd_job_status,
    len: *mut usize,
) -> *const c_char {
    let len = OutValue::new(len);
    read_handle_or(job, ptr::null(), |job| job.schedule.as_ptr_and_len(&len))
}

/// What is wrong with the job, for people. Empty if nothing is. `*len` (which may be NULL) is its length.
///
/// Ownership: a UTF-8 string that lives as long as the listing of `job`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_status_problem(job: *const gocore_etcd_job_status, len: *mut usize) -> *const c_char {
    let len = OutValue::new(len);
    read_handle_or(job, ptr::null(), |job| job.problem.as_ptr_and_len(&len))
}

/// The next due time, in milliseconds since 1970. -1 while the job is paused, if it has no schedule, and if this system
/// lacks its time zone.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_status_next_due_ms(job: *const gocore_etcd_job_status) -> i64 {
    read_handle_or(job, 0, |job| job.next_due_ms)
}

/// Whether the job is paused.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_status_is_paused(job: *const gocore_etcd_job_status) -> bool {
    read_handle_or(job, false, |job| job.is_paused)
}

/// Whether a request for a run still waits.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_status_is_requested(job: *const gocore_etcd_job_status) -> bool {
    read_handle_or(job, false, |job| job.is_requested)
}

/// The number of clients that schedule the job. One that was killed counts for up to a minute.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_status_host_count(job: *const gocore_etcd_job_status) -> usize {
    read_handle_or(job, 0, |job| job.hosts.len())
}

/// The name of the host of the client at `index`, or NULL beyond the last. The names are sorted. `*len` (which may be
/// NULL) is its length.
///
/// Ownership: a UTF-8 string that lives as long as the listing of `job`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_status_host(
    job: *const gocore_etcd_job_status,
    index: usize,
    len: *mut usize,
) -> *const c_char {
    let len = OutValue::new(len);
    read_handle_or(job, ptr::null(), |job| job.hosts.get(index).map_or(ptr::null(), |host| host.as_ptr_and_len(&len)))
}

/// The job's last run, then up to three successes and three other runs, the newest first.
///
/// Ownership: borrowed from the listing of `job`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_job_status_runs(job: *const gocore_etcd_job_status) -> *const gocore_etcd_job_listing {
    read_handle_or(job, ptr::null(), |job| ptr::from_ref(&job.runs))
}
