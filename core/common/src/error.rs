//! Errors, in a few kinds. Each kind tells the caller what to do.
//!
//! An [`Error`] contains the operation (`lock.acquire`), the key if there is one, the kind, whether a retry can help,
//! and whether the request may have been applied although it failed. Callers never need to derive the last two from a
//! message.

use std::error::Error as StdError;
use std::fmt;
use std::sync::Arc;

pub use self::ext::ErrorExt;
use super::escape::escape;

mod ext;
pub mod outage;

/// The result type of this crate.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// The kind of an error, which tells the caller what to do.
///
/// The numbers are fixed: they are the status codes of the C library and have the same names in Python.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[repr(i32)]
#[non_exhaustive]
pub enum ErrorKind {
    /// An argument is invalid: fix the call. Nothing was changed.
    InvalidArgument = 1,
    /// What was requested does not exist: treat it as absent.
    NotFound = 2,
    /// The id is already in use: choose another one.
    AlreadyExists = 3,
    /// A condition of a write did not hold, because the data has changed: read again and retry.
    Conflict = 4,
    /// Only in C: another client holds the lock or leadership. In Rust, a `try` call returns `None` instead.
    NotAcquired = 5,
    /// The lock, leadership or lease is gone: stop the work that depends on it now.
    Lost = 6,
    /// The requested revision was compacted: list again.
    Compacted = 7,
    /// The deadline passed. [`Error::maybe_applied`] says whether a write may have been applied.
    DeadlineExceeded = 8,
    /// The caller cancelled the call.
    Cancelled = 9,
    /// No endpoint can be reached, or there is no quorum: try again later.
    Unavailable = 10,
    /// The user name, password or token was refused: fix the credentials.
    Unauthenticated = 11,
    /// The user lacks the permission: fix the user's roles.
    PermissionDenied = 12,
    /// A limit was reached: slow down, free space, or send less.
    ResourceExhausted = 13,
    /// The server or this build does not support it.
    Unsupported = 14,
    /// The client, or the object that was used, was closed.
    Closed = 15,
    /// The call is not allowed here: it would wait for itself, it would block an event loop, or it uses an object from
    /// before a fork.
    WrongContext = 16,
    /// A bug, or a panic that was caught: please report it, unless it quotes your own change handler.
    Internal = 17,
    /// Data in etcd or in a file cannot be parsed. The error names the key and the position.
    Malformed = 18,
    /// The configuration source does not support writes.
    ReadOnly = 19,
}

impl ErrorKind {
    /// All kinds, ordered by number.
    pub const ALL: [ErrorKind; 19] = [
        Self::InvalidArgument,
        Self::NotFound,
        Self::AlreadyExists,
        Self::Conflict,
        Self::NotAcquired,
        Self::Lost,
        Self::Compacted,
        Self::DeadlineExceeded,
        Self::Cancelled,
        Self::Unavailable,
        Self::Unauthenticated,
        Self::PermissionDenied,
        Self::ResourceExhausted,
        Self::Unsupported,
        Self::Closed,
        Self::WrongContext,
        Self::Internal,
        Self::Malformed,
        Self::ReadOnly,
    ];

    /// The name of the kind, as in the message of an error.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::InvalidArgument => "invalid argument",
            Self::NotFound => "not found",
            Self::AlreadyExists => "already exists",
            Self::Conflict => "conflict",
            Self::NotAcquired => "not acquired",
            Self::Lost => "lost",
            Self::Compacted => "compacted",
            Self::DeadlineExceeded => "deadline exceeded",
            Self::Cancelled => "cancelled",
            Self::Unavailable => "unavailable",
            Self::Unauthenticated => "unauthenticated",
            Self::PermissionDenied => "permission denied",
            Self::ResourceExhausted => "resource exhausted",
            Self::Unsupported => "unsupported",
            Self::Closed => "closed",
            Self::WrongContext => "wrong context",
            Self::Internal => "internal error",
            Self::Malformed => "malformed",
            Self::ReadOnly => "read only",
        }
    }
}

impl fmt::Display for ErrorKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// The message of a panic that was caught.
pub fn panic_message(panic: &(dyn std::any::Any + Send)) -> &str {
    let text = panic.downcast_ref::<&str>().copied().or_else(|| panic.downcast_ref::<String>().map(String::as_str));
    text.unwrap_or("no message")
}

