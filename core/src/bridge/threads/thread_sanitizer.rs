//! Tells ThreadSanitizer in which order things happen. It cannot see this itself, because it only knows the locks of
//! libc, and Rust has its own.
//!
//! A program that was compiled with `-fsanitize=thread` contains the two functions that are called here. In other
//! programs this does nothing.

use std::ffi::{CStr, c_void};
use std::ptr::from_ref;
use std::sync::atomic::{AtomicUsize, Ordering};

/// One of ThreadSanitizer's functions. It is looked up once.
struct Annotation {
    name: &'static CStr,
    /// 0 until it was looked up, [`ABSENT`] in programs without ThreadSanitizer.
    address: AtomicUsize,
}

const ABSENT: usize = 1;

static RELEASE: Annotation = Annotation { name: c"__tsan_release", address: AtomicUsize::new(0) };
static ACQUIRE: Annotation = Annotation { name: c"__tsan_acquire", address: AtomicUsize::new(0) };

/// What this thread has done so far happens before what a thread does after a later [`happens_after`] with the same
/// object.
pub fn happens_before<T: ?Sized>(object: &T) {
    RELEASE.call(object);
}

/// See [`happens_before`].
pub fn happens_after<T: ?Sized>(object: &T) {
    ACQUIRE.call(object);
}

impl Annotation {
    fn call<T: ?Sized>(&self, object: &T) {
        let mut address = self.address.load(Ordering::Relaxed);
        if address == 0 {
            // SAFETY: the name ends with NUL.
            address = (unsafe { libc::dlsym(libc::RTLD_DEFAULT, self.name.as_ptr()) } as usize).max(ABSENT);
            self.address.store(address, Ordering::Relaxed);
        }
        if address != ABSENT {
            // SAFETY: this is the type of both functions. They only use the address of the object as an identifier.
            unsafe {
                let function = std::mem::transmute::<usize, extern "C" fn(*const c_void)>(address);
                function(from_ref(object).cast());
            }
        }
    }
}
