//! Operations: started on any thread, completed exactly once, cancelled from anywhere.

use std::any::Any;
use std::future::Future;
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::time::Duration;

use futures_util::future::{BoxFuture, FutureExt};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tokio_util::task::task_tracker::TaskTrackerToken;

use super::panic_guard::{panic_for_a_test, panic_to_error};
use super::runtime::{Runtime, Work};
use crate::base::error::outage::PendingRequests;
use crate::base::error::{Error, ErrorExt, ErrorKind, Result};
use crate::base::sync::locked;
use crate::base::time::Deadline;
use crate::client::Client;

/// The timeout of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Timeout {
    /// The default of the call.
    Default,
    /// The operation times out after this duration.
    After(Duration),
    /// No timeout.
    Never,
}

impl Timeout {
    pub(super) fn deadline(self) -> Deadline {
        match self {
            Timeout::After(duration) => Deadline::after(duration),
            Timeout::Default | Timeout::Never => Deadline::NEVER,
        }
    }

    /// Lets `work` read this timeout, as it can in an [`Operation`]. For work that is polled before that starts.
    pub fn scope<F: Future>(self, work: F) -> impl Future<Output = F::Output> {
        self.deadline().scope(work)
    }

    /// For a call with one request: the timeout of the request, and that of the operation. The request only gets one
    /// that is longer than the request timeout of `client`. A shorter one would end as Unavailable in an outage, and not
    /// as DeadlineExceeded.
    pub fn split_if_longer(self, client: &Client) -> (Option<Duration>, Timeout) {
        match self.for_request() {
            Some(timeout) if timeout > client.kv_client().request_timeout() => (Some(timeout), Timeout::Never),
            _ => (None, self),
        }
    }

    /// The timeout of a single request. None: the client's default.
    pub fn for_request(self) -> Option<Duration> {
        match self {
            Timeout::Default => None,
            Timeout::After(duration) => Some(duration),
            // A request always has a timeout. A year has the same effect as none.
            Timeout::Never => Some(Duration::from_secs(365 * 24 * 3600)),
        }
    }
}

/// Cancels the operations that it was passed to. Any thread may cancel it, which cancels all of them.
#[derive(Clone, Debug, Default)]
pub struct CancelToken(CancellationToken);

impl CancelToken {
    /// A token that is not cancelled.
    pub fn new() -> Self {
        Self::default()
    }

    /// Cancels the operations.
    pub fn cancel(&self) {
        self.0.cancel();
    }

    /// Whether it was cancelled.
    pub fn is_cancelled(&self) -> bool {
        self.0.is_cancelled()
    }

    /// Waits until it is cancelled.
    ///
    /// # Cancel safety
    /// Safe.
    pub async fn cancelled(&self) {
        self.0.cancelled().await;
    }
}

/// An operation that was started. Dropping it does not cancel it.
#[derive(Clone, Debug)]
pub struct Operation {
    cancel: CancelToken,
    /// Of an operation that writes, until its work is dropped.
    write: Weak<RunningWrite>,
}

/// Makes later writes wait from the cancellation of a write until its work is dropped. A caller that cancels does not
/// wait for that, but its next write must find the state that the dropped one leaves: it may not overtake that one.
#[derive(Debug)]
struct RunningWrite {
    cancelled_writes: TaskTracker,
    once_cancelled: OnceLock<TaskTrackerToken>,
}

