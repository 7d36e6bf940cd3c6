//! A separate thread for a callback that does the application's work. The work may run for hours, so it must not occupy
//! a thread of the callback pool: that may be the only one the system provides for the other callbacks.

use std::sync::mpsc::{self, Sender};

use gocore_etcd_core::bridge::{ForkGeneration, new_error, spawn_thread_without_signals};
use gocore_etcd_core::{ErrorKind, Result};

use super::{CallbackContext, Job, run};

/// Runs jobs in order, until it is ended or the last clone is dropped.
#[derive(Clone)]
pub(crate) struct DedicatedThread(Sender<Option<Job>>);

impl DedicatedThread {
    /// # Errors
    /// ResourceExhausted if the system provides no thread.
    pub(crate) fn start(op: &'static str, name: &str) -> Result<Self> {
        let (jobs, receiver) = mpsc::channel::<Option<Job>>();
        let created_in = ForkGeneration::current();
        let work = move || {
            // If a job forked, this is the child, where everything here belongs to the parent.
            while created_in.is_current()
                && let Ok(Some(job)) = receiver.recv()
            {
                run(CallbackContext::Work, job);
            }
        };
        spawn_thread_without_signals(name, work)
            .map_err(|error| new_error(ErrorKind::ResourceExhausted, op, error.to_string()))?;
        Ok(Self(jobs))
    }

    pub(super) fn push(&self, job: Job) {
        // Fails only after the subscription has ended, when its jobs have nothing to do.
        drop(self.0.send(Some(job)));
    }

    /// Lets the thread exit after the jobs that are queued.
    pub(super) fn end(&self) {
        drop(self.0.send(None));
    }
}
