//! When pings are sent, and what happens to a connection that does not answer one. Runs with paused time.

use bytes::Bytes;
use h2::client::{self, SendRequest};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};
use tokio::task::JoinHandle;
use tokio::time::{advance, sleep};

use super::*;
use crate::base::client_config::{Address, ClientConfig};
use crate::transport::http2::target::{ConnectionSettings, Target};

const INTERVAL: Duration = Duration::from_secs(5);
const TIMEOUT: Duration = Duration::from_secs(3);
const HEADERS: u8 = 1;
const PING: u8 = 6;

/// A connection with its liveness task, and the other end of it.
struct TestConnection {
    liveness: Arc<Liveness>,
    /// Finishes when a ping was not answered.
    stopped: JoinHandle<()>,
    peer: DuplexStream,
    target: Arc<Target>,
    _requests: Arc<SendRequest<Bytes>>,
}

impl TestConnection {
    async fn new() -> Self {
        let (ours, mut peer) = tokio::io::duplex(1 << 16);
        let (requests, mut connection) = client::handshake(ours).await.unwrap();
        let requests = Arc::new(requests);
        let address = Address::parse("127.0.0.1:2379", false).unwrap();
        let target = ConnectionSettings::new(&ClientConfig::new([address.to_string()]), None).target(&address).unwrap();
        let liveness = Liveness::new();
        let check = connection.ping_pong().map(|pings| LivenessCheck::new(pings, Arc::clone(&target), &requests));
        let stopped = {
            let liveness = Arc::clone(&liveness);
            tokio::spawn(async move {
                tokio::select! {
                    biased;
                    ended = connection => panic!("it ended by itself: {ended:?}"),
                    () = liveness.wait_until_unresponsive(check, INTERVAL, TIMEOUT) => {}
                }
            })
        };
        let mut preface = [0; 24];
        peer.read_exact(&mut preface).await.unwrap();
        peer.write_all(&[0, 0, 0, 4, 0, 0, 0, 0, 0]).await.unwrap();
        Self { liveness, stopped, peer, target, _requests: requests }
    }

    /// Waits for the next ping and returns its payload.
    async fn next_ping(&mut self) -> [u8; 8] {
        loop {
            let (head, bytes) = self.frame().await;
            if head[3] == PING {
                return bytes.try_into().unwrap();
            }
        }
    }

    /// Waits for the next request that checks the connection, and returns its stream id. There must be no ping before.
    async fn next_request(&mut self) -> [u8; 4] {
        loop {
            let (head, _) = self.frame().await;
            assert_ne!(head[3], PING);
            if head[3] == HEADERS {
                return head[5..].try_into().unwrap();
            }
        }
    }

    async fn frame(&mut self) -> ([u8; 9], Vec<u8>) {
        let mut head = [0; 9];
        self.peer.read_exact(&mut head).await.unwrap();
        let mut bytes = vec![0; usize::from(head[2])];
        self.peer.read_exact(&mut bytes).await.unwrap();
        (head, bytes)
    }

