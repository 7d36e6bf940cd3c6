//! Measures how much stack an application thread has left.

use std::cell::Cell;
use std::ops::Range;
use std::ptr;

/// The stack that tasks in the runtime may need: twice the maximum seen in a debug build.
const MIN_FREE_STACK: usize = 768 * 1024;

/// Whether this thread has enough stack to run the runtime. False on a stack that is not the thread's own, such as
/// that of a coroutine.
pub(super) fn has_enough_free() -> bool {
    thread_local! {
        static BOUNDS: Cell<Option<(usize, usize)>> = const { Cell::new(None) };
    }
    let bounds = BOUNDS.get().unwrap_or_else(|| {
        let bounds = bounds().map_or((0, 0), |bounds| (bounds.start, bounds.end));
        BOUNDS.set(Some(bounds));
        bounds
    });
    let on_stack = 0u8;
    let here = ptr::from_ref(&on_stack).addr();
    here < bounds.1 && here.saturating_sub(bounds.0) >= MIN_FREE_STACK
}

/// The address range of this thread's stack, which grows down from the end.
#[cfg(target_os = "linux")]
fn bounds() -> Option<Range<usize>> {
    let mut attributes = std::mem::MaybeUninit::<libc::pthread_attr_t>::zeroed();
    let (mut lowest, mut size) = (ptr::null_mut(), 0);
    // SAFETY: the first call initialises `attributes` when it succeeds, and only then are they read, once, and
    // destroyed.
    unsafe {
        if libc::pthread_getattr_np(libc::pthread_self(), attributes.as_mut_ptr()) != 0 {
            return None;
        }
        let read = libc::pthread_attr_getstack(attributes.as_ptr(), &mut lowest, &mut size);
        libc::pthread_attr_destroy(attributes.as_mut_ptr());
        (read == 0).then(|| lowest.addr()..lowest.addr().saturating_add(size))
    }
}

#[cfg(target_vendor = "apple")]
fn bounds() -> Option<Range<usize>> {
    // SAFETY: both calls only read attributes of the calling thread, whose handle is valid.
    let (end, size) = unsafe {
        let thread = libc::pthread_self();
        (libc::pthread_get_stackaddr_np(thread).addr(), libc::pthread_get_stacksize_np(thread))
    };
    Some(end.saturating_sub(size)..end)
}

#[cfg(not(any(target_os = "linux", target_vendor = "apple")))]
fn bounds() -> Option<Range<usize>> {
    None
}
