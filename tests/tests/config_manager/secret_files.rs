//! A directory of secrets, as Docker and Kubernetes mount it, is an overlay.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::sync::{Arc, Mutex};

use gocore_etcd_core::ErrorKind;
use gocore_etcd_core::config::{Document, FileSource, Manager, Source};
use gocore_etcd_tests::{Log, eventually};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::fixtures::{Directory, WAIT_TIMEOUT};

const BASE: &str = "pool: 2\n";

/// A file, and secrets on top of it. No name of a field looks like that of a secret.
struct Mount {
    base: Directory,
    secrets: Directory,
}

impl Mount {
    fn with(files: &[(&str, &[u8])]) -> Self {
        let mount = Self { base: Directory::with(BASE), secrets: Directory::empty() };
        files.iter().for_each(|(name, content)| mount.write(name, content));
        mount
    }

    fn write(&self, name: &str, content: &[u8]) {
        fs::write(self.secrets.path().join(name), content).expect("written");
    }

    fn source(&self) -> FileSource {
        FileSource::secrets(self.secrets.path())
    }

    fn manager(&self) -> Manager<Value> {
        let defaults = json!({"pool": 1, "bank": {"login": "", "seed": "", "pin": 0, "url": ""}, "others": {}});
        Manager::new("app", defaults).path(self.base.path()).overlay(self.source())
    }
}

/// Writes the files of a version into a new directory, and replaces the link to it.
fn rotate(link: &Path, version: u32) {
    let directory = link.with_file_name(format!("..{version}"));
    fs::create_dir(&directory).expect("a directory");
    for name in ["bank_login", "bank_seed"] {
        fs::write(directory.join(name), version.to_string()).expect("written");
    }
    symlink(&directory, link.with_file_name("..new")).expect("a link");
    fs::rename(link.with_file_name("..new"), link).expect("renamed");
    if version > 0 {
        fs::remove_dir_all(link.with_file_name(format!("..{}", version - 1))).expect("removed");
    }
}

#[tokio::test]
async fn a_file_is_named_and_read_like_the_variable_of_its_field() {
    let files: [(_, &[u8]); 6] = [
        ("BANK-LOGIN", b"007\r\n"),
        ("bank.seed", b"a\nb\n"),
        ("Bank__Pin", b"12\n"),
        ("pool", b""),
        ("keystore.p12", b"\xff\0"),
        (".hidden", b"\xff"),
    ];
    let mount = Mount::with(&files);
    let settings = mount.manager().read().await.expect("read");
    assert_eq!(settings["bank"], json!({"login": "007", "seed": "a\nb\n", "pin": 12, "url": ""}));
    assert_eq!(settings["pool"], 2);
}

#[tokio::test]
async fn a_type_without_defaults_tells_which_files_it_reads() {
    #[derive(Deserialize)]
    struct Settings {
        db: Database,
    }
    #[derive(Deserialize)]
    struct Database {
        pool_size: u16,
        password: String,
    }

    let mount = Mount::with(&[("db_pool_size", b"5"), ("db.password", b"007\n"), ("tls.key", b"\xff\0")]);
    let manager = Manager::<Settings>::without_defaults("app").path(mount.base.path()).overlay(mount.source());
    let settings = manager.load().await.expect("read").get();
    assert_eq!((settings.db.pool_size, settings.db.password.as_str()), (5, "007"));
}

#[tokio::test]
async fn an_error_names_the_file_and_nothing_shows_its_text() {
    let large = "hush".repeat(300_000);
    for (name, content, why) in [
        ("bank_pin", &b"hush"[..], "bank_pin must be an integer"),
        ("bank_url", b"hush\xff", "bank_url is "),
        ("bank_url", large.as_bytes(), "bank_url is larger"),
        ("bank.seed", b"hush2", "bank_seed and bank.seed set the same field"),
    ] {
        let (log, mount) = (Log::capture("trace"), Mount::with(&[("bank_seed", b"hush"), (name, content)]));
        let error = mount.manager().read().await.expect_err(why);
        assert!(error.kind() == ErrorKind::Malformed && error.to_string().contains(why), "{error}");
        assert!(!format!("{error:?} {} {:?}", log.text(), mount.source()).contains("hush"));
    }
}

#[tokio::test]
async fn without_a_manager_each_file_is_a_string_and_nothing_is_saved() {
    let source = Mount::with(&[("db.pin", b"007\n")]);
    assert_eq!(source.source().load().await.expect("read"), Document::from_yaml("db.pin: '007'").expect("YAML"));
    let empty = Document::default();
    for saved in [source.source().save(&empty).await, source.source().save_if(&empty, 0).await] {
        assert_eq!(saved.expect_err("refused").kind(), ErrorKind::ReadOnly);
    }
}

