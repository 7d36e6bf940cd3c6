//! What all commands that change a configuration share: the condition, the history and the result.

use clap::Args;
use gocore_etcd_core::config::engine::{Editor, RecordResult, Saved};
use gocore_etcd_core::config::{EtcdSource, HistoryOptions};
use serde::Serialize;

use super::history::print_that_copies_remain;
use crate::failure::{CliResult, print_message};
use crate::output::Output;

/// The options of each command that changes a configuration.
#[derive(Args)]
pub(super) struct WriteFlags {
    /// A message for the history
    #[arg(short, long, conflicts_with = "no_history")]
    message: Option<String>,
    /// Do not record a version
    #[arg(long)]
    no_history: bool,
    /// Change nothing, and exit with 75, unless this version is the newest
    ///
    /// A later change that is not recorded, as by etcdctl, is a conflict too. 0 means that nothing is stored or
    /// recorded.
    #[arg(long, value_name = "VERSION", value_parser = clap::value_parser!(i64).range(0..))]
    if_version: Option<i64>,
}

/// What a save prints.
#[derive(Serialize)]
struct Written {
    /// The version that has the saved document. None if none has, as after --no-history.
    version: Option<i64>,
    revision: i64,
    changed: bool,
}

impl Written {
    fn of(saved: &Saved) -> Self {
        Self { version: saved.version(), revision: saved.revision(), changed: saved.has_changed() }
    }

    fn line(&self, name: &str) -> String {
        match *self {
            Self { changed: false, version: Some(version), .. } => {
                format!("{name}: nothing has changed, still version {version}")
            }
            Self { changed: false, .. } => format!("{name}: nothing has changed"),
            Self { version: Some(version), revision, .. } => {
                format!("{name}: version {version}, saved at revision {revision}")
            }
            Self { revision, .. } => format!("{name}: saved at revision {revision}, without a version"),
        }
    }
}

impl WriteFlags {
    /// The source whose saves follow these flags.
    pub(super) async fn prepare(&self, source: EtcdSource) -> CliResult<EtcdSource> {
        let source = if self.no_history { source } else { source.with_history(HistoryOptions::default())? };
        let source =
            Editor(&source.with_message(self.message.as_deref().unwrap_or_default())).if_version(self.if_version);
        // The save checks it again. Here the conflict comes before an editor, and before errors that it has caused.
        if self.if_version.is_some() {
            Editor(&source).current().await?;
        }
        Ok(source)
    }

    /// Runs a change, and prints its result.
    pub(super) async fn run(
        self,
        source: EtcdSource,
        name: &str,
        output: Output,
        change: impl AsyncFnOnce(&EtcdSource) -> CliResult<Saved>,
    ) -> CliResult<()> {
        let saved = change(&self.prepare(source).await?).await?;
        match &saved.recorded {
            RecordResult::Version { is_first: true, .. } => print_that_copies_remain(name),
            RecordResult::Denied(why) => print_message(&format!("warning: {why}")),
            RecordResult::Version { .. } | RecordResult::Nothing => {}
        }
        output.print_event(&Written::of(&saved), |written| written.line(name))
    }
}
