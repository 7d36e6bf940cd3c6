use std::sync::atomic::{AtomicUsize, Ordering};

use futures_util::future::BoxFuture;
use serde::Deserialize;
use serde_json::{Value as Json, json};

use super::*;
use crate::tree::letter_case::NAMES_READ;
use crate::{Document, FileSource, Source};

/// The defaults and the file, for a number of names.
type Shape = fn(usize) -> (Json, Json);

/// A map with numbered keys.
fn map(count: usize, name: &str, value: Json) -> Json {
    (0..count).map(|n| (format!("{name}{n}"), value.clone())).collect()
}

const SHAPES: [(&str, Shape); 9] = [
    ("new entries", |n| {
        (json!({"sites": map(n, "old", json!({"port": 1}))}), json!({"sites": map(n, "new", json!({"port": 2}))}))
    }),
    ("unknown names beside a map", |n| (json!({"texts": map(n, "old", json!("a"))}), map(n, "new", json!("b")))),
    ("unknown names beside sections", |n| (map(n, "old", json!({"port": 1})), map(n, "new", json!(2)))),
    ("slipped names that do not fit", |n| {
        (json!({"texts": map(n, "key", json!("a"))}), map(n, "KEY", json!({"a": 1})))
    }),
    ("names with dots", |n| {
        (json!({"texts": map(n, "app.key", json!("a"))}), json!({"texts": map(n, "app.key", json!("b"))}))
    }),
    ("paths as keys", |n| (json!({"texts": map(n, "key", json!("a"))}), map(n, "texts.key", json!("b")))),
    ("paths in another spelling", |n| {
        (
            map(n, "old_", json!({"a": 1, "b": 1})),
            (0..2 * n).map(|n| (format!("Old{}.{}", n / 2, ["a", "b"][n % 2]), 2)).collect(),
        )
    }),
    ("an item in another spelling", |n| {
        (json!({"items": [map(n, "key_", json!("a"))]}), json!({"items": [map(n, "Key", json!("b"))]}))
    }),
    ("items with different keys", |n| {
        let items: Vec<_> = (0..n).map(|n| json!({format!("key{n}"): "a"})).collect();
        (json!({"items": items}), json!({"items": items}))
    }),
];

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Typed {
    sites: BTreeMap<String, Json>,
    texts: BTreeMap<String, String>,
    items: Vec<Json>,
}

/// How many names a read compares, if `file` is the base and also its overlay.
async fn names_read<T>(manager: Manager<T>, file: &Json) -> usize
where
    T: Serialize + DeserializeOwned + Send + Sync + 'static,
{
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("app.yaml"), file.to_string()).unwrap();
    let manager = manager.path(directory.path()).overlay(FileSource::new(directory.path(), "app").unwrap());
    NAMES_READ.set(0);
    manager.read().await.unwrap();
    NAMES_READ.get()
}

#[tokio::test]
async fn the_work_of_a_read_is_linear_in_its_names() {
    for (name, shape) in SHAPES {
        let work = async |count| {
            let (defaults, file) = shape(count);
            let typed = Typed::deserialize(&defaults).unwrap();
            [
                names_read(Manager::new("app", defaults.clone()), &file).await,
                names_read(Manager::new("app", defaults).strict(true), &file).await,
                names_read(Manager::new("app", typed), &file).await,
            ]
        };
        let (small, large) = (work(30).await, work(300).await);
        assert!(small.iter().zip(large).all(|(small, large)| large <= 12 * small), "{name}: {small:?}, {large:?}");
    }
}

/// A source whose load computes for longer than the budget of a thread. It counts its loads.
struct Large(Arc<AtomicUsize>);

impl Source for Large {
    fn name(&self) -> &str {
        "large"
    }

    fn load(&self) -> BoxFuture<'_, Result<Document>> {
        Box::pin(async {
            std::thread::sleep(Duration::from_millis(60));
            self.0.fetch_add(1, Ordering::Relaxed);
            Document::from_json(r#"{"port": 2}"#)
        })
    }
}

#[tokio::test]
async fn a_renewal_does_not_wait_for_the_reads_of_all_managers() {
    let loads = Arc::new(AtomicUsize::new(0));
    let read = |_| {
        let manager = Manager::new("app", json!({"port": 1})).source(Large(loads.clone()));
        tokio::spawn(async move { manager.read().await })
    };
    let reads: Vec<_> = (0..8).map(read).collect();
    let renewal = tokio::spawn(async move { loads.load(Ordering::Relaxed) });
    assert!(renewal.await.unwrap() < reads.len());
    for read in reads {
        read.await.unwrap().unwrap();
    }
}

#[tokio::test]
async fn a_secret_without_a_default_gets_the_form_that_a_tagged_enum_or_a_flatten_needs() {
    #[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
    #[serde(tag = "type")]
    enum Cache {
        #[default]
        Memory,
        Redis {
            port: u16,
            tls: bool,
            password: String,
        },
    }
    #[derive(Default, Serialize, Deserialize)]
    struct Shop {
        cache: Cache,
    }
    let (folder, secrets) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    std::fs::write(folder.path().join("shop.yaml"), "cache: {type: Redis}").unwrap();
    for (name, text) in [("cache__port", "6380"), ("cache__tls", "true"), ("cache__password", "1234")] {
        std::fs::write(secrets.path().join(name), text).unwrap();
    }
    let overlay = FileSource::secrets(secrets.path());
    let manager = Manager::new("shop", Shop::default()).path(folder.path()).overlay(overlay);
    let expected = Cache::Redis { port: 6380, tls: true, password: "1234".to_owned() };
    assert_eq!(manager.read().await.unwrap().cache, expected);
}

#[tokio::test]
async fn a_field_that_the_type_skips_lets_an_item_change_only_if_it_is_empty() {
    #[derive(Clone, Default, Serialize, Deserialize)]
    #[serde(default)]
    struct Backend {
        weight: u32,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        tags: Vec<String>,
        #[serde(skip_serializing)]
        admin: bool,
    }
    #[derive(Default, Serialize, Deserialize)]
    struct Shop {
        backends: Vec<Backend>,
    }
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("shop.yaml");
    let manager = Manager::new("shop", Shop::default()).path(&file);
    let heavier = |shop: &Shop| Shop { backends: vec![Backend { weight: 9, ..shop.backends[0].clone() }] };
    std::fs::write(&file, "backends: [{weight: 1, tags: []}]").unwrap();
    manager.update(heavier).await.unwrap();
    assert!(std::fs::read_to_string(&file).unwrap().contains("{weight: 9, tags: []}"));
    std::fs::write(&file, "backends: [{weight: 1, admin: true}]").unwrap();
    assert!(manager.update(heavier).await.is_err());
}
