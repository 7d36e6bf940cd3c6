//! The commands that messages suggest.

use gocore_etcd_core::config::engine::shell_word;

use crate::settings::Settings;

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

    /// The command that saves a version of the configuration `name` again.
    pub(super) fn rollback(&self, name: &str, version: i64) -> String {
        self.command_with("rollback", name, Some(&version.to_string()))
    }

    /// The command that replaces the configuration `name` by `{}`, with a further flag.
    pub(super) fn import_empty(&self, flag: &str, name: &str) -> String {
        format!("echo '{{}}' | {} -", self.command(&format!("import {flag}"), name))
    }

    fn command_with(&self, action: &str, name: &str, argument: Option<&str>) -> String {
        let arguments = || [name].into_iter().chain(argument);
        let nested = if name.contains('/') { " --allow-nested-name" } else { "" };
        let separator = if arguments().any(|argument| argument.starts_with('-')) { " --" } else { "" };
        let words: Vec<_> = arguments().map(shell_word).collect();
        format!("{}{nested} {action}{separator} {}", self.start, words.join(" "))
    }
}
