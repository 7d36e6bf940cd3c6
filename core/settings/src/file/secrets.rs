//! Reads a directory in which each file is one value, as Docker and Kubernetes mount secrets.

mod listing;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, Mutex};

pub(super) use self::listing::DATA_LINK;
use self::listing::{FORBIDDEN_FOLDER, Listing, malformed};
use super::LOAD;
use super::state::FileState;
use crate::document::{Document, DocumentExt};
use crate::source::{SecretFields, SecretName};
use crate::tree::letter_case::normalize_name;
use crate::tree::path::Node;
use crate::tree::raw_value::{Entries, RawMap};
use crate::tree::unread_name::{Unread, UnreadName};
use crate::tree::value::Value;
use common::error::{ErrorKind, Result, printable};
use common::sync::locked;

/// How often the files are read if they are rotated each time.
const MAX_TRIES: usize = 100;
/// How many versions of the secrets are remembered, to mask them. A change handler also gets the previous settings.
const MAX_VERSIONS: usize = 8;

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
    /// The values that were read last, the newest first.
    versions: VecDeque<Arc<RawMap>>,
    /// The files that had a value at the last load, and those that had no field.
    filled: BTreeSet<String>,
    unused: BTreeSet<String>,
    /// See [`Listing::folders`]. Also those of a load that has failed.
    folders: Vec<String>,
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

    /// See [`FileBackend::recent_secrets`](crate::source::FileBackend::recent_secrets).
    pub(super) fn versions(&self) -> Vec<Arc<RawMap>> {
        locked(&self.history).versions.iter().cloned().collect()
    }

    /// The folders that a watch must watch besides the directory, as the last load has found them.
    pub(super) fn folders(&self) -> Vec<String> {
        locked(&self.history).folders.clone()
    }

    /// Whether the file with this path below the directory is read.
    pub(super) fn reads(&self, name: &str) -> bool {
        self.fields.as_ref().is_none_or(|fields| fields.meaning(name) == SecretName::Setting)
    }

    /// All values are from one version of a Secret, so a new user never gets the old password. Blocks on disk I/O.
    pub(super) fn load(&self, state: &FileState) -> Result<Document> {
        for _ in 0..MAX_TRIES {
            let mut listing = Listing::new(state, self.fields.as_ref().map(|fields| &*fields.0));
            let read = listing.read();
            if listing.is_current() {
                locked(&self.history).folders = std::mem::take(&mut listing.folders);
                return read.and_then(|()| self.document(state, listing));
            }
        }
        Err(state.error(LOAD, ErrorKind::Unavailable).with_detail("the secrets keep being replaced"))
    }

    fn document(&self, state: &FileState, listing: Listing<'_>) -> Result<Document> {
        let Some(fields) = &self.fields else {
            let entries = listing.files.into_iter().map(|(name, it)| (name, (&Value::from(it.text)).into())).collect();
            return Ok(Document::from_raw(RawMap { entries, ..RawMap::default() }));
        };
        check_nothing_is_lost(state, &listing, &locked(&self.history).filled)?;
        let Listing { files, mut unread, .. } = listing;
        let has_no_field = files.is_empty();
        let texts = files.into_iter().map(|(name, file)| (name, file.text));
        let texts: BTreeMap<_, _> = texts.filter(|(_, text)| !text.is_empty()).collect();
        let mut values = fields.read(&state.file, &texts).map_err(|(name, why)| malformed(state, name, &why))?;
        let is_file = |it: &&UnreadName| matches!(it.why, Unread::OtherFile | Unread::MaybeEntryOf(_));
        let unused: BTreeSet<_> = unread.iter().filter(is_file).map(|it| it.name.clone()).collect();
        unread.extend_from_slice(values.unread_names());
        values.set_unread_names(unread);
        let values = Arc::new(values);
        let mut history = locked(&self.history);
        add_keys(&values.entries, &mut history.keys);
        if history.versions.front().is_none_or(|newest| newest.entries != values.entries) {
            history.versions.push_front(Arc::clone(&values));
            history.versions.truncate(MAX_VERSIONS);
        }
        history.filled = texts.into_keys().collect();
        if history.unused != unused && !unused.is_empty() {
            // The files in a folder whose name only happens to begin like a setting prove no mistake.
            log_unused(&state.display_path, &unused, has_no_field && unused.iter().any(|name| !name.contains('/')));
        }
        history.unused = unused;
        Ok(Document::from_shared_raw(values))
    }
}

/// Fails if the default would apply in place of one of the `filled` files, although nobody has removed that.
fn check_nothing_is_lost(state: &FileState, listing: &Listing<'_>, filled: &BTreeSet<String>) -> Result<()> {
    // A script has failed after `>`. Kubernetes writes only what was stored.
    let mut empty = listing.files.iter().filter(|(_, file)| file.text.is_empty() && !file.is_versioned);
    if let Some((name, _)) = empty.find(|(name, _)| filled.contains(*name)) {
        return Err(malformed(state, name, "is empty now: fill it again, or remove it"));
    }
    let mut forbidden = listing.unread.iter().filter(|it| it.why == Unread::NoFile(FORBIDDEN_FOLDER));
    match forbidden.find(|folder| filled.iter().any(|name| name.starts_with(&format!("{}/", folder.name)))) {
        Some(folder) => {
            Err(state.error(LOAD, ErrorKind::PermissionDenied).with_detail(printable(folder.name.as_bytes())))
        }
        None => Ok(()),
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
