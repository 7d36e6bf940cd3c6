//! The history of a configuration: the options of commands that record, `history`, `rollback` and `forget`.
//!
//! To record is to add a version to the history, with a copy of the configuration's values.

use clap::Args;
use gocore_etcd_core::config::engine::{Editor, RecordResult};
use gocore_etcd_core::config::{EtcdSource, HistoryOptions};
use serde::Serialize;

use crate::failure::{CliResult, print_message};
use crate::output::Output;

/// The options of each command that changes a configuration.
#[derive(Args)]
pub(super) struct HistoryFlags {
    /// A message for the history
    #[arg(short, long, conflicts_with = "no_history")]
    message: Option<String>,
    /// Do not record a version
    #[arg(long)]
    no_history: bool,
}

impl HistoryFlags {
    /// Runs a change with a source that records it, and prints the notices about the history.
    pub(super) async fn run(
        self,
        source: EtcdSource,
        name: &str,
        change: impl AsyncFnOnce(&EtcdSource) -> CliResult<()>,
    ) -> CliResult<RecordResult> {
        let source = if self.no_history { source } else { source.with_history(HistoryOptions::default())? };
        let source = source.with_message(&self.message.unwrap_or_default());
        change(&source).await?;
        let recorded = Editor(&source).recorded();
        match &recorded {
            RecordResult::Version { is_first: true, .. } => print_that_copies_remain(name),
            RecordResult::Denied(why) => print_message(&format!("warning: {why}")),
            RecordResult::Version { .. } | RecordResult::Nothing => {}
        }
        Ok(recorded)
    }
}

fn print_that_copies_remain(name: &str) {
    print_message(&format!("copies of old values remain in the history; `config forget {name}` deletes them"));
}

/// Prints that a deleted configuration still has copies in its history, unless that was printed already or it has none.
pub(super) async fn warn_of_remaining_copies(source: &EtcdSource, name: &str, recorded: RecordResult) {
    let may_have_copies = match recorded {
        RecordResult::Version { is_first, .. } => !is_first,
        // If the history cannot be read, assume that it has copies.
        RecordResult::Nothing | RecordResult::Denied(_) => {
            !source.history().await.is_ok_and(|versions| versions.is_empty())
        }
    };
    if may_have_copies {
        print_that_copies_remain(name);
    }
}

#[derive(Serialize)]
struct Version {
    version: i64,
    revision: i64,
    time: String,
    user: String,
    host: String,
    action: String,
    message: String,
    /// Whether programs that record no history wrote this version.
    by_others: bool,
    size: u64,
}

pub(super) async fn list(source: &EtcdSource, output: Output) -> CliResult<()> {
    let versions = source.history().await?;
    // The hint is left out for a user who may only read the history.
    if Editor(source).differs_from_history().await.unwrap_or(false) {
        print_message(
            "the stored configuration differs from the newest version: it has changes that are not recorded yet",
        );
    }
    let versions = versions.into_iter().map(|it| Version {
        version: it.version,
        revision: it.revision,
        time: humantime::format_rfc3339_seconds(it.time).to_string(),
        user: it.user,
        host: it.host,
        action: it.action,
        message: it.message,
        by_others: it.by_others,
        size: it.size,
    });
    output.print_list(&versions.collect::<Vec<_>>(), ["VERSION", "TIME", "USER", "HOST", "ACTION", "MESSAGE"], |it| {
        [&it.version.to_string(), &it.time, &it.user, &it.host, &it.action, &it.message].map(String::clone)
    })
}

pub(super) async fn rollback(source: &EtcdSource, name: &str, version: Option<i64>) -> CliResult<()> {
    let (revision, target, nested_config_key) = Editor(source).rollback(version).await?;
    if let Some(key) = nested_config_key {
        print_message(&format!(
            "warning: keys such as {key} were changed or deleted, and may belong to a nested configuration; `config rollback {name}` undoes this"
        ));
    }
    print_message(&format!("{name} was rolled back to {target}, and saved at revision {revision}"));
    Ok(())
}

pub(super) async fn forget(source: &EtcdSource, name: &str) -> CliResult<()> {
    source.forget_history().await?;
    print_message(&format!(
        "the history of {name} was deleted; etcd keeps deleted values until its next compaction, and until then `config rollback` can restore them"
    ));
    let name = name.trim_matches('/');
    for (slash, _) in name.match_indices('/') {
        let outer = &name[..slash];
        print_message(&format!(
            "warning: a history of {outer} also has copies of these values; `config forget {outer}` deletes them"
        ));
    }
    Ok(())
}
