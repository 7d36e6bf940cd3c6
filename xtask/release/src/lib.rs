//! Builds what is published: the C library, the command line program, the Python package and the crate. The commands of
//! `cargo xtask` call it, and the tests install what it builds.
//!
//! # Layout
//! - [`dist`]: everything that a release consists of; `dist/deb_and_rpm.rs` builds the packages of distributions
//! - [`library`] builds the C library, [`program`] the command line program; [`install`] lays them out below a prefix
//! - [`dev_build`]: the library and the programs that the demo and the tests run
//! - [`go`]: how Go builds etcd and other programs for them
//! - [`python`]: wheels, the sdist and virtual environments
//! - [`site`]: the manual and the reference as a web site
//! - [`licences`]: the licences of the libraries that a package contains
//! - [`platform`]: the platforms that packages are built for; [`zig`] links for them; `musl.rs` has the flags for musl
//! - [`test_report`]: how tests tell `cargo xtask test` what they have skipped
//! - [`cargo`], [`build_cache`], [`paths`]: running cargo, reusing what is up to date, the workspace's directories

pub mod build_cache;
pub mod cargo;
pub mod dev_build;
pub mod dist;
pub mod go;
pub mod install;
pub mod library;
pub mod licences;
mod musl;
pub mod paths;
pub mod platform;
pub mod program;
pub mod python;
mod repository;
pub mod site;
pub mod test_report;
pub mod zig;
