//! Programs that use the Go package `go-core/etcd` share locks, elections, services and configuration with programs
//! that use this library.
//!
//! Each scenario has a first program, which holds, leads, registers or saves, and a second one, which waits, follows,
//! discovers or loads. One of the two uses the Go package, the other this library in Rust, and both orders are run. On
//! older versions of etcd, both use this library. `tests/languages` has the other languages. Where the Go package
//! itself violates a guarantee, only this library is checked.

mod configuration;
mod elections;
mod locks;
mod runner;
mod services;
