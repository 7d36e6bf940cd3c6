//! The tests in simulated time.
#![cfg(simulation)]

mod conformance;
mod determinism;
mod mutations;
mod schedules;
