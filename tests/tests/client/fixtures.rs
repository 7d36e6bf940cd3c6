//! Fixtures and helpers for these tests.

use std::time::{Duration, Instant};

use gocore_etcd_core::{Client, ClientConfig, Error, ErrorKind};

pub(crate) use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, as_user, client, client_of, client_of_user};

/// A client of our library with this configuration.
pub(crate) async fn connect_with(config: ClientConfig) -> Client {
    Client::connect(config).await.expect("connect")
}

/// Expects that connecting fails. Returns the error and how long it took.
pub(crate) async fn connect_error(config: ClientConfig) -> (Error, Duration) {
    let start_time = Instant::now();
    let error = Client::connect(config).await.expect_err("must not connect");
    println!("{error}");
    (error, start_time.elapsed())
}

/// Expects that connecting fails with this kind, and with all of `words` in the message.
pub(crate) async fn expect_connect_error(kind: ErrorKind, config: ClientConfig, words: &[&str]) -> Error {
    let (error, _) = connect_error(config).await;
    assert_eq!(error.kind(), kind, "{error}");
    assert_eq!(error.op(), "client.connect");
    for word in words {
        assert!(error.to_string().contains(word), "{word:?} is not in: {error}");
    }
    error
}
