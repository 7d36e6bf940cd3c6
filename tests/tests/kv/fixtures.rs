//! Fixtures and helpers for these tests.

use gocore_etcd_core::{Client, Error, ErrorKind, Listing, Result};
use gocore_etcd_tests::Server;

pub(crate) use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client_of};

/// A server, and a client of our library with a direct connection to it.
pub(crate) async fn server_and_client() -> (Server, Client) {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    (server, client)
}

/// Writes the keys in this order, each with its name as the value. Returns the revisions.
pub(crate) async fn put_keys(client: &Client, keys: &[&str]) -> Vec<i64> {
    let mut revisions = Vec::new();
    for key in keys {
        revisions.push(client.kv().put(*key, *key).await.expect("put"));
    }
    revisions
}

/// The keys of a listing as strings.
pub(crate) fn key_names(listing: &Listing) -> Vec<&str> {
    listing.kvs.iter().map(|kv| std::str::from_utf8(&kv.key).expect("text")).collect()
}

/// Expects an error of this kind, for a call that was not applied and must not be retried.
pub(crate) fn expect_error<T: std::fmt::Debug>(kind: ErrorKind, result: Result<T>) -> Error {
    let error = result.expect_err("must fail");
    assert_eq!(error.kind(), kind, "{error}");
    assert!(!error.maybe_applied() && !error.is_retryable(), "{error}");
    error
}
