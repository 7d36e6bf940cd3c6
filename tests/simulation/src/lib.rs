//! Runs the whole library in simulated time, with a model of etcd and faults that follow from a seed.
//!
//! `cargo xtask simulate` builds this with the flags that it needs. In an ordinary build, this crate is empty.
//! A schedule is one run: a scenario with the faults and the order of tasks that its seed gives.
//!
//! # Layout
//! - `world`: one run's clients, network and etcd, on a thread of its own; `command`: the command line
//! - `machine`: the clock and the random numbers of the operating system; `random`: the random numbers of the world
//! - `network`: connections in memory; `balancer`: one address for several members; `faults`: what goes wrong, drawn
//!   from the seed
//! - `cluster`, `store`, `users`: the model of etcd; `server`, `grpc`, `rpc_error`: its API
//! - `conformance`, a file of the test harness: requests that the model and real servers must answer in the same way
//! - `scenarios`: what runs in the world; `checks`: the guarantees that must hold
//! - `log`: what happened, to compare two runs and to print a schedule
//! - `mutations`: deliberate bugs in the library, which the checks must find
#![cfg(simulation)]

mod balancer;
#[path = "../../tests/lock/busy_programs/mod.rs"]
mod busy_programs;
pub mod checks;
mod cluster;
pub mod command;
#[path = "../../src/conformance/mod.rs"]
pub mod conformance;
pub mod faults;
mod grpc;
pub mod log;
mod machine;
pub mod mutations;
mod network;
mod processor;
pub mod random;
mod rpc_error;
pub mod scenarios;
mod server;
mod store;
mod users;
pub mod world;

pub use cluster::Settings;
