//! The checks that detect a violation of the guarantees in `docs/errors.md`.

pub mod exclusion;
pub mod guarded_writes;
pub mod history;
pub mod leftovers;
pub mod logins;
pub mod periods;
pub mod staleness;
pub mod stranded;
pub mod timeouts;
