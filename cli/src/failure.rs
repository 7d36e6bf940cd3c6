//! How this program exits when something goes wrong: one line on standard error, and an exit code.

use std::io::Write;
use std::os::unix::process::ExitStatusExt;
use std::process::{ExitCode, ExitStatus};

use clap::error::ContextValue;
use common::escape::escape;
use gocore_etcd_core::{Error, ErrorKind};

use crate::stderr::Stderr;

/// A running program has not applied a configuration.
pub(crate) const NOT_APPLIED: u8 = 1;
/// Wrong usage: an unknown command, or an invalid argument or variable.
pub(crate) const USAGE: u8 = 64;
/// Data in etcd or in a file cannot be read.
pub(crate) const MALFORMED: u8 = 65;
/// The requested item does not exist.
pub(crate) const NOT_FOUND: u8 = 66;
/// etcd cannot be reached.
pub(crate) const UNAVAILABLE: u8 = 69;
/// Any other error.
pub(crate) const OTHER: u8 = 70;
/// Another client holds the lock or the id, or has saved a newer document.
pub(crate) const TAKEN: u8 = 75;
/// The lock or leadership was lost, and the command was terminated.
pub(crate) const LOST: u8 = 76;
/// The user, the password or the user's permissions are wrong.
pub(crate) const DENIED: u8 = 77;

pub(crate) type CliResult<T> = Result<T, Failure>;

/// An exit code with its message.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) code: u8,
    pub(crate) why: String,
}

impl Failure {
    pub(crate) fn new(code: u8, why: impl Into<String>) -> Self {
        Self { code, why: why.into() }
    }

    /// Prints the line and returns the exit code.
    pub(crate) fn report(&self) -> ExitCode {
        if !self.why.is_empty() {
            print_message(&self.why);
        }
        self.code.into()
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        let code = match error.kind() {
            ErrorKind::InvalidArgument => USAGE,
            ErrorKind::Malformed => MALFORMED,
            ErrorKind::NotFound => NOT_FOUND,
            ErrorKind::Unavailable | ErrorKind::DeadlineExceeded => UNAVAILABLE,
            ErrorKind::AlreadyExists | ErrorKind::Conflict | ErrorKind::NotAcquired => TAKEN,
            ErrorKind::Lost => LOST,
            ErrorKind::Unauthenticated | ErrorKind::PermissionDenied => DENIED,
            _ => OTHER,
        };
        Self::new(code, error.to_string())
    }
}

/// The exit code of a process, as a shell gives it.
pub(crate) fn exit_code_of(status: ExitStatus) -> u8 {
    status.code().or(status.signal().map(|signal| 128 + signal)).map_or(OTHER, |code| code as u8)
}

/// Prints one line on standard error.
pub(crate) fn print_message(line: &str) {
    let line = format!("gocore-etcd: {}\n", escape(line));
    if cfg!(test) {
        // The test harness captures only what its macros print.
        eprint!("{line}");
    } else {
        // It never fails.
        let _ = Stderr.write_all(line.as_bytes());
    }
}

/// Prints the help, or what is wrong with the arguments, and returns the exit code. `lacks_separator`: whether they
/// would be right with `--` before the command to run.
pub(crate) fn report_usage_error(error: &clap::Error, lacks_separator: bool) -> ExitCode {
    if !error.use_stderr() {
        let printed = error.print();
        return if printed.is_ok() { ExitCode::SUCCESS } else { OTHER.into() };
    }
    let mut text = error.render().to_string();
    // clap repeats a wrong argument, which may be a URL with a password or a token.
    for (_, value) in error.context() {
        if let ContextValue::String(value) = value
            && (value.contains("://") || value.contains(['@', '?']))
        {
            text = text.replace(&format!("'{value}'"), "'***'");
        }
    }
    if error.kind() == clap::error::ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand {
        return Failure::new(USAGE, "a command is missing; `gocore-etcd --help` lists them").report();
    }
    // clap explains over several lines, and then shows the usage.
    let lines = text.lines().map(str::trim).take_while(|line| !line.starts_with("Usage:"));
    let lines: Vec<_> = lines.filter(|line| !line.is_empty() && !line.starts_with("For more information")).collect();
    let why = lines.join(" ");
    let hint = if lacks_separator { "; put `--` before the command to run" } else { "" };
    Failure::new(USAGE, format!("{}{hint}; see --help", why.trim_start_matches("error: "))).report()
}
