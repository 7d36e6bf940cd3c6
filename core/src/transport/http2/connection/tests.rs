//! Establishing, losing and closing a connection. Requests and responses are tested in `messages` and `responses`.

mod messages;
mod peer;
mod responses;

use std::time::Duration;

use http_body_util::BodyExt as _;
use rcgen::{CertifiedKey, generate_simple_self_signed};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpListener;
use tokio::time::timeout;

use self::peer::*;
use super::*;
use crate::base::client_config::{Address, ClientConfig, TlsConfig};
use crate::transport::http2::failure::{is_connect_error, is_unsent};
use crate::transport::http2::target::ConnectionSettings;

#[tokio::test]
async fn headers_and_message_are_written_at_once_and_the_message_ends_the_request() {
    let (listener, address) = listener().await;
    let connection = connection(&address, |config| config);
    let peer = async {
        let mut peer = Peer::accept(&listener).await;
        for stream in [1, 3] {
            let headers = peer.next(HEADERS).await;
            let message = peer.frame().await.unwrap();
            assert_eq!((headers.stream, message.kind, &*message.bytes), (stream, DATA, &b"put"[..]));
            assert!(message.is_in_same_read, "one write for both");
            assert_eq!(message.flags & END_STREAM, END_STREAM, "no frame of its own for the end");
            peer.respond(stream).await;
        }
    };
    let requests = async {
        for _ in 0..2 {
            assert_eq!(send(&connection).await.unwrap().status(), 200);
        }
    };
    tokio::join!(peer, requests);
}

#[tokio::test]
async fn requests_that_find_no_connection_wait_for_the_same_new_one() {
    let (listener, address) = listener().await;
    let connection = connection(&address, |config| config);
    let peer = async {
        let mut peer = Peer::accept(&listener).await;
        for _ in 0..3 {
            let stream = peer.next(HEADERS).await.stream;
            peer.respond(stream).await;
        }
        assert!(timeout(SHORT_TIMEOUT, listener.accept()).await.is_err(), "one connection for all");
    };
    let (.., a, b, c) = tokio::join!(peer, send(&connection), send(&connection), send(&connection));
    assert!(a.is_ok() && b.is_ok() && c.is_ok());
}

#[tokio::test]
async fn a_closed_connection_is_reestablished_without_failing_a_request() {
    let (listener, address) = listener().await;
    let connection = connection(&address, |config| config);
    for _ in 0..3 {
        let peer = async {
            let mut peer = Peer::accept(&listener).await;
            let stream = peer.next(HEADERS).await.stream;
            peer.respond(stream).await;
            peer
        };
        let (peer, response) = tokio::join!(peer, send(&connection));
        assert_eq!(response.unwrap().status(), 200);
        let (mut requests, _) = connection.ready().await.unwrap();
        drop(peer);
        // `requests` reports the closed connection only once the connection's task has noticed it.
        let ended = async {
            while poll_fn(|cx| requests.poll_ready(cx)).await.is_ok() {
                tokio::task::yield_now().await
            }
        };
        timeout(LONG_TIMEOUT, ended).await.unwrap();
    }
}

#[tokio::test]
async fn a_server_that_ends_a_connection_for_its_pings_gets_no_more_of_them() {
    let (listener, address) = listener().await;
    let target = ConnectionSettings::new(&ClientConfig::new([address.to_string()]), None).target(&address).unwrap();
    let connection = Connection::new(&target);
    let peer = async {
        let mut peer = Peer::accept(&listener).await;
        let stream = peer.next(HEADERS).await.stream;
        peer.respond(stream).await;
        peer
    };
    let (mut peer, response) = tokio::join!(peer, send(&connection));
    assert!(response.is_ok() && !target.avoids_pings());
    // The GOAWAY payload: the last stream id, the reason ENHANCE_YOUR_CALM, and the debug data of a gRPC server.
    let reason = [&[0, 0, 0, 1, 0, 0, 0, 11][..], b"too_many_pings"].concat();
    peer.send(GOAWAY, 0, 0, &reason).await;
    drop(peer);
    let noticed = async {
        while !target.avoids_pings() {
            tokio::task::yield_now().await;
        }
    };
    timeout(LONG_TIMEOUT, noticed).await.unwrap();
}

#[tokio::test]
async fn a_connection_is_closed_when_its_last_handle_is_dropped() {
    let (listener, address) = listener().await;
    let connection = connection(&address, |config| config);
    let (mut peer, response) = tokio::join!(
        async {
            let mut peer = Peer::accept(&listener).await;
            let stream = peer.next(HEADERS).await.stream;
            peer.respond(stream).await;
            peer
        },
        send(&connection)
    );
    drop((response, connection));
    while peer.frame().await.is_some() {}
}

