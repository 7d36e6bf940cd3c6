//! Reads a directory in which each file is one value, as Docker and Kubernetes mount secrets.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::Read;
use std::panic::AssertUnwindSafe;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::{fmt, io};

use super::LOAD;
use super::state::FileState;
use crate::document::Document;
use crate::source::SecretFields;
use crate::tree::letter_case::normalize_name;
use crate::tree::path::Node;
use crate::tree::raw_value::{Entries, RawMap};
use crate::tree::value::Value;
use crate::yaml::MAX_BYTES;
use common::encoding::decode_text;
use common::error::{Error, ErrorKind, Result, printable};
use common::sync::locked;

/// Kubernetes puts all files of a Secret into a new directory, and then replaces this link to it.
pub(super) const DATA_LINK: &str = "..data";
/// The limit of a Secret in Kubernetes.
const MAX_FILE_BYTES: u64 = 1 << 20;
/// How often the files are read if they are rotated each time.
const MAX_TRIES: usize = 100;

/// The [`FileState`] that its methods get has the path of the directory.
#[derive(Default)]
pub(super) struct Secrets {
    /// Only in the source of a manager.
    /// They never change, so a `FileSource` stays unwind safe.
    fields: Option<AssertUnwindSafe<Arc<dyn SecretFields>>>,
    history: Mutex<History>,
}

/// What earlier loads have found.
#[derive(Default)]
struct History {
    /// The keys of all values that were ever read, after `normalize_name`.
    keys: BTreeSet<String>,
    /// The files that had a value at the last load, and those that had no field.
    filled: BTreeSet<String>,
    unused: BTreeSet<String>,
}

/// The content of the directory.
#[derive(Default)]
struct Files {
    texts: BTreeMap<String, String>,
    /// The files without a field. They are not opened, because they may be binary or forbidden.
    unused: BTreeSet<String>,
}

impl fmt::Debug for Secrets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("..")
    }
}

impl Secrets {
    pub(super) fn for_fields(fields: Arc<dyn SecretFields>) -> Self {
        Self { fields: Some(AssertUnwindSafe(fields)), ..Self::default() }
    }

    /// See [`FileBackend::secret_keys`](crate::source::FileBackend::secret_keys).
    pub(super) fn keys(&self) -> Vec<String> {
        locked(&self.history).keys.iter().cloned().collect()
    }

    /// Whether a file with this name is read.
    pub(super) fn reads(&self, name: &str) -> bool {
        !name.starts_with('.') && self.fields.as_ref().is_none_or(|fields| fields.has_field(name))
    }

    /// All values are from one version of a Secret, so a new user never gets the old password. Blocks on disk I/O.
    pub(super) fn load(&self, state: &FileState) -> Result<Document> {
        for _ in 0..MAX_TRIES {
            let version = current_version(state)?;
            let files = self.read_files(state, &version);
            if current_version(state)? == version {
                return self.document(state, files?);
            }
        }
        Err(state.error(LOAD, ErrorKind::Unavailable).with_detail("the secrets keep being replaced"))
    }

    fn read_files(&self, state: &FileState, directory: &Path) -> Result<Files> {
        let mut files = Files::default();
        let mut bytes = 0;
        for entry in fs::read_dir(directory).map_err(|error| directory_error(state, error))? {
            let entry = entry.map_err(|error| directory_error(state, error))?;
            let name = entry.file_name().to_string_lossy().into_owned();
            if self.reads(&name) {
                let Some(text) = read_text(state, &entry.path(), &name)? else { continue };
                bytes += text.len();
                if bytes > MAX_BYTES {
                    let why = format!("the files have more than {} MiB together", MAX_BYTES >> 20);
                    return Err(state.error(LOAD, ErrorKind::Malformed).with_detail(why));
                }
                files.texts.insert(name, text);
            } else if !name.starts_with('.') && !entry.path().is_dir() {
                files.unused.insert(name);
            }
        }
        Ok(files)
    }

