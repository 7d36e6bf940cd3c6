//! The C library. `include/gocore_etcd.h` is generated from it; `ffi/sections.txt` lists the files that are its
//! sections.
//!
//! The documentation for C programs is in the header: its preamble (`ffi/header.txt`) has the conventions, and a
//! function says only what they do not. This crate converts arguments, results and callbacks. The core does the work,
//! and `gocore_etcd_core::bridge` has what C and Python share: waiting, cancelling, forks and errors.
//!
//! # Layout
//! The modules have the names of the core's. Functions that do not block stand beside the blocking ones, or in a
//! `callbacks.rs`.
//! - [`common`]: what all other modules share, such as arguments, errors, callbacks, and the code common to locks,
//!   leaderships and leases
//! - [`client`], [`cluster`]
//! - [`kv`], [`watch`], [`lease`]
//! - [`lock`], [`election`]
//! - [`descriptor`], [`registry`], [`discovery`]
//! - [`config`]
//!
//! # Why the functions are not `unsafe`
//! The functions receive raw pointers, whose validity nobody can check. They rely on the conventions in the header's
//! preamble, and only `args` and `out` dereference them. Marking each function `unsafe` would add no information, and
//! no Rust code calls them.

#![cfg_attr(not(test), deny(clippy::disallowed_methods, clippy::disallowed_types))]
// The types are named as in C.
#![allow(non_camel_case_types)]

pub mod client;
pub mod cluster;
pub mod common;
pub mod config;
pub mod descriptor;
pub mod discovery;
pub mod election;
pub mod kv;
pub mod lease;
pub mod lock;
pub mod registry;
pub mod watch;
