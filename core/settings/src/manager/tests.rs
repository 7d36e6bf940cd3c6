use serde::Deserialize;
use serde_json::{Value as Json, json};

use super::*;
use crate::FileSource;
use crate::tree::letter_case::NAMES_READ;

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
