//! The costs of configurations, as the documentation states them, in (requests, Raft proposals).

use gocore_etcd_core::config::engine::Reports;
use gocore_etcd_core::config::{Document, HistoryOptions, Manager, Map, Value};
use gocore_etcd_core::{Client, ClientConfig, Range};
use gocore_etcd_tests::eventually;
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, without_timers};

use crate::{MeteredServer, cost_of, cost_with_timers, warm_client};

const PREFIX: &str = "/go-core/config/app/";

/// A document with `count` leaves: scalar values, each stored in its own key.
fn leaves(count: usize, value: i64) -> Document {
    Document::new((0..count).map(|n| (format!("leaf{n:05}"), Value::from(value))).collect::<Map>())
}

#[tokio::test]
async fn a_load_is_at_most_one_request_for_a_thousand_leaves_and_no_proposal() {
    let server = MeteredServer::start().await;
    let source = warm_client(&server).await.config_source("app").expect("source");
    for (size, requests) in [(1000, 1), (1001, 2), (5000, 2)] {
        without_timers(Box::pin(source.save(&leaves(size, 1)))).await.expect("save");
        let cost = cost_of(&server, async || drop(source.load().await.expect("load")));
        assert_eq!(cost.await, (requests, 0), "{size} leaves");
    }
}

#[tokio::test]
async fn a_save_is_one_request_and_a_second_only_after_somebody_else_has_written() {
    let server = MeteredServer::start().await;
    let client = warm_client(&server).await;
    let source = client.config_source("app").expect("source");
    let mut values = 1..;
    for size in [5, 200] {
        let cost = cost_of(&server, async || {
            source.save(&leaves(size, values.next().expect("endless"))).await.expect("save");
        });
        assert_eq!(cost.await, (1, 1), "{size} leaves");
        let cost = cost_of(&server, async || {
            let source = client.config_source("app").expect("a new source");
            source.save(&leaves(size, values.next().expect("endless"))).await.expect("save");
        });
        assert_eq!(cost.await, (1, 1), "{size} leaves, from a new source");
        let cost = cost_of(&server, async || {
            client.kv().put(format!("{PREFIX}leaf00000"), "0").await.expect("put");
            source.save(&leaves(size, values.next().expect("endless"))).await.expect("save");
        });
        assert_eq!(cost.await, (3, 3), "{size} leaves: the put, a refused save and another");
    }
}

#[tokio::test]
async fn a_save_of_one_change_among_many_values_reads_them_and_writes_only_the_differences() {
    let server = MeteredServer::start().await;
    let client = warm_client(&server).await;
    let source = client.config_source("app").expect("source");
    source.save(&leaves(500, 1)).await.expect("save");
    client.kv().delete(format!("{PREFIX}leaf00400")).await.expect("delete");
    let mut values = leaves(500, 1).nested().clone();
    values.insert("leaf00007".to_owned(), 2.into());
    let (document, mut revision) = (Document::new(values), 0);
    let cost = cost_of(&server, async || revision = source.save(&document).await.expect("save"));
    assert_eq!(cost.await, (2, 1));
    let stored = client.kv().list(Range::prefix(PREFIX)).await.expect("list").kvs;
    let written = stored.iter().filter(|kv| kv.mod_revision == revision).map(|kv| &kv.key[PREFIX.len()..]);
    assert_eq!(written.collect::<Vec<_>>(), [b"leaf00007", b"leaf00400"], "the change, and what was deleted by hand");
}

#[tokio::test]
async fn a_conditional_save_is_one_request_and_a_read_when_the_source_does_not_know_the_revision() {
    let server = MeteredServer::start().await;
    let client = warm_client(&server).await;
    let source = client.config_source("app").expect("source");
    let mut revision = source.save(&leaves(5, 0)).await.expect("save");
    let cost = cost_of(&server, async || revision = source.save_if(&leaves(5, 1), revision).await.expect("save"));
    assert_eq!(cost.await, (1, 1));
    let cost = cost_of(&server, async || {
        let source = client.config_source("app").expect("a new source");
        revision = source.save_if(&leaves(5, 2), revision).await.expect("save");
    });
    assert_eq!(cost.await, (2, 1));
}

