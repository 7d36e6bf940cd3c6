//! Tests of the harness itself: of the faults that it injects, because tests that survive a fault without effect would
//! be worthless, and of what it guarantees about processes. Also tests of the documentation.

mod build_layout;
mod cluster;
mod documents;
mod machine;
mod model;
mod process;
mod proxy;
mod server;
mod stalls;
