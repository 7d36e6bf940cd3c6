//! Decides when the processes of a command get SIGTERM and SIGKILL: before its deadline, or after it has exited and
//! left some behind. It does no I/O; the time is a parameter.

use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};

/// How long processes that the command has left behind may keep running, for example a `tee` that still writes the last
/// lines.
const ORPHAN_GRACE: Duration = Duration::from_secs(1);

/// What the watchdog must do next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// Wait until this time, or until the next event.
    Wait(u64),
    /// SIGTERM to all processes.
    Terminate,
    /// SIGKILL to all processes, again and again until none is left.
    Kill,
}

/// The schedule for one command.
#[derive(Debug)]
pub(super) struct KillSchedule {
    /// The time between SIGTERM and SIGKILL. All times are in nanoseconds, see [`now`].
    grace: u64,
    /// When the command must have ended. `u64::MAX` if it has no deadline.
    deadline: u64,
    terminate_at: u64,
    kill_at: u64,
    sigterm_sent: bool,
    command_has_exited: bool,
    /// Whether the command was terminated before it exited by itself.
    pub(super) was_terminated: bool,
}

impl KillSchedule {
    pub(super) fn new(grace: Duration, deadline: Option<u64>) -> Self {
        let mut schedule = Self {
            grace: nanos(grace),
            deadline: u64::MAX,
            terminate_at: u64::MAX,
            kill_at: u64::MAX,
            sigterm_sent: false,
            command_has_exited: false,
            was_terminated: false,
        };
        if let Some(until) = deadline {
            schedule.set_deadline(until);
        }
        schedule
    }

    /// Moves the deadline. This has no effect once the processes have got SIGTERM.
    pub(super) fn set_deadline(&mut self, until: u64) {
        if !self.sigterm_sent {
            self.deadline = until;
        }
    }

    /// The command itself has exited. Schedules the termination of its remaining processes.
    pub(super) fn command_exited(&mut self, now: u64) {
        self.command_has_exited = true;
        self.terminate_at = self.terminate_at.min(now.saturating_add(nanos(ORPHAN_GRACE)));
    }

    /// The command may no longer run.
    pub(super) fn kill(&mut self, now: u64) {
        self.was_terminated |= !self.command_has_exited;
        self.kill_at = self.kill_at.min(now);
    }

    pub(super) fn next(&mut self, now: u64) -> Step {
        // Without a deadline, no SIGTERM is sent ahead of it.
        let deadline_sigterm_at =
            if self.deadline == u64::MAX { u64::MAX } else { self.deadline.saturating_sub(self.grace) };
        self.was_terminated |= now >= deadline_sigterm_at && !self.command_has_exited;
        let kill_at = self.deadline.min(self.kill_at);
        if now >= kill_at {
            return Step::Kill;
        }
        if self.sigterm_sent {
            return Step::Wait(kill_at);
        }
        let terminate_at = deadline_sigterm_at.min(self.terminate_at);
        if now >= terminate_at {
            self.sigterm_sent = true;
            self.kill_at = kill_at.min(now.saturating_add(self.grace));
            return Step::Terminate;
        }
        Step::Wait(terminate_at.min(kill_at))
    }
}

/// The time in nanoseconds, on a clock that also runs while the machine is suspended, as the leases of etcd do.
pub(super) fn now() -> u64 {
    #[cfg(target_os = "linux")]
    const CLOCK: ClockId = ClockId::Boottime;
    // On macOS, this clock includes the time asleep.
    #[cfg(not(target_os = "linux"))]
    const CLOCK: ClockId = ClockId::Monotonic;
    let time = clock_gettime(CLOCK);
    time.tv_sec as u64 * 1_000_000_000 + time.tv_nsec as u64
}

pub(super) fn now_plus(duration: Duration) -> u64 {
    now().saturating_add(nanos(duration))
}

fn nanos(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests;
