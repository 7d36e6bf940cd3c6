//! How requests handle responses that a real etcd sends rarely or never. They come from a small HTTP/2 server.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use gocore_etcd_tests::Log;
use h2::server;
use http::Response;
use tokio::net::TcpListener;

use super::*;
use crate::base::client_config::ClientConfig;
use crate::base::error::{ErrorKind, Result};
use crate::base::keyspace::Keyspace;
use crate::base::tasks::Tasks;
use crate::base::time::Deadline;
use crate::transport::wire::{PutRequest, WatchRequest};

const TIMEOUT: Duration = Duration::from_secs(20);

/// A response without a message: the HTTP status, and the gRPC status with its message, if any.
type Refusal = (u16, Option<(i32, &'static str)>);

const OLD_REVISION: Refusal = (200, Some((3, "etcdserver: revision of auth store is old")));
const DENIED: Refusal = (200, Some((7, "etcdserver: permission denied")));

/// Starts a server that refuses a request as `refuse` says, given the method, and otherwise sends an empty message.
async fn serve(refuse: impl Fn(&str) -> Option<Refusal> + Send + Sync + 'static) -> ClientConfig {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let refuse = Arc::new(refuse);
    tokio::spawn(async move {
        while let Ok((io, _)) = listener.accept().await {
            let refuse = Arc::clone(&refuse);
            tokio::spawn(async move {
                let mut connection = server::handshake(io).await.unwrap();
                while let Some(Ok((request, mut respond))) = connection.accept().await {
                    let method = request.uri().path().rsplit('/').next().unwrap_or_default();
                    let refusal = refuse(method);
                    let head = Response::builder().status(refusal.map_or(200, |(status, _)| status));
                    let head = match refusal.and_then(|(_, grpc)| grpc) {
                        Some((code, text)) => head.header("grpc-status", code).header("grpc-message", text),
                        None => head,
                    };
                    let mut stream = respond.send_response(head.body(()).unwrap(), refusal.is_some()).unwrap();
                    if refusal.is_none() {
                        stream.send_data(Bytes::from_static(&[0; 5]), false).unwrap();
                        stream
                            .send_trailers([("grpc-status".parse().unwrap(), 0.into())].into_iter().collect())
                            .unwrap();
                    }
                }
            });
        }
    });
    ClientConfig::new([address.to_string()]).lazy(true)
}

async fn put(transport: &Transport) -> Result<()> {
    let request = PutRequest { key: b"k".to_vec(), ..PutRequest::default() };
    let call = Call { op: "kv.put", key: b"k", deadline: Deadline::after(TIMEOUT), kind: CallKind::Write, sent: None };
    transport.call(call, &request).await.map(drop)
}

async fn connect(config: &ClientConfig) -> (Transport, Tasks) {
    let tasks = Tasks::new();
    (Transport::connect(config, config.resolve().unwrap(), &Keyspace::new(""), &tasks).await.unwrap(), tasks)
}

#[tokio::test]
async fn a_write_is_retried_after_a_permission_change_for_a_user_without_a_token() {
    let puts = Arc::new(AtomicUsize::new(0));
    let seen = Arc::clone(&puts);
    let config = serve(move |method| {
        let is_early = method == "Put" && seen.fetch_add(1, Ordering::Relaxed) < 8;
        is_early.then_some(OLD_REVISION)
    });
    let (transport, _tasks) = connect(&config.await).await;
    put(&transport).await.unwrap();
    assert_eq!(puts.load(Ordering::Relaxed), 9);
}

#[tokio::test]
async fn a_write_follows_the_login_and_an_old_etcd_gets_a_new_token_after_a_permission_change() {
    let methods = Arc::new(Mutex::new(Vec::new()));
    let seen = Arc::clone(&methods);
    let config = serve(move |method| {
        let mut seen = seen.lock().unwrap();
        seen.extend(["Authenticate", "Put"].into_iter().find(|it| *it == method));
        (method == "Put" && seen.len() == 2).then_some((200, Some((2, "auth: revision in header is old"))))
    });
    let (transport, _tasks) = connect(&config.await.user("app", "secret")).await;
    put(&transport).await.unwrap();
    assert_eq!(*methods.lock().unwrap(), ["Authenticate", "Put", "Authenticate", "Put"]);
}

#[tokio::test]
async fn a_write_that_a_proxy_answers_is_sent_again_only_if_the_proxy_has_refused_it() {
    use ErrorKind::{ResourceExhausted, Unavailable};
    let outcome_unknown = Err((Unavailable, true));
    let too_large = Err((ResourceExhausted, false));
    for (status, expected) in
        [(401, Ok(())), (403, Ok(())), (404, outcome_unknown), (413, too_large), (502, outcome_unknown)]
    {
        let puts = Arc::new(AtomicUsize::new(0));
        let seen = Arc::clone(&puts);
        let config = serve(move |method| {
            let is_first = method == "Put" && seen.fetch_add(1, Ordering::Relaxed) == 0;
            is_first.then_some((status, None))
        });
        let (transport, _tasks) = connect(&config.await).await;
        assert_eq!(put(&transport).await.map_err(|error| (error.kind(), error.maybe_applied())), expected, "{status}");
        assert_eq!(puts.load(Ordering::Relaxed), 1 + usize::from(expected.is_ok()), "{status}");
    }
}

#[tokio::test]
async fn an_endpoint_whose_proxy_returns_errors_is_avoided_after_one_stream_or_write() {
    for (status, is_stream) in [(404, true), (502, false), (503, true), (504, false)] {
        let is_dead = Arc::new(AtomicBool::new(false));
        let dead = Arc::clone(&is_dead);
        let config = serve(move |_| dead.load(Ordering::Relaxed).then_some((status, None)));
        let (transport, _tasks) = connect(&config.await.lazy(false)).await;
        is_dead.store(true, Ordering::Relaxed);
        let error = match is_stream {
            true => transport.watch(WatchRequest::cancel(1), &transport.new_placement(0)).await.map(drop).unwrap_err(),
            false => put(&transport).await.unwrap_err(),
        };
        assert_eq!((error.kind(), error.is_retryable()), (ErrorKind::Unavailable, true), "{error}");
        assert_ne!(transport.endpoint_status()[0].state, "healthy");
        let cause = gocore_etcd_tests::eventually(TIMEOUT, "it is probed", async || transport.why_unavailable()).await;
        assert!(cause.contains(&format!("HTTP status {status}")), "{cause}");
    }
}

#[tokio::test]
async fn a_denied_member_list_causes_only_one_warning() {
    let log = Log::capture("gocore_etcd_core=warn");
    let lists = Arc::new(AtomicUsize::new(0));
    let seen = Arc::clone(&lists);
    let config = serve(move |method| {
        seen.fetch_add(usize::from(method == "MemberList"), Ordering::Relaxed);
        (method == "MemberList").then_some(DENIED)
    });
    let (_transport, _tasks) = connect(&config.await.auto_sync_interval(Some(Duration::from_millis(100)))).await;
    let several = async || (lists.load(Ordering::Relaxed) > 3).then_some(());
    gocore_etcd_tests::eventually(TIMEOUT, "the members are requested again", several).await;
    assert_eq!(log.text().matches("auto_sync_interval has no effect").count(), 1, "{}", log.text());
}

#[tokio::test]
async fn logins_that_keep_timing_out_cause_a_warning() {
    let log = Log::capture("gocore_etcd_core=warn");
    let config =
        serve(|method| (method == "Authenticate").then_some((200, Some((14, "etcdserver: request timed out")))));
    let (_transport, _tasks) = connect(&config.await.user("app", "secret")).await;
    log.until(TIMEOUT, &["logins keep failing"]).await;
}

#[tokio::test]
async fn a_probe_that_etcd_ends_with_its_own_timeout_names_the_missing_quorum() {
    let config = serve(|method| (method == "Range").then_some((200, Some((14, "etcdserver: request timed out")))));
    let (transport, _tasks) = connect(&config.await).await;
    let cause = gocore_etcd_tests::eventually(TIMEOUT, "it is probed", async || transport.why_unavailable()).await;
    assert!(cause.contains("no quorum: etcdserver: request timed out"), "{cause}");
}

#[tokio::test]
async fn a_lookup_that_hangs_is_named() {
    let (transport, _tasks) = connect(&serve(|_| None).await).await;
    // The endpoint's task has not run yet, and nothing will look this address up.
    transport.endpoints()[0].target().set_location(http2::target::Location::Pending);
    let cause = gocore_etcd_tests::eventually(TIMEOUT, "it is probed", async || transport.why_unavailable()).await;
    assert!(cause.contains("the lookup of the host name"), "{cause}");
}
