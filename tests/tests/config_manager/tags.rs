//! An unknown YAML tag in a file is refused where the program would get its value.

use gocore_etcd_core::ErrorKind;
use gocore_etcd_core::config::{Manager, Source};
use gocore_etcd_tests::eventually;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::fixtures::{Directory, WAIT_TIMEOUT};

fn shop(directory: &Directory) -> Manager<Value> {
    Manager::new("app", json!({"db": {"password": ""}, "hosts": [], "pool": 1})).path(directory.path())
}

#[tokio::test]
async fn a_tag_in_the_section_of_another_program_stops_nothing_and_stays() {
    let text = "pool: 2\ndeploy: {role: !Sub \"arn:${Account}\", zones: [!Ref a]}\n";
    let directory = Directory::with(text);
    let manager = shop(&directory);
    assert_eq!(manager.read().await.expect("read")["pool"], 2);
    manager.set("pool", 3).await.expect("set");
    assert_eq!(directory.read(), text.replace("pool: 2", "pool: 3"));
    // These get all values.
    let without_fields = Manager::new("app", json!({})).path(directory.path());
    for error in [without_fields.read().await.err(), directory.optional_file().load().await.err()] {
        assert_eq!(error.expect("refused").kind(), ErrorKind::Malformed);
    }
}

#[tokio::test]
async fn a_tag_that_reaches_a_field_is_refused() {
    let after_many =
        (0..12).map(|n| format!("other{n}: !Ref x\n")).collect::<String>() + "DB: {Password: !secret 'db'}";
    for text in [
        "shared: {pw: &pw !secret db}\ndb: {password: *pw}\n",
        "shared: &base {password: !secret db}\ndb: {<<: [*base]}\n",
        "hosts: [a, {name: !Ref b}]\n",
        "db: !include {file: db.yaml}\n",
        "!object {pool: 2}\n",
        &after_many,
    ] {
        let directory = Directory::with(text);
        for result in [shop(&directory).read().await, shop(&directory).set("pool", 3).await] {
            let error = result.expect_err(text).to_string();
            assert!(error.contains("app.yaml") && error.contains("is a tag"), "{error}");
        }
        assert_eq!(directory.read(), text);
    }
}

#[tokio::test]
async fn a_watch_notices_a_tag_that_changes_no_value() {
    let directory = Directory::with("db: {password: a}\n");
    let manager = shop(&directory);
    manager.start_watch().await.expect("a watch");
    directory.write("db: {password: !secret a}\n");
    eventually(WAIT_TIMEOUT, "the refusal", async || manager.last_error()).await;
    directory.write("db: {password: a}\n");
    eventually(WAIT_TIMEOUT, "the repair", async || manager.last_error().is_none().then_some(())).await;
}

#[tokio::test]
async fn the_error_for_a_variant_as_a_tag_names_the_form_that_is_read() {
    #[derive(Debug, PartialEq, Deserialize)]
    enum Auth {
        Basic { user: String },
        Token(String),
    }
    #[derive(Debug, Deserialize)]
    struct Settings {
        auth: Auth,
    }

    let load = async |text| {
        let directory = Directory::with(text);
        Manager::<Settings>::without_defaults("app").path(directory.path()).load().await.map(|it| it.get())
    };
    assert_eq!(load("auth: {Token: a}\nrole: !Ref x\n").await.expect("read").auth, Auth::Token("a".into()));
    for text in ["auth: !Basic {user: u}", "auth: !Token a", "auth: {Token: !secret a}"] {
        let error = load(text).await.expect_err(text).to_string();
        assert_eq!(error.matches("`{Name: ").count(), 1, "{error}");
    }
}