    async fn respond(&mut self, ping: [u8; 8]) {
        self.peer.write_all(&[0, 0, 8, PING, 1, 0, 0, 0, 0]).await.unwrap();
        self.peer.write_all(&ping).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn without_a_request_there_is_no_ping() {
    let mut connection = TestConnection::new().await;
    drop(Arc::clone(&connection.liveness).begin_request());
    let pinged = tokio::time::timeout(20 * INTERVAL, connection.next_ping()).await;
    assert!(pinged.is_err(), "etcd counts it against the client");
}

#[tokio::test(start_paused = true)]
async fn a_request_that_receives_data_causes_no_ping() {
    let mut connection = TestConnection::new().await;
    let in_flight = Arc::clone(&connection.liveness).begin_request();
    let receiving = async {
        for _ in 0..20 {
            sleep(INTERVAL / 2).await;
            in_flight.mark_received();
        }
    };
    tokio::select! {
        _ = connection.next_ping() => panic!("it is not silent"),
        () = receiving => {}
    }
    connection.next_ping().await;
}

#[tokio::test(start_paused = true)]
async fn a_ping_never_comes_sooner_than_the_interval_after_the_last_response() {
    let mut connection = TestConnection::new().await;
    let _in_flight = Arc::clone(&connection.liveness).begin_request();
    let mut ping = connection.next_ping().await;
    for _ in 0..5 {
        // Deliberately not a whole number of milliseconds.
        advance(Duration::from_micros(700)).await;
        let answered = Instant::now();
        connection.respond(ping).await;
        ping = connection.next_ping().await;
        assert!(answered.elapsed() >= INTERVAL, "etcd closes the connection at the third early ping");
    }
}

#[tokio::test(start_paused = true)]
async fn a_ping_timeout_closes_the_connection_and_its_requests_report_that() {
    let mut connection = TestConnection::new().await;
    let in_flight = Arc::clone(&connection.liveness).begin_request();
    let began = Instant::now();
    connection.next_ping().await;
    connection.stopped.await.unwrap();
    assert!(began.elapsed() >= INTERVAL + TIMEOUT && began.elapsed() < INTERVAL + 2 * TIMEOUT);
    assert!(in_flight.failure_cause(h2::Reason::CANCEL.into()).to_string().contains("no answer to a ping"));
}

#[tokio::test(start_paused = true)]
async fn a_response_that_keeps_arriving_extends_the_ping_timeout() {
    let mut connection = TestConnection::new().await;
    let in_flight = Arc::clone(&connection.liveness).begin_request();
    connection.next_ping().await;
    for _ in 0..10 {
        sleep(TIMEOUT / 2).await;
        assert!(!connection.stopped.is_finished());
        in_flight.mark_received();
    }
    drop(Arc::clone(&connection.liveness).begin_request());
    let silent = Instant::now();
    connection.stopped.await.unwrap();
    assert!(silent.elapsed() <= 2 * TIMEOUT, "now nothing came");
}

#[tokio::test(start_paused = true)]
async fn a_series_of_cancelled_requests_still_detects_a_dead_connection() {
    let connection = TestConnection::new().await;
    let asking = async {
        loop {
            let _in_flight = Arc::clone(&connection.liveness).begin_request();
            sleep(TIMEOUT / 2).await;
        }
    };
    tokio::select! {
        () = asking => {}
        stopped = tokio::time::timeout(3 * INTERVAL, connection.stopped) => stopped.unwrap().unwrap(),
    }
}

#[tokio::test(start_paused = true)]
async fn a_process_that_was_stopped_waits_for_the_response_once_more() {
    let mut connection = TestConnection::new().await;
    let _in_flight = Arc::clone(&connection.liveness).begin_request();
    let ping = connection.next_ping().await;
    advance(TIMEOUT + 2 * MAX_TIMER_DELAY).await;
    tokio::task::yield_now().await;
    assert!(!connection.stopped.is_finished(), "the response may be in the socket's buffer");
    connection.respond(ping).await;
    connection.next_ping().await;
    connection.stopped.await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn with_a_grpc_proxy_requests_replace_pings_and_detect_a_dead_connection_as_fast() {
    let mut connection = TestConnection::new().await;
    connection.target.grpc_proxy().mark_detected();
    let _watch = Arc::clone(&connection.liveness).begin_request();
    for _ in 0..5 {
        let stream = connection.next_request().await;
        // Responds like a server that lacks the method: with headers that have status 200 and end the stream.
        connection.peer.write_all(&[0, 0, 1, HEADERS, 5]).await.unwrap();
        connection.peer.write_all(&stream).await.unwrap();
        connection.peer.write_all(&[0x88]).await.unwrap();
    }
    let began = Instant::now();
    connection.next_request().await;
    connection.stopped.await.unwrap();
    assert!(began.elapsed() < INTERVAL + 2 * TIMEOUT);
}
