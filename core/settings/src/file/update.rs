//! Applies changes to the current content of a file, so that concurrent changes by other programs are kept.

use std::io;
use std::time::Duration;

use super::directory_lock::{DirectoryLock, LockWait, StillLocked};
use super::save::NewFile;
use super::state::FileState;
use super::{SAVE, text};
use crate::document::{Document, DocumentExt};
use crate::formats::EditError;
use crate::formats::yaml::Heirs;
use crate::patch::Patch;
use crate::tree::flatten::{check_depth, check_size};
use crate::tree::raw_value::RawMap;
use common::error::{Error, ErrorExt, ErrorKind, Result};

/// How often a file is changed again if other programs keep saving it.
const MAX_TRIES: usize = 100;

/// How long a file that had values may be missing or empty, because somebody may be writing it.
const WRITE_GRACE_PERIOD: Duration = Duration::from_secs(1);

const CORRECT_FIRST: &str = "correct or remove the file first";

impl FileState {
    /// Saves `document` to the file.
    pub(super) fn save(&self, document: &Document, wait: &LockWait) -> Result<Document> {
        check_depth(SAVE, document.nested()).map_err(|error| error.with_key(&self.display_path))?;
        self.update(Heirs::MayRewrite, wait, |stored| {
            let mut wanted = (*document.raw()).clone();
            if let Some(stored) = stored {
                self.check_read_whole(stored).map_err(|error| error.with_op(SAVE).append_detail(CORRECT_FIRST))?;
                wanted.keep_source_text_of(stored);
            }
            Ok(wanted)
        })
    }

    /// Saves a document if there is no file.
    pub(super) fn create(&self, document: &Document) -> Result<Document> {
        check_depth(SAVE, document.nested()).map_err(|error| error.with_key(&self.display_path))?;
        check_size(SAVE, document.nested()).map_err(|error| error.with_key(&self.display_path))?;
        let content = self.new_content(&self.storable((*document.raw()).clone())?)?;
        let new = NewFile::write(&self.file, &content).map_err(|error| self.save_error(error))?;
        match new.create() {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                Err(self.error(SAVE, ErrorKind::Conflict).with_detail("the file exists"))
            }
            Err(error) => Err(self.save_error(error)),
            Ok(()) => self.parse(&content),
        }
    }

    pub(super) fn edit(&self, patch: &Patch, wait: &LockWait) -> Result<Document> {
        if patch.expects_values() && self.none_if_missing(self.read())?.is_none_or(|bytes| bytes.is_empty()) {
            std::thread::sleep(WRITE_GRACE_PERIOD);
        }
        self.update(Heirs::Keep, wait, |stored| patch.apply(stored))
    }

    /// Stores the result of `change`, and retries if somebody else writes the file meanwhile. `change` gets the stored
    /// document, or None if there is none.
    pub(super) fn update(
        &self,
        heirs: Heirs,
        wait: &LockWait,
        change: impl Fn(Option<&RawMap>) -> Result<RawMap>,
    ) -> Result<Document> {
        for _ in 0..MAX_TRIES {
            let bytes = self.none_if_missing(self.read())?;
            let non_empty = bytes.as_deref().filter(|bytes| !bytes.is_empty());
            let stored = non_empty.map(|bytes| self.parse(bytes)).transpose();
            let stored = stored.map_err(|error| error.with_op(SAVE).append_detail(CORRECT_FIRST))?;
            let wanted = self.storable(change(stored.as_ref().map(Document::raw).as_deref())?)?;
            if let Some(stored) = stored.filter(|stored| wanted.has_same_value_and_text(&stored.raw())) {
                return Ok(stored);
            }
            check_size(SAVE, &wanted.entries).map_err(|error| error.with_key(&self.display_path))?;
            let content = match non_empty {
                Some(bytes) => {
                    text::edit(bytes, self.format, &wanted, heirs).map_err(|error| self.edit_error(error))?
                }
                None => self.new_content(&wanted)?,
            };
            let new = NewFile::write(&self.file, &content).map_err(|error| self.save_error(error))?;
            let lock = DirectoryLock::acquire(new.directory(), wait).map_err(|StillLocked| self.still_locked())?;
            if self.none_if_missing(self.read_without_grace_period())? != bytes {
                continue;
            }
            let saved = if bytes.is_some() { new.replace(lock) } else { new.create() };
            match saved {
                Err(error) if bytes.is_none() && error.kind() == io::ErrorKind::AlreadyExists => {}
                Err(error) => return Err(self.save_error(error)),
                Ok(()) => return self.parse(&content),
            }
        }
        Err(self.error(SAVE, ErrorKind::Conflict).with_detail("others keep saving this file"))
    }

    fn storable(&self, document: RawMap) -> Result<RawMap> {
        self.format.storable(document).map_err(|why| Error::invalid(SAVE, "document", why).with_key(&self.display_path))
    }

    /// Refuses a document that is too large to be read again.
    fn new_content(&self, document: &RawMap) -> Result<Vec<u8>> {
        let content = self.format.write(document).into_bytes();
        let unreadable =
            |why| self.error(SAVE, ErrorKind::Malformed).with_detail(format!("the file would be refused: {why}"));
        text::parse(&content, self.format).map_err(unreadable)?;
        Ok(content)
    }

    fn edit_error(&self, error: EditError) -> Error {
        match error {
            EditError::Impossible => self.error(SAVE, ErrorKind::Malformed).with_detail(
                "this change cannot be made without losing the comments and the layout of the file: edit it by hand, \
                 or remove it first",
            ),
            EditError::Heirs(lines) => {
                let lines: Vec<_> = lines.iter().map(|line| format!("line {line}")).collect();
                self.error(SAVE, ErrorKind::InvalidArgument).with_detail(format!(
                    "this would rewrite what inherits from the anchor in {}: set the value in each place that \
                     inherits it, or edit the file by hand",
                    lines.join(" and ")
                ))
            }
        }
    }

    fn still_locked(&self) -> Error {
        let why = "somebody else holds the lock (flock) of the file's directory; nothing was written";
        self.error(SAVE, ErrorKind::DeadlineExceeded).with_detail(why)
    }

    /// The content of the file; None if there is no file.
    fn none_if_missing(&self, read: Result<Vec<u8>>) -> Result<Option<Vec<u8>>> {
        match read {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            read => read.map(Some).map_err(|error| error.with_op(SAVE)),
        }
    }

    /// The error for a failed write of the file.
    fn save_error(&self, error: io::Error) -> Error {
        if error.kind() == io::ErrorKind::ResourceBusy {
            let why = "this file is mounted by itself and cannot be replaced: mount its directory instead";
            return self.error(SAVE, ErrorKind::ReadOnly).with_detail(why);
        }
        self.io_error(SAVE, error)
    }
}
