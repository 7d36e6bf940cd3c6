//! The message of a request, before it is sent.

use std::sync::Mutex;

use super::message_body::OutgoingBody;
use crate::base::sync::locked;

/// The message of a request until a connection sends it or the caller withdraws it. Only one of them gets it.
///
/// A server cannot execute a gRPC request without its message, even if it received the headers. As long as the message
/// can be withdrawn, the request can be sent to another endpoint, even if it is a write. Error codes are less exact:
/// `Unavailable` and `Cancelled` occur both before and after sending.
#[derive(Default)]
pub(in crate::transport) struct UnsentMessage(Mutex<Option<OutgoingBody>>);

impl UnsentMessage {
    pub(in crate::transport) fn new(message: OutgoingBody) -> Self {
        Self(Mutex::new(Some(message)))
    }

    /// Sets the message of a streaming request, whose body exists only after the attempt was created.
    pub(in crate::transport) fn put(&self, message: OutgoingBody) {
        *locked(&self.0) = Some(message);
    }

    pub(in crate::transport) fn take(&self) -> Option<OutgoingBody> {
        locked(&self.0).take()
    }

    /// The size in bytes; 0 for a stream.
    pub(super) fn size(&self) -> usize {
        if let Some(OutgoingBody::Message(message)) = &*locked(&self.0) { message.len() } else { 0 }
    }

    /// Whether the message was neither sent nor withdrawn.
    pub(in crate::transport) fn is_pending(&self) -> bool {
        locked(&self.0).is_some()
    }
}
