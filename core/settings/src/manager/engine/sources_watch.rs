//! Watches all sources of a configuration.
//!
//! The base is the source that the manager writes to. Overlays are read-only sources, merged on top of it.

use std::panic::{AssertUnwindSafe, resume_unwind};
use std::sync::Arc;

use futures_util::future::{FutureExt, select_all};
use tokio::sync::watch;

use super::candidate::Candidate;
use super::first_loads::FirstLoads;
use super::reporting::ReportGuard;
use super::shared_state::SharedState;
use crate::manager::layers::Generation;
use crate::manager::layers::source_state::SourceState;
use crate::source::SourceWatch;
use crate::tree::raw_value::RawMap;
use common::error::{Error, ErrorExt, ErrorKind, Result};
use common::turns::in_turns;

const OP: &str = "config.watch";

/// A watch on all sources of a configuration. Dropping it ends the watch.
pub struct Watch<V> {
    shared: Arc<SharedState<V>>,
    /// How often the manager had been reset when the watch started. Another reset ends the watch.
    initial_reset_count: u64,
    /// Signals that the active configuration has changed.
    updates: watch::Receiver<()>,
    /// The watches, each with the index of its source.
    sources: Vec<(usize, Box<dyn SourceWatch>)>,
    /// The version of each source's document after the last result of its watch.
    versions: Vec<u64>,
    first_loads: FirstLoads,
    /// A liveness marker: each `SourceState` has a weak reference to it, to know whether it is still watched.
    alive: Arc<()>,
    /// The merged document that `next` last offered as a candidate, and the generation of the configuration that was
    /// active then, and whether it had text that is not read. The same document is not offered twice.
    offered: Option<(Generation, Arc<RawMap>, bool)>,
    _reports: ReportGuard,
}

