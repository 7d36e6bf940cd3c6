//! The C library. `include/gocore_etcd.h` is generated from it; each public module is one section of the header.
//!
//! The documentation for C programs is in the header: its first page (`ffi/header.txt`) has the conventions, and each
//! function its own contract. This crate converts arguments, results and callbacks. The core does the work, and
//! `gocore_etcd_core::bridge` has what C and Python share: waiting, cancelling, forks and errors.
//!
//! # Layout
//! Sections of the header, in its order:
//! - [`version`], [`error`], [`cancel`]
//! - [`config`], [`client`], [`subscription`], [`dispatch`], [`closing`], [`log`]
//! - [`entry`], [`range`], [`kv`], [`txn`], [`txn_result`], [`kv_callbacks`], [`pages`], [`previous`], [`watch`],
//!   [`watch_update`], [`presence`], [`kv_view`]
//! - [`loss`], [`lease`], [`lease_callbacks`], [`leases`], [`lease_listing`]
//! - [`cluster`], [`member_listing`], [`raw_call`]
//! - [`lock`], [`lock_callbacks`], [`contenders`], [`job`], [`job_listing`]
//! - [`descriptor`], [`registry`], [`registration`], [`registration_callbacks`], [`publish`], [`publication`]
//! - [`discovery`], [`service_listing`], [`service_event`], [`service_view`], [`service_pick`]
//! - [`config_source`], [`config_change`], [`config_source_callbacks`], [`config_version`], [`config_history`]
//! - [`config_manager`], [`config_manager_callbacks`], [`config_flags`], [`config_snapshot`], [`config_custom_source`]
//! - [`election`], [`leader`], [`leadership`], [`election_callbacks`], [`candidacy`], [`election_run`]
//!
//! Shared by the sections:
//! - `args`: checks the arguments that C passes and converts them to Rust types
//! - `out`: passes results to C, and frees them when C gives them back
//! - `background`: the runtime behind a handle, where its callbacks run, and what closing waits for
//! - `callback`: subscriptions, the threads that run callbacks, and dispatching
//! - `entry_point`: the start of every function (panic guard, error output), and how a blocking call waits
//! - `releasable`: what all handles have in common that are held until they are released
//! - `losable`: what locks, leaderships and leases have in common
//!
//! # Why the functions are not `unsafe`
//! The functions receive raw pointers, whose validity nobody can check. They rely on the conventions on the header's
//! first page, and only `args`, `out` and `entry_point` dereference them. Marking each of the more than 200 functions
//! `unsafe` would add no information, and no Rust code calls them.

// The types are named as in C.
#![allow(non_camel_case_types)]

pub mod version;

pub mod error;

pub mod cancel;

pub mod config;

pub mod client;

pub mod subscription;

pub mod dispatch;

pub mod closing;

pub mod log;

pub mod entry;

pub mod range;

pub mod kv;

pub mod txn;

pub mod txn_result;

pub mod kv_callbacks;

pub mod pages;

pub mod previous;

pub mod watch;

pub mod watch_update;

pub mod presence;

pub mod kv_view;

pub mod loss;

pub mod lease;

pub mod lease_callbacks;

pub mod leases;

pub mod lease_listing;

pub mod cluster;

pub mod member_listing;

pub mod raw_call;

pub mod lock;

pub mod lock_callbacks;

pub mod contenders;

pub mod job;

pub mod job_listing;

pub mod descriptor;

pub mod registry;

pub mod registration;

pub mod registration_callbacks;

pub mod publish;

pub mod publication;

pub mod discovery;

pub mod service_listing;

pub mod service_event;

pub mod service_view;

pub mod service_pick;

pub mod config_source;

pub mod config_change;

pub mod config_source_callbacks;

pub mod config_version;

pub mod config_history;

pub mod config_manager;

pub mod config_manager_callbacks;

pub mod config_flags;

pub mod config_snapshot;

pub mod config_custom_source;

pub mod election;

pub mod leader;

pub mod leadership;

pub mod election_callbacks;

pub mod candidacy;

pub mod election_run;

mod args;
mod background;
mod callback;
mod entry_point;
mod losable;
mod out;
mod releasable;
