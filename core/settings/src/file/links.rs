//! Follows the symbolic links of a path, to save the file behind them and to watch each of them.

use std::collections::{BTreeSet, VecDeque};
use std::ffi::OsString;
use std::os::unix::fs::MetadataExt;
use std::path::{Component, Path, PathBuf};
use std::{fs, io};

/// The maximum number of links, as in Linux.
const MAX_LINKS: usize = 40;

/// Follows symbolic links to the file they refer to, which may not exist.
///
/// # Errors
/// If the links form a loop, or another user has left one of them in a directory like `/tmp`.
pub fn link_target(file: &Path) -> io::Result<PathBuf> {
    let mut target = file.to_path_buf();
    for _ in 0..MAX_LINKS {
        // The owner is checked first: others cannot replace a link that passes.
        match fs::symlink_metadata(&target) {
            Ok(found) if found.is_symlink() => check_owner(&target, found.uid())?,
            _ => return Ok(target),
        }
        match fs::read_link(&target) {
            // A relative link is relative to its own directory. Joining an absolute one replaces the whole path.
            Ok(link) => target = target.parent().unwrap_or(Path::new("")).join(link),
            Err(_) => return Ok(target),
        }
    }
    Err(io::Error::other("too many symbolic links"))
}

/// The rule of Linux's `fs.protected_symlinks`, which the kernel cannot apply to a link that we follow ourselves.
fn check_owner(link: &Path, owner: u32) -> io::Result<()> {
    const STICKY_AND_WORLD_WRITABLE: u32 = 0o1002;
    let directory = fs::metadata(link.with_file_name("."))?;
    let is_shared = directory.mode() & STICKY_AND_WORLD_WRITABLE == STICKY_AND_WORLD_WRITABLE;
    if is_shared && owner != directory.uid() && owner != rustix::process::geteuid().as_raw() {
        let why = format!("{} is another user's symbolic link in a directory that all may write to", link.display());
        return Err(io::Error::new(io::ErrorKind::PermissionDenied, why));
    }
    Ok(())
}

/// Returns the names whose creation, replacement or removal may change which file `file` refers to: each symbolic link
/// on the path, and the file itself or the first missing part of its path. The directories of all these names exist.
pub(super) fn paths_to_watch(file: &Path) -> BTreeSet<PathBuf> {
    let mut names = BTreeSet::new();
    let mut links = 0;
    let mut resolved = PathBuf::new();
    let mut remaining = VecDeque::new();
    push_front(&mut remaining, &std::path::absolute(file).unwrap_or_else(|_| file.to_path_buf()));
    while let Some(part) = remaining.pop_front() {
        if part == ".." {
            resolved.pop();
            continue;
        }
        // Joining an absolute part (the root) replaces the whole path.
        let next = resolved.join(part);
        let Ok(found) = fs::symlink_metadata(&next) else {
            names.insert(next);
            return names;
        };
        if !found.is_symlink() {
            resolved = next;
            continue;
        }
        links += 1;
        if let Ok(target) = fs::read_link(&next)
            && links <= MAX_LINKS
        {
            push_front(&mut remaining, &target);
        }
        names.insert(next);
    }
    names.insert(resolved);
    names
}

fn push_front(remaining: &mut VecDeque<OsString>, path: &Path) {
    for part in path.components().rev() {
        if part != Component::CurDir {
            remaining.push_front(part.as_os_str().to_owned());
        }
    }
}
