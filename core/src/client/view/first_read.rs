//! How long the getters of C and Python wait for the first read of a new view.

use std::time::Duration;

use super::{Content, Reader};
use crate::base::time::Deadline;

/// How long a getter waits even if all endpoints have failed. They may be back, which the first read finds out.
const MIN_WAIT: Duration = Duration::from_millis(500);

/// How long an endpoint must be silent to count as failed. A distant member looks silent at first.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(2);

/// They count from the creation of the view, so that an outage delays only its first getters.
pub(super) struct Deadlines {
    earliest: Deadline,
    latest: Deadline,
}

impl Deadlines {
    pub(super) fn starting_now(request_timeout: Duration) -> Self {
        Self { earliest: Deadline::after(MIN_WAIT), latest: Deadline::after(request_timeout) }
    }
}

impl<C: Content> Reader<C> {
    /// See [`View::is_loading`](crate::bridge::View::is_loading).
    pub(crate) fn is_loading(&self) -> bool {
        let content = self.content();
        let progress = content.progress();
        !self.may_answer(progress) && progress.denial.is_none() && !self.first_read.latest.has_passed()
    }

    /// See [`View::wait_for_first_read`](crate::bridge::View::wait_for_first_read).
    pub(crate) async fn wait_for_first_read(&self) {
        let unreachable = async {
            self.first_read.earliest.wait_until_passed().await;
            self.client.kv_client().transport().all_endpoints_failed(SILENCE_TIMEOUT).await;
        };
        tokio::select! {
            // The getter reports the error.
            _ = self.wait_synced(0) => {}
            () = self.first_read.latest.wait_until_passed() => {}
            () = unreachable => {}
        }
    }
}
