//! The checks that detect a violation of the guarantees in `docs/guarantees.md`.

pub mod exclusion;
pub mod guarded_writes;
pub mod history;
pub mod leftovers;
pub mod logins;
pub mod periods;
pub mod staleness;
pub mod starts;
pub mod steered_starts;
pub mod stranded;
pub mod timeouts;
