//! Runs the Rust program of docs/getting-started.md without changes.

use std::sync::OnceLock;

use gocore_etcd_core::ErrorKind;
use gocore_etcd_tests::Server;

// Defines `billing()`, that program. build.rs replaces its address with a call of `endpoint()`.
include!(concat!(env!("OUT_DIR"), "/readme.rs"));

static ENDPOINT: OnceLock<String> = OnceLock::new();

fn endpoint() -> String {
    ENDPOINT.get().expect("the test has set it").clone()
}

#[tokio::test]
async fn the_first_program_locks_registers_and_saves_and_fails_if_etcd_refuses_that() {
    let server = Server::plain().await;
    ENDPOINT.set(server.endpoint()).expect("once");
    billing().await.expect("it does its work");
    let etcd = server.client().await;
    for (key, value) in [("cleanup/last", "done"), ("config/api/workers", "8")] {
        let written = etcd.kv_client().get(format!("/apps/billing/{key}"), None).await.expect("get");
        assert_eq!(written.kvs()[0].value(), value.as_bytes(), "{key}");
    }
    for key in ["locks", "services"] {
        let all = etcd_client::GetOptions::new().with_prefix();
        let left = etcd.kv_client().get(format!("/apps/billing/{key}/"), Some(all)).await.expect("get");
        assert_eq!(left.count(), 0, "{key}: it has released everything");
    }

    server.raise_full_database_alarm().await;
    assert_eq!(billing().await.expect_err("refused").kind(), ErrorKind::ResourceExhausted);
}
