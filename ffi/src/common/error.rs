//! Status and errors
//!
//! Every function that can fail returns a status and, if the caller wants it, an error with the details.

use std::ffi::{CStr, CString, c_char};
use std::sync::OnceLock;

use gocore_etcd_core::bridge::{happens_after, happens_before};
use gocore_etcd_core::{Error, ErrorKind};

use crate::common::args::read_handle_or;
use crate::common::out;

/// The result of a call. The numbers are fixed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(i32)]
pub enum gocore_etcd_status {
    /// The call succeeded.
    GOCORE_ETCD_STATUS_OK = 0,
    /// An argument is invalid: fix the call. Nothing was changed.
    GOCORE_ETCD_STATUS_INVALID_ARGUMENT = 1,
    /// It does not exist: treat it as absent.
    GOCORE_ETCD_STATUS_NOT_FOUND = 2,
    /// The id is already in use: choose another one.
    GOCORE_ETCD_STATUS_ALREADY_EXISTS = 3,
    /// A condition of a write did not hold, because the data has changed: read again and retry.
    GOCORE_ETCD_STATUS_CONFLICT = 4,
    /// Another client holds it.
    GOCORE_ETCD_STATUS_NOT_ACQUIRED = 5,
    /// The lock, leadership or lease is gone: stop the work that depends on it now.
    GOCORE_ETCD_STATUS_LOST = 6,
    /// The requested revision was compacted: list again.
    GOCORE_ETCD_STATUS_COMPACTED = 7,
    /// The deadline passed. gocore_etcd_error_maybe_applied says whether a write may have been applied.
    GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED = 8,
    /// The caller cancelled the call.
    GOCORE_ETCD_STATUS_CANCELLED = 9,
    /// No endpoint can be reached, or there is no quorum: try again later.
    GOCORE_ETCD_STATUS_UNAVAILABLE = 10,
    /// The user name, password or token was refused: fix the credentials.
    GOCORE_ETCD_STATUS_UNAUTHENTICATED = 11,
    /// The user lacks the permission: fix the user's roles.
    GOCORE_ETCD_STATUS_PERMISSION_DENIED = 12,
    /// A limit was reached: slow down, free space, or send less.
    GOCORE_ETCD_STATUS_RESOURCE_EXHAUSTED = 13,
    /// The server or this build does not support it.
    GOCORE_ETCD_STATUS_UNSUPPORTED = 14,
    /// The client, or the object that was used, was closed.
    GOCORE_ETCD_STATUS_CLOSED = 15,
    /// The call is not allowed here: it would wait for itself, or it uses a handle from before a fork.
    GOCORE_ETCD_STATUS_WRONG_CONTEXT = 16,
    /// A bug: please report it, unless it quotes your own change callback.
    GOCORE_ETCD_STATUS_INTERNAL = 17,
    /// Data in etcd or in a file cannot be parsed. The message names the key and the position.
    GOCORE_ETCD_STATUS_MALFORMED = 18,
    /// The configuration source does not support writes.
    GOCORE_ETCD_STATUS_READ_ONLY = 19,
}

use gocore_etcd_status as Status;

impl From<ErrorKind> for Status {
    fn from(kind: ErrorKind) -> Self {
        match kind {
            ErrorKind::InvalidArgument => Status::GOCORE_ETCD_STATUS_INVALID_ARGUMENT,
            ErrorKind::NotFound => Status::GOCORE_ETCD_STATUS_NOT_FOUND,
            ErrorKind::AlreadyExists => Status::GOCORE_ETCD_STATUS_ALREADY_EXISTS,
            ErrorKind::Conflict => Status::GOCORE_ETCD_STATUS_CONFLICT,
            ErrorKind::NotAcquired => Status::GOCORE_ETCD_STATUS_NOT_ACQUIRED,
            ErrorKind::Lost => Status::GOCORE_ETCD_STATUS_LOST,
            ErrorKind::Compacted => Status::GOCORE_ETCD_STATUS_COMPACTED,
            ErrorKind::DeadlineExceeded => Status::GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED,
            ErrorKind::Cancelled => Status::GOCORE_ETCD_STATUS_CANCELLED,
            ErrorKind::Unavailable => Status::GOCORE_ETCD_STATUS_UNAVAILABLE,
            ErrorKind::Unauthenticated => Status::GOCORE_ETCD_STATUS_UNAUTHENTICATED,
            ErrorKind::PermissionDenied => Status::GOCORE_ETCD_STATUS_PERMISSION_DENIED,
            ErrorKind::ResourceExhausted => Status::GOCORE_ETCD_STATUS_RESOURCE_EXHAUSTED,
            ErrorKind::Unsupported => Status::GOCORE_ETCD_STATUS_UNSUPPORTED,
            ErrorKind::Closed => Status::GOCORE_ETCD_STATUS_CLOSED,
            ErrorKind::WrongContext => Status::GOCORE_ETCD_STATUS_WRONG_CONTEXT,
            ErrorKind::Malformed => Status::GOCORE_ETCD_STATUS_MALFORMED,
            ErrorKind::ReadOnly => Status::GOCORE_ETCD_STATUS_READ_ONLY,
            // If the core adds a kind that is missing in this list, the test beside this file fails.
            _ => Status::GOCORE_ETCD_STATUS_INTERNAL,
        }
    }
}

