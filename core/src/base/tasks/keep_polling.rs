//! Work that its caller owns, but a task polls.
//!
//! A program may stop polling a call without dropping it, as `buffered` and `select!` do. A plain spawn would keep the
//! work going too, but would drop it only some time after its caller. The next `try_lock` could then meet the key of
//! the cancelled one.

use std::future::poll_fn;
use std::panic::resume_unwind;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};

use futures_util::FutureExt;
use futures_util::future::{BoxFuture, MaybeDone};
use tokio_util::task::AbortOnDropHandle;

use super::Tasks;
use crate::base::sync::locked;

impl Tasks {
    /// As `work.await`, but `work` also advances while the caller is not polled. For work that holds or queues for
    /// something that other callers need. None if the runtime has ended. `work` must not read task-local values.
    ///
    /// # Cancel safety
    /// As `work`, which is dropped with this future.
    pub(crate) async fn keep_polling<T: Send + 'static>(&self, work: BoxFuture<'static, T>) -> Option<T> {
        let owned = OwnedWork(Arc::new(Mutex::new(MaybeDone::Future(work))));
        let work = Arc::clone(&owned.0);
        let poll = move |cx: &mut Context<'_>| match &mut *locked(&work) {
            MaybeDone::Gone => Poll::Ready(()),
            work => work.poll_unpin(cx),
        };
        // Polled here first, so that callers join a queue in their own order. The task's first poll sets the waker.
        if poll(&mut Context::from_waker(Waker::noop())).is_pending() {
            // Closing does not wait for this task, as it would not wait for the caller.
            let polling = AbortOnDropHandle::new(self.0.runtime.spawn(poll_fn(poll)));
            if let Err(ended) = polling.await {
                resume_unwind(ended.try_into_panic().ok()?);
            }
        }
        Pin::new(&mut *locked(&owned.0)).take_output()
    }
}

/// Drops the work of [`Tasks::keep_polling`] at once. An aborted task would do so later.
struct OwnedWork<T>(Arc<Mutex<MaybeDone<BoxFuture<'static, T>>>>);

impl<T> Drop for OwnedWork<T> {
    fn drop(&mut self) {
        *locked(&self.0) = MaybeDone::Gone;
    }
}

#[cfg(test)]
mod tests;
