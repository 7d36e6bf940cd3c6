//! What all commands that change a configuration share: the condition, the history, the result, waiting and rollback.

use std::time::Duration;

use clap::Args;
use gocore_etcd_core::config::engine::{Editor, RecordResult, Saved};
use gocore_etcd_core::config::{EtcdSource, HistoryOptions};
use gocore_etcd_core::{Client, ErrorKind};
use serde::Serialize;

use super::history::print_that_copies_remain;
use super::wait::{Verdict, Waiter};
use crate::failure::{self, CliResult, Failure, print_message};
use crate::output::{Output, print_json};
use crate::settings::parse_duration;
use crate::signals::Signals;

const DEFAULT_WAIT_TIMEOUT: Duration = Duration::from_secs(30);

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

/// The options for what follows a save.
#[derive(Args, Default)]
pub(super) struct WaitFlags {
    /// Wait until the running programs have applied the change; exit code 1 if one has not, 66 if none reports
    ///
    /// It waits for the instances that `config status` lists at the save, and names those that have not applied it:
    ///   refused     its validation has failed, also if it has started since
    ///   failed      a change handler has failed
    ///   silent      it has not answered in time
    ///   superseded  it has skipped this save for a later one
    ///   pending     it had not answered when --rollback-if-refused stopped waiting
    ///   ended       its report has been gone for 2 s. That is no failure, unless all have ended (66)
    ///
    /// The report of a program that is killed, frozen or cut off from etcd expires after 15 s, and it then counts as
    /// ended. If this command has lost its connection meanwhile, as in a restart of etcd, it counts as silent instead.
    /// If etcd cannot be reached at the end, the exit code is 69. The change stays saved in all these cases.
    ///
    /// --json adds `applied` and `instances`.
    #[arg(long, verbatim_doc_comment)]
    wait: bool,
    /// How long to wait, and again after a rollback; implies --wait [default: 30s]
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    wait_timeout: Option<Duration>,
    /// Restore what was stored before if an instance refuses or fails, and wait for that too; implies --wait
    ///
    /// The other instances have 2 s after the first refusal. Nothing is restored if somebody else has saved since, if
    /// nothing has changed, or if instances are only silent. A configuration that was new is deleted. The exit code is
    /// 1 in any case. --json adds `rollback`, with the same fields as the save.
    #[arg(long)]
    rollback_if_refused: bool,
}

impl WaitFlags {
    /// None if the command does not wait.
    fn timeout(&self) -> Option<Duration> {
        self.wait_timeout.or((self.wait || self.rollback_if_refused).then_some(DEFAULT_WAIT_TIMEOUT))
    }
}

/// The JSON of a save.
#[derive(Serialize)]
struct Written {
    /// The version that has the saved document. None if none has, as after --no-history.
    version: Option<i64>,
    revision: i64,
    changed: bool,
    #[serde(flatten)]
    verdict: Option<Verdict>,
    #[serde(skip_serializing_if = "Option::is_none")]
    rollback: Option<Box<Written>>,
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
}

/// One run of a command that changes a configuration.
pub(super) struct Write<'a> {
    pub(super) client: &'a Client,
    pub(super) name: String,
    pub(super) source: EtcdSource,
    pub(super) wait: WaitFlags,
    pub(super) output: Output,
}

impl Write<'_> {
    /// Runs the change, waits for it and undoes it as the flags say, and prints the result.
    pub(super) async fn run(&self, change: impl AsyncFnOnce(&EtcdSource) -> CliResult<Saved>) -> CliResult<()> {
        let change = Box::pin(change(&self.source));
        let Some(timeout) = self.wait.timeout() else {
            let written = self.announce(&change.await?)?;
            return self.print_json(&written);
        };
        let mut waiter = Waiter::start(self.client, &self.source, timeout).await?;
        let saved = waiter.during(change).await?;
        let mut written = self.announce(&saved)?;
        // After an editor has run, signals no longer end this program by themselves.
        let result = Signals::listen()?.interruptible(Box::pin(self.roll_out(&mut waiter, &saved, &mut written))).await;
        // The save has happened, so a script gets its version whatever came after it.
        self.print_json(&written)?;
        result
    }

    async fn roll_out(&self, waiter: &mut Waiter<'_>, saved: &Saved, written: &mut Written) -> CliResult<()> {
        let (name, may_undo) = (&self.name, self.wait.rollback_if_refused);
        let verdict = written.verdict.insert(self.wait_for(waiter, saved, may_undo).await?);
        if !(may_undo && verdict.is_refused) {
            return verdict.check(name);
        }
        let refused = |code, what: &str| Failure::new(code, format!("not all instances accept {name}; {what}"));
        if !written.changed {
            return Err(refused(failure::NOT_APPLIED, "nothing has changed, so nothing was rolled back"));
        }
        let source = match saved.version() {
            Some(version) => self.source.clone().with_message(&format!("version {version} was refused")),
            None => self.source.clone(),
        };
        let undone = Editor(&source).undo(saved).await.map_err(|error| match error.kind() {
            ErrorKind::Conflict => {
                refused(failure::NOT_APPLIED, "somebody else has saved since, so it was not rolled back")
            }
            _ => {
                let Failure { code, why } = error.into();
                refused(code, &format!("the rollback has failed: {why}"))
            }
        })?;
        print_message(&format!("rolling {name} back"));
        let rollback = written.rollback.insert(Box::new(self.announce(&undone)?));
        Err(match rollback.verdict.insert(self.wait_for(waiter, &undone, false).await?).applied {
            true => refused(failure::NOT_APPLIED, "it was rolled back"),
            false => refused(failure::NOT_APPLIED, "it was rolled back, but not all instances have confirmed that"),
        })
    }

    async fn wait_for(&self, waiter: &mut Waiter<'_>, saved: &Saved, ends_at_refusal: bool) -> CliResult<Verdict> {
        let verdict = waiter.wait(saved, ends_at_refusal).await?;
        verdict.print_problems();
        self.print_line(&verdict.summary())?;
        Ok(verdict)
    }

    /// Prints what a save has changed and recorded.
    fn announce(&self, saved: &Saved) -> CliResult<Written> {
        match &saved.recorded {
            RecordResult::Version { is_first: true, .. } => print_that_copies_remain(&self.name),
            RecordResult::Denied(why) => print_message(&format!("warning: {why}")),
            RecordResult::Version { .. } | RecordResult::Nothing => {}
        }
        let (version, revision, changed) = (saved.version(), saved.revision(), saved.has_changed());
        self.print_line(&match (version, changed) {
            (Some(version), true) => format!("version {version}, saved at revision {revision}"),
            (None, true) => format!("saved at revision {revision}, without a version"),
            (Some(version), false) => format!("nothing has changed, still version {version}"),
            (None, false) => "nothing has changed".to_owned(),
        })?;
        Ok(Written { version, revision, changed, verdict: None, rollback: None })
    }

    /// Text is printed step by step, and JSON as one value at the end.
    fn print_line(&self, line: &str) -> CliResult<()> {
        if self.output.json { Ok(()) } else { self.output.print_event(&(), |()| format!("{}: {line}", self.name)) }
    }

    fn print_json(&self, written: &Written) -> CliResult<()> {
        if self.output.json { print_json(written) } else { Ok(()) }
    }
}