impl<V: Clone + Send + Sync + 'static> Watch<V> {
    pub(super) fn start(shared: &Arc<SharedState<V>>) -> Result<Self> {
        let (mut sources, mut first_loads) = (Vec::new(), FirstLoads::new());
        for (index, source) in shared.settings().sources.iter().enumerate() {
            match source.watch() {
                Ok(watch) => sources.push((index, watch)),
                Err(error) if error.kind() == ErrorKind::Unsupported => {
                    log!(DEBUG, source = source.name(), "this source cannot be watched");
                    first_loads.add(index);
                }
                Err(error) => return Err(error),
            }
        }
        if sources.is_empty() {
            let error = Error::new(ErrorKind::Unsupported, OP).with_key(&shared.settings().name);
            return Err(error.with_detail("no source of this configuration can be watched"));
        }
        let alive = Arc::default();
        let mut layers = shared.layers();
        for (index, watch) in &sources {
            layers.set_watch(*index, &alive, watch.as_ref());
        }
        let (initial_reset_count, updates) = (layers.reset_count(), shared.updates());
        let versions = layers.sources().iter().map(SourceState::version).collect();
        drop(layers);
        Ok(Self {
            shared: Arc::clone(shared),
            initial_reset_count,
            updates,
            sources,
            versions,
            first_loads,
            alive,
            offered: None,
            _reports: shared.report_while_watching(),
        })
    }

    /// Waits for the next configuration that differs from the active one, without a timeout. There is none until each
    /// source has answered, or is optional.
    ///
    /// # Errors
    /// Closed after a reset, or when all sources were closed; the watch has ended. Any other error of a source, and
    /// the refusal of a value that does not fit its default, is returned once; the source's last document remains
    /// valid, and the next call continues the watch. If only one of several sources was closed, no error is returned;
    /// [`Engine::last_error`] reports it.
    ///
    /// # Cancel safety
    /// Safe: no change is lost.
    ///
    /// [`Engine::last_error`]: super::Engine::last_error
    pub async fn next(&mut self) -> Result<Candidate<V>> {
        AssertUnwindSafe(in_turns(self.wait_for_candidate())).catch_unwind().await.unwrap_or_else(|panic| {
            report_end(&self.shared, UnexpectedEnd::Panic);
            resume_unwind(panic)
        })
    }

    async fn wait_for_candidate(&mut self) -> Result<Candidate<V>> {
        loop {
            self.updates.mark_unchanged();
            if self.shared.layers().reset_count() != self.initial_reset_count || self.sources.is_empty() {
                return Err(Error::closed(OP)
                    .with_detail("the watch has ended")
                    .with_key(&self.shared.settings().name));
            }
            if let Some(candidate) = self.next_candidate() {
                return candidate;
            }
            self.shared.report();
            let next = select_all(self.sources.iter_mut().map(|(_, watch)| watch.next()));
            let (change, watch_index) = tokio::select! {
                (change, watch_index, _) = next => (change, watch_index),
                // The active configuration has changed. It may have been merged before the latest changes of the
                // sources.
                _ = self.updates.changed() => continue,
                loaded = self.first_loads.next(&self.shared) => {
                    loaded.inspect_err(|error| log_unreadable(&self.shared, error))?;
                    continue;
                }
            };
            let (source, _) = self.sources[watch_index];
            let change = change.map_err(|error| self.shared.mask_error_of(source, error));
            let is_missing = matches!(&change, Ok(change) if change.document.is_none());
            if is_missing && !self.shared.layers().sources()[source].has_answered() {
                self.first_loads.add(source);
                continue;
            }
            let outcome = {
                let mut layers = self.shared.layers();
                if layers.reset_count() != self.initial_reset_count {
                    continue;
                }
                let version = std::mem::replace(&mut self.versions[source], layers.sources()[source].version());
                if version != self.versions[source] && matches!(&change, Ok(change) if change.revision == 0) {
                    // The source was loaded or saved meanwhile, and without revisions it is unknown which document is
                    // newer. A new watch starts with the newest one.
                    let watch = self.shared.settings().sources[source].watch()?;
                    layers.set_watch(source, &self.alive, watch.as_ref());
                    self.sources[watch_index].1 = watch;
                    continue;
                }
                let change = match self.sources[watch_index].1.state().has_found_blank_file {
                    _ if !is_missing || source == 0 => change,
                    // A blank file is what a failed script or a full disk leaves.
                    true if layers.sources()[source].has_values() => Err(self.shared.blank_overlay(OP, source)),
                    false if self.shared.settings().requires_file(source) => {
                        Err(self.shared.deleted_overlay(OP, source))
                    }
                    _ => change,
                };
                let mut outcome = layers.on_watch_result(source, change);
                if outcome.is_ok() && layers.sources()[source].deletion().is_some() {
                    outcome = layers.on_watch_result(source, Err(self.shared.deleted_base(OP)));
                }
                self.versions[source] = layers.sources()[source].version();
                outcome
            };
            if let Err(error) = outcome {
                if error.kind() != ErrorKind::Closed {
                    log_unreadable(&self.shared, &error);
                    return Err(error);
                }
                // The program has closed this source. Returning the error would end the watch, but the other sources
                // continue.
                drop(self.sources.swap_remove(watch_index));
            }
        }
    }

    fn next_candidate(&mut self) -> Option<Result<Candidate<V>>> {
        // Text that is not read changes no value when it comes or goes.
        let known = self.shared.layers().source_documents();
        let has_unread_text = self.shared.unread_text(&known, self.shared.active().fields()).is_some();
        let mut layers = self.shared.layers();
        if !self.shared.has_required_sources(&layers) {
            return None;
        }
        let merged = self.shared.merged_as_known(&layers);
        let documents = layers.source_documents();
        let active = self.shared.active();
        if merged == active.merged && !has_unread_text {
            // The same values may come from other layers.
            let stack = self.shared.stack(&layers, &layers.base());
            layers.set_active_stack(stack.clone());
            layers.mark_applied();
            drop(layers);
            // A new line may have changed nothing because of a mistake.
            self.shared.warn_of_file_mistakes(&documents, &active);
            self.shared.warn_of_unread_names(&stack, &merged);
            // The document that was refused is no longer stored.
            if self.offered.take().is_some() {
                self.shared.layers().clear_config_refused_problem();
            }
            return None;
        }
        drop(layers);
        let offer = Some((active.generation, merged, has_unread_text));
        if self.offered == offer {
            return None;
        }
        self.offered = offer;
        Some(Candidate::read(&self.shared, None))
    }
}

fn log_unreadable<V: Clone>(shared: &SharedState<V>, error: &Error) {
    log!(WARN, %error, name = shared.settings().name, "a source of the configuration cannot be read");
}

/// Why a watch has ended, although the program has not stopped it.
#[derive(Clone, Copy)]
pub(crate) enum UnexpectedEnd {
    Panic,
    RuntimeEnded,
}

/// Logs the end of a watch, and makes it the manager's last error until another watch starts.
pub(crate) fn report_end<V: Clone>(shared: &SharedState<V>, end: UnexpectedEnd) {
    let (kind, why) = match end {
        UnexpectedEnd::Panic => (ErrorKind::Internal, "the watch has ended with a panic"),
        UnexpectedEnd::RuntimeEnded => {
            (ErrorKind::Closed, "the tokio runtime in which the watch was started has ended")
        }
    };
    let error = Error::new(kind, OP).with_key(&shared.settings().name).with_detail(why);
    log!(WARN, %error, "the configuration no longer follows its sources");
    shared.layers().watch_ended(error);
}
