//! The settings of `gocore-etcd-core`: documents, their files, and the manager that merges them into a program's
//! settings. Programs depend on that crate. Its module `config` has the types that are re-exported here, the module
//! `duration`, and the source in etcd. The other modules are internal, and can change in any release.
//!
//! Nothing here knows etcd's protocol. Start with [`Source`], which loads and saves a [`Document`], and then follow a
//! change as below.
//!
//! # Layout
//! - `tree`: values, their names and paths; `document`, `lookup`: a whole tree, as programs see it
//! - `formats`: YAML, JSON and TOML to values and back; `de`, `ser`, `duration`: values to Rust types and back
//! - `source`: the trait; `watched`: what differs between two documents of a watch
//! - `file`: the source in a YAML, JSON or TOML file, or in a directory of secrets
//! - `custom`: a source that is written in C, C++ or Python; Rust programs implement [`Source`]
//! - `edit`, `patch`: what a write changes in a stored document
//! - `report`: what a manager tells its store about a document
//! - `manager`: merges, validates, watches and writes
//! - `examples/`: the examples of the documentation. They use the core's paths, so they are doctests of the core
//!
//! The *base* is the source that a manager writes to, and *overlays* are further sources on top of it. A *layer* is one
//! input of the merge: the defaults, a source, the environment, flags or overrides. The result of a merge is a
//! *candidate* until the program accepts it. Then it is the *active* configuration.
//!
//! # How a changed file reaches a handler
//! 1. The system reports a change in the file's directory (`file/notifications.rs`); the file is also polled.
//!    `FileWatch::next` (`file/file_watch.rs`) waits until the writer has finished, reads the file on another thread,
//!    and returns the new document if it differs.
//!
//! The rest is the same for every source, and is below `manager/`. The task that `TypedEngine::start_watch`
//! (`typed/typed_engine.rs`) has spawned runs it. C and Python use the same `Engine`, and do steps 4 and 5 and call the
//! handlers in their own code.
//!
//! 2. `Watch::next` (`engine/sources_watch.rs`) waits for all sources, and gives the document to `Layers`
//!    (`layers.rs`), which keeps the last one of each.
//! 3. The watch merges the layers (`merge.rs`). If the result is new, `Candidate::read` (`engine/candidate.rs`) makes a
//!    candidate of it. That has a generation, so a slow read cannot replace a newer one.
//! 4. `typed/typed_value.rs` gives the merged document to the program's type, through our deserializer (`../de.rs`).
//!    That records what the type reads (`../de/trace.rs`), and masks values in its errors (`../de/mismatch.rs`). If an
//!    error comes from the merge, as with an alias in another layer, `typed/conversion.rs` corrects the document and
//!    tries again.
//! 5. The validator runs. After a refusal, `Candidate::refuse` keeps the reason for `last_error`, and the active
//!    configuration stays. At the start, `engine/last_accepted.rs` may offer an earlier one from the cache.
//! 6. `Candidate::accept` makes it the active configuration (`engine/shared_state.rs`), which `get` returns without a
//!    lock.
//! 7. `TypedEngine::call_handlers` asks `engine/changes.rs` whether it differs from the one before: in Rust, in what
//!    the type has read (`fields/reading.rs`). If so, it calls the handlers; async ones have tasks of their own
//!    (`typed/handlers.rs`). Then `engine/reporting.rs` tells the sources in etcd the result.
//!
//! # Reads and writes
//! A read (`Engine::read`) takes the place of steps 1 and 2. `engine/loading.rs` reads the environment variables, whose
//! names come from the defaults (`fields/environment.rs`) or from serde (`fields/search.rs`). Then it loads all
//! sources at once, and fails if a required one has never answered. `layers/source_state.rs` ignores a load that a
//! newer document has overtaken.
//!
//! A write (`engine/steps.rs`) adds its patch (`write/`) before step 3, and saves it in step 6 (`engine/saving.rs`).

#![forbid(unsafe_code)]
#![cfg_attr(not(test), deny(clippy::disallowed_methods, clippy::disallowed_types))]

#[macro_use]
mod log;

pub mod custom;
mod de;
pub mod document;
pub mod duration;
pub mod edit;
pub mod file;
pub mod formats;
pub mod fuzz;
pub mod lookup;
pub mod manager;
pub mod patch;
pub mod report;
mod ser;
pub mod source;
pub mod tree;
pub mod watched;

pub use document::Document;
pub use file::{FileFormat, FileSource};
pub use manager::{Arguments, FlagOptions, Manager, ManagerChanges, Ready, Unread, changed};
pub use source::{ConfigChange, Source, SourceWatch};
pub use tree::value::{Map, Value};
