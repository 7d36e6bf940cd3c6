//! A request to etcd whose arguments are checked, which a call can wait for or complete with a callback.

use std::pin::Pin;
use std::sync::Arc;

use gocore_etcd_core::bridge::{CancelToken, Timeout, new_error};
use gocore_etcd_core::{ErrorKind, Result};

use crate::common::callback::completion::AsyncCall;
use crate::common::client_shared::ClientShared;

/// A request whose arguments are checked, ready to be sent. It enforces its own timeout, so that a timeout error can
/// report whether it may have been applied. Boxed at once, because every move of a large future copies it.
pub(crate) type Request<T> = Pin<Box<dyn Future<Output = Result<T>> + Send>>;

/// For calls whose result the callback receives unchanged.
pub(crate) type NoConversion<T, O = ClientShared> = fn(T, Arc<O>) -> T;

/// A request for a call that does not block. The request has its own timeout, and its errors name the key.
pub(crate) fn async_call<T>(
    op: &'static str,
    client: Arc<ClientShared>,
    work: Request<T>,
) -> Result<AsyncCall<ClientShared, Request<T>, NoConversion<T>>> {
    check_open(op, &client)?;
    Ok(AsyncCall::of_request(client, work))
}

/// Refuses a call once closing has begun.
pub(crate) fn check_open(op: &'static str, client: &ClientShared) -> Result<()> {
    if client.closing.is_cancelled() { Err(new_error(ErrorKind::Closed, op, "the client is closed")) } else { Ok(()) }
}

impl<O, T> AsyncCall<O, Request<T>, NoConversion<T, O>> {
    /// As [`async_call`], but the request itself reports that the client is closed.
    pub(crate) fn of_request(owner: Arc<O>, work: Request<T>) -> Self {
        Self {
            owner,
            timeout_and_cancel: (Timeout::Never, CancelToken::new()),
            key: String::new(),
            writes: false,
            work,
            convert: |value, _| value,
        }
    }
}
