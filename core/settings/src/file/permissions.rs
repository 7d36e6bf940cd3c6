//! Gives a file that replaces another the same readers and writers.

use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};
use std::path::Path;

/// Gives a new file the mode, ACL, owner and group of the previous one. Only root may change the owner, so for other
/// users it usually changes; the group can usually be kept.
pub(super) fn copy_permissions(file: &File, previous: &Path, before: &fs::Metadata) -> io::Result<()> {
    let now = file.metadata()?;
    let mut has_same_group = true;
    if (now.uid(), now.gid()) != (before.uid(), before.gid())
        && fchown(file, Some(before.uid()), Some(before.gid())).is_err()
        && let Err(error) = fchown(file, None, Some(before.gid()))
    {
        log!(DEBUG, %error, "the group of the configuration file could not be kept");
        has_same_group = false;
    }
    // The permissions of the old group must not apply to another group.
    let group_limit = if has_same_group { 0o7 } else { 0 };
    let group_limit = copy_acl(file, previous, file.metadata()?.uid() == before.uid(), group_limit);
    // The mode must be set last, because changing the owner clears some of its bits.
    file.set_permissions(Permissions::from_mode(before.mode() & (0o7707 | (u32::from(group_limit) << 3))))
}

/// Copies the POSIX ACL, in which the file's group gets at most `group_limit`. Returns the limit for the group's bits
/// of the mode. With an ACL, these are its mask instead of the group's permissions.
#[cfg(target_os = "linux")]
fn copy_acl(file: &File, previous: &Path, has_same_owner: bool, group_limit: u8) -> u8 {
    use rustix::fs::{XattrFlags, fgetxattr, fremovexattr, fsetxattr, getxattr};
    const NAME: &str = "system.posix_acl_access";
    // After 4 bytes, each entry has a tag (2 bytes), permissions (2) and an id (4), in little-endian order. Three
    // entries only repeat the mode.
    const MIN_SIZE: usize = 4 + 4 * 8;
    const GROUP_TAG: [u8; 2] = [4, 0];
    let mut acl = vec![0_u8; 1 << 16];
    let Ok(size @ MIN_SIZE..) = getxattr(previous, NAME, &mut acl[..]) else {
        // The new file may have inherited an ACL from its directory. Only a previous owner may need that.
        if has_same_owner {
            // This fails if there is none, or the file system has no ACLs.
            let _ = fremovexattr(file, NAME);
        }
        return group_limit;
    };
    let mut group = group_limit;
    for entry in acl[4..size].chunks_exact_mut(8).filter(|entry| entry.starts_with(&GROUP_TAG)) {
        group &= entry[2];
        entry[2] = group;
    }
    match fsetxattr(file, NAME, &acl[..size], XattrFlags::empty()) {
        Ok(()) => 0o7,
        // A container cannot set an ACL with a user whom it does not know, but its files can inherit one.
        Err(_) if matches!(fgetxattr(file, NAME, &mut acl[..]), Ok(MIN_SIZE..)) => group_limit,
        Err(error) => {
            let file = previous.display();
            log!(WARN, %error, %file, "the ACL of the configuration file could not be kept");
            group
        }
    }
}

#[cfg(not(target_os = "linux"))]
fn copy_acl(_file: &File, _previous: &Path, _has_same_owner: bool, group_limit: u8) -> u8 {
    group_limit
}
