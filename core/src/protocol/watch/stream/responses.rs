//! Passes the responses of a stream to its watches.

use super::Task;
use super::catch_up::CatchUp;
use super::requests::{Request, Requests};
use super::watch_ids::WatchIds;
use crate::base::error::{Error, ErrorKind, Result};
use crate::base::time::{Deadline, SuspendAwareInstant};
use crate::protocol::watch::Watches;
use crate::protocol::watch::cursor::Message;
use crate::transport::TokenVersion;
use crate::transport::wire::WatchResponse;

impl Task {
    /// Handles the stream's `number`th answer to a progress request.
    pub(super) fn handle_stream_progress(&mut self, message: &Message, number: u64, requests: &mut Requests) {
        if self.transport.server_features().has_reliable_progress {
            self.watches.retain(|id, watch| requests.follow_up(*id, watch.handle_stream_progress(message, number)));
        }
    }

    /// Passes a response to its watch.
    ///
    /// # Errors
    /// `Unauthenticated` if the stream's `token` is stale. `Unavailable` if a stale token may be the reason why a watch
    /// was refused.
    pub(super) fn handle_response(
        &mut self,
        response: WatchResponse,
        requests: &mut Requests,
        ids: &mut WatchIds,
        token: Option<TokenVersion>,
    ) -> Result<()> {
        let id = ids.id_of_response(&response);
        if response.canceled
            && let Some(error) = self.transport.stale_token_error(&response.cancel_reason)
        {
            return Err(error);
        }
        let refused = response.created && response.canceled && response.compact_revision == 0;
        if refused && token.is_some_and(|token| token != self.transport.token_version()) {
            // Servers before 3.5.6 report a stale token as missing permission (etcd #14547). A new stream with the
            // current token shows whether it was that.
            return Err(Error::new(ErrorKind::Unavailable, "watch").with_detail(response.cancel_reason));
        }
        if std::mem::take(&mut self.is_down) {
            tracing::info!(watches = self.watches.len(), "watches resumed");
            self.owner().iter().for_each(Watches::check_store);
        }
        if let Some(id) = id {
            self.warned_of_unanswered_creations &= !response.created;
            match self.watches.get_mut(&id) {
                Some(watch) => {
                    if response.created && !response.canceled {
                        self.transport.record_readable_key(watch.key());
                    }
                    let progress = watch.handle_response(response, ids.is_known_grpc_proxy());
                    if watch.is_catching_up() {
                        requests.catch_up = Some(CatchUp::new(SuspendAwareInstant::now()));
                    }
                    if !requests.follow_up(id, progress) {
                        self.watches.remove(&id);
                    }
                }
                // Cancelled, or abandoned, before it was created.
                None if response.created => requests.push(Request::Cancel(id)),
                None => {}
            }
        }
        while let Some((id, reason)) = ids.next_refusal() {
            if let Some(watch) = self.watches.get_mut(&id) {
                requests.follow_up(id, watch.handle_refusal(&reason));
            }
        }
        if self.next_creation_deadline(requests) == Deadline::NEVER {
            self.failures = 0;
        }
        Ok(())
    }
}
