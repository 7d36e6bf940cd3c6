use std::io::ErrorKind;
use std::time::{Duration, Instant};

use gocore_etcd_tests::{Proxy, eventually};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

const SHORT_WAIT: Duration = Duration::from_millis(200);
const WAIT_TIMEOUT: Duration = Duration::from_secs(10);

/// A proxy in front of a server that sends back each byte.
async fn proxy_to_echo_server() -> Proxy {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let proxy = Proxy::start(listener.local_addr().unwrap());
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            tokio::spawn(async move {
                let (mut from, mut to) = stream.split();
                let _ = tokio::io::copy(&mut from, &mut to).await;
            });
        }
    });
    proxy
}

async fn connect(proxy: &Proxy) -> TcpStream {
    timeout(WAIT_TIMEOUT, TcpStream::connect(proxy.address())).await.expect("in time").expect("connected")
}

async fn send(stream: &mut TcpStream, byte: u8) {
    stream.write_all(&[byte]).await.unwrap();
}

async fn receive(stream: &mut TcpStream, byte: u8) {
    let received = timeout(WAIT_TIMEOUT, stream.read_u8()).await.expect("in time").expect("a byte");
    assert_eq!(received, byte);
}

async fn receives_nothing(stream: &mut TcpStream) {
    assert!(timeout(SHORT_WAIT, stream.read_u8()).await.is_err(), "something came through");
}

#[tokio::test]
async fn everything_passes_and_is_counted() {
    let proxy = proxy_to_echo_server().await;
    let mut stream = connect(&proxy).await;
    let sent: Vec<u8> = (0..3_000_000).map(|i| i as u8).collect();
    let (mut from, mut to) = stream.split();
    let mut received = vec![0; sent.len()];
    let (wrote, read) = tokio::join!(to.write_all(&sent), from.read_exact(&mut received));
    wrote.unwrap();
    read.unwrap();
    assert!(received == sent);
    let traffic = proxy.traffic();
    assert_eq!((traffic.accepted, traffic.open), (1, 1));
    assert_eq!((traffic.request_bytes, traffic.response_bytes), (3_000_000, 3_000_000));
    stream.shutdown().await.unwrap();
    assert_eq!(stream.read(&mut received).await.unwrap(), 0, "the end passes too");
    eventually(WAIT_TIMEOUT, "the connection is over", async || (proxy.traffic().open == 0).then_some(())).await;
}

#[tokio::test]
async fn refusing_affects_only_new_connections() {
    let proxy = proxy_to_echo_server().await;
    let mut old = connect(&proxy).await;
    send(&mut old, 0).await;
    receive(&mut old, 0).await;
    proxy.refuse();
    assert_eq!(TcpStream::connect(proxy.address()).await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
    send(&mut old, 1).await;
    receive(&mut old, 1).await;
    proxy.end_fault();
    send(&mut connect(&proxy).await, 1).await;
}

#[tokio::test]
async fn a_black_hole_is_silent_and_forwards_the_held_bytes_afterwards() {
    let proxy = proxy_to_echo_server().await;
    let mut old = connect(&proxy).await;
    send(&mut old, 1).await;
    receive(&mut old, 1).await;
    proxy.black_hole();
    let before = proxy.traffic();
    send(&mut old, 2).await;
    receives_nothing(&mut old).await;
    assert!(timeout(SHORT_WAIT, TcpStream::connect(proxy.address())).await.is_err(), "a black hole answered a SYN");
    assert_eq!(proxy.traffic(), before);
    proxy.end_fault();
    receive(&mut old, 2).await;
    let mut new = connect(&proxy).await;
    send(&mut new, 3).await;
    receive(&mut new, 3).await;
    // To leave SYNs unanswered, the proxy fills its accept queue with a connection of its own: the "filler".
    assert_eq!(proxy.traffic().accepted, 2, "the filler of the accept queue counts as a connection");
}

#[tokio::test]
async fn open_connections_can_be_reset_and_new_ones_refused() {
    let proxy = proxy_to_echo_server().await;
    let mut old = connect(&proxy).await;
    send(&mut old, 1).await;
    receive(&mut old, 1).await;
    proxy.reset_and_refuse_connections();
    let reset = timeout(WAIT_TIMEOUT, old.read_u8()).await.expect("at once").unwrap_err();
    assert_eq!(reset.kind(), ErrorKind::ConnectionReset);
    assert_eq!(TcpStream::connect(proxy.address()).await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
    proxy.end_fault();
    let mut new = connect(&proxy).await;
    send(&mut new, 2).await;
    receive(&mut new, 2).await;
    proxy.drop_connections();
    assert_eq!(new.read_u8().await.unwrap_err().kind(), ErrorKind::ConnectionReset);
    send(&mut connect(&proxy).await, 3).await;
}

#[tokio::test]
async fn one_direction_can_be_held() {
    let proxy = proxy_to_echo_server().await;
    let mut stream = connect(&proxy).await;
    proxy.hold_responses();
    send(&mut stream, 1).await;
    eventually(WAIT_TIMEOUT, "it got there", async || (proxy.traffic().request_bytes == 1).then_some(())).await;
    receives_nothing(&mut stream).await;
    assert_eq!((proxy.traffic().request_bytes, proxy.traffic().response_bytes), (1, 0));
    proxy.hold_requests();
    receive(&mut stream, 1).await;
    send(&mut stream, 2).await;
    receives_nothing(&mut stream).await;
    proxy.end_fault();
    receive(&mut stream, 2).await;
}

#[tokio::test]
async fn a_delay_is_kept_in_both_directions() {
    let proxy = proxy_to_echo_server().await;
    let mut stream = connect(&proxy).await;
    proxy.delay(Duration::from_millis(100));
    let started = Instant::now();
    for byte in 0..10 {
        send(&mut stream, byte).await;
    }
    for byte in 0..10 {
        receive(&mut stream, byte).await;
    }
    let took = started.elapsed();
    assert!(took >= Duration::from_millis(200), "{took:?}");
    assert!(took < Duration::from_millis(1500), "bytes are in transit together: {took:?}");
}