#[tokio::test]
async fn a_watch_is_one_read_and_each_change_a_message_and_a_deletion_one_more_read() {
    let server = MeteredServer::start().await;
    let (client, other) = (warm_client(&server).await, warm_client(&server).await);
    let writer = other.config_source("app").expect("source");
    writer.save(&leaves(100, 0)).await.expect("save");
    let source = client.config_source("app").expect("source");
    let mut watches = Vec::new();
    let watchers = server.metrics().await.watchers();
    let cost = cost_of(&server, async || {
        let mut watch = source.watch().expect("watch");
        watch.next().await.expect("the present document");
        watches.push(watch);
    });
    assert_eq!(cost.await, (1, 0), "the watch is a message on the stream");
    let mut watch = watches.pop().expect("a watch");
    let is_watched = async || (server.metrics().await.watchers() == watchers + 1).then_some(());
    eventually(WAIT_TIMEOUT, "it is watched", is_watched).await;

    let mut values = 1..;
    let cost = cost_of(&server, async || {
        for _ in 0..10 {
            writer.save(&leaves(100, values.next().expect("endless"))).await.expect("save");
            watch.next().await.expect("a change");
        }
    });
    assert_eq!(cost.await, (10, 10), "the saves alone");

    // The source also knows what its watch has seen.
    let cost = cost_of(&server, async || {
        source.save(&leaves(100, values.next().expect("endless"))).await.expect("save");
        watch.next().await.expect("a change");
        writer.save(&leaves(100, values.next().expect("endless"))).await.expect("save");
        watch.next().await.expect("a change");
    });
    assert_eq!(cost.await, (3, 3), "only the other source has to send its save twice");

    // The check follows after a pause.
    let cost = cost_with_timers(&server, async || {
        source.save(&leaves(1, 1)).await.expect("save");
        watch.next().await.expect("a change");
        client.kv().delete(Range::prefix(PREFIX)).await.expect("delete");
        assert_eq!(watch.next().await.expect("a change").document, None);
    });
    assert_eq!(cost.await, (3, 2), "the save, the delete, and a check that nothing is stored");
}

#[tokio::test]
async fn a_save_with_history_is_one_request_when_the_source_knows_what_is_stored() {
    let server = MeteredServer::start().await;
    let client = warm_client(&server).await;
    let options = HistoryOptions::default().max_versions(20);
    let open = || client.config_source("app").expect("source").with_history(options).expect("history");
    let (source, mut values) = (open(), 1..);
    let mut document = || leaves(100, values.next().expect("endless"));
    for _ in 0..20 {
        source.save(&document()).await.expect("save");
    }
    let cost = cost_of(&server, async || _ = source.save(&document()).await.expect("save"));
    assert_eq!(cost.await, (1, 1), "also if it prunes");
    let cost = cost_of(&server, async || _ = open().save(&document()).await.expect("save"));
    assert_eq!(cost.await, (3, 1), "a new source reads the document and the history first");
    let cost = cost_of(&server, async || {
        let revision = source.load().await.expect("load").revision();
        source.save_if(&document(), revision).await.expect("save");
    });
    assert_eq!(cost.await, (3, 1), "two reads and the save");
    let version = source.history().await.expect("history").last().expect("a version").version;
    assert_eq!(cost_of(&server, async || drop(source.history().await.expect("history"))).await, (1, 0));
    assert_eq!(cost_of(&server, async || drop(source.load_version(version).await.expect("version"))).await, (2, 0));
    assert_eq!(cost_of(&server, async || _ = source.rollback(version).await.expect("rollback")).await, (4, 1));
    let large = Document::new([("text".to_owned(), "x".repeat(300_000).into())].into());
    let cost = cost_of(&server, async || _ = source.save(&large).await.expect("save"));
    assert_eq!(cost.await, (4, 4), "the check, two parts and the save");
    assert_eq!(cost_of(&server, async || source.forget_history().await.expect("forget")).await, (1, 1));
}

