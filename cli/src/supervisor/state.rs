//! Decides what happens between the start of a command and its exit: events in, actions out, no I/O.

use std::process::{ExitCode, ExitStatus};

use crate::failure;
use crate::guardian::End;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Event {
    /// This program has received a signal.
    Signal(i32),
    /// What the command runs under is lost.
    Lost,
    /// [`Action::Withdraw`] has finished or timed out.
    Withdrawn,
    /// The command has exited. Other processes of it may be left.
    Exited,
    /// No process is left.
    Ended(End),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    /// Start to withdraw what others must not see once the command shuts down: a registration.
    Withdraw,
    PassOn(i32),
    /// Kill all processes.
    Kill,
    Finish(Verdict),
}

/// How a supervised command has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// By itself or by a signal.
    Exited(ExitStatus),
    /// It was terminated, because what it ran under was lost or about to expire.
    Lost {
        /// SIGINT or SIGTERM had been received, so the command must not be started again.
        is_stopping: bool,
    },
}

impl Verdict {
    /// The exit code of this program.
    pub(crate) fn exit_code(self) -> ExitCode {
        match self {
            Self::Exited(status) => failure::code_of(status).into(),
            Self::Lost { .. } => failure::LOST.into(),
        }
    }
}

#[derive(Debug, Default)]
enum Withdrawal {
    #[default]
    NotStarted,
    /// With the signals that wait for it.
    Running(Vec<i32>),
    Done,
}

#[derive(Debug, Default)]
pub(super) struct State {
    is_stopping: bool,
    withdrawal: Withdrawal,
}

impl State {
    pub(super) fn on(&mut self, event: Event) -> Vec<Action> {
        match event {
            Event::Signal(signal) => {
                let stops = matches!(signal, libc::SIGINT | libc::SIGTERM);
                self.is_stopping |= stops;
                let mut actions = if stops { self.withdraw() } else { Vec::new() };
                match &mut self.withdrawal {
                    Withdrawal::Running(waiting) => waiting.push(signal),
                    _ => actions.push(Action::PassOn(signal)),
                }
                actions
            }
            Event::Withdrawn => match std::mem::replace(&mut self.withdrawal, Withdrawal::Done) {
                Withdrawal::Running(waiting) => waiting.into_iter().map(Action::PassOn).collect(),
                _ => Vec::new(),
            },
            Event::Lost => vec![Action::Kill],
            Event::Exited => self.withdraw(),
            // The guardian knows whether the loss or the exit came first.
            Event::Ended(End { lost: true, .. }) => {
                vec![Action::Finish(Verdict::Lost { is_stopping: self.is_stopping })]
            }
            Event::Ended(End { status, .. }) => vec![Action::Finish(Verdict::Exited(status))],
        }
    }

    fn withdraw(&mut self) -> Vec<Action> {
        if !matches!(self.withdrawal, Withdrawal::NotStarted) {
            return Vec::new();
        }
        self.withdrawal = Withdrawal::Running(Vec::new());
        vec![Action::Withdraw]
    }
}

#[cfg(test)]
mod tests;
