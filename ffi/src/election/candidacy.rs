//! Election: a candidacy
//!
//! Campaigning in the background, for services that serve whether they lead or not. A candidacy enters the queue and
//! leads; when it loses its place or the leadership, it enters the queue again, until it resigns.

use std::ffi::{CString, c_char, c_void};
use std::ptr;
use std::sync::Arc;

use gocore_etcd_core::bridge::{ForkGuarded, candidacy_states};
use gocore_etcd_core::{Candidacy, CandidacyState, Result};

use crate::client::gocore_etcd_client;
use crate::common::args::{Handle, handle, parse_timeout, read_handle_or, read_with_signals_blocked_or};
use crate::common::callback::completion::ffi_call_async;
use crate::common::callback::stream::subscribe;
use crate::common::callback::user_data::UserData;
use crate::common::client_shared::ClientShared;
use crate::common::entry_point::{OK, ffi_call};
use crate::common::error::{gocore_etcd_error, gocore_etcd_status};
use crate::common::executor::subscriber::Subscriber;
use crate::common::lock_like::gocore_etcd_leadership;
use crate::common::out::{self, Out};
use crate::common::releasable;
use crate::common::request::Request;
use crate::common::subscription::{gocore_etcd_done_callback, gocore_etcd_user_free};
use crate::election::{Candidate, gocore_etcd_election_options};

/// It campaigns and does not lead yet.
pub const GOCORE_ETCD_CANDIDACY_WAITING: i32 = 1;
/// It leads.
pub const GOCORE_ETCD_CANDIDACY_LEADING: i32 = 2;
/// It was in the queue or led, and no longer does: its lease expired because etcd was unreachable for a TTL, or another
/// client deleted its key. It enters the queue again, at the end, as soon as it can.
pub const GOCORE_ETCD_CANDIDACY_LOST: i32 = 3;
/// It has ended, because it resigned or its client was closed. No other state follows.
pub const GOCORE_ETCD_CANDIDACY_RESIGNED: i32 = 4;

/// A candidacy in the background.
///
/// Ownership: freed with gocore_etcd_candidacy_free, also inside its own callback; it keeps its client alive. Threads:
/// any number at once.
pub struct gocore_etcd_candidacy {
    shared: ForkGuarded<Arc<CandidacyShared>>,
    key: CString,
}

pub(crate) struct CandidacyShared {
    key: String,
    candidacy: Candidacy,
    client: Arc<ClientShared>,
    subscriber: Arc<Subscriber>,
}

impl Handle for gocore_etcd_candidacy {
    type Shared = CandidacyShared;
    fn shared(&self) -> &ForkGuarded<Arc<CandidacyShared>> {
        &self.shared
    }
}

/// Freeing the handle ends its callbacks. A forked child has none.
impl Drop for gocore_etcd_candidacy {
    fn drop(&mut self) {
        if let Ok(shared) = self.shared.get("candidacy.free") {
            shared.subscriber.cancel();
        }
    }
}

/// Receives the state of a candidacy: first the current one, then every change, in order. `state` is one of
/// GOCORE_ETCD_CANDIDACY_…. While it waits, `place` is the number of candidates ahead, see gocore_etcd_candidacy_place.
/// While it leads, `token` is the fencing token.
///
/// `problem` is not NULL if campaigning fails for a reason that is not transient (PERMISSION_DENIED, UNAUTHENTICATED,
/// RESOURCE_EXHAUSTED …). Each failure is reported once, with the previous `state`, and campaigning continues.
/// `problem` is borrowed for the call.
pub type gocore_etcd_candidacy_callback = Option<
    extern "C" fn(user_data: *mut c_void, state: i32, place: u64, token: i64, problem: *const gocore_etcd_error),
>;

