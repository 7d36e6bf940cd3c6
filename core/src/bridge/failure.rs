//! Functions with which the C library and the Python package check arguments, create errors and add details to them.

use std::fmt;

use crate::base::error::{Error, ErrorExt, ErrorKind, Result};
use crate::election;
use crate::protocol::kv_client::{self, Range, Txn};

/// Checks that a key is valid.
///
/// # Errors
/// InvalidArgument.
pub fn check_key(op: &'static str, key: &[u8]) -> Result<()> {
    kv_client::check_key(op, key)
}

/// Checks that a range is valid.
///
/// # Errors
/// InvalidArgument.
pub fn check_range(op: &'static str, range: &Range) -> Result<()> {
    range.check(op)
}

/// Checks that a transaction is valid.
///
/// # Errors
/// InvalidArgument.
pub fn check_txn(op: &'static str, txn: &Txn) -> Result<()> {
    txn.check(op)
}

/// Checks that a lease id is valid.
///
/// # Errors
/// InvalidArgument.
pub fn check_lease(op: &'static str, lease: i64) -> Result<()> {
    kv_client::check_lease(op, lease)
}

/// Checks that a candidate's identity is valid.
///
/// # Errors
/// InvalidArgument.
pub fn check_identity(op: &'static str, identity: &str) -> Result<()> {
    election::check_identity(op, identity)
}

/// Adds the key to the error, unless the error already has one or the key is empty. An operation that was cancelled or
/// timed out in the bridge (the layer that the C library and the Python package share) does not know its key.
pub fn with_key_if_missing(error: Error, key: impl AsRef<[u8]>) -> Error {
    if key.as_ref().is_empty() { error } else { error.with_key_if_missing(key) }
}

/// InvalidArgument for an argument that was refused before anything started. `argument` is its name as the caller
/// wrote it.
pub fn invalid(op: &'static str, argument: &str, why: impl fmt::Display) -> Error {
    Error::invalid(op, argument, why)
}

/// As [`invalid`], for an argument that could not be parsed. The reason is taken from `error`.
pub fn unparsable_argument(op: &'static str, argument: &str, error: &Error) -> Error {
    Error::invalid(op, argument, error_reason(error))
}

/// The reason of an error, without its operation.
pub fn error_reason(error: &Error) -> String {
    error.detail().unwrap_or(error.kind().as_str()).to_owned()
}

/// An error of any kind that arises in the C library or the Python package.
pub fn new_error(kind: ErrorKind, op: &'static str, detail: impl Into<String>) -> Error {
    Error::new(kind, op).with_detail(detail)
}

/// The same error with the name of the operation that the user called.
pub fn with_op_name(error: Error, op: &'static str) -> Error {
    error.with_op(op)
}

/// The same error for a write that may have been applied, because it was cancelled while in flight.
pub fn mark_maybe_applied(error: Error) -> Error {
    error.with_maybe_applied(true)
}
