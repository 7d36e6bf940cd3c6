//! gRPC on the side of the server: messages in both directions over HTTP/2.

use bytes::{Buf, Bytes, BytesMut};
use h2::server::SendResponse;
use h2::{RecvStream, SendStream};
use http::{HeaderMap, HeaderValue, Response, StatusCode};
use prost::Message;

use crate::log;
use crate::rpc_error::{self, RpcError};

/// The length of the header of each message.
const HEADER_BYTES: usize = 5;

/// The messages that a client sends on one stream.
pub(crate) struct Requests {
    member: usize,
    method: String,
    body: RecvStream,
    buffer: BytesMut,
}

impl Requests {
    pub(crate) fn new(member: usize, method: &str, body: RecvStream) -> Self {
        Self { member, method: method.to_owned(), body, buffer: BytesMut::new() }
    }

    /// The next message; None if the client has ended the stream, or the connection is lost.
    pub(crate) async fn next<M: Message + Default>(&mut self) -> Option<Result<M, RpcError>> {
        let bytes = self.bytes().await?;
        Some(M::decode(bytes).map_err(|_| rpc_error::MALFORMED))
    }

    async fn bytes(&mut self) -> Option<Bytes> {
        loop {
            if let Some(length) = self.buffer.get(1..HEADER_BYTES) {
                let length = u32::from_be_bytes(length.try_into().expect("four bytes")) as usize;
                if self.buffer.len() >= HEADER_BYTES + length {
                    self.buffer.advance(HEADER_BYTES);
                    let message = self.buffer.split_to(length).freeze();
                    log::message(self.member, &format!("< {}", self.method), &message);
                    return Some(message);
                }
            }
            let data = self.body.data().await?;
            // A watch stream can only be cancelled.
            if data.is_err() && self.method != "Watch" {
                log::count_failure();
            }
            let data = data.ok()?;
            // Fails only if the stream has ended.
            self.body.flow_control().release_capacity(data.len()).ok()?;
            self.buffer.extend_from_slice(&data);
        }
    }
}

/// The messages that the server sends on one stream.
pub(crate) struct Responses {
    member: usize,
    method: String,
    head: SendResponse<Bytes>,
    body: Option<SendStream<Bytes>>,
}

/// The client has disconnected.
#[derive(Debug)]
pub(crate) struct Disconnected;

impl From<h2::Error> for Disconnected {
    fn from(_: h2::Error) -> Self {
        Disconnected
    }
}

impl Responses {
    pub(crate) fn new(member: usize, method: &str, head: SendResponse<Bytes>) -> Self {
        Self { member, method: method.to_owned(), head, body: None }
    }

    /// Sends a message, after the headers if it is the first.
    pub(crate) fn send(&mut self, message: &impl Message) -> Result<(), Disconnected> {
        let encoded = message.encode_to_vec();
        log::message(self.member, &format!("> {}", self.method), &encoded);
        let mut frame = BytesMut::with_capacity(HEADER_BYTES + encoded.len());
        frame.extend_from_slice(&[0]);
        frame.extend_from_slice(&(encoded.len() as u32).to_be_bytes());
        frame.extend_from_slice(&encoded);
        let body = match &mut self.body {
            Some(body) => body,
            None => self.body.insert(self.head.send_response(headers(None), false)?),
        };
        Ok(body.send_data(frame.freeze(), false)?)
    }

    /// Ends the stream. An error comes in the headers if nothing was sent before, as etcd does it without TLS.
    pub(crate) fn finish(mut self, result: Result<(), RpcError>) -> Result<(), Disconnected> {
        if let Err(rpc_error) = result {
            log::count_failure();
            log::message(self.member, &format!("> {}", self.method), rpc_error.message.as_bytes());
        }
        let status = Some(result.err().unwrap_or(RpcError { code: 0, message: "" }));
        match &mut self.body {
            Some(body) => body.send_trailers(status_headers(status))?,
            None => drop(self.head.send_response(headers(status), true)?),
        }
        Ok(())
    }
}

fn headers(status: Option<RpcError>) -> Response<()> {
    let mut response = Response::new(());
    *response.status_mut() = StatusCode::OK;
    *response.headers_mut() = status_headers(status);
    response.headers_mut().insert("content-type", HeaderValue::from_static("application/grpc"));
    response
}

fn status_headers(status: Option<RpcError>) -> HeaderMap {
    let mut headers = HeaderMap::new();
    if let Some(RpcError { code, message }) = status {
        headers.insert("grpc-status", HeaderValue::from(u16::from(code)));
        headers.insert("grpc-message", HeaderValue::from_static(message));
    }
    headers
}
