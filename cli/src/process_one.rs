//! What process 1 of a container must do. The kernel drops the signals for which process 1 has no handler, and
//! makes it the parent of every orphan. So process 1 only forwards signals and reaps, and a child does the work.

use std::io;
use std::mem::MaybeUninit;
use std::os::unix::process::ExitStatusExt;
use std::process::{self, ExitStatus};

use rustix::process::{WaitOptions, wait};

use crate::failure::{self, CliResult, Failure};
use crate::signals::{FORWARDED_SIGNALS, set_mask, signal_set};
use crate::watchdog::send_signal;

/// As process 1, returns in a child and exits with the child's exit code. This process must have only one thread.
pub(crate) fn fork_if_process_1() -> CliResult<()> {
    if process::id() != 1 {
        return Ok(());
    }
    let awaited = signal_set(FORWARDED_SIGNALS.into_iter().chain([libc::SIGCHLD]));
    let previous_mask = set_mask(libc::SIG_BLOCK, &awaited);
    // SAFETY: plain system calls. There is only one thread, so the child may do everything that this process may.
    let forked = unsafe {
        // If SIGCHLD is ignored, the child's status is lost.
        libc::signal(libc::SIGCHLD, libc::SIG_DFL);
        libc::fork()
    };
    match forked {
        -1 => Err(Failure::new(failure::OTHER, format!("fork: {}", io::Error::last_os_error()))),
        0 => {
            set_mask(libc::SIG_SETMASK, &previous_mask);
            Ok(())
        }
        child => process::exit(failure::exit_code_of(supervise(child, &awaited)).into()),
    }
}

/// Forwards signals to the child and reaps orphans, until the child has exited.
fn supervise(child: i32, awaited: &libc::sigset_t) -> ExitStatus {
    loop {
        let mut info = MaybeUninit::<libc::siginfo_t>::zeroed();
        // SAFETY: the pointers are valid, and all zeros are a valid `siginfo_t`.
        let (signal, info) = unsafe { (libc::sigwaitinfo(awaited, info.as_mut_ptr()), info.assume_init()) };
        match signal {
            -1 => {}
            libc::SIGCHLD => {
                if let Some(status) = reap(child) {
                    return status;
                }
            }
            // The terminal has sent it to the whole process group, so the child already has it.
            libc::SIGINT | libc::SIGQUIT if info.si_code == libc::SI_KERNEL => {}
            _ => drop(send_signal(child, signal)),
        }
    }
}

/// Reaps the processes that have exited. Returns the status of `child` if it is one of them.
fn reap(child: i32) -> Option<ExitStatus> {
    loop {
        let (pid, status) = wait(WaitOptions::NOHANG).ok()??;
        if pid.as_raw_nonzero().get() == child {
            return Some(ExitStatus::from_raw(status.as_raw()));
        }
    }
}
