//! Collects paths for a message or a report while a document is walked.

use super::key_in_path;

/// Further paths are left out. Each repeats the names of its parents, and a message needs only some.
const MAX_BYTES: usize = 1 << 20;

#[derive(Default)]
pub(crate) struct PathList {
    current: String,
    paths: Vec<String>,
    bytes: usize,
}

impl PathList {
    /// For a walk that starts at this path.
    pub(crate) fn at(path: &str) -> Self {
        Self { current: path.to_owned(), ..Self::default() }
    }

    /// Calls `walk` with this key or index at the end of the current path.
    pub(crate) fn below(&mut self, key: &str, walk: impl FnOnce(&mut Self)) {
        let length = self.current.len();
        self.current += if length == 0 { "" } else { "." };
        match key.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-')) && !key.is_empty() {
            true => self.current += key,
            false => self.current += &key_in_path(key),
        }
        walk(self);
        self.current.truncate(length);
    }

    pub(crate) fn add_current(&mut self) {
        if self.bytes < MAX_BYTES {
            self.bytes += self.current.len();
            self.paths.push(self.current.clone());
        }
    }

    pub(crate) fn into_paths(self) -> Vec<String> {
        self.paths
    }
}
