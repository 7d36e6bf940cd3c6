//! Requests and responses: what was sent and what was not, what is buffered, and how either side ends a stream.
//!
//! To withdraw a message is to take it back (`take`) before it is sent, so that the request can go to another endpoint.

use bytes::Bytes;
use http_body_util::BodyExt as _;
use tokio::time::timeout;

use super::peer::*;
use crate::transport::http2::failure::{is_connect_error, is_unsent};
use crate::transport::http2::message_body::OutgoingBody;
use crate::transport::http2::unsent_message::UnsentMessage;

const HPACK_STATUS_200: u8 = 0x88;
/// The error code of RST_STREAM for a stream that is no longer needed.
const CANCEL: u8 = 8;

#[tokio::test]
async fn a_message_can_be_withdrawn_while_there_is_no_connection() {
    let (listener, address) = listener().await;
    drop(listener);
    let connection = connection(&address, |config| config);
    let message = message("put");
    let error = connection.send(request_head(), &message).await.err().unwrap();
    assert!(is_connect_error(&*error), "{error}");
    assert!(message.take().is_some(), "it was never sent");
}

#[tokio::test]
async fn a_withdrawn_message_is_not_sent() {
    let (listener, address) = listener().await;
    let connection = connection(&address, |config| config);
    let withdrawn = message("put");
    withdrawn.take().unwrap();
    let peer = async {
        let mut peer = Peer::accept(&listener).await;
        loop {
            let frame = peer.frame().await.unwrap();
            assert_ne!((frame.kind, frame.stream), (DATA, 1), "the message of the first request");
            if frame.kind == DATA {
                break peer.respond(frame.stream).await;
            }
        }
    };
    let requests = async {
        assert!(connection.send(request_head(), &withdrawn).await.is_err());
        send(&connection).await.unwrap();
    };
    tokio::join!(peer, requests);
}

#[tokio::test]
async fn a_request_that_is_dropped_ends_its_stream() {
    let (listener, address) = listener().await;
    let connection = connection(&address, |config| config);
    let (sender, receiver) = tokio::sync::mpsc::channel(1);
    let message = streamed_messages(receiver);
    let mut request = Box::pin(connection.send(request_head(), &message));
    let mut peer = tokio::select! {
        _ = &mut request => panic!("the server has not responded"),
        peer = async {
            let mut peer = Peer::accept(&listener).await;
            peer.next(HEADERS).await;
            peer
        } => peer,
    };
    // The stream ends even though the sender of its messages still exists.
    drop(request);
    assert_eq!(peer.next(RST_STREAM).await.stream, 1);
    drop(sender);
}

#[tokio::test]
async fn at_most_two_messages_are_buffered_under_backpressure() {
    let (listener, address) = listener().await;
    let connection = connection(&address, |config| config);
    let (sender, receiver) = tokio::sync::mpsc::channel(1);
    let message = streamed_messages(receiver);
    let mut request = Box::pin(connection.send(request_head(), &message));
    let large = Bytes::from(vec![7; 65_535]);
    let mut peer = tokio::select! {
        _ = &mut request => panic!("the server has not responded"),
        peer = async {
            let mut peer = Peer::accept(&listener).await;
            // The first message fills the window, the second is buffered, and a third waits in the channel.
            for _ in 0..3 {
                timeout(LONG_TIMEOUT, sender.send(large.clone())).await.unwrap().unwrap();
            }
            let mut seen = 0;
            while seen < large.len() {
                seen += peer.next(DATA).await.bytes.len();
            }
            peer
        } => peer,
    };
    let more = timeout(SHORT_TIMEOUT, sender.send(large.clone())).await;
    assert!(more.is_err(), "the sender is held up");
    let window_increment = (4 * 65_535_u32).to_be_bytes();
    for stream in [0, 1] {
        peer.send(WINDOW_UPDATE, 0, stream, &window_increment).await;
    }
    timeout(LONG_TIMEOUT, sender.send(large.clone())).await.unwrap().unwrap();
    let mut seen = 0;
    while seen < 3 * large.len() {
        seen += peer.next(DATA).await.bytes.len();
    }
    assert_eq!(seen, 3 * large.len());
}

#[tokio::test]
async fn a_reset_stream_may_have_been_executed_whatever_the_error_code() {
    const REFUSED_STREAM: u8 = 7;
    const INTERNAL_ERROR: u8 = 2;
    let (listener, address) = listener().await;
    let connection = connection(&address, |config| config);
    let peer = async {
        let mut peer = Peer::accept(&listener).await;
        for reason in [REFUSED_STREAM, INTERNAL_ERROR] {
            let stream = peer.next(HEADERS).await.stream;
            peer.send(RST_STREAM, 0, stream, &[0, 0, 0, reason]).await;
        }
        peer
    };
    let requests = async {
        let errors = [send(&connection).await.err().unwrap(), send(&connection).await.err().unwrap()];
        errors.map(|error| is_unsent(&*error))
    };
    let (_peer, unsent) = tokio::join!(peer, requests);
    assert_eq!(unsent, [false, false], "a proxy refuses also what it has passed on");
}

