//! Configuration: documents, the sources that store them, and the manager, which merges sources into a program's
//! settings.

pub(crate) mod custom_source;
pub(crate) mod document;
pub(crate) mod manager;
pub(crate) mod source;
