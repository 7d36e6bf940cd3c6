//! A peer that speaks HTTP/2 frame by frame, and so can behave as no real server does.

use std::time::Duration;

use bytes::Bytes;
use http::{Request, Response};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;
use tower::BoxError;

use super::{Connection, Incoming, OutgoingBody, UnsentMessage};
use crate::base::client_config::{Address, ClientConfig};
use crate::transport::http2::target::ConnectionSettings;

pub(in crate::transport) const LONG_TIMEOUT: Duration = Duration::from_secs(30);
pub(in crate::transport) const SHORT_TIMEOUT: Duration = Duration::from_millis(100);

pub(in crate::transport) const DATA: u8 = 0;
pub(in crate::transport) const HEADERS: u8 = 1;
pub(in crate::transport) const RST_STREAM: u8 = 3;
pub(in crate::transport) const SETTINGS: u8 = 4;
pub(in crate::transport) const PING: u8 = 6;
pub(in crate::transport) const GOAWAY: u8 = 7;
pub(in crate::transport) const WINDOW_UPDATE: u8 = 8;
pub(in crate::transport) const END_STREAM: u8 = 1;
pub(in crate::transport) const END_HEADERS: u8 = 4;

#[derive(Debug)]
pub(in crate::transport) struct Frame {
    pub(in crate::transport) kind: u8,
    pub(in crate::transport) flags: u8,
    pub(in crate::transport) stream: u32,
    pub(in crate::transport) bytes: Vec<u8>,
    /// Whether it arrived in the same read as the frame before it.
    pub(in crate::transport) is_in_same_read: bool,
}

/// The other side of one connection.
pub(in crate::transport) struct Peer {
    pub(in crate::transport) io: TcpStream,
    read: Vec<u8>,
    has_read_preface: bool,
}

impl Peer {
    pub(in crate::transport) async fn accept(listener: &TcpListener) -> Self {
        let (io, _) = timeout(LONG_TIMEOUT, listener.accept()).await.unwrap().unwrap();
        let mut peer = Self { io, read: Vec::with_capacity(1 << 20), has_read_preface: false };
        peer.send(SETTINGS, 0, 0, &[]).await;
        peer
    }

    pub(in crate::transport) async fn send(&mut self, kind: u8, flags: u8, stream: u32, bytes: &[u8]) {
        self.io.write_all(&encode_http2_frame(kind, flags, stream, bytes)).await.unwrap();
    }

    /// Sends a response that consists only of headers with status 200.
    pub(in crate::transport) async fn respond(&mut self, stream: u32) {
        self.send(HEADERS, END_HEADERS | END_STREAM, stream, &[0x88]).await;
    }

    /// The next frame; None at the end of the connection.
    pub(in crate::transport) async fn frame(&mut self) -> Option<Frame> {
        let mut is_in_same_read = true;
        loop {
            if !self.has_read_preface && self.read.len() >= 24 {
                self.read.drain(..24);
                self.has_read_preface = true;
            }
            if self.has_read_preface && self.read.len() >= 9 {
                let length = u32::from_be_bytes([0, self.read[0], self.read[1], self.read[2]]) as usize;
                if self.read.len() >= 9 + length {
                    let bytes: Vec<u8> = self.read.drain(..9 + length).collect();
                    let stream = u32::from_be_bytes(bytes[5..9].try_into().unwrap());
                    return Some(Frame {
                        kind: bytes[3],
                        flags: bytes[4],
                        stream,
                        bytes: bytes[9..].to_vec(),
                        is_in_same_read,
                    });
                }
            }
            is_in_same_read = false;
            let read = timeout(LONG_TIMEOUT, self.io.read_buf(&mut self.read)).await.expect("a frame or the end");
            if matches!(read, Ok(0) | Err(_)) {
                return None;
            }
        }
    }

    pub(in crate::transport) async fn next(&mut self, kind: u8) -> Frame {
        loop {
            let frame = self.frame().await.expect("the connection is still open");
            if frame.kind == kind {
                return frame;
            }
        }
    }
}

pub(in crate::transport) fn encode_http2_frame(kind: u8, flags: u8, stream: u32, bytes: &[u8]) -> Vec<u8> {
    let mut frame = (bytes.len() as u32).to_be_bytes()[1..].to_vec();
    frame.extend([kind, flags]);
    frame.extend(stream.to_be_bytes());
    frame.extend(bytes);
    frame
}

pub(in crate::transport) async fn listener() -> (TcpListener, Address) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = Address::parse(&listener.local_addr().unwrap().to_string(), false).unwrap();
    (listener, address)
}

pub(in crate::transport) fn connection(
    address: &Address,
    change: impl FnOnce(ClientConfig) -> ClientConfig,
) -> Connection {
    let config = change(ClientConfig::new([address.to_string()]));
    Connection::new(&ConnectionSettings::new(&config, config.resolve().unwrap().tls).target(address).unwrap())
}

pub(in crate::transport) fn request_head() -> Request<()> {
    Request::post("/etcdserverpb.KV/Put").body(()).unwrap()
}

/// A streaming request that sends each message as soon as the channel has it.
pub(in crate::transport) fn streamed_messages(messages: tokio::sync::mpsc::Receiver<Bytes>) -> UnsentMessage {
    let frames = futures_util::stream::unfold(messages, |mut messages| async {
        let message = messages.recv().await?;
        Some((Ok::<_, tonic::Status>(http_body::Frame::data(message)), messages))
    });
    UnsentMessage::new(OutgoingBody::Stream(tonic::body::Body::new(http_body_util::StreamBody::new(frames))))
}

/// A request with a single message.
pub(in crate::transport) fn message(text: &'static str) -> UnsentMessage {
    UnsentMessage::new(OutgoingBody::Message(Bytes::from_static(text.as_bytes())))
}

pub(in crate::transport) async fn send(connection: &Connection) -> Result<Response<Incoming>, BoxError> {
    timeout(LONG_TIMEOUT, connection.send(request_head(), &message("put"))).await.expect("a response or an error")
}
