//! Switches the echo of a terminal off while a secret is typed.

use std::io::{self, IsTerminal};
use std::sync::OnceLock;

use rustix::stdio::stdin;
use rustix::termios::{LocalModes, OptionalActions, Termios, tcgetattr, tcsetattr};

use crate::signals::{FORWARDED_SIGNALS, is_ignored};

/// The terminal's settings from before.
static SETTINGS: OnceLock<Termios> = OnceLock::new();

/// The echo is back when this is dropped, or when a signal terminates the program.
pub(crate) struct HiddenInput {
    /// The signals with their handlers from before.
    handlers: Vec<(i32, libc::sighandler_t)>,
}

impl HiddenInput {
    /// None if standard input is no terminal.
    pub(crate) fn start() -> io::Result<Option<Self>> {
        if !io::stdin().is_terminal() {
            return Ok(None);
        }
        let mut settings = tcgetattr(stdin())?;
        SETTINGS.get_or_init(|| settings.clone());
        let handler = restore_and_terminate as extern "C" fn(i32) as libc::sighandler_t;
        // SAFETY: the handler makes only async-signal-safe calls.
        let handle = |signal| (signal, unsafe { libc::signal(signal, handler) });
        let hidden =
            Self { handlers: FORWARDED_SIGNALS.into_iter().filter(|it| !is_ignored(*it)).map(handle).collect() };
        settings.local_modes.remove(LocalModes::ECHO);
        tcsetattr(stdin(), OptionalActions::Now, &settings)?;
        Ok(Some(hidden))
    }
}

impl Drop for HiddenInput {
    fn drop(&mut self) {
        restore();
        for (signal, handler) in &self.handlers {
            // SAFETY: this was the signal's handler before.
            unsafe { libc::signal(*signal, *handler) };
        }
    }
}

fn restore() {
    if let Some(settings) = SETTINGS.get() {
        // The call fails only if the terminal is gone.
        let _ = tcsetattr(stdin(), OptionalActions::Now, settings);
    }
}

extern "C" fn restore_and_terminate(signal: i32) {
    restore();
    // SAFETY: plain system calls.
    unsafe {
        libc::signal(signal, libc::SIG_DFL);
        libc::raise(signal);
    }
}
