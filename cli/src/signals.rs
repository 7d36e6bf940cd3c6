//! The signals that terminate this program or are passed on to its command, the child process that it runs.

use std::future::poll_fn;
use std::mem::MaybeUninit;
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, AtomicI32, Ordering};
use std::task::Poll;

use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::failure::{self, CliResult, Failure};

pub(crate) const FORWARDED_SIGNALS: [i32; 6] =
    [libc::SIGINT, libc::SIGTERM, libc::SIGHUP, libc::SIGQUIT, libc::SIGUSR1, libc::SIGUSR2];

/// The signals with which a system or a terminal tells a program to end.
pub(crate) const STOP_SIGNALS: [i32; 4] = [libc::SIGINT, libc::SIGTERM, libc::SIGHUP, libc::SIGQUIT];

/// Whether this program has received SIGINT.
static IS_INTERRUPTED: AtomicBool = AtomicBool::new(false);
/// Whether a command runs, and so may handle SIGINT.
static IS_COMMAND_RUNNING: AtomicBool = AtomicBool::new(false);
/// Whether the first SIGINT came while no command was running.
static IS_INTERRUPTED_WITHOUT_COMMAND: AtomicBool = AtomicBool::new(false);
/// The last stop signal that came while a command was running, or 0.
static STOP_SIGNAL_OF_COMMAND: AtomicI32 = AtomicI32::new(0);

/// The handler of [`STOP_SIGNALS`].
extern "C" fn note_stop(signal: i32) {
    let is_command_running = IS_COMMAND_RUNNING.load(Ordering::Relaxed);
    if is_command_running {
        STOP_SIGNAL_OF_COMMAND.store(signal, Ordering::Relaxed);
    }
    if signal == libc::SIGINT && !IS_INTERRUPTED.swap(true, Ordering::Relaxed) {
        IS_INTERRUPTED_WITHOUT_COMMAND.store(!is_command_running, Ordering::Relaxed);
    }
}

/// One of [`STOP_SIGNALS`], if it came while a command was running.
pub(crate) fn stop_signal_of_command() -> Option<i32> {
    Some(STOP_SIGNAL_OF_COMMAND.load(Ordering::Relaxed)).filter(|signal| *signal != 0)
}

/// Records that a command has started or exited.
pub(crate) fn set_command_running(is_running: bool) {
    IS_COMMAND_RUNNING.store(is_running, Ordering::Relaxed);
}

/// Receives signals. Those that were ignored when this program started, such as SIGHUP under `nohup`, stay ignored.
pub(crate) struct Signals(Vec<(i32, Signal)>);

impl Signals {
    /// Must be called once, within the runtime.
    pub(crate) fn listen() -> CliResult<Self> {
        // A second time, this would replace tokio's handler.
        static IS_INSTALLED: AtomicBool = AtomicBool::new(false);
        if !IS_INSTALLED.swap(true, Ordering::Relaxed) {
            // tokio's handler chains to this one. `next` would see the signal too late if the command exits first.
            for signal in STOP_SIGNALS.into_iter().filter(|signal| !is_ignored(*signal)) {
                // SAFETY: the handler only sets atomic flags.
                unsafe { libc::signal(signal, note_stop as extern "C" fn(i32) as libc::sighandler_t) };
            }
        }
        let listen = |number: i32| signal(SignalKind::from_raw(number)).map(|signal| (number, signal));
        let signals: Result<_, _> =
            FORWARDED_SIGNALS.into_iter().filter(|number| !is_ignored(*number)).map(listen).collect();
        signals.map(Self).map_err(|error| Failure::new(failure::OTHER, format!("signals: {error}")))
    }

    /// The number of the next signal.
    ///
    /// # Cancel safety
    /// Safe.
    pub(crate) async fn next(&mut self) -> i32 {
        poll_fn(|context| {
            let received =
                |(number, signal): &mut (i32, Signal)| signal.poll_recv(context).is_ready().then_some(*number);
            self.0.iter_mut().find_map(received).map_or(Poll::Pending, Poll::Ready)
        })
        .await
    }

    /// Cancels `work` at a signal, with the exit code of a program that the signal has terminated.
    pub(crate) async fn interruptible<T>(&mut self, work: impl Future<Output = CliResult<T>>) -> CliResult<T> {
        tokio::select! {
            biased;
            signal = self.next() => Err(terminated_by(signal)),
            result = work => result,
        }
    }
}

/// The failure for termination by a signal: exit code 128 + signal, and no message.
pub(crate) fn terminated_by(signal: i32) -> Failure {
    Failure::new(128 + signal as u8, "")
}

/// After Ctrl-C, terminates this program by SIGINT, because a shell continues its script after a normal exit. Otherwise
/// returns the exit code, also that of a command which has handled SIGINT and exited in its own way.
pub(crate) fn reraise_if_interrupted(code: ExitCode) -> ExitCode {
    // `LOST`: the lock or leadership was lost, and this program has terminated the command.
    let is_not_handled = [128 + libc::SIGINT as u8, failure::LOST].map(ExitCode::from).contains(&code);
    if (is_not_handled && IS_INTERRUPTED.load(Ordering::Relaxed))
        || IS_INTERRUPTED_WITHOUT_COMMAND.load(Ordering::Relaxed)
    {
        // SAFETY: plain system calls.
        unsafe {
            libc::signal(libc::SIGINT, libc::SIG_DFL);
            libc::raise(libc::SIGINT);
        }
    }
    code
}

pub(crate) fn signal_set(signals: impl IntoIterator<Item = i32>) -> libc::sigset_t {
    let mut set = MaybeUninit::zeroed();
    // SAFETY: the pointer is valid, and `sigemptyset` initializes the set.
    unsafe {
        libc::sigemptyset(set.as_mut_ptr());
        for signal in signals {
            libc::sigaddset(set.as_mut_ptr(), signal);
        }
        set.assume_init()
    }
}

/// Changes the signal mask of this thread and returns the previous one. Async-signal-safe.
pub(crate) fn set_mask(how: i32, set: &libc::sigset_t) -> libc::sigset_t {
    let mut before = signal_set([]);
    // SAFETY: the pointers are valid.
    unsafe { libc::pthread_sigmask(how, set, &raw mut before) };
    before
}

/// Blocks all signals in this thread and returns the previous mask.
pub(crate) fn block_all() -> libc::sigset_t {
    let mut all = signal_set([]);
    // SAFETY: the pointer is valid.
    unsafe { libc::sigfillset(&raw mut all) };
    set_mask(libc::SIG_SETMASK, &all)
}

pub(crate) fn is_ignored(signal: i32) -> bool {
    let mut action = MaybeUninit::<libc::sigaction>::zeroed();
    // SAFETY: without a new action the call only reads, and all zeros are a valid action.
    let action = unsafe {
        libc::sigaction(signal, std::ptr::null(), action.as_mut_ptr());
        action.assume_init()
    };
    action.sa_sigaction == libc::SIG_IGN
}
