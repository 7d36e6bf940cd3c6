//! Calls that do not block. Each runs one callback, which owns the result or the error.

use std::ffi::c_void;
use std::ptr;
use std::sync::Arc;

use gocore_etcd_core::Result;
use gocore_etcd_core::bridge::{CancelToken, Operation, Timeout, catch_panic, invalid, with_key_if_missing};

use super::user_data::UserData;
use crate::common::background::{CallOwner, PendingCallback};
use crate::common::entry_point::{OK, ffi_call, mark_timed_out_write, panic_for_a_test};
use crate::common::error::{gocore_etcd_error, gocore_etcd_status};
use crate::common::out;
use crate::common::subscription::gocore_etcd_user_free;

/// Calls the C function. `output` is None exactly when `err` is not NULL.
pub(crate) trait Callback<T>: Send + 'static {
    fn call(self, user: &UserData, status: gocore_etcd_status, output: Option<T>, err: *mut gocore_etcd_error);
}

impl<H: 'static> Callback<H> for extern "C" fn(*mut c_void, gocore_etcd_status, *mut H, *mut gocore_etcd_error) {
    fn call(self, user: &UserData, status: gocore_etcd_status, output: Option<H>, err: *mut gocore_etcd_error) {
        let handle = output.map_or(ptr::null_mut(), out::into_raw);
        user.call(|data| self(data, status, handle, err));
    }
}

/// For calls that may find nothing. The callback then receives NULL and no error.
impl<H: 'static> Callback<Option<H>>
    for extern "C" fn(*mut c_void, gocore_etcd_status, *mut H, *mut gocore_etcd_error)
{
    fn call(self, user: &UserData, status: gocore_etcd_status, output: Option<Option<H>>, err: *mut gocore_etcd_error) {
        Callback::<H>::call(self, user, status, output.flatten(), err);
    }
}

/// For calls that return a number. It is 0 after an error.
impl<N: Default + 'static> Callback<N> for extern "C" fn(*mut c_void, gocore_etcd_status, N, *mut gocore_etcd_error) {
    fn call(self, user: &UserData, status: gocore_etcd_status, output: Option<N>, err: *mut gocore_etcd_error) {
        user.call(|data| self(data, status, output.unwrap_or_default(), err));
    }
}

/// For calls that return nothing but success.
impl Callback<()> for extern "C" fn(*mut c_void, gocore_etcd_status, *mut gocore_etcd_error) {
    fn call(self, user: &UserData, status: gocore_etcd_status, _: Option<()>, err: *mut gocore_etcd_error) {
        user.call(|data| self(data, status, err));
    }
}

/// What a call that does not block has prepared: its arguments are checked, and nothing has started yet.
pub(crate) struct AsyncCall<O, W, M> {
    /// The client, or another object whose `Background` runs the work.
    pub(crate) owner: Arc<O>,
    pub(crate) timeout_and_cancel: (Timeout, CancelToken),
    /// The key for errors that name none.
    pub(crate) key: String,
    /// Whether the call writes that key. If the timeout ends the call, the write may still have been applied.
    pub(crate) writes: bool,
    /// The work. It is converted to a future only after every check that could fail the call.
    pub(crate) work: W,
    /// Converts the result of `work` to what the callback receives.
    pub(crate) convert: M,
}

/// Implements a function that does not block. `prepare` checks the arguments and prepares the work; `callback` runs
/// exactly once with the result. If anything fails before the work starts, `callback` never runs, and `user_free` has
/// run before this returns.
pub(crate) fn ffi_call_async<
    C: Callback<H>,
    O: CallOwner + Send + Sync + 'static,
    T: Send + 'static,
    H: 'static,
    W,
    M,
>(
    op: &'static str,
    callback: Option<C>,
    (user_data, user_free): (*mut c_void, gocore_etcd_user_free),
    err: *mut *mut gocore_etcd_error,
    prepare: impl FnOnce(&'static str) -> Result<AsyncCall<O, W, M>>,
) -> gocore_etcd_status
where
    W: IntoFuture<Output = Result<T>, IntoFuture: Send + 'static>,
    M: FnOnce(T, Arc<O>) -> H + Send + 'static,
{
    // Dropped after any failure below, which runs `user_free`.
    let user = UserData::new(user_data, user_free);
    ffi_call(op, err, move || {
        let callback = callback.ok_or_else(|| invalid(op, "callback", "must not be NULL"))?;
        let AsyncCall { owner, timeout_and_cancel: (timeout, cancel), key, writes, work, convert } = prepare(op)?;
        let background = owner.background();
        let (runtime, executor) = (owner.call_runtime(op)?, background.executor.clone());
        let pending = PendingCallback::begin(background, op)?;
        let complete = move |result: Result<T>| {
            let job = move || {
                // The callback must run whatever happens here, because the application waits for it.
                let output = catch_panic(op, || {
                    panic_for_a_test(op, "callback");
                    Ok(convert(result?, owner))
                });
                let add_context = |failure| {
                    if writes {
                        mark_timed_out_write(failure, timeout, &key)
                    } else {
                        with_key_if_missing(failure, key)
                    }
                };
                match output {
                    Ok(output) => callback.call(&user, OK, Some(output), ptr::null_mut()),
                    Err(failure) => {
                        let status = failure.kind().into();
                        callback.call(&user, status, None, out::into_raw(add_context(failure).into()));
                    }
                }
                drop(user);
                drop(pending);
            };
            executor.push(Box::new(job));
        };
        Operation::start(&runtime, op, timeout, cancel, work.into_future(), complete);
        Ok(OK)
    })
}
