//! The tests that compile with optimization, which keeps all cores busy for minutes. `cargo xtask test` runs this
//! program alone, and not beside tests with leases.

mod headers;
mod library;
mod pip;
