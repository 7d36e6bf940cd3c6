//! gRPC on an HTTP/2 stream: the head of a request, the frame of a message, the status of a response.

use std::future::poll_fn;
use std::pin::Pin;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use http::{HeaderMap, HeaderName, HeaderValue, Request, Response, StatusCode, Uri, header};
use http_body::Body;
use prost::Message;
use tonic::{Code, Status};

use super::failure;

const STATUS: &str = "grpc-status";
const OK: &str = "0";

/// The prefix of a message: one byte for compression, four for the length.
pub(in crate::transport) const FRAME_PREFIX_LEN: usize = 5;
/// How much memory is taken for a message before its bytes have arrived.
const MAX_RESERVED_LEN: usize = 16 << 20;

/// The head of a request: method, path and headers.
pub(in crate::transport) fn head(method: &'static str) -> Request<()> {
    let mut head = Request::new(());
    *head.method_mut() = http::Method::POST;
    *head.uri_mut() = Uri::from_static(method);
    // Leaves room for the headers that are added later.
    let mut headers = HeaderMap::with_capacity(6);
    headers.insert(header::TE, HeaderValue::from_static("trailers"));
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    *head.headers_mut() = headers;
    head
}

/// Makes a member without a leader refuse the request, or end the stream. Otherwise it would stay silent.
pub(in crate::transport) fn require_leader(headers: &mut HeaderMap) {
    headers.insert(HeaderName::from_static("hasleader"), HeaderValue::from_static("true"));
}

/// Encodes a message with its prefix. None if the result has 2 GiB or more, which h2 does not accept.
pub(in crate::transport) fn encode_frame(message: &impl Message) -> Option<Bytes> {
    let length = u32::try_from(i32::try_from(FRAME_PREFIX_LEN + message.encoded_len()).ok()?).ok()?;
    let mut frame = Vec::with_capacity(length as usize);
    frame.put_u8(0);
    frame.put_u32(length - FRAME_PREFIX_LEN as u32);
    message.encode(&mut frame).ok()?;
    Some(frame.into())
}

/// Reads the one message of a response, of at most `max_len` bytes. Calls `on_data` for each part that arrives.
///
/// # Errors
/// The server's error. A response that is not exactly one message is also reported as an error of the server.
///
/// # Cancel safety
/// Dropping the future ends the stream.
pub(in crate::transport) async fn read_unary_response(
    response: Response<impl Body<Data = Bytes, Error = Status> + Unpin>,
    max_len: usize,
    on_data: impl Fn(),
) -> Result<BytesMut, Status> {
    let (head, mut incoming) = response.into_parts();
    check_http_status(head.status)?;
    // A response with an error has no message.
    if head.headers.get(STATUS).is_some_and(|status| status != OK) {
        return Err(error_status(&head.headers));
    }
    let (mut frame, mut trailers) = (BytesMut::new(), head.headers);
    while let Some(part) = poll_fn(|cx| Pin::new(&mut incoming).poll_frame(cx)).await {
        on_data();
        // Whatever the cause, the server had already received the request.
        let part = part.map_err(|status| failure::unavailable(status.message().into()))?;
        match part.into_data() {
            Ok(data) => {
                frame.extend_from_slice(&data);
                check_frame(&frame, max_len)?;
                // Growing in steps would copy a large message, and touch twice its memory.
                frame.reserve(length(&frame).unwrap_or(0).min(MAX_RESERVED_LEN).saturating_sub(frame.len()));
            }
            Err(part) => trailers = part.into_trailers().unwrap_or_default(),
        }
    }
    if trailers.get(STATUS).is_none_or(|status| status != OK) {
        return Err(error_status(&trailers));
    }
    if length(&frame) != Some(frame.len()) {
        return Err(Status::internal("a truncated response"));
    }
    frame.advance(FRAME_PREFIX_LEN);
    Ok(frame)
}

/// The length of a frame according to its prefix; None until the prefix is complete.
fn length(frame: &[u8]) -> Option<usize> {
    let mut length = frame.get(1..FRAME_PREFIX_LEN)?;
    Some(FRAME_PREFIX_LEN + length.get_u32() as usize)
}

/// Returns an error for a frame that is compressed, too long, or followed by another.
fn check_frame(frame: &[u8], max_len: usize) -> Result<(), Status> {
    if frame.first().is_some_and(|compressed| *compressed != 0) {
        return Err(Status::internal("a response that is not a gRPC message, or is unexpectedly compressed"));
    }
    match length(frame) {
        Some(length) if length > max_len => Err(Status::out_of_range(format!(
            "decoded message length too large: {length} bytes, the limit is {max_len}"
        ))),
        Some(length) if length < frame.len() => Err(Status::internal("more than one message in a unary response")),
        _ => Ok(()),
    }
}

/// etcd answers with the HTTP status 200, also if it refuses a request. Any other status comes from a proxy or from
/// another server, whatever gRPC status it adds.
pub(in crate::transport) fn check_http_status(status: StatusCode) -> Result<(), Status> {
    let code = match status {
        StatusCode::OK => return Ok(()),
        StatusCode::PAYLOAD_TOO_LARGE => Code::ResourceExhausted,
        _ => Code::Unavailable,
    };
    Err(Status::new(code, format!("a proxy or another server answered with HTTP status {status}")))
}

/// The error in headers or trailers, if they contain one.
pub(in crate::transport) fn reported_error(headers: &HeaderMap) -> Option<Status> {
    Status::from_header_map(headers).filter(|status| status.code() != Code::Ok)
}

/// The error as the server reported it.
fn error_status(headers: &HeaderMap) -> Status {
    // Either the response came from a server that is not etcd, or a proxy truncated it.
    reported_error(headers).unwrap_or_else(|| Status::unknown("grpc-status header missing, HTTP status 200"))
}
