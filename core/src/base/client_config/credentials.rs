//! A user's name and password.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use zeroize::Zeroizing;

use crate::base::blocking;
use crate::base::encoding::decode_text;

/// The maximum size of a password file. A larger file is refused.
const MAX_FILE_BYTES: usize = 4096;

#[derive(Clone)]
pub(crate) struct Credentials {
    pub(crate) name: String,
    pub(crate) password: Password,
}

/// A password is wiped from memory when its last copy is dropped, and is never printed.
#[derive(Clone)]
pub(crate) enum Password {
    Literal(Zeroizing<String>),
    /// A file that is read again for each authentication.
    File(PathBuf),
}

impl Password {
    /// Makes the path of a password file absolute, so that it stays valid if the working directory changes.
    pub(crate) fn with_absolute_paths(self) -> Self {
        match self {
            Self::File(path) => Self::File(std::path::absolute(&path).unwrap_or(path)),
            literal => literal,
        }
    }

    /// Returns the current password, which is read from its file if it has one.
    ///
    /// # Errors
    /// Why its file cannot be used.
    pub(crate) async fn current(self) -> Result<Zeroizing<String>, String> {
        match self {
            Self::Literal(password) => Ok(password),
            Self::File(path) => blocking::run(move || read_file(&path))
                .await
                .unwrap_or_else(|error| Err(format!("password_file: {error}"))),
        }
    }
}

/// The text of the file without the line break at its end. Blocks on disk I/O.
///
/// # Errors
/// Why the file cannot be used. The path is omitted, because it may be a password that was given in the wrong place.
pub(super) fn read_file(path: &Path) -> Result<Zeroizing<String>, String> {
    let unreadable = |error| format!("password_file: cannot be read: {error}");
    // Opening a named pipe would block until it has a writer.
    if !std::fs::metadata(path).map_err(unreadable)?.is_file() {
        return Err("password_file: is not a file".to_owned());
    }
    // Allocated in advance, because a reallocation would leave a copy of the password in freed memory.
    let mut content = Zeroizing::new(Vec::with_capacity(2 * MAX_FILE_BYTES));
    let read = File::open(path).and_then(|file| file.take(MAX_FILE_BYTES as u64 + 1).read_to_end(&mut content));
    if read.map_err(unreadable)? > MAX_FILE_BYTES {
        return Err(format!("password_file: is larger than {MAX_FILE_BYTES} bytes"));
    }
    let mut text = Zeroizing::new(String::new());
    decode_text(&content, &mut text).map_err(|why| format!("password_file: is {why}"))?;
    Ok(Zeroizing::new(text.trim_end_matches(['\n', '\r']).to_owned()))
}
