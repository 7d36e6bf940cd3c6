//! The messages between `gocore-etcd` and the watchdog, the process that terminates a command when its lock is lost:
//! one JSON value a line.

use std::ffi::OsString;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// A program to start. It also gets the environment of this program.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct Program {
    /// Its name or path, and its arguments.
    pub(crate) command: Vec<OsString>,
    /// Further environment variables. Those without a value are removed.
    pub(crate) variables: Vec<(String, Option<String>)>,
    /// For a server in the background: the file for its output. It gets no Ctrl-C. Other programs have the standard
    /// streams and the process group of this one.
    pub(crate) log: Option<PathBuf>,
}

/// A request to the watchdog. Times are those of [`lock_expiry::now`](super::lock_expiry::now).
#[derive(Debug, Deserialize, Serialize)]
pub(super) enum Request {
    Start {
        program: Program,
        held_until: Option<u64>,
    },
    /// The lock is held until this time.
    HeldUntil(u64),
    Signal(i32),
    Kill,
}

/// The responses to [`Request::Start`].
#[derive(Debug, Deserialize, Serialize)]
pub(super) enum Report {
    /// The command has exited. `Ended` follows.
    Exited,
    /// No process is left. The command's status, as `wait` returns it. `lost`: whether the watchdog terminated the
    /// command because the lock was lost or about to expire.
    Ended { status: i32, lost: bool },
    /// Why the command could not be started, and the exit code for that.
    NotStarted { code: u8, why: String },
}
