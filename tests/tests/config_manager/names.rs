//! `_` and `-` do not matter in the names that a program declares. The other keys of a map are data.

use std::collections::BTreeMap;

use gocore_etcd_core::ErrorKind;
use gocore_etcd_core::config::{Document, Manager};
use gocore_etcd_tests::Log;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::fixtures::Directory;

#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
struct Balancer {
    weights: BTreeMap<String, u32>,
    hosts: BTreeMap<String, Host>,
    spares: Vec<Host>,
    main_host: Option<Host>,
    store: Option<Store>,
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(default)]
struct Host {
    tls_1_3: u32,
}

#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
#[serde(tag = "kind")]
enum Store {
    Disk { max_size: u32, shares: BTreeMap<String, u32> },
}

fn manager<T>(defaults: T, base: &Directory, overlay: &Directory) -> Manager<T>
where
    T: Serialize + DeserializeOwned + Send + Sync + 'static,
{
    Manager::new("app", defaults).path(base.path()).overlay(overlay.optional_file())
}

#[track_caller]
fn assert_stored(base: &Directory, expected: &str) {
    let read = |text| Document::from_yaml(text).expect("YAML").to::<Value>().expect("JSON");
    assert_eq!(read(&base.read()), read(expected));
}

async fn keeps_entries_apart<T>(defaults: T, one: &str, other: &str)
where
    T: Serialize + DeserializeOwned + Send + Sync + 'static,
{
    let (base, overlay) = (Directory::with(&format!("weights: {{{one}: 1}}")), Directory::empty());
    let (manager, path) = (manager(defaults, &base, &overlay), format!("weights.{other}"));
    assert_eq!(manager.unset(&path).await.err().map(|error| error.kind()), Some(ErrorKind::NotFound));
    manager.set(&path, 2).await.expect("set");
    assert_stored(&base, &format!("weights: {{{one}: 1, {other}: 2}}"));
    manager.unset(&path.to_uppercase()).await.expect("case does not matter");
    std::fs::write(overlay.path().join("app.yaml"), format!("weights: {{{other}: 3}}")).expect("written");
    assert_eq!(json!(*manager.read().await.expect("read"))["weights"], json!({one: 1, other: 3}));
}

#[tokio::test]
async fn set_unset_and_overlays_keep_entries_apart_that_differ_in_their_separators() {
    for (one, other) in [("ip-10-0-1-12", "ip-10-0-11-2"), ("node-1", "node1"), ("a_b", "a-b")] {
        keeps_entries_apart(Balancer::default(), one, other).await;
        keeps_entries_apart(json!({"weights": {}}), one, other).await;
        let with_default_entry = Balancer { weights: [(one.to_owned(), 9)].into(), ..Balancer::default() };
        keeps_entries_apart(with_default_entry, one, other).await;
    }
}

#[tokio::test]
async fn an_entry_beside_a_similar_one_of_the_default_gets_a_warning() {
    let log = Log::capture("gocore_etcd_core=warn");
    let defaults = Balancer { weights: [("new_checkout".to_owned(), 1)].into(), ..Balancer::default() };
    let (base, overlay) = (Directory::with("weights: {new-checkout: 2}"), Directory::empty());
    let read = manager(defaults, &base, &overlay).read().await.expect("read");
    assert_eq!(json!(read.weights), json!({"new_checkout": 1, "new-checkout": 2}));
    assert_eq!(log.lines(&["WARN", "weights.new-checkout", "weights.new_checkout"]).len(), 1, "{}", log.text());
}

#[tokio::test]
async fn an_update_leaves_entries_with_similar_keys_alone() {
    let base = Directory::with("{weights: {a-b: 1}, hosts: {a-b: {tls13: 1}}}");
    let overlay = Directory::with("weights: {ab: 2}");
    let change = |balancer: &Balancer| {
        let mut balancer = balancer.clone();
        balancer.weights.insert("ab".to_owned(), 3);
        balancer.hosts.insert("ab".to_owned(), Host { tls_1_3: 4 });
        balancer
    };
    manager(Balancer::default(), &base, &overlay).update(change).await.expect("update");
    assert_stored(&base, "{weights: {a-b: 1, ab: 3}, hosts: {a-b: {tls13: 1}, ab: {tls_1_3: 4}}}");
}

#[tokio::test]
async fn fields_that_the_defaults_lack_match_in_any_spelling() {
    let stored = |n| {
        format!(
            "{{hosts: {{a: {{tls1_3: {n}}}, b.org: {{tls_1_3: {n}}}}}, spares: [{{TLS-13: {n}}}], \
             main-host: {{tls_1_3: {n}}}, store: {{kind: Disk, max_size: {n}, shares: {{ip-1-12: 1}}}}}}"
        )
    };
    let base = Directory::with(&stored(1));
    let overlay = Directory::with(
        "{hosts: {a: {tls_13: 2}, b.org: {tls13: 2}}, mainhost: {tls13: 2}, store: {maxsize: 2, shares: {ip-11-2: 2}}}",
    );
    let manager = manager(Balancer::default(), &base, &overlay);
    let read = manager.read().await.expect("read");
    assert_eq!(read.hosts.values().chain(&read.main_host).map(|host| host.tls_1_3).collect::<Vec<_>>(), [2, 2, 2]);
    let shares = [("ip-1-12".to_owned(), 1), ("ip-11-2".to_owned(), 2)].into();
    assert_eq!(read.store, Some(Store::Disk { max_size: 2, shares }));
    for path in ["hosts.a.tls_13", "hosts.b.org.tls13", "spares[0].tls1_3", "MainHost.tls13", "store.max-size"] {
        manager.set(path, 3).await.expect(path);
    }
    assert_stored(&base, &stored(3));
}