#[tokio::test]
async fn setting_one_value_is_a_load_and_a_transaction() {
    let server = MeteredServer::start().await;
    let source = warm_client(&server).await.config_source("app").expect("source");
    source.save(&leaves(5, 0)).await.expect("save");
    let (manager, mut values) = (Manager::new("app", Map::new()).source(source), 1..);
    let cost = cost_of(&server, async || drop(manager.set("leaf00000", values.next()).await.expect("set")));
    assert_eq!(cost.await, (2, 1));
}

#[tokio::test]
async fn a_set_or_update_without_a_competitor_is_a_load_and_a_transaction() {
    let server = MeteredServer::start().await;
    let source = warm_client(&server).await.config_source("app").expect("source");
    source.save(&leaves(5, 0)).await.expect("save");
    let manager = Manager::new("app", Map::new()).source(source);
    let cost = cost_of(&server, async || drop(manager.update(|_| leaves(5, 1).flat()).await.expect("update")));
    assert_eq!(cost.await, (2, 1));
    let cost = cost_of(&server, async || drop(manager.set("added", 2).await.expect("set")));
    assert_eq!(cost.await, (2, 1));
}

#[tokio::test]
async fn the_first_set_or_update_of_a_lazy_client_with_a_cache_costs_no_more() {
    let (server, cache) = (MeteredServer::start().await, tempfile::tempdir().expect("a directory"));
    let proxy = server.proxy();
    let config = ClientConfig::new([proxy.endpoint()]).lazy(true).cache_dir(cache.path());
    let client = Client::connect(config).await.expect("connect");
    let source = client.config_source("app").expect("source");
    source.save(&leaves(5, 0)).await.expect("save");
    let new_manager = || Manager::new("app", Map::new()).source(source.clone());
    new_manager().read().await.expect("read");
    let cost = cost_of(&server, async || drop(new_manager().set("leaf00000", 1).await.expect("set")));
    assert_eq!(cost.await, (2, 1));
    let cost = cost_of(&server, async || drop(new_manager().update(Map::clone).await.expect("update")));
    assert_eq!(cost.await, (1, 0));
}

#[tokio::test]
async fn a_report_is_one_proposal_for_each_change_and_none_otherwise() {
    let server = MeteredServer::start().await;
    let client = warm_client(&server).await;
    let source = client.config_source("app").expect("source");
    source.save(&leaves(5, 0)).await.expect("save");
    let manager = Manager::new("app", serde_json::json!({})).source(source.clone()).report(true);
    let manager = manager.validate(|it: &serde_json::Value| if it["leaf00000"] == 2 { Err("no") } else { Ok(()) });
    manager.on_change(|_, _| {});
    manager.start_watch().await.expect("start_watch");
    let mut reports = Reports(&source).watch().expect("watch");
    while reports.next().await.expect("reports").is_empty() {}

    for value in 1..=3 {
        let cost = cost_of(&server, async || {
            let revision = source.save(&leaves(5, value)).await.expect("save");
            while reports.next().await.expect("reports")[0].revision < revision {}
        });
        assert_eq!(cost.await, (2, 2), "the save and the report");
    }
    let cost = cost_of(&server, async || {
        client.kv().put("/unrelated", "").await.expect("put");
        manager.read().await.expect("read");
        manager.start_watch().await.expect("start_watch");
    });
    assert_eq!(cost.await.1, 1, "the put");
    let revision = source.save(&leaves(5, 9)).await.expect("save");
    while reports.next().await.expect("reports")[0].revision < revision {}
    let stored = client.kv().list(Range::prefix("/go-core/.gocore-status/app/")).await.expect("list");
    assert_eq!(stored.kvs[0].version, 5, "the start and four saves");
    let cost = cost_of(&server, async || {
        manager.stop_watch();
        while client.kv().get(stored.kvs[0].key.clone()).await.expect("get").is_some() {}
    });
    assert_eq!(cost.await.1, 2, "the mark of an orderly end, and the revocation");
}
