//! How `gocore-etcd lead` waits for a leadership, and which failures end it.

use std::sync::Arc;
use std::time::Duration;

use gocore_etcd_core::own_timeouts::with_known_cause;
use gocore_etcd_core::{CandidacyState, Client, ErrorKind, Leadership};

use crate::failure::{CliResult, print_message};

/// The campaigns of one `lead`.
pub(super) struct Campaign<'a> {
    client: &'a Client,
    name: &'a str,
    id: &'a str,
    ttl: Duration,
    /// From then on, a refusal is no mistake in the command. It hits the standbys too, so nobody would lead if they all
    /// exited.
    was_in_queue: bool,
}

impl<'a> Campaign<'a> {
    pub(super) fn new(client: &'a Client, name: &'a str, id: &'a str, ttl: Duration) -> Self {
        Self { client, name, id, ttl, was_in_queue: false }
    }

    /// Waits until this program leads. The candidacy ends there, so that it does not enter the queue again while the
    /// command of a lost leadership still runs.
    pub(super) async fn win(&mut self) -> CliResult<Arc<Leadership>> {
        let Self { client, name, id, ttl, .. } = *self;
        let mut candidacy = client.candidacy(name, id, ttl)?;
        let mut is_refused = false;
        loop {
            let change = candidacy.changed().await;
            self.was_in_queue |= candidacy.state() != CandidacyState::Waiting { place: None };
            match change {
                Err(error) if !self.was_in_queue || error.kind() == ErrorKind::Closed => return Err(error.into()),
                Err(error) => {
                    is_refused = true;
                    print_message(&format!("trying again: {error}"));
                }
                Ok(CandidacyState::Lost) if !is_refused => {
                    print_message(&with_known_cause(client, "trying again: the place in the queue was lost"));
                }
                Ok(CandidacyState::Waiting { place: Some(_) } | CandidacyState::Leading { .. }) => {
                    if std::mem::take(&mut is_refused) {
                        print_message(&format!("{id} is a candidate for {name} again"));
                    }
                    if let Some(leadership) = candidacy.leadership() {
                        return Ok(leadership);
                    }
                }
                Ok(_) => {}
            }
        }
    }
}
