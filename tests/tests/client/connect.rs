//! Connecting, and its errors: the kind says what to fix, and the message says where.

use std::net::TcpListener;
use std::time::Duration;

use gocore_etcd_core::{Client, ClientConfig, ErrorKind};
use gocore_etcd_tests::fixtures::{MAX_POLLS, SHORT_WAIT, keys, poll_at_most};
use gocore_etcd_tests::{Auth, Log, Proxy, Server, ServerOptions, eventually, needs_etcd};

use crate::fixtures::{WAIT_TIMEOUT, client, connect_error, connect_with, expect_connect_error};

const TTL: Duration = Duration::from_secs(10);
const DIAL_TIMEOUT: Duration = Duration::from_secs(1);
/// How much later than the dial timeout a call may end on a busy machine.
const SLACK: Duration = Duration::from_secs(2);

/// An address on which no process listens.
fn unused_address() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    listener.local_addr().expect("its address").to_string()
}

/// The address of a server that speaks an old version of HTTP.
fn http1_server() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("its address").to_string();
    std::thread::spawn(move || {
        use std::io::Write;
        for mut stream in listener.incoming().flatten() {
            // The client may have closed the connection already.
            let _ = stream.write_all(b"HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n");
        }
    });
    address
}

async fn until_closed(proxy: &Proxy) {
    eventually(WAIT_TIMEOUT, "every connection is closed", async || (proxy.traffic().open == 0).then_some(())).await;
}

#[tokio::test]
async fn an_unknown_user_is_unauthenticated_and_leaks_no_connection_or_password() {
    let server = Server::start(ServerOptions::new().auth(Auth::simple(Duration::from_secs(300)))).await;
    let (auth, proxy) = (server.auth().expect("authentication is on"), Proxy::start(server.address()));
    let config = || ClientConfig::new([proxy.endpoint()]);
    for config in [config(), config().user(&auth.user, "pa55-wrong"), config().user("nobody", "pa55-wrong")] {
        let error = expect_connect_error(ErrorKind::Unauthenticated, config.clone(), &[]).await;
        assert!(!error.is_retryable() && !error.maybe_applied());
        assert!(!format!("{config:?} {error} {error:?}").contains("pa55-wrong"), "the password is in: {error:?}");
    }
    assert!(proxy.traffic().accepted >= 3);
    until_closed(&proxy).await;
}

#[tokio::test]
async fn credentials_on_a_server_without_authentication_connect_with_a_warning_and_work() {
    let server = Server::plain().await;
    let log = Log::capture("gocore_etcd_core=info");
    let client = connect_with(ClientConfig::new([server.endpoint()]).user("worker", "pa55")).await;
    assert_eq!(log.lines(&["WARN", "authentication is not enabled"]).len(), 1);
    assert_eq!(log.lines(&["INFO", "connected"]).len(), 1);
    client.lock("k", TTL).await.expect("lock").unlock().await.expect("unlock");
    assert!(!log.text().contains("pa55"));
}

#[tokio::test]
async fn without_etcd_connect_is_unavailable_within_the_dial_timeout_and_names_endpoint_and_cause() {
    let server = Server::plain().await;
    let silent_proxy = Proxy::start(server.address());
    silent_proxy.black_hole();
    // The kernel accepts connections for a frozen process, but nothing is sent.
    server.freeze();
    for (endpoint, cause) in [
        (unused_address(), "Connection refused"),
        (http1_server(), ""),
        (silent_proxy.endpoint(), ""),
        (server.endpoint(), ""),
    ] {
        let (error, took) = connect_error(ClientConfig::new([endpoint.as_str()]).dial_timeout(DIAL_TIMEOUT)).await;
        assert!(matches!(error.kind(), ErrorKind::Unavailable | ErrorKind::DeadlineExceeded), "{error}");
        assert!(error.is_retryable() && !error.maybe_applied(), "{error}");
        assert!(error.to_string().contains(&endpoint) && error.to_string().contains(cause), "{error}");
        assert!(took < DIAL_TIMEOUT + SLACK, "{took:?}");
    }
    server.thaw();
}

#[tokio::test]
async fn one_working_endpoint_of_three_is_enough() {
    let server = Server::plain().await;
    let silent_proxy = Proxy::start(server.address());
    silent_proxy.black_hole();
    let mut endpoints = [unused_address(), silent_proxy.endpoint(), server.address().to_string()];
    for _ in 0..3 {
        endpoints.rotate_left(1);
        let client = client(endpoints.clone()).await;
        for n in 0..10 {
            client.kv().put(format!("/k{n}"), "v").await.expect("put");
            client.kv().get(format!("/k{n}")).await.expect("get");
        }
        client.lock("k", TTL).await.expect("lock").unlock().await.expect("unlock");
    }
}

#[tokio::test]
async fn a_connect_dropped_at_any_await_leaves_no_connection_and_no_key() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    for polls in 0..MAX_POLLS {
        let connected = poll_at_most(Client::connect(ClientConfig::new([proxy.endpoint()])), polls, SHORT_WAIT).await;
        let ended = connected.is_some();
        if let Some(connected) = connected {
            connected.expect("connect").close().await.expect("close");
        }
        until_closed(&proxy).await;
        if ended {
            break;
        }
    }
    assert_eq!(keys(&server.client().await, "/go-core/").await, Vec::<String>::new());
}

#[tokio::test]
async fn a_forwarded_port_with_nothing_behind_it_gets_a_hint() {
    let gets_hint = async |scheme: &str, resets: bool| {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let endpoint = format!("{scheme}://{}", listener.local_addr().expect("its address"));
        let close_all = async {
            loop {
                let (mut stream, _) = listener.accept().await.expect("accept");
                if resets {
                    stream.set_zero_linger().expect("linger");
                } else {
                    // The client may have closed the connection already.
                    let _ = tokio::io::AsyncReadExt::read(&mut stream, &mut [0; 4096]).await;
                }
            }
        };
        let (error, _) = tokio::select! {
            failed = connect_error(ClientConfig::new([endpoint]).dial_timeout(DIAL_TIMEOUT + SLACK)) => failed,
            () = close_all => unreachable!("it never ends"),
        };
        assert!(error.kind() == ErrorKind::Unavailable && error.to_string().contains("forwarded port"), "{error}");
    };
    tokio::join!(
        gets_hint("http", false),
        gets_hint("http", true),
        gets_hint("https", false),
        gets_hint("https", true)
    );
}

#[tokio::test]
async fn the_peer_port_and_https_to_a_server_without_tls_get_a_hint() {
    needs_etcd!("3.6.0", "a peer port that serves no clients");
    let server = Server::plain().await;
    let members = server.client().await.member_list().await.expect("members");
    let peer_url = members.members()[0].peer_urls()[0].clone();
    let gets_hint = async |endpoint: String, hint: &str| {
        // The hint needs an answer, which a busy etcd gives late.
        let (error, _) = connect_error(ClientConfig::new([endpoint]).dial_timeout(WAIT_TIMEOUT / 2)).await;
        assert!(error.kind() == ErrorKind::Unavailable && error.to_string().contains(hint), "{error}");
    };
    tokio::join!(gets_hint(peer_url, "peer port"), gets_hint(format!("https://{}", server.address()), "use http://"));
}
