//! The history of a configuration: `history`, `rollback` and `forget`.
//!
//! To record is to add a version to the history, with a copy of the configuration's values.

use gocore_etcd_core::config::engine::{Editor, RecordResult, Saved};
use gocore_etcd_core::config::{EtcdSource, RollbackTarget, Source};
use serde::Serialize;

use super::secrets::{SecretFlags, masked_action, masked_message};
use super::suggestion::Suggestions;
use crate::failure::{CliResult, print_message};
use crate::output::Output;

pub(super) fn print_that_copies_remain(suggest: &Suggestions, name: &str) {
    let forget = suggest.command("forget", name);
    print_message(&format!("copies of old values remain in the history of {name}; `{forget}` deletes them"));
}

/// For a new configuration, which has no old values yet.
pub(super) fn print_that_history_starts(suggest: &Suggestions, name: &str) {
    let forget = suggest.command("forget", name);
    print_message(&format!("the history of {name} keeps copies of the values that you save; `{forget}` deletes them"));
}

pub(super) fn warn_if_not_recorded(saved: &Saved) {
    if let RecordResult::Denied(why) = &saved.recorded {
        print_message(&format!("warning: {why}"));
    }
}

/// Prints that a deleted configuration still has copies in its history, unless that was printed already or it has none.
pub(super) async fn warn_of_remaining_copies(
    source: &EtcdSource,
    suggest: &Suggestions,
    name: &str,
    recorded: &RecordResult,
) {
    match recorded {
        RecordResult::Version { is_first: true, .. } => {}
        RecordResult::Version { .. } => print_that_copies_remain(suggest, name),
        RecordResult::Nothing | RecordResult::Denied(_) => warn_of_copies_in(source, suggest, name).await,
    }
}

/// Warns if the history of `name` has versions, or if that is unknown.
async fn warn_of_copies_in(source: &EtcdSource, suggest: &Suggestions, name: &str) {
    match source.history().await {
        Ok(versions) if versions.is_empty() => {}
        Ok(_) => print_that_copies_remain(suggest, name),
        Err(error) => print_message(&format!(
            "copies of old values may remain in the history of {name} ({error}); `{}` deletes them",
            suggest.command("forget", name)
        )),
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
    /// Whether programs that record no history wrote this version, at some time before `time`.
    by_others: bool,
    size: u64,
}

pub(super) async fn list(source: &EtcdSource, flags: SecretFlags, output: Output) -> CliResult<()> {
    let versions = source.history().await?;
    // The hint is left out for a user who may only read the history.
    if Editor(source).differs_from_history().await.unwrap_or(false) {
        print_message(
            "the stored configuration differs from the newest version: it has changes that are not recorded yet",
        );
    }
    if versions.is_empty() && !output.json {
        print_message(&format!("no versions of {} are recorded", Source::name(source)));
    }
    let versions = versions.into_iter().map(|it| Version {
        version: it.version,
        revision: it.revision,
        time: humantime::format_rfc3339_seconds(it.time).to_string(),
        user: it.user,
        host: it.host,
        action: if flags.show_secrets { it.action } else { masked_action(&it.action) },
        message: if flags.show_secrets { it.message } else { masked_message(&it.message) },
        by_others: it.by_others,
        size: it.size,
    });
    output.print_list(&versions.collect::<Vec<_>>(), ["VERSION", "TIME", "USER", "HOST", "ACTION", "MESSAGE"], |it| {
        let time = match it.action.as_str() {
            "damaged" => String::new(),
            _ if it.by_others => format!("before {}", it.time),
            _ => it.time.clone(),
        };
        [&it.version.to_string(), &time, &it.user, &it.host, &it.action, &it.message].map(String::clone)
    })
}

pub(super) async fn rollback(
    source: &EtcdSource,
    suggest: &Suggestions,
    name: &str,
    target: RollbackTarget,
) -> CliResult<Saved> {
    let (saved, target, nested_config_key) = Editor(source).rollback(target, &|it| suggest.rollback(name, it)).await?;
    if let Some(key) = nested_config_key {
        print_message(&format!(
            "warning: keys such as {key} were changed or deleted, and may belong to a nested configuration; `{}` undoes this",
            suggest.undo(name, &saved)
        ));
    }
    if saved.has_changed() {
        print_message(&format!("{name} was rolled back to {target}"));
    }
    Ok(saved)
}

pub(super) async fn forget(
    open: impl Fn(&str) -> gocore_etcd_core::Result<EtcdSource>,
    suggest: &Suggestions,
    name: &str,
) -> CliResult<()> {
    print_message(&match Editor(&open(name)?).forget_history().await? {
        true => format!(
            "the history of {name} was deleted; etcd keeps deleted values until its next compaction, and until then `config rollback --revision` can restore them"
        ),
        false => format!("{name} has no history, so nothing was deleted"),
    });
    // The history of an outer configuration has these values too.
    let name = name.trim_matches('/');
    for (slash, _) in name.match_indices('/') {
        warn_of_copies_in(&open(&name[..slash])?, suggest, &name[..slash]).await;
    }
    Ok(())
}
