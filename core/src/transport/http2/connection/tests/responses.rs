//! What `read_unary_response` returns for responses that follow the gRPC protocol, and for those that do not.

use std::cell::Cell;

use bytes::BytesMut;
use tonic::{Code, Status};

use super::peer::*;
use crate::transport::error_class::{self, SendOutcome};
use crate::transport::http2::grpc::read_unary_response;

/// `:status: 200`, as its index in the static table of HPACK.
const STATUS_200: u8 = 0x88;
const MAX_MESSAGE_SIZE: usize = 1 << 10;
const OK_TRAILERS: &[(&str, &str)] = &[("grpc-status", "0")];

/// A header in HPACK encoding that uses neither the static nor the dynamic table.
fn header((name, value): &(&str, &str)) -> Vec<u8> {
    let text = |text: &str| [&[text.len() as u8], text.as_bytes()].concat();
    [vec![0], text(name), text(value)].concat()
}

fn headers(headers: &[(&str, &str)]) -> Vec<u8> {
    headers.iter().flat_map(header).collect()
}

/// The result of a response with these data frames and these trailers.
async fn read_response(frames: &[&[u8]], trailers: &[(&str, &str)]) -> Result<BytesMut, Status> {
    read_response_with_head(&[STATUS_200], frames, trailers).await.0
}

/// As [`read_response`], with other response headers. Also returns how often `on_data` was called.
async fn read_response_with_head(
    head: &[u8],
    frames: &[&[u8]],
    trailers: &[(&str, &str)],
) -> (Result<BytesMut, Status>, u32) {
    let (listener, address) = listener().await;
    let connection = connection(&address, |config| config);
    let chunks = Cell::new(0);
    let peer = async {
        let mut peer = Peer::accept(&listener).await;
        peer.next(DATA).await;
        peer.send(HEADERS, END_HEADERS, 1, head).await;
        for frame in frames {
            peer.send(DATA, 0, 1, frame).await;
        }
        match trailers {
            [] => peer.send(DATA, END_STREAM, 1, &[]).await,
            trailers => peer.send(HEADERS, END_HEADERS | END_STREAM, 1, &headers(trailers)).await,
        }
        peer
    };
    let response = async {
        read_unary_response(send(&connection).await.unwrap(), MAX_MESSAGE_SIZE, || chunks.set(chunks.get() + 1)).await
    };
    (tokio::join!(response, peer).0, chunks.get())
}

#[tokio::test]
async fn a_response_may_arrive_in_any_chunks_and_each_counts_as_progress() {
    for frames in [&[&[0, 0, 0, 0, 3, 1, 2, 3][..]][..], &[&[0, 0], &[0, 0, 3, 1], &[2, 3]]] {
        let (response, chunks) = read_response_with_head(&[STATUS_200], frames, OK_TRAILERS).await;
        assert_eq!((&response.unwrap()[..], chunks), (&[1, 2, 3][..], frames.len() as u32 + 1), "and the end");
    }
    assert!(read_response(&[&[0; 5]], OK_TRAILERS).await.unwrap().is_empty());
}

#[tokio::test]
async fn a_response_that_is_not_exactly_one_message_is_an_error() {
    for (frames, trailers, code, expected_text) in [
        (&[&[0, 0, 0, 0, 3, 1, 2][..]][..], OK_TRAILERS, Code::Internal, "truncated"),
        (&[], OK_TRAILERS, Code::Internal, "truncated"),
        (&[&[1, 0, 0, 0, 0]], OK_TRAILERS, Code::Internal, "not a gRPC message"),
        (&[&[0; 5], &[0; 5]], OK_TRAILERS, Code::Internal, "more than one message"),
        (&[&[0, 0, 0, 4, 1]], OK_TRAILERS, Code::OutOfRange, "too large"),
        // A proxy truncated the response.
        (&[&[0; 5]], &[], Code::Unknown, "grpc-status header missing, HTTP status 200"),
        (
            &[&[0; 5]],
            &[("grpc-status", "14"), ("grpc-message", "etcdserver: no leader")],
            Code::Unavailable,
            "no leader",
        ),
    ] {
        let status = read_response(frames, trailers).await.unwrap_err();
        assert_eq!(status.code(), code, "{status}");
        assert!(status.message().contains(expected_text), "{status}");
    }
}

#[tokio::test]
async fn the_error_page_of_a_proxy_is_never_decoded_as_a_message() {
    // `:status`, as its index in the static table, and a value.
    let bad_gateway = [8, 3, b'5', b'0', b'2'];
    for page in ["<html>Bad Gateway</html>", "404 page not found", "\0\0\0\0\0"] {
        let status = read_response_with_head(&bad_gateway, &[page.as_bytes()], &[]).await.0.unwrap_err();
        assert!(status.message().contains("HTTP status 502"), "{status}");
    }
    let status = read_response(&[b"<html>"], &[]).await.unwrap_err();
    assert!(status.message().contains("not a gRPC message"), "{status}");
}

#[tokio::test]
async fn an_http_status_is_never_taken_for_a_response_of_etcd() {
    use crate::base::error::ErrorKind::{ResourceExhausted, Unavailable};
    for number in [204, 401, 403, 404, 405, 413, 429, 500, 502, 503, 504] {
        let head = [&[8, 3], number.to_string().as_bytes()].concat();
        let status = read_response_with_head(&head, &[b"<html>"], &[]).await.0.unwrap_err();
        let error = error_class::into_error("kv.get", b"", &status);
        let expected = if number == 413 { (ResourceExhausted, false) } else { (Unavailable, true) };
        assert_eq!((error.kind(), error.is_retryable()), expected, "{error}");
        assert_eq!(error_class::is_proxy_error(&status), number != 413, "{error}");
    }
}

#[tokio::test]
async fn after_the_response_headers_a_request_never_counts_as_unsent() {
    let (listener, address) = listener().await;
    let connection = connection(&address, |config| config);
    let peer = async {
        let mut peer = Peer::accept(&listener).await;
        peer.next(DATA).await;
        peer.send(HEADERS, END_HEADERS, 1, &[STATUS_200]).await;
        // The last stream id 0 says that the server took no stream.
        peer.send(GOAWAY, 0, 0, &[0; 8]).await;
        peer
    };
    let response = async { read_unary_response(send(&connection).await.unwrap(), MAX_MESSAGE_SIZE, || {}).await };
    let status = tokio::join!(response, peer).0.unwrap_err();
    assert_eq!(error_class::classify(&status).outcome, SendOutcome::Unknown, "{status}");
}

#[tokio::test]
async fn undecodable_status_details_are_removed_from_headers_and_trailers() {
    let details = [("grpc-status", "7"), ("grpc-message", "no"), ("grpc-status-details-bin", "*")];
    let in_head = [vec![STATUS_200], headers(&details)].concat();
    for status in [read_response(&[], &details).await, read_response_with_head(&in_head, &[], &[]).await.0] {
        let status = status.unwrap_err();
        assert_eq!((status.code(), status.message()), (Code::PermissionDenied, "no"));
    }
}
