//! Listings of several pages start again if etcd compacts their revision in between.

use std::pin::pin;

use futures_util::FutureExt;
use gocore_etcd_core::{Client, Op, Txn};
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client, client_of};
use gocore_etcd_tests::{Proxy, Server, eventually};

/// Holds the first page back until its revision is compacted.
async fn with_compaction<T>(server: &Server, list: impl AsyncFn(&Client) -> T) -> T {
    let proxy = Proxy::start(server.address());
    let (reader, operator) = (client([proxy.endpoint()]).await, client_of(server).await);
    let before = server.metrics().await.messages_sent_on("Range");
    proxy.hold_responses();
    let mut listing = pin!(list(&reader));
    let was_read = async || {
        assert!(listing.as_mut().now_or_never().is_none());
        (server.metrics().await.messages_sent_on("Range") > before).then_some(())
    };
    eventually(WAIT_TIMEOUT, "etcd has read the first page", was_read).await;
    let revision = operator.kv().put("/other", "").await.expect("put");
    operator.cluster().compact(revision).await.expect("compact");
    proxy.end_fault();
    listing.await
}

#[tokio::test]
async fn a_listing_starts_again_after_a_compaction_between_its_pages() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    for first in (0..1100).step_by(100) {
        let puts = (first..first + 100).map(|id| {
            Op::put(format!("/go-core/services/shop/{id}"), format!(r#"{{"name":"shop","id":"{id}","address":"a:1"}}"#))
        });
        client.kv().commit(puts.fold(Txn::new(), Txn::then)).await.expect("commit");
    }
    let found = with_compaction(&server, async |client| client.discover("shop").await).await;
    assert_eq!(found.expect("discover").instances.len(), 1100);
    assert_eq!(with_compaction(&server, Client::services).await.expect("services"), ["shop"]);
}