/// The message of a program's error, followed by those of its sources that it does not quote. One with a password is
/// masked: the program may have wrapped it for that reason.
pub fn with_causes(error: &(dyn StdError + 'static)) -> String {
    /// An error may be its own source.
    const MAX_CAUSES: usize = 16;
    let causes = std::iter::successors(error.source(), |cause| (*cause).source()).take(MAX_CAUSES);
    let add = |text: String, cause: String| match cause {
        _ if text.contains(&cause) => text,
        _ if crate::secrets::contains_password(&cause) => format!("{text}: ***"),
        _ => format!("{text}: {cause}"),
    };
    causes.map(ToString::to_string).fold(error.to_string(), add)
}

/// Why an operation failed. Cheap to clone, because several callers may get the same error.
///
/// The library adds no secrets, but quotes what your own code reports. See "Secrets" in `docs/reference/errors.md`. A
/// message is one line, in which control characters are escaped.
///
/// The message of an error includes that of its cause. [`source`](StdError::source) therefore returns the cause of that
/// cause, as [`std::io::Error`] does. So printing the whole chain, as `anyhow` does, prints each cause once.
#[derive(Clone)]
pub struct Error(Box<Repr>);

#[derive(Clone)]
struct Repr {
    kind: ErrorKind,
    op: &'static str,
    key: Option<String>,
    detail: Option<String>,
    retryable: bool,
    maybe_applied: bool,
    is_outage: bool,
    compact_revision: Option<i64>,
    source: Option<Arc<dyn StdError + Send + Sync>>,
}

impl Error {
    /// Creates an error of this kind in this operation, for example in a `Source` of your own.
    /// `Unavailable` and `DeadlineExceeded` are retryable unless [`Error::with_retryable`] changes that.
    pub fn new(kind: ErrorKind, op: &'static str) -> Self {
        let retryable = matches!(kind, ErrorKind::Unavailable | ErrorKind::DeadlineExceeded);
        let (key, detail, compact_revision, source) = (None, None, None, None);
        Self(Box::new(Repr {
            kind,
            op,
            key,
            detail,
            retryable,
            maybe_applied: false,
            is_outage: false,
            compact_revision,
            source,
        }))
    }

    /// Sets the key, path or other name that the error is about.
    pub fn with_key(mut self, key: impl AsRef<[u8]>) -> Self {
        self.0.key = Some(printable(key.as_ref()));
        self
    }

    /// Sets the human-readable reason. It must not contain secrets, because errors are logged.
    pub fn with_detail(mut self, detail: impl Into<String>) -> Self {
        self.0.detail = Some(detail.into());
        self
    }

    /// Sets the cause, whose message becomes part of this error's message.
    pub fn with_source(mut self, source: impl Into<Box<dyn StdError + Send + Sync>>) -> Self {
        self.0.source = Some(Arc::from(source.into()));
        self
    }

    /// Sets whether the same call can succeed later without a change.
    pub fn with_retryable(mut self, retryable: bool) -> Self {
        self.0.retryable = retryable;
        self
    }

    /// Sets whether the request may have been applied, or may still be.
    pub fn with_maybe_applied(mut self, maybe_applied: bool) -> Self {
        self.0.maybe_applied = maybe_applied;
        self
    }

    /// For the Compacted error that ends a watch with `WatchOptions::lossless`: a revision at which a new
    /// watch can start. After a compaction it is the oldest one that etcd still has, and after a restore the current
    /// one of the restored store. None for all other errors.
    pub fn compact_revision(&self) -> Option<i64> {
        self.0.compact_revision
    }

    /// The kind of the error.
    pub fn kind(&self) -> ErrorKind {
        self.0.kind
    }

    /// The operation that failed, such as `lock.acquire`.
    pub fn op(&self) -> &'static str {
        self.0.op
    }

    /// The key as the message shows it, if there is one: escaped, and shortened to 200 characters.
    pub fn key(&self) -> Option<&str> {
        self.0.key.as_deref()
    }

    /// Whether the same call can succeed later without a change.
    pub fn is_retryable(&self) -> bool {
        self.0.retryable
    }

    /// Whether the request may have been applied, or may still be, although it failed. False means that it was not and
    /// will not be.
    ///
    /// The client does not send such a write again, except for its own whose second copy changes nothing, however late
    /// it arrives:
    ///
    /// - proclaiming an identity and leaving the queue of a lock or election, because the key's revision is a
    ///   condition;
    /// - claiming a period of a job and recording its result, because the record's revision is a condition;
    /// - granting a lease under an id that the client has chosen, and revoking it;
    /// - the record of a session, which only makes older writes of this session fail.
    ///
    /// A contender's key and a registered instance are written again only under a condition that is false if the first
    /// write was applied.
    pub fn maybe_applied(&self) -> bool {
        self.0.maybe_applied
    }
}

/// Converts a key to a printable string. It is escaped and shortened, because keys may contain any bytes and may be
/// long. A byte that is not UTF-8 is shown as `\xfe`.
pub fn printable(key: &[u8]) -> String {
    const MAX: usize = 200;
    let units = key.utf8_chunks().flat_map(|it| it.valid().chars().map(Ok).chain(it.invalid().iter().map(Err)));
    let mut text = String::new();
    for unit in units.take(MAX) {
        match unit {
            Ok(character) => text.extend(character.escape_debug()),
            Err(byte) => text.extend(byte.escape_ascii().map(char::from)),
        }
    }
    if key.len() > MAX { text + "…" } else { text }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Repr { kind, op, key, detail, retryable, maybe_applied, source, .. } = &*self.0;
        write!(f, "{op}: {kind}")?;
        if let Some(detail) = detail {
            write!(f, ": {}", escape(detail))?;
        }
        if let Some(key) = key {
            write!(f, " key={key}")?;
        }
        match (retryable, maybe_applied) {
            (true, true) => f.write_str(" (retryable, may have been applied)")?,
            (true, false) => f.write_str(" (retryable)")?,
            (false, true) => f.write_str(" (may have been applied)")?,
            (false, false) => {}
        }
        match source {
            Some(source) => write!(f, ": {}", escape(source)),
            None => Ok(()),
        }
    }
}

impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Error({self})")
    }
}

impl StdError for Error {
    fn source(&self) -> Option<&(dyn StdError + 'static)> {
        // The message of this error already includes its direct cause.
        self.0.source.as_deref()?.source()
    }
}

#[cfg(test)]
mod tests;
