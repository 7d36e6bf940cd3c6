//! The promises that locks and elections share, because they have one implementation (`core/src/contender`). Most tests
//! run for both, see `kinds.rs`. What only elections have is tested in `tests/tests/election`.

mod away;
mod basics;
mod cancel;
mod close;
mod cluster;
mod exclusion;
mod foreign;
mod full;
mod jobs;
mod kinds;
mod lost_answer;
mod operators;
mod restored;
mod shared;
mod story;
mod survives;
