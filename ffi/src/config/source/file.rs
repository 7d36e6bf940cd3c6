//! Configuration documents: files
//!
//! A source for a YAML, JSON or TOML file, or for a directory of secrets. See "Formats" in docs/files.md.

use std::ffi::c_char;
use std::sync::Arc;

use gocore_etcd_core::bridge::Runtime;
use gocore_etcd_core::{FileFormat, FileSource, Result};

use crate::common::args::{enum_value, string};
use crate::common::background::Background;
use crate::common::entry_point::{OK, ffi_call};
use crate::common::error::{gocore_etcd_error, gocore_etcd_status};
use crate::common::executor::CallbackExecutor;
use crate::common::out::Out;
use crate::common::write_order::WriteOrder;
use crate::config::source::gocore_etcd_config_source;
use crate::config::source::shared::Location;

const OP: &str = "config.file";

/// The extension of the file says it: .yaml, .yml, .json or .toml, in any letter case.
pub const GOCORE_ETCD_FILE_FORMAT_BY_EXTENSION: i32 = 0;
/// YAML.
pub const GOCORE_ETCD_FILE_FORMAT_YAML: i32 = 1;
/// JSON, which may have comments and trailing commas.
pub const GOCORE_ETCD_FILE_FORMAT_JSON: i32 = 2;
/// TOML 1.1.
pub const GOCORE_ETCD_FILE_FORMAT_TOML: i32 = 3;

/// Opens the configuration in the file `path`/`name`.yaml. `*source` is its source. Reads nothing yet. It needs no
/// client: callbacks run on threads of the library.
///
/// `path`: the directory; "" is the current one. `name`: "" means "config".
///
/// Saving keeps the comments on unchanged lines. Where it cannot, as in a file that is not valid, it fails with
/// MALFORMED. A load can read a half-written file, so write another file, and then rename it. In a container, mount
/// the directory, not the file. See "Writing" in docs/files.md.
///
/// Ownership: the caller frees `*source` and `*err`. Threads: any; never waits. Errors: INVALID_ARGUMENT, also for a
/// name with a "/" inside; RESOURCE_EXHAUSTED if the system provides no thread.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_config_source_open_file(
    path: *const c_char,
    name: *const c_char,
    source: *mut *mut gocore_etcd_config_source,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    open(source, err, || FileSource::new(string(OP, "path", path)?, string(OP, "name", name)?))
}

/// As gocore_etcd_config_source_open_file, for the file at `path`. `format`: one of GOCORE_ETCD_FILE_FORMAT_….
///
/// Ownership: the caller frees `*source` and `*err`. Threads: any; never waits. Errors: INVALID_ARGUMENT, also if the
/// extension is to say the format and does not; RESOURCE_EXHAUSTED if the system provides no thread.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_config_source_open_path(
    path: *const c_char,
    format: i32,
    source: *mut *mut gocore_etcd_config_source,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    let formats = [
        (GOCORE_ETCD_FILE_FORMAT_BY_EXTENSION, None),
        (GOCORE_ETCD_FILE_FORMAT_YAML, Some(FileFormat::Yaml)),
        (GOCORE_ETCD_FILE_FORMAT_JSON, Some(FileFormat::Json)),
        (GOCORE_ETCD_FILE_FORMAT_TOML, Some(FileFormat::Toml)),
    ];
    open(source, err, || {
        let path = string(OP, "path", path)?;
        match enum_value(OP, "format", format, &formats)? {
            Some(format) => Ok(FileSource::from_path_as(path, format)),
            None => FileSource::from_path(path),
        }
    })
}

/// Opens a directory in which each file is one secret, such as /run/secrets. `*source` is its source, for the
/// `overlays` of a manager. Reads nothing yet. Saving fails with READ_ONLY.
///
/// A file is named and read like the variable of its setting, in any letter case. The prefix and .txt are optional:
/// db_password, db.password, dbPassword.txt or db/password. Other files are not opened. A value of one line loses its
/// line break. Without a manager, the document has each file as a string under its name, and no folders. See "Mounted
/// secrets" in docs/files.md.
///
/// Ownership: the caller frees `*source` and `*err`. Threads: any; never waits. Errors: INVALID_ARGUMENT;
/// RESOURCE_EXHAUSTED if the system provides no thread.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_config_source_open_secrets(
    directory: *const c_char,
    source: *mut *mut gocore_etcd_config_source,
    err: *mut *mut gocore_etcd_error,
) -> gocore_etcd_status {
    open(source, err, || Ok(FileSource::secrets(string(OP, "directory", directory)?)))
}

fn open(
    source: *mut *mut gocore_etcd_config_source,
    err: *mut *mut gocore_etcd_error,
    new: impl FnOnce() -> Result<FileSource>,
) -> gocore_etcd_status {
    ffi_call(OP, err, || {
        let out = Out::new(OP, "source", source)?;
        let location = Location::File(new()?);
        let background = Arc::new(Background::new(Runtime::shared(OP)?, CallbackExecutor::Threads));
        out.give(gocore_etcd_config_source::new(location, background, WriteOrder::default()));
        Ok(OK)
    })
}
