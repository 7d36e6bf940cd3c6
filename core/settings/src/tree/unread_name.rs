//! What a layer of variables or of secrets notes about the names that set nothing, or may not. No I/O.

use std::path::PathBuf;

/// A variable, or an entry of a directory of secrets.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct UnreadName {
    /// That of the variable, or the path below the directory.
    pub(crate) name: String,
    pub(crate) why: Unread,
}

/// Why a name sets nothing.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Unread {
    /// A file that names no setting. It is not opened, because it may be binary or forbidden.
    OtherFile,
    /// A folder that names no section.
    OtherFolder,
    /// It would add an entry to the map with these keys, but may as well be the name of something else.
    MaybeEntryOf(Vec<String>),
    /// Its value is in the layer, but applies only if another layer has the entry of a map with these keys.
    UnlessEntryExists(Vec<String>),
    /// Its value is in the layer, but does not apply if another layer has the `path` of this file at these keys.
    IfOpenedByProgram { keys: Vec<String>, path: PathBuf },
    /// It has the name of a setting, but is this instead of a file.
    NoFile(&'static str),
}
