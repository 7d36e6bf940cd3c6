//! A gRPC relay in front of a real etcd. It shows each request to the test, which may change what becomes of it.

use std::net::SocketAddr;

use anyhow::Result;
use bytes::Bytes;
use h2::client::SendRequest;
use h2::server::SendResponse;
use h2::{RecvStream, SendStream};
use http::{HeaderMap, HeaderValue, Request, Response};
use tokio::net::{TcpListener, TcpStream};

/// The code and the message of a gRPC error.
#[derive(Clone, Copy, Debug)]
pub struct Status(pub u16, pub &'static str);

/// What becomes of a request. Messages include the five bytes of their gRPC frame.
#[derive(Clone, Debug)]
pub enum Action {
    /// etcd answers it.
    Forward,
    /// etcd answers this message instead.
    Replace(Bytes),
    /// etcd executes it, but the client gets this error.
    FailAfterwards(Status),
    /// The client gets this error, and etcd nothing.
    Refuse(Status),
    /// The client gets these bytes as a success, and etcd nothing.
    Respond(Bytes),
    /// Nobody answers it.
    Ignore,
}

/// Sees the requests. Of a stream, it sees only the first message.
pub trait Interceptor: Clone + Send + 'static {
    /// `method` is a name such as `Txn`.
    fn on_request(&self, method: &str, message: &Bytes) -> Action;

    /// etcd has begun to answer this message.
    fn on_response(&self, _message: &Bytes) {}

    /// Whether a part of a response to `method`, which has just arrived, is lost.
    fn loses_response(&self, _method: &str) -> bool {
        false
    }
}

/// Starts a relay that runs until the test's runtime ends, and returns its address.
///
/// # Panics
/// If there is no free loopback port.
pub async fn start(etcd: SocketAddr, interceptor: impl Interceptor) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = listener.local_addr().expect("an address");
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            tokio::spawn(serve(interceptor.clone(), client, etcd));
        }
    });
    address
}

async fn serve(interceptor: impl Interceptor, client: TcpStream, etcd: SocketAddr) -> Result<()> {
    let etcd = TcpStream::connect(etcd).await?;
    client.set_nodelay(true)?;
    etcd.set_nodelay(true)?;
    let (etcd, connection) = h2::client::handshake(etcd).await?;
    tokio::spawn(connection);
    let mut client = h2::server::handshake(client).await?;
    while let Some((request, respond)) = client.accept().await.transpose()? {
        tokio::spawn(forward(interceptor.clone(), request, respond, etcd.clone()));
    }
    Ok(())
}

async fn forward(
    interceptor: impl Interceptor,
    request: Request<RecvStream>,
    mut respond: SendResponse<Bytes>,
    etcd: SendRequest<Bytes>,
) -> Result<()> {
    let (head, mut body) = request.into_parts();
    let message = read(&mut body).await?.unwrap_or_default();
    let method = head.uri.path().rsplit('/').next().unwrap_or_default().to_owned();
    let (message, failure) = match interceptor.on_request(&method, &message) {
        Action::Forward => (message, None),
        Action::Replace(other) => (other, None),
        Action::FailAfterwards(status) => (message, Some(status)),
        Action::Refuse(status) => return answer(respond, Bytes::new(), status),
        Action::Respond(bytes) => return answer(respond, bytes, Status(0, "")),
        Action::Ignore => return std::future::pending().await,
    };
    let (response, mut to_etcd) = etcd.ready().await?.send_request(Request::from_parts(head, ()), false)?;
    to_etcd.send_data(message.clone(), false)?;
    tokio::spawn(copy(body, to_etcd, || false));
    let response = response.await;
    interceptor.on_response(&message);
    if let Some(status) = failure {
        return answer(respond, Bytes::new(), status);
    }
    let (head, body) = response?.into_parts();
    let is_complete = head.headers.contains_key("grpc-status");
    let to_client = respond.send_response(Response::from_parts(head, ()), is_complete)?;
    if is_complete { Ok(()) } else { copy(body, to_client, move || interceptor.loses_response(&method)).await }
}

fn answer(mut respond: SendResponse<Bytes>, bytes: Bytes, Status(code, message): Status) -> Result<()> {
    let head = Response::builder().header("content-type", "application/grpc").body(())?;
    let (mut to_client, mut trailers) = (respond.send_response(head, false)?, HeaderMap::new());
    trailers.insert("grpc-status", code.into());
    trailers.insert("grpc-message", HeaderValue::from_static(message));
    if !bytes.is_empty() {
        to_client.send_data(bytes, false)?;
    }
    Ok(to_client.send_trailers(trailers)?)
}

async fn read(from: &mut RecvStream) -> Result<Option<Bytes>> {
    let data = from.data().await.transpose()?;
    from.flow_control().release_capacity(data.as_ref().map_or(0, Bytes::len))?;
    Ok(data)
}

async fn copy(mut from: RecvStream, mut to: SendStream<Bytes>, is_lost: impl Fn() -> bool) -> Result<()> {
    while let Some(data) = read(&mut from).await? {
        if !is_lost() {
            to.send_data(data, false)?;
        }
    }
    match from.trailers().await? {
        Some(trailers) => Ok(to.send_trailers(trailers)?),
        None => Ok(to.send_data(Bytes::new(), true)?),
    }
}
