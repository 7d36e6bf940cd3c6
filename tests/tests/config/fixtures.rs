//! Helpers that set up the situations of these tests.

use std::collections::BTreeMap;

use gocore_etcd_core::config::{Document, Map, Value};
use gocore_etcd_core::{Client, Error, ErrorKind, EtcdSource, Range, Result};
use gocore_etcd_tests::Server;
use gocore_etcd_tests::fixtures::client_of;

/// The prefix of the configuration `app`.
pub(crate) const PREFIX: &str = "/go-core/config/app/";

/// A server, a client with a direct connection to it, and the configuration `app`.
pub(crate) async fn server_with_source() -> (Server, Client, EtcdSource) {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let source = client.config_source("app").expect("source");
    (server, client, source)
}

pub(crate) fn json(json: &str) -> Document {
    Document::from_json(json).expect("JSON")
}

/// A document of `count` leaves (values that are not maps), all with this value.
pub(crate) fn document_with_leaves(count: usize, value: i64) -> Document {
    Document::new((0..count).map(|n| (format!("leaf{n:05}"), Value::from(value))).collect::<Map>())
}

/// All keys below the configuration's prefix: path → value and mod revision.
pub(crate) async fn stored(client: &Client) -> BTreeMap<String, (String, i64)> {
    let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).expect("text");
    let listing = client.kv().list(Range::prefix(PREFIX)).await.expect("list");
    let kvs = listing.kvs.into_iter();
    kvs.map(|kv| (text(&kv.key[PREFIX.len()..]), (text(&kv.value), kv.mod_revision))).collect()
}

/// Expects an error of this kind that says that nothing was applied.
pub(crate) fn expect_error<T: std::fmt::Debug>(kind: ErrorKind, result: Result<T>) -> Error {
    let error = result.expect_err("must fail");
    assert_eq!(error.kind(), kind, "{error}");
    assert!(!error.maybe_applied(), "{error}");
    error
}
