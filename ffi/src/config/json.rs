//! Converts between documents and the JSON strings of the C interface.

use std::ffi::{CString, c_char};

use gocore_etcd_core::bridge::unparsable_argument;
use gocore_etcd_core::{Document, Result};

use crate::common::args::string;

/// Parses a document that C passes as a JSON string.
pub(crate) fn document(op: &'static str, argument: &str, json: *const c_char) -> Result<Document> {
    Document::from_json(string(op, argument, json)?).map_err(|error| unparsable_argument(op, argument, &error))
}

/// A document as a string for C. Cannot fail: JSON writes NUL as \u0000.
pub(crate) fn json(document: &Document) -> CString {
    CString::new(document.to_json()).unwrap_or_default()
}
