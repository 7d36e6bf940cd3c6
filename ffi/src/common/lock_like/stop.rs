//! Tells the work under a leadership or the lock of a run whether it must stop.

use std::sync::Arc;

use gocore_etcd_core::ErrorKind;
use gocore_etcd_core::bridge::Timeout;
use gocore_etcd_core::lock_like::LockLike;

use crate::common::args::{Handle, handle, parse_timeout, read_handle_or};
use crate::common::entry_point::ffi_call_without_status;
use crate::common::releasable::HandleState;
use crate::common::work::stop_state::until_raised;

/// Waits up to `timeout_ms` until the work under `owner` must stop, and returns whether it must. `lock` gives the lock
/// or leadership of what the handle holds.
///
/// No timeout is refused. There is no status to say so, and work that stopped for it would count as a success.
pub(crate) fn wait_stop<H: Handle<Shared = HandleState<T>>, T, L: LockLike>(
    op: &'static str,
    owner: *const H,
    timeout_ms: i64,
    lock: fn(&T) -> &L,
) -> bool {
    let must_stop = |state: &Arc<HandleState<T>>| {
        let is_requested = state.stop.as_ref().is_some_and(|stop| stop.requested.is_raised());
        state.report_end(is_requested || !lock(&state.held).is_held())
    };
    if timeout_ms == 0 || timeout_ms < -1 {
        return read_handle_or(owner, true, |owner| owner.shared().get(op).map_or(true, must_stop));
    }
    let waited = ffi_call_without_status(op, || {
        let state = handle(op, "handle", owner)?;
        if must_stop(&state) {
            return Ok(());
        }
        let (ended, client, stop) = (lock(&state.held).ended(), state.client.clone(), state.stop.clone());
        // Waiting must not keep the lock or leadership held.
        drop(state);
        let requested = until_raised(stop.clone(), |stop| &stop.requested);
        client.wait(op, parse_timeout(op, timeout_ms).unwrap_or(Timeout::Never), async move {
            tokio::select! {
                () = ended => Ok(()),
                () = requested => Ok(()),
            }
        })?;
        stop.inspect(|stop| stop.note_reported());
        Ok(())
    });
    !waited.is_err_and(|error| error.kind() == ErrorKind::DeadlineExceeded)
}