#[tokio::test]
async fn an_unanswered_handshake_is_shared_by_all_requests_and_times_out() {
    let (listener, address) = listener().await;
    let CertifiedKey { cert, .. } = generate_simple_self_signed(["localhost".to_owned()]).unwrap();
    let address = Address::parse(&address.to_string().replace("http:", "https:"), true).unwrap();
    let connection = connection(&address, |config| {
        config.tls(TlsConfig::new().ca(cert.pem().into_bytes())).dial_timeout(Duration::from_secs(2))
    });
    // A caller that stops waiting does not end the attempt for the others.
    tokio::select! {
        biased;
        _ = send(&connection) => panic!("the server has not responded"),
        () = tokio::task::yield_now() => {}
    }
    let (second, third) = tokio::join!(send(&connection), send(&connection));
    for error in [second.err().unwrap(), third.err().unwrap()] {
        assert!(is_connect_error(&*error), "{error}");
        assert!(failure::root_cause(&*error).contains("the TLS handshake was not answered"));
    }
    let _one = timeout(LONG_TIMEOUT, listener.accept()).await.unwrap().unwrap();
    assert!(timeout(SHORT_TIMEOUT, listener.accept()).await.is_err(), "one attempt for all");
}

#[tokio::test]
async fn a_connection_is_closed_after_a_ping_timeout() {
    let (listener, address) = listener().await;
    let config = ClientConfig::new([address.to_string()]).keep_alive(SHORT_TIMEOUT, SHORT_TIMEOUT);
    let target = ConnectionSettings::new(&config, None).target(&address).unwrap();
    let connection = Connection::new(&target);
    let peer = async {
        let mut peer = Peer::accept(&listener).await;
        peer.next(PING).await;
        while peer.frame().await.is_some() {}
    };
    let ((), lost) = tokio::join!(peer, send(&connection));
    let error = lost.err().unwrap();
    assert!(error.to_string().contains("no answer to a ping"), "{error}");
    assert!(!is_connect_error(&*error), "it was sent");
}

#[tokio::test]
async fn a_response_that_is_complete_and_kept_causes_no_pings() {
    let (listener, address) = listener().await;
    let config = ClientConfig::new([address.to_string()]).keep_alive(LONG_TIMEOUT / 2, LONG_TIMEOUT);
    let connection = Connection::new(&ConnectionSettings::new(&config, None).target(&address).unwrap());
    let peer = async {
        let mut peer = Peer::accept(&listener).await;
        peer.next(HEADERS).await;
        peer.respond(1).await;
        peer
    };
    let (mut peer, response) = tokio::join!(peer, send(&connection));
    let mut kept = response.unwrap().into_body();
    while kept.frame().await.is_some() {}
    tokio::time::pause();
    let pinged = timeout(LONG_TIMEOUT * 3 / 4, peer.next(PING)).await;
    assert!(pinged.is_err(), "etcd ends a connection with too many pings while no stream is open");
}

#[tokio::test]
async fn an_unreachable_endpoint_is_dialled_again() {
    let (listener, address) = listener().await;
    drop(listener);
    let connection = connection(&address, |config| config);
    assert!(is_connect_error(&*send(&connection).await.err().unwrap()));
    let listener = TcpListener::bind(address.to_string().trim_start_matches("http://")).await.unwrap();
    let peer = async {
        let mut peer = Peer::accept(&listener).await;
        peer.next(HEADERS).await;
        peer.respond(1).await;
    };
    let ((), response) = tokio::join!(peer, send(&connection));
    assert_eq!(response.unwrap().status(), 200);
}

#[tokio::test]
async fn after_goaway_accepted_streams_finish_and_the_others_count_as_unsent() {
    let has_first = tokio::sync::Notify::new();
    let (listener, address) = listener().await;
    let connection = connection(&address, |config| config);
    let peer = async {
        let mut peer = Peer::accept(&listener).await;
        peer.next(HEADERS).await;
        has_first.notify_one();
        peer.next(HEADERS).await;
        // The last stream id says that the server took only the first stream.
        peer.send(GOAWAY, 0, 0, &[0, 0, 0, 1, 0, 0, 0, 0]).await;
        let mut other = Peer::accept(&listener).await;
        other.next(HEADERS).await;
        other.respond(1).await;
        peer.respond(1).await;
    };
    let later = async {
        has_first.notified().await;
        let error = send(&connection).await.err().unwrap();
        assert!(is_unsent(&*error), "{error}");
        send(&connection).await
    };
    let ((), first, later) = tokio::join!(peer, send(&connection), later);
    assert!(first.is_ok() && later.is_ok());
}

#[tokio::test]
async fn a_ping_that_comes_with_a_response_is_acknowledged_with_the_next_request_or_else_by_itself() {
    const ACK: u8 = 1;
    let (listener, address) = listener().await;
    let connection = connection(&address, |config| config);
    let peer = async {
        let mut peer = Peer::accept(&listener).await;
        peer.next(DATA).await;
        for stream in [1, 3] {
            let ping = encode_http2_frame(PING, 0, 0, &[7; 8]);
            let response = encode_http2_frame(HEADERS, END_HEADERS | END_STREAM, stream, &[0x88]);
            peer.io.write_all(&[ping, response].concat()).await.unwrap();
            let ack = peer.next(PING).await;
            assert_eq!((ack.flags, ack.bytes), (ACK, vec![7; 8]));
            if stream == 1 {
                let request = peer.frame().await.unwrap();
                assert_eq!((request.kind, request.is_in_same_read), (HEADERS, true));
                peer.next(DATA).await;
            }
        }
    };
    let requests = async {
        for _ in 0..2 {
            send(&connection).await.unwrap();
        }
    };
    tokio::join!(peer, requests);
}
