//! A few kilobytes in etcd cannot fill the memory of the programs that read them.

use std::collections::BTreeMap;

use gocore_etcd_core::config::engine::Editor;
use gocore_etcd_core::config::{Document, Manager};
use gocore_etcd_core::{Client, ClientConfig, ErrorKind, Op, Range, Txn};
use gocore_etcd_tests::fixtures::client_of;
use gocore_etcd_tests::{Server, eventually, needs};
use serde::{Deserialize, Serialize};
use settings::document::DocumentExt;
use settings::tree::raw_value::RawValue;

use crate::fixtures::WAIT_TIMEOUT;
use crate::process::has_memory_cap;

const PREFIX: &str = "/go-core/config/app/";

#[derive(Clone, Default, Deserialize, Serialize)]
#[serde(default)]
struct Settings {
    port: u16,
    password: String,
    tenants: Vec<BTreeMap<String, Settings>>,
}

/// Runs the test again with 200 MB, and returns a client only there.
async fn client_with_memory_cap(test: &str) -> Option<Client> {
    const ENDPOINT: &str = "EXPANSION_TEST_ENDPOINT";
    if let Ok(endpoint) = std::env::var(ENDPOINT) {
        // A debug build takes seconds for these documents, on the one thread that also reads the responses.
        let config = ClientConfig::new([endpoint]).request_timeout(6 * WAIT_TIMEOUT);
        return Some(Client::connect(config).await.expect("connected"));
    }
    let server = Server::plain().await;
    has_memory_cap(&format!("expansion::{test}"), 200, &[(ENDPOINT, &server.endpoint())]);
    None
}

async fn watching_manager(client: &Client) -> Manager<Settings> {
    let manager = Manager::new("app", Settings::default()).source(client.config_source("app").expect("a source"));
    let manager = manager.report(true).overrides(Document::from_yaml("password: hush").expect("YAML"));
    manager.start_watch().await.expect("it starts");
    manager
}

/// Stores a port together with the keys `extra0`, `extra1` and so on.
async fn store(client: &Client, port: u16, extras: &[String]) {
    let puts = extras.iter().enumerate().map(|(n, text)| Op::put(format!("{PREFIX}extra{n}"), text.as_str()));
    let txn = puts.fold(Txn::new(), Txn::then).then(Op::put(format!("{PREFIX}port"), port.to_string()));
    client.kv().commit(txn).await.expect("stored");
}

async fn until_applied(manager: &Manager<Settings>, port: u16) {
    let is_applied = async || (manager.get().port == port && manager.last_error().is_none()).then_some(());
    eventually(6 * WAIT_TIMEOUT, "it is applied", is_applied).await;
}

async fn until_refused(manager: &Manager<Settings>, key: &str) {
    let error = eventually(6 * WAIT_TIMEOUT, "it is refused", async || manager.last_error()).await;
    assert!(error.kind() == ErrorKind::Malformed && error.to_string().contains("too large"), "{error}");
    assert!(error.key().is_some_and(|found| found.contains(key)), "{error}");
}

fn map_with_long_name(length: usize, values: usize) -> String {
    format!("{{? {} : {{{}}}}}", "p".repeat(length), (0..values).map(|n| format!("k{n}: yes, ")).collect::<String>())
}

fn aliases(anchor: &str, count: usize) -> String {
    format!("[&a {anchor}, {}]", "*a, ".repeat(count))
}

#[tokio::test]
async fn a_document_that_expands_too_much_is_refused() {
    needs!(Linux);
    let Some(client) = client_with_memory_cap("a_document_that_expands_too_much_is_refused").await else { return };
    let (manager, list) = (watching_manager(&client).await, format!("[{}]", "1, ".repeat(300)));
    let doubling: String = (0..100).map(|n| format!(", &a{} [*a{n}, *a{n}]", n + 1)).collect();
    let documents = [
        vec![map_with_long_name(200_000, 2000)],
        vec![format!("<<: [{}]", map_with_long_name(200_000, 2000))],
        vec![map_with_long_name(20_000, 500); 10],
        vec![format!("[{}]", map_with_long_name(200_000, 2000))],
        vec![aliases("{a: 1}", 10_001)],
        vec![aliases(&list, 300); 20],
        vec![aliases(&format!("1.{}", "0".repeat(100_000)), 5000)],
        vec![format!("[&a0 1{doubling}]"); 20],
    ];
    for (port, extras) in (1..).zip(documents) {
        store(&client, port, &extras).await;
        until_refused(&manager, "extra").await;
        assert_eq!(manager.get().port, port - 1);
        let loaded = client.config_source("app").expect("a source").load().await;
        assert_eq!(loaded.err().map(|error| error.kind()), Some(ErrorKind::Malformed));
        client.kv().delete(Range::prefix(format!("{PREFIX}extra"))).await.expect("deleted");
        until_applied(&manager, port).await;
    }
}

#[tokio::test]
async fn a_long_name_in_a_saved_list_is_read_within_the_limit() {
    needs!(Linux);
    let Some(client) = client_with_memory_cap("a_long_name_in_a_saved_list_is_read_within_the_limit").await else {
        return;
    };
    let manager = watching_manager(&client).await;
    let yaml = format!("port: 1\ntenants: [{}]", map_with_long_name(8000, 2000));
    let document = Document::from_yaml(&yaml).expect("YAML");
    let source = client.config_source("app").expect("a source");
    source.save(&document).await.expect("saved");
    until_applied(&manager, 1).await;
    manager.update(|settings| Settings { port: 2, ..settings.clone() }).await.expect("updated");
    assert!(!RawValue::Map((*document.raw()).clone()).changed_by_json("").is_empty());
    source.save(&Document::from_yaml(&yaml.replace("yes", "no")).expect("YAML")).await.expect("the list is changed");
    until_applied(&manager, 1).await;
}

#[tokio::test]
async fn the_largest_value_is_refused_whenever_the_others_leave_it_no_room() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let (manager, source) = (watching_manager(&client).await, client.config_source("app").expect("a source"));
    let thousands = |count| aliases(&"x".repeat(999 * 64), count);
    store(&client, 1, &[thousands(40), thousands(60)]).await;
    until_applied(&manager, 1).await;
    for (port, removed) in [(2, "extra0"), (3, "extra1")] {
        store(&client, port, &[thousands(41)]).await;
        until_refused(&manager, "extra1").await;
        Editor(&source).unset(removed).await.expect("the command line repairs it");
        until_applied(&manager, port).await;
    }
}
