//! Each secret and variable finds its setting, with and without defaults, or is named in a warning.

use std::collections::BTreeMap;
use std::fs;

use gocore_etcd_core::config::{Document, FileSource, Manager, Source};
use gocore_etcd_core::{Error, ErrorKind, Result};
use gocore_etcd_tests::{Log, eventually};
use serde::{Deserialize, Serialize};

use crate::fixtures::{Directory, WAIT_TIMEOUT};
use crate::process::has_variables;

#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
#[serde(default)]
struct Settings {
    token: String,
    workers: u16,
    smtp: Option<Login>,
    db: BTreeMap<String, Login>,
    replicas: Option<BTreeMap<String, Login>>,
}

#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
#[serde(default)]
struct Login {
    user: String,
    password: String,
}

fn login(user: &str, password: &str) -> Login {
    Login { user: user.to_owned(), password: password.to_owned() }
}

fn secrets(files: &[(&str, &str)]) -> Directory {
    let directory = Directory::empty();
    files.iter().for_each(|(name, text)| fs::write(directory.path().join(name), text).expect("written"));
    directory
}

/// The managers of both constructors, after their first read.
async fn both(base: &Directory, secrets: &Directory) -> [Manager<Settings>; 2] {
    let source = || FileSource::secrets(secrets.path());
    let with = Manager::new("app", Settings::default()).path(base.path()).overlay(source()).environment(true);
    with.read().await.expect("read");
    let without = Manager::without_defaults("app").path(base.path()).overlay(source()).environment(true);
    [with, without.load().await.expect("read")]
}

#[tokio::test]
async fn they_reach_a_section_that_is_none_by_default_and_the_entries_of_maps() {
    let variables = [("APP_SMTP__USER", "ann"), ("APP_DB_EU_WEST_USER", "bob"), ("APP__WORKERS", "3")];
    if !has_variables("secret_names::they_reach_a_section_that_is_none_by_default_and_the_entries_of_maps", &variables)
    {
        return;
    }
    let (log, base) = (Log::capture("warn"), Directory::with("db: {eu-west: {password: changeme}}"));
    let secrets = secrets(&[("smtp_password", "a"), ("db_eu_west_password", "b"), ("app_db_new_password.txt", "c")]);
    for manager in both(&base, &secrets).await {
        let db = [("eu-west".to_owned(), login("bob", "b")), ("new".to_owned(), login("", "c"))].into();
        assert_eq!(*manager.get(), Settings { workers: 3, smtp: Some(login("ann", "a")), db, ..Settings::default() });
    }
    assert_eq!(log.text(), "");
}

#[tokio::test]
async fn a_secret_without_the_prefix_fills_an_entry_as_soon_as_another_layer_has_it() {
    let (log, base) = (Log::capture("warn"), Directory::with("{}"));
    let secrets = secrets(&[("db_root_password", "a"), ("replicas_root_password", "b")]);
    for manager in both(&base, &secrets).await {
        assert_eq!(*manager.get(), Settings::default());
        assert!(!manager.origins().keys().any(|path| path.contains("root")), "{:?}", manager.origins());
        manager.set("db.root.user", "ann").await.expect("set");
        assert_eq!(manager.get().db["root"], login("ann", "a"));
        assert!(!base.read().contains("password"), "{}", base.read());
        base.write("{}");
    }
    assert_eq!(log.lines(&["db_root_password", "db__root__"]).len(), 2, "{}", log.text());
}

#[tokio::test]
async fn a_slip_in_the_file_or_in_the_name_of_a_secret_gets_one_warning() {
    let (log, base) = (Log::capture("warn"), Directory::with("wokers: 9\nsmtp: {password: changeme}"));
    for manager in both(&base, &secrets(&[("token", "a"), ("smtp_pasword", "b"), ("keystore.p12", "c")])).await {
        drop(manager);
    }
    assert_eq!(log.lines(&["line 1", "wokers", "workers", "spelling"]).len(), 2, "{}", log.text());
    assert_eq!(log.lines(&["smtp_pasword", "smtp.password"]).len(), 2, "{}", log.text());
    assert_eq!(log.text().lines().count(), 4, "{}", log.text());
}

#[tokio::test]
async fn with_defaults_a_flattened_struct_does_not_take_every_name() {
    #[derive(Default, Deserialize, Serialize)]
    struct Open {
        token: String,
        #[serde(flatten)]
        rest: BTreeMap<String, serde_json::Value>,
    }

    if !has_variables("secret_names::with_defaults_a_flattened_struct_does_not_take_every_name", &[("APP_TOKNE", "a")])
    {
        return;
    }
    let (log, secrets) = (Log::capture("warn"), secrets(&[("token", "a"), ("keystore.p12", "b"), ("other", "c")]));
    let manager = Manager::new("app", Open::default()).overlay(FileSource::secrets(secrets.path())).environment(true);
    let read = manager.read().await.expect("read");
    assert_eq!((read.token.as_str(), read.rest.len(), log.lines(&["APP_TOKNE"]).len()), ("a", 0, 1));
}

#[tokio::test]
async fn the_old_and_the_new_secret_are_masked_in_the_failure_of_a_handler() {
    let (base, secrets) = (Directory::with("{}"), secrets(&[("token", "hush-1")]));
    let (log, [manager, _]) = (Log::capture("trace"), both(&base, &secrets).await);
    manager.on_change_async(async |old, new| Err(format!("from {} to {:?}", old.token, new.token).into()));
    fs::write(secrets.path().join("token"), "hush-\"2").expect("written");
    manager.read().await.expect("read");
    let error = eventually(WAIT_TIMEOUT, "the failure", async || manager.last_error()).await;
    assert!(error.to_string().contains("from *** to \"***\"") && !log.text().contains("hush"), "{error}");
}

#[tokio::test]
async fn a_secret_is_masked_in_the_error_of_a_source_of_the_program() {
    struct Vault;

    impl Source for Vault {
        fn name(&self) -> &str {
            "vault"
        }

        fn load(&self) -> futures_util::future::BoxFuture<'_, Result<Document>> {
            let error = Error::new(ErrorKind::Unavailable, "config.load").with_detail("hush-1 has expired");
            Box::pin(async { Err(error.with_source("bad token hush-1")) })
        }

        fn is_optional(&self) -> bool {
            true
        }
    }

    let secrets = secrets(&[("token", "hush-1")]);
    let manager = Manager::new("app", Settings::default()).overlay(FileSource::secrets(secrets.path())).overlay(Vault);
    // The first read learns the secret.
    manager.read().await.expect("read");
    let log = Log::capture("trace");
    manager.read().await.expect("read");
    let error = manager.last_error().expect("an error").to_string();
    assert!(error.contains("*** has expired") && !format!("{error}{}", log.text()).contains("hush"), "{error}");
}
