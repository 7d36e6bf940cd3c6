//! Gives a process the clock of another machine.
//!
//! This library rounds the times of its renewals on the clock that counts from the machine's boot. So the clients of
//! one machine renew in the same instant, which costs etcd less than the renewals of a fleet.

use std::process::Command;

/// Lets the process run in a time namespace, in which the machine has been up for a random time longer. If the system
/// does not permit that, the process fails to start.
#[cfg(target_os = "linux")]
pub(super) fn randomize(command: &mut Command) {
    use std::fs::{self, File};
    use std::hash::{BuildHasher, RandomState};
    use std::io;
    use std::os::fd::AsRawFd;
    use std::os::unix::process::CommandExt;
    use std::time::Duration;

    const MAX_OFFSET: Duration = Duration::from_secs(3600);

    let offset = Duration::from_nanos(RandomState::new().hash_one(()) % MAX_OFFSET.as_nanos() as u64);
    let offsets = format!("boottime {} {}", offset.as_secs(), offset.subsec_nanos());
    let checked = |result| if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) };
    let enter_namespace = move || {
        // SAFETY: it takes no pointer. The user namespace makes privileges unnecessary.
        checked(unsafe { libc::unshare(libc::CLONE_NEWUSER | libc::CLONE_NEWTIME) })?;
        fs::write("/proc/self/timens_offsets", &offsets)?;
        let namespace = File::open("/proc/self/ns/time_for_children")?;
        // SAFETY: the descriptor is open.
        checked(unsafe { libc::setns(namespace.as_raw_fd(), libc::CLONE_NEWTIME) })
    };
    // SAFETY: the function only makes system calls. Paths of this length need no allocation.
    unsafe { command.pre_exec(enter_namespace) };
}

/// The processor time cannot be measured there either.
#[cfg(not(target_os = "linux"))]
pub(super) fn randomize(_command: &mut Command) {}
