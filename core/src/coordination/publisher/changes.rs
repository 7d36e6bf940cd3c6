//! The subscription to the state of a published key.

use std::fmt;
use std::sync::Arc;

use super::shared_state::PublisherState;
use super::status::RegistrationState;
use crate::base::event_stream::{self, EventStream};

/// The changes of a registration's state. It does not keep the registration alive.
#[must_use = "the subscription ends when this is dropped"]
pub struct RegistrationChanges {
    shared: Arc<PublisherState>,
    last: Option<RegistrationState>,
}

// Released API, which the fields do not imply. This type only reads the shared state.
impl std::panic::UnwindSafe for RegistrationChanges {}
impl std::panic::RefUnwindSafe for RegistrationChanges {}

impl RegistrationChanges {
    pub(super) fn new(shared: Arc<PublisherState>) -> Self {
        Self { shared, last: None }
    }

    /// The first call returns the current state, each further call waits for a change. A slow caller may miss states,
    /// but never the newest. Returns None after `Deregistered`.
    ///
    /// # Cancel safety
    /// Safe: no change is lost.
    pub async fn next(&mut self) -> Option<RegistrationState> {
        let last = self.last;
        if last == Some(RegistrationState::Deregistered) {
            return None;
        }
        self.last = Some(self.shared.until(|status| Some(status.state).filter(|state| Some(*state) != last)).await);
        self.last
    }

    /// The results of [`next`](Self::next) as a stream.
    pub fn into_stream(self) -> EventStream<RegistrationState> {
        event_stream::new(self, |mut changes| async { Some((changes.next().await?, changes)) })
    }
}

impl fmt::Debug for RegistrationChanges {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RegistrationChanges")
            .field("key", &self.shared.printable_key())
            .field("last", &self.last)
            .finish()
    }
}
