//! Fixtures and helpers for these tests.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use gocore_etcd_core::{Client, Descriptor, Instances, ServiceEvent, ServiceEventKind, ServiceWatch};
use gocore_etcd_tests::{eventually, seed::rng};
use serde_json::json;
use tokio::task::JoinHandle;
use tokio::time::timeout;

pub(crate) use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client, client_of};

/// The id of the instance that is added after [`Churn`] has stopped. Its event marks the end of the changes.
pub(crate) const END: &str = "zz-end";

/// An instance. Its address distinguishes one write from another.
pub(crate) fn instance(name: &str, id: &str, address: &str) -> Descriptor {
    Descriptor::new(name, id, address).with_metadata("zone", "<a>")
}

/// Writes an instance to the key that the Go package go-core/etcd uses.
pub(crate) async fn put(client: &Client, instance: &Descriptor) -> i64 {
    put_raw(client, &format!("{}/{}", instance.name, instance.id), to_json(instance)).await
}

fn to_json(instance: &Descriptor) -> String {
    let Descriptor { name, id, address, metadata } = instance;
    json!({ "id": id, "name": name, "address": address, "metadata": metadata }).to_string()
}

/// Writes any key and value below the services of the default prefix.
pub(crate) async fn put_raw(client: &Client, key: &str, value: impl Into<Vec<u8>>) -> i64 {
    client.kv().put(format!("/go-core/services/{key}"), value).await.expect("the put succeeds")
}

/// Deletes an instance, or any other key below the services.
pub(crate) async fn delete(client: &Client, key: &str) {
    client.kv().delete(format!("/go-core/services/{key}")).await.expect("the delete succeeds");
}

/// The ids of the instances.
pub(crate) fn ids(found: &Instances) -> Vec<&str> {
    found.instances.iter().map(|instance| instance.id.as_str()).collect()
}

/// The next event of a watch.
pub(crate) async fn next(watch: &mut ServiceWatch) -> ServiceEvent {
    timeout(WAIT_TIMEOUT, watch.next()).await.expect("an event").expect("open")
}

/// A consumer that applies events, and checks that each one fits the instances that it knows.
#[derive(Default)]
pub(crate) struct KnownInstances {
    pub(crate) instances: BTreeMap<String, Descriptor>,
    revision: i64,
}

impl KnownInstances {
    pub(crate) fn apply(&mut self, event: ServiceEvent) {
        let ServiceEvent { kind, info, previous, revision } = event;
        assert!(revision >= self.revision, "{revision} after {}", self.revision);
        self.revision = revision;
        let before = match kind {
            ServiceEventKind::Removed => self.instances.remove(&info.id),
            _ => self.instances.insert(info.id.clone(), info.clone()),
        };
        match kind {
            ServiceEventKind::Added => assert_eq!((before, previous), (None, None), "{info:?} is new"),
            ServiceEventKind::Modified => {
                assert!(
                    before.is_some() && before == previous && before.as_ref() != Some(&info),
                    "{info:?} replaces a known instance that differs from it"
                );
            }
            ServiceEventKind::Removed => assert_eq!((before, previous), (Some(info), None), "it was there"),
        }
    }

    /// Applies events until the instance [`END`] exists, and those that come together with it: after an interruption,
    /// the watch returns removed instances last. The event of another instance shows that there are no more.
    pub(crate) async fn apply_until_churn_ends(&mut self, watch: &mut ServiceWatch, client: &Client) {
        while !self.instances.contains_key(END) {
            self.apply(next(watch).await);
        }
        let after = instance("a", "zz-after", "h");
        put(client, &after).await;
        while !self.instances.contains_key(&after.id) {
            self.apply(next(watch).await);
        }
    }
}

/// A task that changes the service `a` about 500 times a second. It adds, changes and deletes instances, and makes some
/// unreadable. It also writes instances of `a/b`.
pub(crate) struct Churn {
    ended: Arc<AtomicBool>,
    writer: JoinHandle<()>,
}

impl Churn {
    pub(crate) fn begin(client: &Client) -> Churn {
        let ended = Arc::new(AtomicBool::new(false));
        Churn { ended: ended.clone(), writer: tokio::spawn(write_changes(client.clone(), ended)) }
    }

    /// Stops the changes. Then adds the instance [`END`], whose event comes after all others.
    pub(crate) async fn stop_and_add_end_instance(self, client: &Client) {
        self.ended.store(true, Ordering::Relaxed);
        self.writer.await.expect("no panic");
        let key = format!("/go-core/services/a/{END}");
        let end = to_json(&instance("a", END, "h"));
        eventually(WAIT_TIMEOUT, "etcd takes writes", async || client.kv().put(key.clone(), end.clone()).await.ok())
            .await;
    }
}

async fn write_changes(client: Client, ended: Arc<AtomicBool>) {
    let (kv, mut random) = (client.kv(), rng("churn"));
    let mut pace = tokio::time::interval(Duration::from_millis(2));
    for n in 0.. {
        pace.tick().await;
        if ended.load(Ordering::Relaxed) {
            return;
        }
        let id = random.usize(..30).to_string();
        let key = format!("/go-core/services/a/{id}");
        // A write that failed may have been applied, so the final comparison reads the actual instances.
        match n % 10 {
            0..=5 => drop(kv.put(key, to_json(&instance("a", &id, &format!("h:{}", n % 50)))).await),
            6 => drop(kv.put(key, "unreadable").await),
            7 => drop(kv.put(format!("/go-core/services/a/b/{id}"), to_json(&instance("a/b", &id, "h"))).await),
            _ => drop(kv.delete(key).await),
        }
    }
}