/// Why a call failed.
///
/// Ownership: whoever receives one frees it with gocore_etcd_error_free (a const one is borrowed). It belongs to no
/// client and outlives all of them. Threads: only one thread may free it; any thread may call the getters.
pub struct gocore_etcd_error {
    error: Error,
    message: OnceLock<CString>,
}

impl From<Error> for gocore_etcd_error {
    fn from(error: Error) -> Self {
        // A missing value is an ordinary answer. Its message is rarely read, and takes longer than looking up a
        // setting.
        let message = if error.kind() == ErrorKind::NotFound { OnceLock::new() } else { message_of(&error).into() };
        Self { error, message }
    }
}

impl gocore_etcd_error {
    fn message(&self) -> *const c_char {
        let message = self.message.get_or_init(|| {
            let message = message_of(&self.error);
            happens_before(&TSAN_MESSAGE_ORDER);
            message
        });
        happens_after(&TSAN_MESSAGE_ORDER);
        message.as_ptr()
    }
}

/// An address on which ThreadSanitizer is told that a message is complete before any thread reads it.
static TSAN_MESSAGE_ORDER: u8 = 0;

fn message_of(error: &Error) -> CString {
    CString::new(error.to_string().replace('\0', "\\0")).unwrap_or_default()
}

/// The kind of the failure, which is the status that the call returned. GOCORE_ETCD_STATUS_OK for NULL.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_error_status(error: *const gocore_etcd_error) -> gocore_etcd_status {
    read_handle_or(error, Status::GOCORE_ETCD_STATUS_OK, |error| error.error.kind().into())
}

/// A human-readable message, with the operation, the kind, the key and the cause. The library adds no secrets, but
/// quotes what your own code reports. See "Secrets" in docs/reference/errors.md.
///
/// Ownership: a UTF-8 string that lives as long as `error`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_error_message(error: *const gocore_etcd_error) -> *const c_char {
    read_handle_or(error, std::ptr::null(), gocore_etcd_error::message)
}

/// Whether the same call can succeed later without a change.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_error_retryable(error: *const gocore_etcd_error) -> bool {
    read_handle_or(error, false, |error| error.error.is_retryable())
}

/// Whether the request may have been applied, or may still be, although it failed. False means that it was not and will
/// not be.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_error_maybe_applied(error: *const gocore_etcd_error) -> bool {
    read_handle_or(error, false, |error| error.error.maybe_applied())
}

/// For the COMPACTED error that ends a lossless watch: a revision at which a new watch can start. After a compaction it
/// is the oldest one that etcd still has, and after a restore the current one. 0 for all other errors.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_error_compact_revision(error: *const gocore_etcd_error) -> i64 {
    read_handle_or(error, 0, |error| error.error.compact_revision().unwrap_or(0))
}

/// Copies an error, for a callback that wants to keep one that it borrows. Returns NULL for NULL.
///
/// Ownership: the caller frees the result with gocore_etcd_error_free.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_error_clone(error: *const gocore_etcd_error) -> *mut gocore_etcd_error {
    read_handle_or(error, std::ptr::null_mut(), |error| {
        out::into_raw(gocore_etcd_error { error: error.error.clone(), message: error.message.clone() })
    })
}

/// Frees an error. Errors that a callback borrows must not be freed. NULL is allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_error_free(error: *mut gocore_etcd_error) {
    out::free(error);
}

/// The name of a status, such as "deadline exceeded". For an unknown number it is "unknown status".
///
/// Ownership: the string belongs to the library and lives as long as the process.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_status_text(status: i32) -> *const c_char {
    status_name(status).as_ptr()
}

fn status_name(status: i32) -> &'static CStr {
    match status {
        0 => c"ok",
        1 => c"invalid argument",
        2 => c"not found",
        3 => c"already exists",
        4 => c"conflict",
        5 => c"not acquired",
        6 => c"lost",
        7 => c"compacted",
        8 => c"deadline exceeded",
        9 => c"cancelled",
        10 => c"unavailable",
        11 => c"unauthenticated",
        12 => c"permission denied",
        13 => c"resource exhausted",
        14 => c"unsupported",
        15 => c"closed",
        16 => c"wrong context",
        17 => c"internal error",
        18 => c"malformed",
        19 => c"read only",
        _ => c"unknown status",
    }
}

#[cfg(test)]
mod tests;