#[tokio::test]
async fn requests_beyond_the_stream_limit_can_be_withdrawn() {
    // The setting SETTINGS_MAX_CONCURRENT_STREAMS (3) with the value 2.
    const MAX_STREAMS: [u8; 6] = [0, 3, 0, 0, 0, 2];
    let (listener, address) = listener().await;
    let connection = connection(&address, |config| config);
    // A first request, so that the server's settings are known.
    let first = async {
        let mut peer = Peer::accept(&listener).await;
        peer.send(SETTINGS, 0, 0, &MAX_STREAMS).await;
        peer.next(HEADERS).await;
        peer.respond(1).await;
        peer
    };
    let (mut peer, response) = tokio::join!(first, send(&connection));
    drop(response.unwrap());
    let messages: [_; 5] = std::array::from_fn(|_| message("put"));
    let mut requests =
        futures_util::future::join_all(messages.iter().map(|message| connection.send(request_head(), message)));
    tokio::select! {
        _ = &mut requests => panic!("the server has not responded"),
        () = async { while peer.next(DATA).await.stream < 5 {} } => {}
    }
    assert_eq!(messages.each_ref().map(|message| message.take().is_some()), [false, false, true, true, true]);
    for stream in [3, 5] {
        peer.respond(stream).await;
    }
    let peer = async { while peer.frame().await.is_some() {} };
    let responses = tokio::select! {
        () = peer => panic!("it continues"),
        responses = timeout(LONG_TIMEOUT, requests) => responses.unwrap(),
    };
    assert_eq!(responses.iter().filter(|response| response.is_ok()).count(), 2);
}

#[tokio::test]
async fn late_responses_to_cancelled_requests_affect_no_other_request() {
    // Cancels more requests than h2 tolerates by default before it treats them as an attack.
    const MANY: usize = 1_500;
    let (listener, address) = listener().await;
    // The peer acknowledges no ping, and on a busy machine this test outlasts the default interval.
    let connection = connection(&address, |config| config.keep_alive(100 * LONG_TIMEOUT, LONG_TIMEOUT));
    let was_seen = tokio::sync::Notify::new();
    let peer = async {
        let mut peer = Peer::accept(&listener).await;
        for _ in 0..MANY {
            peer.next(DATA).await;
            was_seen.notify_one();
            let abandoned = peer.next(RST_STREAM).await.stream;
            peer.respond(abandoned).await;
        }
        let last = peer.next(DATA).await.stream;
        peer.respond(last).await;
        peer
    };
    let requests = async {
        for _ in 0..MANY {
            tokio::select! {
                _ = send(&connection) => panic!("the server has not responded"),
                () = was_seen.notified() => {}
            }
        }
        send(&connection).await
    };
    let (_peer, response) = tokio::join!(peer, requests);
    assert!(response.is_ok());
}

#[tokio::test]
async fn a_response_completes_after_the_connection_handle_is_dropped() {
    let (listener, address) = listener().await;
    let connection = connection(&address, |config| config);
    let peer = async {
        let mut peer = Peer::accept(&listener).await;
        peer.next(HEADERS).await;
        peer.send(HEADERS, END_HEADERS, 1, &[HPACK_STATUS_200]).await;
        peer
    };
    let (mut peer, response) = tokio::join!(peer, send(&connection));
    drop(connection);
    peer.send(DATA, 0, 1, b"an").await;
    peer.send(DATA, END_STREAM, 1, b"swer").await;
    let body = timeout(LONG_TIMEOUT, response.unwrap().into_body().collect()).await.unwrap().unwrap();
    assert_eq!(body.to_bytes(), "answer");
    while peer.frame().await.is_some() {}
}

#[tokio::test]
async fn a_sender_learns_that_its_stream_was_reset() {
    let (listener, address) = listener().await;
    let connection = connection(&address, |config| config);
    let (sender, receiver) = tokio::sync::mpsc::channel(1);
    let message = streamed_messages(receiver);
    let peer = async {
        let mut peer = Peer::accept(&listener).await;
        peer.next(HEADERS).await;
        peer.send(HEADERS, END_HEADERS, 1, &[HPACK_STATUS_200]).await;
        peer.send(RST_STREAM, 0, 1, &[0, 0, 0, CANCEL]).await;
        peer
    };
    let (_peer, response) = tokio::join!(peer, timeout(LONG_TIMEOUT, connection.send(request_head(), &message)));
    let _response = response.unwrap().unwrap();
    timeout(LONG_TIMEOUT, sender.closed()).await.expect("further messages would be lost silently");
}

#[tokio::test]
async fn the_error_of_a_request_body_is_reported() {
    let (listener, address) = listener().await;
    let connection = connection(&address, |config| config);
    let failing = futures_util::stream::iter([Err::<http_body::Frame<Bytes>, _>(tonic::Status::out_of_range("large"))]);
    let body = tonic::body::Body::new(http_body_util::StreamBody::new(failing));
    let message = UnsentMessage::new(OutgoingBody::Stream(body));
    let error = timeout(LONG_TIMEOUT, connection.send(request_head(), &message)).await.unwrap().err().unwrap();
    assert_eq!(crate::transport::http2::failure::unavailable(error).code(), tonic::Code::OutOfRange);
    drop(listener);
}
