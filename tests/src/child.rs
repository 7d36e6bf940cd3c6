//! A child process that exits at the latest with this process, and the signals that tests send to it.

use std::io;
use std::mem::MaybeUninit;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, ExitStatus};
use std::sync::{LazyLock, Mutex, mpsc};
use std::thread;

type SpawnRequest = (Command, mpsc::Sender<io::Result<Child>>);

/// Starts all children on one thread that lives as long as this process, because PR_SET_PDEATHSIG refers to the
/// *thread* that forks.
static SPAWNER: LazyLock<Mutex<mpsc::Sender<SpawnRequest>>> = LazyLock::new(|| {
    let (requests, inbox) = mpsc::channel::<SpawnRequest>();
    let run = move || {
        for (mut command, reply) in inbox {
            let _ = reply.send(command.spawn());
        }
    };
    thread::Builder::new().name("spawner".into()).spawn(run).expect("the spawner thread");
    Mutex::new(requests)
});

/// A child process. It is killed when this value is dropped, and on Linux by the kernel when this process dies for any
/// reason.
#[derive(Debug)]
pub(crate) struct ChildGuard {
    pub(crate) child: Child,
}

impl ChildGuard {
    pub(crate) fn spawn(mut command: Command) -> io::Result<ChildGuard> {
        let parent = std::process::id();
        // Its own process group, so that Ctrl-C reaches only this process, which then terminates its children.
        command.process_group(0);
        // SAFETY: the closure calls async-signal-safe functions only and allocates nothing.
        unsafe {
            command.pre_exec(move || {
                #[cfg(target_os = "linux")]
                if libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL) != 0 {
                    return Err(io::Error::last_os_error());
                }
                // The parent may have died before prctl took effect.
                if libc::getppid() as u32 != parent {
                    libc::_exit(1);
                }
                Ok(())
            });
        }
        let (reply, inbox) = mpsc::channel();
        let requests = SPAWNER.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
        requests.send((command, reply)).expect("the spawner runs");
        drop(requests);
        Ok(ChildGuard { child: inbox.recv().expect("the spawner answers")? })
    }

    pub(crate) fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Sends SIGSTOP. Returns when the whole process has stopped.
    pub(crate) fn freeze(&self) {
        self.signal(libc::SIGSTOP);
        let mut info = MaybeUninit::<libc::siginfo_t>::zeroed();
        // SAFETY: `info` is valid for writes; WNOWAIT leaves an exit to be reaped by `child`.
        unsafe {
            libc::waitid(libc::P_PID, self.pid(), info.as_mut_ptr(), libc::WSTOPPED | libc::WEXITED | libc::WNOWAIT);
        }
    }

    /// Sends SIGCONT.
    pub(crate) fn thaw(&self) {
        self.signal(libc::SIGCONT);
    }

    /// Sends SIGTERM.
    pub(crate) fn terminate(&self) {
        self.signal(libc::SIGTERM);
    }

    /// Sends SIGKILL. Returns when the process has ended and its ports are free.
    pub(crate) fn kill(&mut self) -> io::Result<ExitStatus> {
        let _ = self.child.kill();
        self.child.wait()
    }

    pub(crate) fn exited(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().ok().flatten()
    }

    fn signal(&self, signal: libc::c_int) {
        // SAFETY: plain system call. The pid is ours until `child` is reaped, which takes `&mut self`.
        unsafe { libc::kill(self.pid() as libc::pid_t, signal) };
    }
}

impl Drop for ChildGuard {
    fn drop(&mut self) {
        let _ = self.kill();
    }
}