/// Campaigns for the leadership of `key` in the background. `*candidacy` is the candidacy, and `callback` (which may be
/// NULL) receives its state.
///
/// `key`, `identity` and `options` are those of gocore_etcd_election_campaign. A campaign that fails is tried again. A
/// slow callback may miss states, but between two leaderships it always receives one without leadership. After RESIGNED
/// it is not called again. gocore_etcd_client_close resigns, and no callback begins after that. `user_free` runs when
/// everything has ended.
///
/// Cost: that of gocore_etcd_election_campaign, plus one read to count the candidates ahead when there are any. It
/// sends nothing while it waits.
///
/// Ownership: the caller frees `*candidacy` (which ends it) and `*err`; `user_data` is freed by `user_free`. Threads:
/// any; never waits. Errors: INVALID_ARGUMENT; CLOSED; RESOURCE_EXHAUSTED if the system provides no thread. After an
/// error the callback never runs.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_election_candidacy(
    client: *mut gocore_etcd_client,
    key: *const c_char,
    identity: *const c_char,
    options: *const gocore_etcd_election_options,
    callback: gocore_etcd_candidacy_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    candidacy: *mut *mut gocore_etcd_candidacy,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "election.candidacy";
    // Dropped after any failure below, which runs `user_free`.
    let user = UserData::new(user_data, user_free);
    ffi_call(op, err, move || {
        let out = Out::new(op, "candidacy", candidacy)?;
        let client = handle(op, "client", client)?;
        let Candidate { key, identity, ttl, .. } = Candidate::read(op, key, identity, options)?;
        let started = client.client.candidacy(&key, &identity, ttl)?;
        let full_key = started.key().to_owned();
        // Cannot fail: the core refuses names with NUL.
        let key = CString::new(full_key.as_str()).unwrap_or_default();
        let states = candidacy_states(&started);
        let mut state = CandidacyState::Waiting { place: None };
        let call = move |user: &UserData, update: Result<CandidacyState>| {
            let Some(callback) = callback else { return };
            let (problem, now) = match update {
                Ok(now) => (None, now),
                Err(problem) => (Some(gocore_etcd_error::from(problem)), state),
            };
            state = now;
            let problem = problem.as_ref().map_or(ptr::null(), ptr::from_ref);
            user.call(|data| callback(data, state_code(state), place(state), token(state), problem));
        };
        subscribe(op, &client, states, user, call, |subscriber| {
            subscriber.prioritize_callbacks();
            let shared = CandidacyShared { key: full_key, candidacy: started, client: client.clone(), subscriber };
            out.give(gocore_etcd_candidacy { shared: ForkGuarded::new(Arc::new(shared)), key });
        })?;
        Ok(OK)
    })
}

fn state_code(state: CandidacyState) -> i32 {
    match state {
        CandidacyState::Leading { .. } => GOCORE_ETCD_CANDIDACY_LEADING,
        CandidacyState::Lost => GOCORE_ETCD_CANDIDACY_LOST,
        CandidacyState::Resigned => GOCORE_ETCD_CANDIDACY_RESIGNED,
        // Waiting, and any state that a newer core adds: it does not lead.
        _ => GOCORE_ETCD_CANDIDACY_WAITING,
    }
}

fn place(state: CandidacyState) -> u64 {
    match state {
        CandidacyState::Waiting { place } => place.unwrap_or(0),
        _ => 0,
    }
}

fn token(state: CandidacyState) -> i64 {
    match state {
        CandidacyState::Leading { token } => token,
        _ => 0,
    }
}

/// Reads the current state. Returns `fallback` for NULL and in a forked child.
fn read_or<T: Copy>(candidacy: *const gocore_etcd_candidacy, fallback: T, select: impl FnOnce(&Candidacy) -> T) -> T {
    read_with_signals_blocked_or(candidacy, fallback, |candidacy| {
        candidacy.shared.get("candidacy").map_or(fallback, |shared| select(&shared.candidacy))
    })
}

/// The full key of the election, as gocore_etcd_leadership_key returns it.
///
/// Ownership: a string that lives as long as `candidacy`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_candidacy_key(candidacy: *const gocore_etcd_candidacy) -> *const c_char {
    read_handle_or(candidacy, ptr::null(), |candidacy| candidacy.key.as_ptr())
}

/// The current state: one of GOCORE_ETCD_CANDIDACY_…. LEADING is as exact as gocore_etcd_leadership_is_leader.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_candidacy_state(candidacy: *const gocore_etcd_candidacy) -> i32 {
    read_or(candidacy, 0, |candidacy| state_code(candidacy.state()))
}

/// How many candidates are ahead in the queue while it waits: 1 when only the leader is. 0 until it has entered the
/// queue and counted them, and when it does not wait. This is an upper bound: they are counted once, including keys
/// of nested elections (`jobs/1` for `jobs`), and after that the number drops by one whenever the direct predecessor
/// leaves.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_candidacy_place(candidacy: *const gocore_etcd_candidacy) -> u64 {
    read_or(candidacy, 0, |candidacy| place(candidacy.state()))
}

/// The fencing token while it leads, as gocore_etcd_leadership_token returns it. Otherwise 0.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_candidacy_token(candidacy: *const gocore_etcd_candidacy) -> i64 {
    read_or(candidacy, 0, |candidacy| token(candidacy.state()))
}

/// Whether it leads now. This read compares clocks itself, see gocore_etcd_leadership_is_leader.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_candidacy_is_leader(candidacy: *const gocore_etcd_candidacy) -> bool {
    read_or(candidacy, false, |candidacy| token(candidacy.state()) != 0)
}

