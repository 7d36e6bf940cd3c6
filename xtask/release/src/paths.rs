//! The directories of the workspace, and locks on the files that several processes build.

use std::env;
use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};

// Cargo reuses a build after the clone was copied or moved, although `CARGO_MANIFEST_DIR` has changed. It does track this
// variable of `.cargo/config.toml`, and so compiles this crate again, and with it xtask and the tests.
const _: Option<&str> = option_env!("GOCORE_ETCD_WORKSPACE");

/// The root of the workspace.
pub fn workspace() -> PathBuf {
    let crate_dir = Path::new(env!("CARGO_MANIFEST_DIR"));
    crate_dir.ancestors().nth(2).expect("the crate is in the workspace").to_owned()
}

/// The target directory of cargo.
pub fn target() -> PathBuf {
    let chosen = env::var_os("CARGO_TARGET_DIR").map_or_else(|| PathBuf::from("target"), PathBuf::from);
    workspace().join(chosen)
}

/// The directory in which the test harness keeps the etcd that it has built or downloaded.
pub fn etcd_binaries() -> PathBuf {
    target().join("etcd")
}

/// Locks a file until it is closed. The kernel also releases the lock when this process dies. (`File::lock` is newer
/// than our MSRV.)
///
/// # Errors
/// If the file cannot be created or locked.
pub fn lock(path: &Path) -> io::Result<File> {
    let file = File::create(path)?;
    // SAFETY: plain system call on a descriptor that `file` keeps open.
    match unsafe { libc::flock(file.as_raw_fd(), libc::LOCK_EX) } {
        0 => Ok(file),
        _ => Err(io::Error::last_os_error()),
    }
}
