//! Configuration: documents in etcd, in a file or in a source of the program's own, their history, and the manager.

pub mod custom_source;
pub mod history;
mod json;
pub mod manager;
pub mod source;
pub mod version;
