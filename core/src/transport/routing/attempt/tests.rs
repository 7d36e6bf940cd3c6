//! A message is either withdrawn or sent, never both.

use bytes::Bytes;

use super::*;

#[test]
fn a_message_is_either_sent_or_withdrawn() {
    let attempt = Attempt::new(OutgoingBody::Message(Bytes::new()), Vec::new(), false);
    assert!(attempt.withdraw());
    assert!(attempt.unsent.take().is_none(), "it cannot be both sent and withdrawn");
}
