//! The id of a new lease, which the client chooses.

use crate::base::error::{Error, ErrorKind, Result};

/// A positive random number from the operating system. With 63 bits, it is unique in practice.
pub(crate) fn random_id(op: &'static str) -> Result<i64> {
    let random = getrandom::u64().map_err(|error| {
        let failure = Error::new(ErrorKind::Internal, op).with_detail("the system provides no random numbers");
        failure.with_source(error.to_string())
    })?;
    Ok(i64::try_from(random >> 1).unwrap_or(i64::MAX).max(1))
}
