//! A gRPC relay that counts requests. etcd's metrics cannot tell a health probe from another read.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use bytes::Bytes;
use gocore_etcd_tests::relay::{self, Action, Interceptor};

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

pub(crate) struct Relay {
    pub(crate) address: SocketAddr,
    counts: Arc<Mutex<Counts>>,
}

impl Relay {
    /// Runs until the test's runtime ends.
    pub(crate) async fn start(etcd: SocketAddr) -> Self {
        let counts = Arc::default();
        Self { address: relay::start(etcd, Counter(Arc::clone(&counts))).await, counts }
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
}

#[derive(Clone)]
struct Counter(Arc<Mutex<Counts>>);

impl Interceptor for Counter {
    fn on_request(&self, method: &str, message: &Bytes) -> Action {
        let mut counts = self.0.lock().expect("no panic");
        let is_probe = message.windows(PROBE_KEY.len()).any(|it| it == PROBE_KEY) && !message.ends_with(COUNT_ONLY);
        let is_copy = counts.unanswered.entry(message.clone()).or_insert_with(Instant::now).elapsed() > SLOW_RESPONSE;
        if !is_probe && !is_copy {
            *counts.requests.entry(method.to_owned()).or_default() += 1;
        }
        Action::Forward
    }

    fn on_response(&self, message: &Bytes) {
        self.0.lock().expect("no panic").unanswered.remove(message);
    }
}