#[tokio::test]
async fn the_directory_must_exist_unless_it_is_optional() {
    let mount = Mount::with(&[]);
    fs::remove_dir(mount.secrets.path()).expect("removed");
    let error = mount.manager().read().await.expect_err("missing");
    assert!(error.kind() == ErrorKind::NotFound && error.to_string().contains("no such directory"), "{error}");
    let manager = Manager::new("app", json!({"pool": 1})).path(mount.base.path());
    manager.overlay(mount.source().optional(true)).read().await.expect("read");
}

#[tokio::test]
async fn a_rotation_applies_as_a_whole() {
    // Kubernetes replaces a link in the directory, and others a link to it.
    for (link, directory) in [("..data", ""), ("current", "current")] {
        let mount = Mount::with(&[]);
        let link = mount.secrets.path().join(link);
        rotate(&link, 0);
        let manager = Manager::new("app", json!({"bank": {"login": "", "seed": ""}})).path(mount.base.path());
        let manager = manager.overlay(FileSource::secrets(mount.secrets.path().join(directory)));
        manager.start_watch().await.expect("a watch");
        let seen = Arc::new(Mutex::new(Vec::new()));
        let recorded = Arc::clone(&seen);
        manager.on_change(move |_, new| recorded.lock().expect("a lock").push(new["bank"].clone()));
        let rotating = std::thread::spawn({
            let link = link.clone();
            move || (1..200).for_each(|version| rotate(&link, version))
        });
        while !rotating.is_finished() {
            manager.read().await.expect("read");
        }
        rotate(&link, 200);
        eventually(WAIT_TIMEOUT, "it applies", async || (manager.get()["bank"]["seed"] == "200").then_some(())).await;
        let seen = seen.lock().expect("a lock");
        assert!(seen.iter().all(|bank| bank["login"] == bank["seed"] && bank["seed"] != ""), "{seen:?}");
    }
}

#[tokio::test]
async fn a_watch_keeps_a_secret_whose_file_was_emptied_until_that_is_removed() {
    let mount = Mount::with(&[("bank_seed", b"a")]);
    let manager = mount.manager();
    manager.start_watch().await.expect("a watch");
    let has_seed = async |seed| (manager.get()["bank"]["seed"] == seed).then_some(());
    mount.write("bank_seed", b"b");
    eventually(WAIT_TIMEOUT, "the change", async || has_seed("b").await).await;
    mount.write("bank_seed", b"");
    let error = eventually(WAIT_TIMEOUT, "the error", async || manager.last_error()).await;
    assert!(error.to_string().contains("bank_seed is empty") && has_seed("b").await.is_some(), "{error}");
    fs::remove_file(mount.secrets.path().join("bank_seed")).expect("removed");
    eventually(WAIT_TIMEOUT, "the default", async || has_seed("").await).await;
}

#[tokio::test]
async fn neither_an_update_nor_the_set_of_a_section_stores_a_secret() {
    let mount = Mount::with(&[("bank_seed", b"hush1"), ("bank_pin", b"4711")]);
    let manager = mount.manager();
    manager.read().await.expect("read");
    let before_rotation = manager.get()["bank"].clone();
    mount.write("bank_seed", b"hush2");
    manager.read().await.expect("read");
    for mut bank in [before_rotation, manager.get()["bank"].clone()] {
        let with = |key: &str, value: Value| {
            let mut settings = Value::clone(&manager.get());
            settings[key] = value;
            settings
        };
        let copy = with("others", json!({"second": bank}));
        for refused in [manager.set("others.second", &bank).await, manager.update(|_| copy.clone()).await] {
            let error = refused.expect_err("a copy");
            assert!(error.kind() == ErrorKind::InvalidArgument && !error.to_string().contains("hush"), "{error}");
        }
        bank["url"] = "u".into();
        manager.set("bank", &bank).await.expect("set");
    }
    let mut changed = Value::clone(&manager.get());
    changed["bank"]["login"] = "me".into();
    manager.update(|_| changed.clone()).await.expect("updated");
    assert_eq!(manager.get()["bank"], json!({"login": "me", "seed": "hush2", "pin": 4711, "url": "u"}));
    let stored = mount.base.read();
    assert!(!stored.contains("hush") && !stored.contains("4711"), "{stored}");
}
