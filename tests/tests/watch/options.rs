//! Watches that start at a revision, and changes with the previous value.

use gocore_etcd_core::{KeyValue, WatchOptions};

use super::*;

/// The next changes, each as its key, its value and its previous value. None stands for a missing value.
async fn next_changes(watch: &mut KvWatch) -> Vec<(String, Option<String>, Option<String>)> {
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("text");
    let value = |kv: Option<KeyValue>| kv.map(|kv| text(kv.value));
    let update = next(watch).await;
    let WatchUpdate::Changes { changes, .. } = update else { panic!("no change: {update:?}") };
    let reported = changes.into_iter().map(|change| match change {
        Change::PutWithPrev { kv, prev_kv } => (text(kv.key), Some(text(kv.value)), value(prev_kv)),
        Change::DeleteWithPrev { key, prev_kv, .. } => (text(key), None, value(prev_kv)),
        change => panic!("without the previous value: {change:?}"),
    });
    reported.collect()
}

fn one_change(key: &str, value: Option<&str>, before: Option<&str>) -> Vec<(String, Option<String>, Option<String>)> {
    vec![(key.to_owned(), value.map(str::to_owned), before.map(str::to_owned))]
}

#[tokio::test]
async fn a_watch_from_a_revision_reports_all_changes_with_previous_values_across_a_lost_connection() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (watching, writing) = (client([proxy.endpoint()]).await, client_of(&server).await);
    let kv = writing.kv();
    kv.put("/w/a", "0").await.expect("put");
    let start = kv.put("/w/a", "1").await.expect("put");
    kv.delete("/w/a").await.expect("delete");
    let options = WatchOptions::new().start_revision(start).prev_kv(true);
    let mut watch = watching.kv().watch_with(Range::prefix("/w/"), options).expect("watch");
    assert_eq!(next_changes(&mut watch).await, one_change("/w/a", Some("1"), Some("0")));
    assert_eq!(next_changes(&mut watch).await, one_change("/w/a", None, Some("1")));
    proxy.reset_and_refuse_connections();
    kv.put("/w/b", "2").await.expect("put");
    proxy.end_fault();
    assert_eq!(next_changes(&mut watch).await, one_change("/w/b", Some("2"), None));
    proxy.drop_connections();
    kv.put("/w/b", "3").await.expect("put");
    assert_eq!(next_changes(&mut watch).await, one_change("/w/b", Some("3"), Some("2")));
}

#[tokio::test]
async fn a_compacted_start_gives_a_snapshot_and_previous_values_from_then_on() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let start = client.kv().put("/w/a", "0").await.expect("put");
    let now = client.kv().put("/w/a", "1").await.expect("put");
    server.client().await.compact(now, None).await.expect("compact");
    let options = WatchOptions::new().start_revision(start).prev_kv(true);
    let mut watch = client.kv().watch_with("/w/a", options).expect("watch");
    let update = next(&mut watch).await;
    assert!(matches!(&update, WatchUpdate::Snapshot { kvs, .. } if kvs[0].value == b"1"), "{update:?}");
    client.kv().put("/w/a", "2").await.expect("put");
    assert_eq!(next_changes(&mut watch).await, one_change("/w/a", Some("2"), Some("1")));
}

#[tokio::test]
async fn a_future_start_revision_is_awaited_also_across_a_lost_connection() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let (watching, writing) = (client([proxy.endpoint()]).await, client_of(&server).await);
    let now = writing.kv().put("/w", "").await.expect("put");
    let mut watch = watching.kv().watch_with("/w", WatchOptions::new().start_revision(now + 3)).expect("watch");
    for connected in [true, false, true] {
        let update = timeout(WAIT_TIMEOUT, watch.next()).await.expect("in time").expect("open");
        assert_eq!(update, WatchUpdate::Connected(connected));
        proxy.drop_connections();
    }
    for _ in 0..2 {
        writing.kv().put("/w", "too early").await.expect("put");
    }
    writing.kv().put("/w", "in time").await.expect("put");
    let update = next(&mut watch).await;
    assert!(matches!(&update, WatchUpdate::Changes { revision, .. } if *revision == now + 3), "{update:?}");
}

#[tokio::test]
async fn a_negative_start_revision_is_refused_and_the_error_names_it() {
    let server = Server::plain().await;
    let options = WatchOptions::new().start_revision(-1);
    let error = client_of(&server).await.kv().watch_with("k", options).expect_err("refused");
    assert_eq!(error.kind(), ErrorKind::InvalidArgument);
    assert!(error.to_string().contains("start_revision: "), "{error}");
}
