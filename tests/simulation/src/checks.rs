//! The promises of `docs/guarantees.md`, each with what it takes to see it broken.

pub mod exclusion;
pub mod history;
pub mod limits;
pub mod periods;
pub mod remains;
pub mod staleness;
