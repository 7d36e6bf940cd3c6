//! Secrets in folders, such as a Secret of Kubernetes that is mounted at `secrets/db`.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::time::Duration;

use gocore_etcd_core::ErrorKind;
use gocore_etcd_core::config::{FileSource, Manager};
use gocore_etcd_tests::{Log, eventually};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::fixtures::Directory;

/// Less than the 10 s after which a watch reads the files without a notification.
const AT_ONCE: Duration = Duration::from_secs(8);

/// Takes any name at any depth.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default)]
struct Tree {
    key: String,
    below: BTreeMap<String, Tree>,
}

fn write(file: &Path, text: &str) {
    fs::create_dir_all(file.parent().expect("a folder")).expect("created");
    fs::write(file, text).expect("written");
}

/// Does what Kubernetes does for a Secret with these items.
fn publish(mount: &Path, version: u32, items: &[&str]) {
    items.iter().for_each(|item| write(&mount.join(format!("..{version}/{item}")), &version.to_string()));
    symlink(format!("..{version}"), mount.join("..new")).expect("a link");
    fs::rename(mount.join("..new"), mount.join("..data")).expect("renamed");
    if version > 0 {
        fs::remove_dir_all(mount.join(format!("..{}", version - 1))).expect("removed");
    }
}

fn manager(secrets: &Directory) -> Manager<Value> {
    Manager::new("app", json!({"db": {"user": "", "password": "dev"}})).overlay(FileSource::secrets(secrets.path()))
}

async fn wait_for_password(manager: &Manager<Value>, password: &str) {
    eventually(AT_ONCE, password, async || (manager.get()["db"]["password"] == password).then_some(())).await;
}

#[tokio::test]
async fn a_rotation_in_a_folder_applies_at_once() {
    for (mount, item, is_in_secret) in [("", "db/password", false), ("db", "password", false), ("db", "password", true)]
    {
        let (log, secrets) = (Log::capture("warn"), Directory::empty());
        if is_in_secret {
            publish(&secrets.path(), 0, &["other"]);
        }
        publish(&secrets.path().join(mount), 0, &[item]);
        let manager = manager(&secrets);
        manager.start_watch().await.expect("a watch");
        assert_eq!(manager.get()["db"]["password"], "0");
        for version in 1..=3 {
            publish(&secrets.path().join(mount), version, &[item]);
            wait_for_password(&manager, &version.to_string()).await;
        }
        assert_eq!(log.text(), "");
    }
}

#[tokio::test]
async fn a_folder_that_appears_during_a_watch_is_watched_too() {
    let secrets = Directory::empty();
    let manager = manager(&secrets);
    manager.start_watch().await.expect("a watch");
    for password in ["a", "b", "c"] {
        write(&secrets.path().join("app/db/password"), password);
        wait_for_password(&manager, password).await;
    }
    write(&secrets.path().join("app/db/password"), "");
    let error = eventually(AT_ONCE, "the error", async || manager.last_error()).await;
    assert!(error.to_string().contains("app/db/password is empty"), "{error}");
    fs::remove_dir_all(secrets.path().join("app")).expect("removed");
    wait_for_password(&manager, "dev").await;
}

#[tokio::test]
async fn a_mistyped_file_that_appears_during_a_watch_is_named_at_once() {
    let (log, secrets) = (Log::capture("warn"), Directory::empty());
    write(&secrets.path().join("db/user"), "ann");
    let manager = manager(&secrets);
    manager.start_watch().await.expect("a watch");
    for name in ["db/pasword", "db_password.secret"] {
        write(&secrets.path().join(name), "a");
        eventually(AT_ONCE, name, async || (log.lines(&[name, "db.password"]).len() == 1).then_some(())).await;
    }
}

#[tokio::test]
async fn the_values_of_a_folder_are_from_one_version() {
    let secrets = Directory::empty();
    let (manager, mount) = (manager(&secrets), secrets.path().join("db"));
    publish(&mount, 0, &["user", "password"]);
    let rotating = std::thread::spawn(move || (1..200).for_each(|it| publish(&mount, it, &["user", "password"])));
    while !rotating.is_finished() {
        let read = manager.read().await.expect("read");
        assert_eq!(read["db"]["user"], read["db"]["password"]);
    }
}

#[tokio::test]
async fn a_loop_of_links_and_a_folder_too_deep_get_a_warning() {
    let (log, secrets) = (Log::capture("warn"), Directory::empty());
    write(&secrets.path().join("below/a/key"), "1");
    write(&secrets.path().join("below/b/".repeat(5) + "key"), "2");
    symlink("..", secrets.path().join("below/loop")).expect("a link");
    let manager = Manager::new("app", Tree::default()).overlay(FileSource::secrets(secrets.path()));
    let read = manager.read().await.expect("read");
    assert_eq!((read.below.len(), read.below["a"].key.as_str()), (1, "1"));
    assert_eq!(log.lines(&["below/loop", "a link to a directory above it"]).len(), 1, "{}", log.text());
    assert_eq!(log.lines(&["below/b/below/b", "inside 8 others"]).len(), 1, "{}", log.text());
}

#[tokio::test]
async fn the_limits_of_size_and_count_hold_for_all_folders_together() {
    for (files, bytes, why) in [(1, 1 << 20, "more than 16 MiB together"), (600, 0, "more than 10000 entries together")]
    {
        let (secrets, target) = (Directory::empty(), Directory::empty());
        write(&target.path().join("key"), &"a".repeat(bytes));
        (1..files).for_each(|file| write(&target.path().join(format!(".{file}")), ""));
        fs::create_dir(secrets.path().join("below")).expect("created");
        (0..17).for_each(|link| symlink(target.path(), secrets.path().join(format!("below/{link}"))).expect("a link"));
        let manager = Manager::new("app", Tree::default()).overlay(FileSource::secrets(secrets.path()));
        let error = manager.read().await.expect_err(why);
        assert!(error.kind() == ErrorKind::Malformed && error.to_string().contains(why), "{error}");
    }
}
