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
        let nested = if name.contains('/') { " --allow-nested-name" } else { "" };
        let separator = if name.starts_with('-') { " --" } else { "" };
        format!("{}{nested} {action}{separator} {}", self.start, shell_word(name))
    }
}
