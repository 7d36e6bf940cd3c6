//! A serializable read shows what a member has, not what a cache has.

use std::time::Duration;

use bytes::Bytes;
use gocore_etcd_core::{Op, Range, Txn};
use gocore_etcd_tests::fixtures::client;
use gocore_etcd_tests::relay::{self, Action, Interceptor, Status};
use gocore_etcd_tests::{GrpcProxy, needs_etcd};

use crate::fixtures::{put_keys, server_and_client};

#[tokio::test]
async fn a_serializable_read_behind_the_grpc_proxy_shows_each_change() {
    let (server, direct) = server_and_client().await;
    if server.etcd().version.panics_at_cancelled_read_txn() {
        needs_etcd!("3.5.7", "reads as transactions");
    }
    let proxy = GrpcProxy::start(&server).await;
    let ours = client([proxy.endpoint()]).await;
    let is_current = async |what: &str| {
        let range = Range::prefix("/k/").limit(2);
        let read = ours.kv().list(range.clone().serializable()).await.expect("list");
        assert_eq!(read, direct.kv().list(range).await.expect("list"), "after {what}");
    };
    put_keys(&ours, &["/k/a", "/k/b", "/k/c"]).await;
    is_current("the first puts").await;
    direct.kv().put("/k/a", "direct").await.expect("put");
    is_current("a put that has bypassed the proxy").await;
    let lease = ours.leases().grant(Duration::from_secs(600)).await.expect("grant");
    let nested = Txn::new().then(Op::Txn(Txn::new().then(Op::put_under("/k/a", "nested", lease))));
    ours.kv().commit(nested).await.expect("commit");
    is_current("a nested put").await;
    ours.leases().revoke(lease).await.expect("revoke");
    is_current("the end of a lease").await;
}

/// Answers as an old etcd does whose database has grown beyond its quota.
#[derive(Clone)]
struct FullDatabase;

impl Interceptor for FullDatabase {
    fn on_request(&self, method: &str, _message: &Bytes) -> Action {
        match method {
            "Txn" => Action::Refuse(Status(8, "etcdserver: mvcc: database space exceeded")),
            _ => Action::Forward,
        }
    }
}

#[tokio::test]
async fn a_full_database_that_refuses_all_transactions_answers_a_serializable_read() {
    let (server, direct) = server_and_client().await;
    direct.kv().put("/k", "v").await.expect("put");
    let kv = client([relay::start(server.address(), FullDatabase).await.to_string()]).await.kv();
    assert_eq!(kv.list(Range::key("/k").serializable()).await.expect("list").kvs[0].value, b"v");
}
