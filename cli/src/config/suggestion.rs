//! The commands that messages suggest.

use common::escape::shell_word;
use gocore_etcd_core::config::RollbackTarget;
use gocore_etcd_core::config::engine::{RollbackAdvice, Saved};

use crate::connection::Settings;

/// Writes commands of `config` that reach the same etcd as this one, and can be pasted into a shell.
pub(super) struct Suggestions {
    start: String,
}

impl Suggestions {
    pub(super) fn new(settings: &Settings) -> Self {
        Self { start: format!("{} config", settings.command()) }
    }

    /// The subcommand `action` for the configuration `name`.
    pub(super) fn command(&self, action: &str, name: &str) -> String {
        self.command_with(action, name, None)
    }

    /// The command that removes `path` from the configuration `name`.
    pub(super) fn unset(&self, name: &str, path: &str) -> String {
        self.command_with("unset", name, Some(path))
    }

    /// The command that the user may mean by a rollback of the configuration `name` that was refused, in backticks.
    pub(super) fn rollback(&self, name: &str, advice: RollbackAdvice) -> String {
        let RollbackAdvice::Rollback(target) = advice else { return format!("`{}`", self.command("history", name)) };
        let command = match target {
            RollbackTarget::Version(version) => self.command_with("rollback", name, Some(&version.to_string())),
            // No history says what was stored then. Before the put of a Go program, it was nothing.
            RollbackTarget::Revision(revision) => {
                self.command(&format!("rollback --dry-run --revision {revision}"), name)
            }
            _ => self.command("rollback", name),
        };
        format!("`{command}`")
    }

    /// The command that undoes a save that has changed the configuration `name`.
    pub(super) fn undo(&self, name: &str, saved: &Saved) -> String {
        let flags = match saved.version() {
            Some(version) => format!("--if-version {version}"),
            None if saved.has_created() => {
                return format!("echo '{{}}' | {} -", self.command("import --no-history", name));
            }
            None => format!("--no-history --revision {}", saved.revision() - 1),
        };
        self.command(&format!("rollback {flags}"), name)
    }

    fn command_with(&self, action: &str, name: &str, argument: Option<&str>) -> String {
        let arguments = || [name].into_iter().chain(argument);
        let nested = if name.contains('/') { " --allow-nested-name" } else { "" };
        let separator = if arguments().any(|argument| argument.starts_with('-')) { " --" } else { "" };
        let words: Vec<_> = arguments().map(shell_word).collect();
        format!("{}{nested} {action}{separator} {}", self.start, words.join(" "))
    }
}