impl Operation {
    /// Starts `work` on `runtime`. `complete` is called exactly once, on the thread that runs the runtime, so it must
    /// not block. It receives the result, or Cancelled if the operation was cancelled first, DeadlineExceeded at the
    /// timeout, Internal if `work` panicked, Closed if the runtime ended. DeadlineExceeded has the cause that the
    /// [client](Runtime::for_client) of `runtime` knows. It counts as an error of an outage if a request had no answer.
    pub fn start<T: Send + 'static>(
        runtime: &Runtime,
        op: &'static str,
        timeout: Timeout,
        cancel: CancelToken,
        work: impl Future<Output = Result<T>> + Send + 'static,
        complete: impl FnOnce(Result<T>) + Send + 'static,
    ) -> Self {
        let (operation, work) = Self::prepare(runtime, op, false, timeout, cancel, work, complete);
        runtime.spawn(work);
        operation
    }

    /// As [`start`](Self::start), but nothing runs until the work is given to `runtime`. The timeout starts now. If
    /// `writes` is true, Cancelled and DeadlineExceeded say that the write may have been applied. Work that is dropped
    /// completes with Closed.
    pub fn prepare<T: Send + 'static>(
        runtime: &Runtime,
        op: &'static str,
        writes: bool,
        timeout: Timeout,
        cancel: CancelToken,
        work: impl Future<Output = Result<T>> + Send + 'static,
        complete: impl FnOnce(Result<T>) + Send + 'static,
    ) -> (Self, Work) {
        let work = work.map(|result| result.map(|value| Box::new(value) as AnyValue));
        let complete = |result: Result<AnyValue>| {
            complete(result.map(|value| *value.downcast().expect("the value is that of `work`")));
        };
        Self::prepare_boxed(runtime, op, writes, timeout, cancel, Box::pin(work), Box::new(complete))
    }

    /// Not generic, or it would be compiled for each call of C and Python: that was a fifth of the Python module.
    fn prepare_boxed(
        runtime: &Runtime,
        op: &'static str,
        writes: bool,
        timeout: Timeout,
        cancel: CancelToken,
        work: BoxFuture<'static, Result<AnyValue>>,
        complete: Complete,
    ) -> (Self, Work) {
        let deadline = timeout.deadline();
        let error = move |kind| Error::new(kind, op).with_maybe_applied(writes);
        let completion = Completion { op, complete: Some(complete) };
        let (cancel_token, with_known_causes) = (cancel.0.clone(), runtime.known_causes());
        let write = writes.then(|| {
            Arc::new(RunningWrite {
                cancelled_writes: Runtime::cancelled_writes().clone(),
                once_cancelled: OnceLock::new(),
            })
        });
        let operation = Self { cancel, write: write.as_ref().map_or_else(Weak::new, Arc::downgrade) };
        let cancelled_writes = write.as_ref().map(|write| write.cancelled_writes.clone());
        // `scope` only lets the work read the deadline; it does not enforce it.
        let work = AssertUnwindSafe(deadline.scope(async move {
            panic_for_a_test(op, "work");
            if let Some(cancelled_writes) = cancelled_writes {
                cancelled_writes.wait().await;
            }
            work.await
        }))
        .catch_unwind();
        let work = Box::pin(PendingRequests::count_in(async move {
            let timeout = async {
                deadline.wait_until_passed().await;
                // Asked here, because `select!` drops the work before it runs a handler.
                let timed_out = error(ErrorKind::DeadlineExceeded);
                if PendingRequests::exist() { timed_out.caused_by_outage() } else { timed_out }
            };
            let result = tokio::select! {
                biased;
                result = work => result.unwrap_or_else(|panic| Err(panic_to_error(op, &*panic))),
                () = cancel_token.cancelled() => Err(error(ErrorKind::Cancelled)),
                timed_out = timeout => Err(timed_out),
            };
            drop(write);
            let result = result.map_err(mark_unanswered_write).map_err(with_known_causes);
            // A panic here is a bug in the C library or the Python package. It is logged, and the thread continues.
            if let Err(panic) = std::panic::catch_unwind(AssertUnwindSafe(|| completion.complete(result))) {
                drop(panic_to_error(op, &*panic));
            }
        }));
        (operation, work)
    }

    /// Starts `work` and blocks this thread until it ends. If no other thread is waiting, this thread runs the work
    /// itself.
    ///
    /// # Errors
    /// Same as for [`Operation::start`].
    pub fn run<T: Send + 'static>(
        runtime: &Runtime,
        op: &'static str,
        timeout: Timeout,
        cancel: CancelToken,
        work: impl Future<Output = Result<T>> + Send + 'static,
    ) -> Result<T> {
        // Not a channel, whose receiver takes a lock that the sender needs: a signal handler may interrupt the wait.
        let done = Arc::new(OnceLock::new());
        let sender = done.clone();
        let complete = move |result| drop(sender.set(Mutex::new(Some(result))));
        let (_, work) = Self::prepare(runtime, op, false, timeout, cancel, work, complete);
        let result = locked(runtime.wait_for(work, Duration::MAX, |_| done.wait())).take();
        result.unwrap_or_else(|| Err(Error::new(ErrorKind::Internal, op).with_detail("no completion came")))
    }

    /// Requests cancellation. The operation may still succeed if it finishes first. If it writes, it has ended before a
    /// write begins that is prepared after this call.
    pub fn cancel(&self) {
        if let Some(write) = self.write.upgrade() {
            write.once_cancelled.get_or_init(|| write.cancelled_writes.token());
        }
        self.cancel.cancel();
    }
}

/// A write that has timed out had no answer either, also if another task sends it, as that of a registration.
fn mark_unanswered_write(error: Error) -> Error {
    if error.kind() == ErrorKind::DeadlineExceeded && error.maybe_applied() { error.caused_by_outage() } else { error }
}

type AnyValue = Box<dyn Any + Send>;
type Complete = Box<dyn FnOnce(Result<AnyValue>) + Send>;

/// Calls the completion exactly once, even if it is dropped with the runtime.
struct Completion {
    op: &'static str,
    complete: Option<Complete>,
}

impl Completion {
    fn complete(mut self, result: Result<AnyValue>) {
        if let Some(complete) = self.complete.take() {
            complete(result);
        }
    }
}

impl Drop for Completion {
    fn drop(&mut self) {
        if let Some(complete) = self.complete.take() {
            complete(Err(Error::closed(self.op)));
        }
    }
}