/// The leadership while it leads, else NULL. Resigning the leadership ends the candidacy. Freeing the returned handle
/// changes nothing, because the candidacy holds the leadership too. If the candidacy is freed first, the leadership
/// continues until this handle is freed.
///
/// Ownership: the caller frees the result with gocore_etcd_leadership_free.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_candidacy_leadership(
    candidacy: *const gocore_etcd_candidacy,
) -> *mut gocore_etcd_leadership {
    read_with_signals_blocked_or(candidacy, ptr::null_mut(), |candidacy| {
        let Ok(shared) = candidacy.shared.get("candidacy.leadership") else { return ptr::null_mut() };
        let leadership = shared.candidacy.leadership();
        leadership.map_or(ptr::null_mut(), |leadership| {
            out::into_raw(gocore_etcd_leadership::new(leadership, shared.client.clone()))
        })
    })
}

fn resign(op: &'static str, candidacy: &Arc<CandidacyShared>, timeout_ms: i64) -> Result<Request<()>> {
    let owner = candidacy.candidacy.leadership().map(|leadership| leadership.guard());
    let shared = candidacy.clone();
    releasable::after_guarded_writes(op, &candidacy.client, owner, timeout_ms, async move {
        shared.candidacy.resign().await
    })
}

/// Ends the candidacy: releases the leadership, or leaves the queue in the background. It no longer leads as soon as
/// the call begins, or else when its writes in flight have ended. Idempotent. The handle must still be freed.
///
/// `timeout_ms`: 0 is the client's request timeout, and the release itself never takes longer than that.
///
/// Ownership: borrows `candidacy`; the caller frees `*err`. Threads: any; blocks for one request if it led. Errors:
/// those of any request. After an outage, the leadership is released in the background, and another call waits for
/// that.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_candidacy_resign(
    candidacy: *mut gocore_etcd_candidacy,
    timeout_ms: i64,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "candidacy.resign";
    ffi_call(op, err, || {
        let candidacy = handle(op, "candidacy", candidacy)?;
        let resigned = resign(op, &candidacy, timeout_ms)?;
        releasable::blocking_write(op, &candidacy.client, &candidacy.key, timeout_ms, resigned)
    })
}

/// As gocore_etcd_candidacy_resign, with a callback that frees its error. See CALLS WITH A CALLBACK.
///
/// The candidacy no longer leads as soon as the call begins.
///
/// Ownership: `candidacy` must still be freed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_candidacy_resign_async(
    candidacy: *mut gocore_etcd_candidacy,
    timeout_ms: i64,
    callback: gocore_etcd_done_callback,
    user_data: *mut c_void,
    user_free: gocore_etcd_user_free,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    ffi_call_async("candidacy.resign_async", callback, (user_data, user_free), err, |op| {
        let candidacy = handle(op, "candidacy", candidacy)?;
        let timeout = parse_timeout(op, timeout_ms)?;
        let work = resign(op, &candidacy, timeout_ms)?;
        Ok(releasable::async_write(op, &candidacy.client, &candidacy.key, timeout, work))
    })
}

/// Ends the callbacks of a candidacy, but not the candidacy. Waits until a running callback has returned and
/// `user_free` has run, which may happen on this thread.
///
/// `timeout_ms`: 0 and GOCORE_ETCD_WAIT_FOREVER mean no timeout.
///
/// Ownership: borrows `candidacy`; the caller frees `*err`. Threads: any, but not inside a callback or a `user_free`
/// (the work of gocore_etcd_election_run is not a callback); blocks. Errors: INVALID_ARGUMENT; WRONG_CONTEXT inside a
/// callback or a `user_free`, and nothing is done then; DEADLINE_EXCEEDED if a callback still runs, but no further one
/// begins.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_candidacy_cancel_wait(
    candidacy: *mut gocore_etcd_candidacy,
    timeout_ms: i64,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let op = "candidacy.cancel_wait";
    ffi_call(op, err, || {
        let candidacy = handle(op, "candidacy", candidacy)?;
        let timeout = parse_timeout(op, timeout_ms)?;
        candidacy.subscriber.cancel_wait(op, timeout).map(|()| OK)
    })
}

/// Frees a candidacy, which ends it and its callbacks in the background: no callback begins after this has returned. A
/// leadership from gocore_etcd_candidacy_leadership lives until its handle is freed too. gocore_etcd_client_close waits
/// until everything has been released. NULL is allowed.
///
/// Ownership: `user_free` runs once no callback runs. Threads: any, also inside its own callback.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_candidacy_free(candidacy: *mut gocore_etcd_candidacy) {
    out::free_with_signals_blocked(candidacy);
}
