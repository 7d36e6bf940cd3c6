//! `set` of a changed copy of a section, which has the values of other layers and lacks the fields of other programs.

use gocore_etcd_core::ErrorKind;
use gocore_etcd_core::config::{Document, Manager};
use serde::{Deserialize, Serialize};

use crate::fixtures::Directory;

#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
struct Database {
    #[serde(alias = "server")]
    host: String,
    password: String,
}

#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
struct Shop {
    db: Database,
    standby: Option<Database>,
    workers: u32,
}

fn yaml(text: &str) -> Document {
    Document::from_yaml(text).expect("YAML")
}

#[tokio::test]
async fn only_the_changed_field_of_a_copy_is_stored() {
    for (before, after) in [
        ("db:\n  host: a\n  pool: 50 # for Go\n", "db:\n  host: b\n  pool: 50 # for Go\n"),
        ("db:\n  host: a\n  password: 007\n", "db:\n  host: b\n  password: 007\n"),
        ("db:\n  server: a\n", "db:\n  host: b\n"),
    ] {
        for has_defaults in [true, false] {
            let (base, secret) = (Directory::with(before), yaml("db: {password: hush}"));
            let manager = match has_defaults {
                true => Manager::new("app", Shop::default()).path(base.path()).overrides(secret),
                false => {
                    Manager::without_defaults("app").path(base.path()).overrides(secret).load().await.expect("load")
                }
            };
            let db = manager.read().await.expect("read").db.clone();
            let now = manager.set("db", Database { host: "b".into(), ..db }).await.expect("set");
            assert_eq!((base.read().as_str(), now.db.password.as_str()), (after, "hush"));
        }
    }
}

#[tokio::test]
async fn a_value_of_a_higher_layer_is_stored_only_by_its_own_path() {
    let base = Directory::with("db:\n  host: all\n");
    let manager = Manager::new("app", Shop::default()).path(base.path()).overrides(yaml("db: {host: canary}"));
    let db = manager.read().await.expect("read").db.clone();
    manager.set("db", Database { password: "new".into(), ..db }).await.expect("set");
    assert_eq!(base.read(), "db:\n  host: all\n  password: new\n");
    manager.set("db.host", "canary").await.expect("set");
    assert_eq!(base.read(), "db:\n  host: canary\n  password: new\n");
}

#[tokio::test]
async fn a_copy_of_a_secret_at_another_path_is_refused() {
    let base = Directory::with("workers: 1\n");
    let manager = Manager::new("app", Shop::default()).path(base.path()).overrides(yaml("db: {password: hush}"));
    let db = manager.read().await.expect("read").db.clone();
    let error = manager.set("standby", db).await.expect_err("a copy");
    assert!(error.kind() == ErrorKind::InvalidArgument && !error.to_string().contains("hush"), "{error}");
    assert_eq!(base.read(), "workers: 1\n");
}

#[tokio::test]
async fn the_first_update_stores_no_default_of_a_section_that_a_higher_layer_has_switched_on() {
    let base = Directory::empty();
    let manager = Manager::new("app", Shop::default()).source(base.optional_file());
    manager
        .overrides(yaml("standby: {host: b}"))
        .update(|shop| Shop { workers: 2, ..shop.clone() })
        .await
        .expect("updated");
    assert_eq!(base.read(), "workers: 2\n");
}