    fn document(&self, state: &FileState, Files { mut texts, unused }: Files) -> Result<Document> {
        let Some(fields) = &self.fields else {
            let entries = texts.into_iter().map(|(name, text)| (name, (&Value::from(text)).into())).collect();
            return Ok(Document::from_raw(RawMap { entries, ..RawMap::default() }));
        };
        let filled_before = locked(&self.history).filled.clone();
        // A script has failed after `>`, and the default would apply. Kubernetes writes only what was stored.
        if let Some((name, _)) = texts.iter().find(|(name, text)| text.is_empty() && filled_before.contains(*name))
            && !state.file.join(DATA_LINK).is_symlink()
        {
            return Err(malformed(state, name, "is empty now: fill it again, or remove it"));
        }
        let has_no_field = texts.is_empty();
        texts.retain(|_, text| !text.is_empty());
        let values = fields.read(&texts).map_err(|(name, why)| malformed(state, name, &why))?;
        let mut history = locked(&self.history);
        add_keys(&values.entries, &mut history.keys);
        history.filled = texts.into_keys().collect();
        if history.unused != unused && !unused.is_empty() {
            log_unused(&state.display_path, &unused, has_no_field);
        }
        history.unused = unused;
        Ok(Document::from_raw(values))
    }
}

/// The directory that has the files now. A rotation may also replace a link on the path.
fn current_version(state: &FileState) -> Result<PathBuf> {
    let link = state.file.join(DATA_LINK);
    fs::canonicalize(if link.is_symlink() { &link } else { &state.file }).map_err(|error| directory_error(state, error))
}

/// None if there is no such file, or if it is something else, such as a directory.
fn read_text(state: &FileState, path: &Path, name: &str) -> Result<Option<String>> {
    let mut bytes = Vec::new();
    // Opening a named pipe would block until somebody writes to it.
    let read = fs::metadata(path).and_then(|found| match found.is_file() {
        true => File::open(path)?.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes),
        false => Err(io::ErrorKind::NotFound.into()),
    });
    match read {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(state.io_error(LOAD, error).with_detail(printable(name.as_bytes()))),
        Ok(length) if length as u64 > MAX_FILE_BYTES => return Err(malformed(state, name, "is larger than 1 MiB")),
        Ok(_) => {}
    }
    let mut text = String::new();
    decode_text(&bytes, &mut text).map_err(|why| malformed(state, name, &format!("is {why}")))?;
    // `echo` ends a password with a line break. A key in PEM has several, and needs its last one.
    let line = text.trim_end_matches(['\r', '\n']);
    Ok(Some(if line.contains('\n') { text } else { line.to_owned() }))
}

fn malformed(state: &FileState, file: &str, why: &str) -> Error {
    state.error(LOAD, ErrorKind::Malformed).with_detail(format!("{} {why}", printable(file.as_bytes())))
}

fn directory_error(state: &FileState, error: io::Error) -> Error {
    match error.kind() {
        io::ErrorKind::NotADirectory => {
            state.io_error(LOAD, error).with_detail("give the directory of the secrets, not one of its files")
        }
        _ => state.io_error(LOAD, error),
    }
}

/// Such a directory often has the files of other libraries too.
fn log_unused(directory: &str, files: &BTreeSet<String>, are_all: bool) {
    if are_all {
        log!(WARN, ?files, directory, "no file has the name of a setting, so none is read");
    } else {
        log!(INFO, ?files, directory, "files without the name of a setting are not read");
    }
}

fn add_keys(entries: &Entries, keys: &mut BTreeSet<String>) {
    for (key, value) in entries {
        keys.extend(value.entries().is_none().then(|| normalize_name(key)));
        let maps = value.items().unwrap_or(std::slice::from_ref(value)).iter().filter_map(Node::entries);
        maps.for_each(|below| add_keys(below, keys));
    }
}
