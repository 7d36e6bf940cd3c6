use gocore_etcd_tests::fixtures::WAIT_TIMEOUT;
use gocore_etcd_tests::{Metrics, Server, eventually};

use super::*;
use crate::protocol::watch::Change;
use crate::{ClientConfig, Op, Txn};

/// A view of `/v/` that has taken its snapshot. The test takes the further updates, in place of the view's task.
async fn view_of(server: &Server) -> (Client, Writer<()>, Reader<()>) {
    let client = Client::connect(ClientConfig::new([server.endpoint()])).await.expect("connect");
    let (mut writer, reader) = open(&client, "kv.view", Vec::new(), Range::prefix("/v/"), ());
    assert!(matches!(next(&mut writer).await, Update::Resync(_)));
    (client, writer, reader)
}

async fn next(writer: &mut Writer<()>) -> Update {
    loop {
        match tokio::time::timeout(WAIT_TIMEOUT, writer.next()).await.expect("an update").expect("open") {
            Ok(Update::Connected(_)) => {}
            update => return update.expect("permitted"),
        }
    }
}

/// Waits until the client has received this many changes in all. Returns the revision of each in the next update.
async fn next_batch(client: &Client, writer: &mut Writer<()>, received: usize) -> Vec<i64> {
    let count = || Metrics::parse(&client.metrics()).sum("gocore_etcd_watch_events_total") as usize;
    eventually(WAIT_TIMEOUT, "the changes have arrived", async || (count() == received).then_some(())).await;
    let Update::Events { revision, changes, coalesced: false, is_consistent: true } = next(writer).await else {
        panic!("a snapshot or coalesced changes");
    };
    assert_eq!(changes.last().map(Change::revision), Some(revision));
    changes.iter().map(Change::revision).collect()
}

async fn put(client: &Client) -> i64 {
    client.kv().put("/v/a", "").await.expect("put")
}

#[tokio::test]
async fn a_view_takes_all_waiting_changes_in_one_update() {
    let server = Server::plain().await;
    let (client, mut writer, _reader) = view_of(&server).await;
    let written = [put(&client).await, put(&client).await, put(&client).await];
    assert_eq!(next_batch(&client, &mut writer, 3).await, written);
}

#[tokio::test]
async fn a_view_follows_a_bulk_change_without_reading_its_range_again() {
    // More than the buffer holds for a slow consumer.
    const KEYS: usize = 5_000;
    let server = Server::plain().await;
    let (client, mut writer, _reader) = view_of(&server).await;
    for first in (0..KEYS).step_by(100) {
        let puts = (first..first + 100).map(|key| Op::put(format!("/v/{key}"), ""));
        client.kv().commit(puts.fold(Txn::new(), Txn::then)).await.expect("commit");
    }
    assert_eq!(next_batch(&client, &mut writer, KEYS).await.len(), KEYS);
}

#[tokio::test]
async fn a_batch_repeats_no_change_that_an_added_snapshot_contains() {
    let server = Server::plain().await;
    let (client, mut writer, _reader) = view_of(&server).await;
    let before = put(&client).await;
    writer.add_snapshot();
    assert!(matches!(next(&mut writer).await, Update::Resync(snapshot) if snapshot.revision == before));
    let after = put(&client).await;
    assert_eq!(next_batch(&client, &mut writer, 2).await, [after]);
}
