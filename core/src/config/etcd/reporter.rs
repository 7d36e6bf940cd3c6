//! Keeps the report of a manager in etcd, with a publisher.

use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use futures_util::future::{BoxFuture, FutureExt};
use tokio::sync::Notify;

use super::leaves::{StoredState, path_of};
use crate::base::error::Result;
use crate::base::sync::locked;
use crate::client::Client;
use crate::coordination::lock_session::Process;
use crate::coordination::publisher::{KeyKind, PublishSpec, Publisher};
use crate::protocol::lease_client::{Ttl, random_id};
use settings::report::{Report, ReportState, Reporter, Stamp, marked_as_ended};

const OP: &str = KeyKind::Report.op();
const TTL: Duration = Duration::from_secs(15);
/// How long the start of a manager waits for its report to be written.
const FIRST_WRITE_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a manager may take for its first decision before it reports that it starts. Most then need only one write.
const STARTING_DELAY: Duration = Duration::from_millis(250);

/// The report of one manager about one configuration.
pub(super) struct EtcdReporter {
    client: Client,
    /// What the keys of all reports about this configuration start with, including the last slash.
    prefix: Arc<str>,
    state: Mutex<State>,
    publisher_started: Notify,
    this: Weak<Self>,
}

#[derive(Default)]
struct State {
    /// Whether the manager reports now.
    is_active: bool,
    /// The key and the process, from the first report on.
    sender: Option<(String, Process)>,
    /// While stored values are not valid YAML: the document and their paths. It never reaches the manager.
    unreadable: Option<(Stamp, Vec<String>)>,
    publisher: Option<Publisher>,
}

impl EtcdReporter {
    pub(super) fn new(client: &Client, prefix: &str) -> Arc<Self> {
        let (client, prefix) = (client.clone(), prefix.into());
        Arc::new_cyclic(|this| Self {
            client,
            prefix,
            state: Mutex::default(),
            publisher_started: Notify::new(),
            this: this.clone(),
        })
    }

    pub(super) fn prefix(&self) -> &str {
        &self.prefix
    }

    /// Takes the newest stored values, and reports them as refused if one cannot be read.
    pub(super) fn on_stored(&self, newest: impl FnOnce() -> Option<StoredState>) {
        let mut state = locked(&self.state);
        let Some(stored) = newest() else { return };
        let paths: Vec<_> = stored.malformed_leaves().map(|(key, _)| path_of(key)).collect();
        let earlier = state.unreadable.take().map(|(stamp, _)| stamp);
        state.unreadable = (!paths.is_empty()).then(|| (stored.stamp().or_unchanged(earlier), paths));
        if state.is_active {
            self.publish(&mut state, None, false);
        }
    }

    /// Without a report, an operator would not wait for a manager whose first handlers still run.
    fn report_a_slow_start(&self) {
        let this = self.this.clone();
        self.client.tasks().spawn(async move {
            tokio::time::sleep(STARTING_DELAY).await;
            let Some(this) = this.upgrade() else { return };
            let mut state = locked(&this.state);
            if state.is_active && state.publisher.is_none() {
                this.publish(&mut state, Some(Report { state: ReportState::Starting, ..Report::default() }), false);
            }
        });
    }

    fn publish(&self, state: &mut State, report: Option<Report>, stopped: bool) {
        let refusal =
            |(stamp, paths): &(Stamp, Vec<_>)| Report { refused: paths.clone(), ..stamp.report(ReportState::Refused) };
        let Some(report) = state.unreadable.as_ref().map(refusal).or(report) else { return };
        if let Err(error) = self.start_or_update(state, &Report { stopped, ..report }) {
            tracing::debug!(%error, prefix = self.prefix(), "the configuration is not reported");
        }
    }

    fn start_or_update(&self, state: &mut State, report: &Report) -> Result<()> {
        self.client.check_open(OP)?;
        let (key, process) = match &mut state.sender {
            Some(sender) => sender,
            none => none.insert((format!("{}{:016x}", self.prefix, random_id(OP)?), Process::current())),
        };
        let value = report.to_value(process);
        if let Some(publisher) = &state.publisher {
            // The publisher writes in the background, and only if the value differs.
            return publisher.update(OP, |_| Ok(value)).map(drop);
        }
        let publisher = state.publisher.insert(self.client.publishers().start(PublishSpec {
            key_kind: KeyKind::Report,
            key: key.clone().into(),
            value,
            ttl: Ttl::new(OP, TTL, TTL)?,
            exclusive: false,
            background: true,
            has_health_check: false,
        }));
        publisher.set_last_value(Some(marked_as_ended));
        self.publisher_started.notify_waiters();
        Ok(())
    }
}

impl Reporter for EtcdReporter {
    fn add_to_metrics(&self, is_failing: &Arc<AtomicBool>) {
        self.client.monitor().managers().add(is_failing);
    }

    fn send(&self, report: Option<Report>) {
        let mut state = locked(&self.state);
        if !std::mem::replace(&mut state.is_active, true) && report.is_none() {
            self.report_a_slow_start();
        }
        self.publish(&mut state, report, false);
    }

    fn first_stored(&self) -> BoxFuture<'_, ()> {
        let stored = async {
            loop {
                let started = self.publisher_started.notified();
                let write = locked(&self.state).publisher.as_ref().map(Publisher::first_write);
                match write {
                    Some(write) => return write.await,
                    None => started.await,
                }
            }
        };
        // The publisher logs a failure, and keeps trying.
        tokio::time::timeout(FIRST_WRITE_TIMEOUT, stored).map(drop).boxed()
    }

    fn remove(&self) {
        let mut state = locked(&self.state);
        // The next watch gets another key, which the last write of this one cannot replace.
        (state.is_active, state.publisher, state.sender) = (false, None, None);
    }

    fn note_crash(&self) {
        if let Some(publisher) = &locked(&self.state).publisher {
            publisher.set_last_value(None);
        }
    }

    fn leave(&self, report: Option<Report>) -> BoxFuture<'static, ()> {
        let mut state = locked(&self.state);
        self.publish(&mut state, report, true);
        let publisher = state.publisher.take();
        async move {
            if let Some(publisher) = publisher {
                publisher.leave(FIRST_WRITE_TIMEOUT).await;
            }
        }
        .boxed()
    }
}
