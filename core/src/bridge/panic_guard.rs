//! Protects calls from another language: a panic must not unwind into it, and `pthread_cancel` must not end the
//! thread inside the call.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::base::error::{Error, ErrorKind, Result, panic_message};

/// Runs `work` and turns a panic into an `Internal` error with the panic's message. Data that a panic left incomplete
/// is not used again, because entry points keep no state between calls. If the thread is cancelled meanwhile
/// (`pthread_cancel`), it ends after `work`.
///
/// # Errors
/// Those of `work`, and `Internal` after a panic.
pub fn catch_panic<T>(op: &'static str, work: impl FnOnce() -> Result<T>) -> Result<T> {
    let _no_cancel = NoCancelGuard::begin();
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|panic| Err(panic_to_error(op, &*panic)))
}

/// Disables cancellation of this thread until it is dropped. Cancellation unwinds the thread from within a system
/// call, through frames that cannot be unwound.
struct NoCancelGuard {
    /// The previous state.
    state: libc::c_int,
}

impl NoCancelGuard {
    fn begin() -> Self {
        Self { state: set_cancel_state(CANCEL_DISABLE) }
    }
}

impl Drop for NoCancelGuard {
    fn drop(&mut self) {
        set_cancel_state(self.state);
    }
}

/// PTHREAD_CANCEL_DISABLE, in glibc and in musl.
#[cfg(not(target_vendor = "apple"))]
const CANCEL_DISABLE: libc::c_int = 1;
/// PTHREAD_CANCEL_DISABLE in macOS.
#[cfg(target_vendor = "apple")]
const CANCEL_DISABLE: libc::c_int = 0;

/// Sets the cancellation state of this thread and returns the previous state.
fn set_cancel_state(state: libc::c_int) -> libc::c_int {
    unsafe extern "C" {
        // The libc crate declares it only for other systems.
        fn pthread_setcancelstate(state: libc::c_int, before: *mut libc::c_int) -> libc::c_int;
    }
    let mut before = 0;
    // SAFETY: the declaration matches pthread.h, and `before` is a local variable that may be written.
    unsafe { pthread_setcancelstate(state, &mut before) };
    before
}

/// Panics once per process at the place that the environment variable GOCORE_ETCD_TEST_PANIC names, as "op@place". The
/// place is "entry" (the start of the call), "work" (the operation's future) or "callback". Has no effect in a release
/// build.
///
/// # Panics
/// On purpose, for tests.
pub fn panic_for_a_test(op: &str, place: &str) {
    static ASKED: LazyLock<Option<String>> = LazyLock::new(|| std::env::var("GOCORE_ETCD_TEST_PANIC").ok());
    static DONE: AtomicBool = AtomicBool::new(false);
    if cfg!(debug_assertions)
        && let Some(asked) = &*ASKED
        && asked.split_once('@') == Some((op, place))
        && !DONE.swap(true, Ordering::Relaxed)
    {
        panic!("asked for by a test");
    }
}

/// Logs a panic that was caught, and converts it to an `Internal` error.
pub(super) fn panic_to_error(op: &'static str, panic: &(dyn Any + Send)) -> Error {
    let text = panic_message(panic);
    tracing::error!(op, text, "caught a panic: please report it");
    Error::new(ErrorKind::Internal, op).with_detail(format!("caught a panic, please report it: {text}"))
}
