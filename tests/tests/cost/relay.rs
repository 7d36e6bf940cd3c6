//! A gRPC relay that counts requests. etcd's metrics cannot tell a health probe from another read.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use anyhow::Result;
use bytes::Bytes;
use h2::client::SendRequest;
use h2::server::SendResponse;
use h2::{RecvStream, SendStream};
use http::{Request, Response};
use tokio::net::{TcpListener, TcpStream};

const PROBE_KEY: &[u8] = b"/.gocore/probe";
/// The last field of the request of `cluster.revision`, which reads the same key.
const COUNT_ONLY: &[u8] = b"\x48\x01";
/// A client repeats a read after a second. The relay may have seen the first one late.
const SLOW_RESPONSE: Duration = Duration::from_millis(500);

/// The number of requests of each method. A stream counts once.
pub(crate) type Requests = BTreeMap<String, u64>;

#[derive(Default)]
struct Counts {
    requests: Requests,
    /// When each message without a response has arrived.
    unanswered: BTreeMap<Bytes, Instant>,
}

#[derive(Clone)]
pub(crate) struct Relay {
    pub(crate) address: SocketAddr,
    counts: Arc<Mutex<Counts>>,
}

impl Relay {
    /// Runs until the test's runtime ends.
    pub(crate) async fn start(etcd: SocketAddr) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let relay = Self { address: listener.local_addr().expect("an address"), counts: Arc::default() };
        let serving = relay.clone();
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(serving.clone().serve(client, etcd));
            }
        });
        relay
    }

    /// The requests since the last call.
    pub(crate) fn take_requests(&self) -> Requests {
        std::mem::take(&mut self.counts.lock().expect("no panic").requests)
    }

    pub(crate) fn total(&self) -> u64 {
        self.counts.lock().expect("no panic").requests.values().sum()
    }

    pub(crate) fn total_of(&self, method: &str) -> u64 {
        self.counts.lock().expect("no panic").requests.get(method).copied().unwrap_or(0)
    }

    fn count(&self, method: &str, message: &Bytes) {
        let mut counts = self.counts.lock().expect("no panic");
        let is_probe = message.windows(PROBE_KEY.len()).any(|it| it == PROBE_KEY) && !message.ends_with(COUNT_ONLY);
        let is_copy = counts.unanswered.entry(message.clone()).or_insert_with(Instant::now).elapsed() > SLOW_RESPONSE;
        if !is_probe && !is_copy {
            *counts.requests.entry(method.to_owned()).or_default() += 1;
        }
    }

    async fn serve(self, client: TcpStream, etcd: SocketAddr) -> Result<()> {
        let etcd = TcpStream::connect(etcd).await?;
        client.set_nodelay(true)?;
        etcd.set_nodelay(true)?;
        let (etcd, connection) = h2::client::handshake(etcd).await?;
        tokio::spawn(connection);
        let mut client = h2::server::handshake(client).await?;
        while let Some((request, respond)) = client.accept().await.transpose()? {
            tokio::spawn(self.clone().forward(request, respond, etcd.clone()));
        }
        Ok(())
    }

    async fn forward(
        self,
        request: Request<RecvStream>,
        mut respond: SendResponse<Bytes>,
        etcd: SendRequest<Bytes>,
    ) -> Result<()> {
        let (head, mut body) = request.into_parts();
        let message = read(&mut body).await?.unwrap_or_default();
        self.count(head.uri.path().rsplit('/').next().unwrap_or_default(), &message);
        let (response, mut to_etcd) = etcd.ready().await?.send_request(Request::from_parts(head, ()), false)?;
        to_etcd.send_data(message.clone(), false)?;
        tokio::spawn(copy(body, to_etcd));
        let response = response.await;
        self.counts.lock().expect("no panic").unanswered.remove(&message);
        let (head, body) = response?.into_parts();
        let is_complete = head.headers.contains_key("grpc-status");
        let to_client = respond.send_response(Response::from_parts(head, ()), is_complete)?;
        if is_complete { Ok(()) } else { copy(body, to_client).await }
    }
}

async fn read(from: &mut RecvStream) -> Result<Option<Bytes>> {
    let data = from.data().await.transpose()?;
    from.flow_control().release_capacity(data.as_ref().map_or(0, Bytes::len))?;
    Ok(data)
}

async fn copy(mut from: RecvStream, mut to: SendStream<Bytes>) -> Result<()> {
    while let Some(data) = read(&mut from).await? {
        to.send_data(data, false)?;
    }
    match from.trailers().await? {
        Some(trailers) => Ok(to.send_trailers(trailers)?),
        None => Ok(to.send_data(Bytes::new(), true)?),
    }
}
