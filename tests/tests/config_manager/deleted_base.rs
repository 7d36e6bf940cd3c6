//! A watching manager keeps the values of a deleted base or required file, says so, and refuses writes that would reset them.

use std::fs;
use std::time::Duration;

use gocore_etcd_core::config::{Document, FileSource, Manager};
use gocore_etcd_core::{ErrorKind, Range};
use gocore_etcd_tests::fixtures::client_of;
use gocore_etcd_tests::{Server, eventually};

use crate::fixtures::{Directory, HandlerCalls, Settings, WAIT_TIMEOUT, manager, settings};

/// Starts to watch a base with the port 1, deletes it, and checks what the manager does.
async fn assert_kept_after(manager: &Manager<Settings>, delete: impl AsyncFnOnce()) {
    let calls = HandlerCalls::of(manager);
    manager.start_watch().await.expect("watch");
    assert_eq!(calls.next().await, "80 -> 1");
    delete().await;
    let reported = calls.next().await;
    assert!(reported.contains("deleted") && reported.contains("`read`"), "{reported}");
    assert_eq!(manager.last_error().expect("a problem").kind(), ErrorKind::NotFound);
    assert!(manager.age() > Some(Duration::ZERO));
    let errors = [
        manager.set("host", "b").await.err(),
        manager.unset("host").await.err(),
        manager.update(|_| settings("b", 1)).await.err(),
    ];
    assert_eq!(errors.map(|error| error.map(|error| error.kind())), [Some(ErrorKind::NotFound); 3]);
    assert_eq!(*manager.get(), settings("a", 1));
}

#[tokio::test]
async fn a_deleted_optional_file_is_a_problem_until_a_read_applies_the_deletion() {
    let directory = Directory::with("server: {port: 1}");
    let (manager, file) =
        (manager(settings("a", 80)).source(directory.optional_file()), directory.path().join("app.yaml"));
    assert_kept_after(&manager, async || fs::remove_file(&file).expect("removed")).await;
    assert!(!file.exists());
    assert_eq!(*manager.read().await.expect("read"), settings("a", 80));
    assert!(manager.last_error().is_none());
    manager.set("host", "b").await.expect("set");
    assert_eq!(directory.read(), "host: b\n");
}

#[tokio::test]
async fn a_truncated_file_keeps_its_values_like_a_deleted_one() {
    let directory = Directory::with("server: {port: 1}");
    let manager = manager(settings("a", 80)).source(directory.optional_file());
    assert_kept_after(&manager, async || directory.write("")).await;
    assert_eq!(directory.read(), "");
}

#[tokio::test]
async fn a_deleted_configuration_is_a_problem_until_it_is_stored_again() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let (source, keys) = (client.config_source("app").expect("a source"), Range::prefix("/go-core/config/app/"));
    let document = Document::from_yaml("server: {port: 1}").expect("YAML");
    source.save(&document).await.expect("save");
    let manager = manager(settings("a", 80)).source(source.clone());
    assert_kept_after(&manager, async || _ = client.kv().delete(keys.clone()).await.expect("delete")).await;
    assert_eq!(client.kv().list(keys).await.expect("list").count, 0);
    source.save(&document).await.expect("save");
    eventually(WAIT_TIMEOUT, "the problem ends", async || manager.last_error().is_none().then_some(())).await;
}

#[tokio::test]
async fn a_required_file_keeps_its_values_while_it_is_missing() {
    for (from, to) in [("etc", "old"), ("etc/app.yaml", "etc/old")] {
        for is_overlay in [true, false] {
            let root = Directory::with("{}");
            let path = |name: &str| root.path().join(name);
            fs::create_dir(path("etc")).expect("a directory");
            fs::write(path("etc/app.yaml"), "server: {port: 1}").expect("written");
            let source = FileSource::new(path("etc"), "app").expect("a source");
            let manager = manager(settings("a", 80));
            let manager = if is_overlay { manager.path(root.path()).overlay(source) } else { manager.source(source) };
            let calls = HandlerCalls::of(&manager);
            manager.start_watch().await.expect("watch");
            assert_eq!(calls.next().await, "80 -> 1");
            // The watch has read the file once it applies this.
            fs::write(path("etc/app.yaml"), "server: {port: 2}").expect("written");
            assert_eq!(calls.next().await, "1 -> 2");

            fs::rename(path(from), path(to)).expect("renamed");
            let reported = calls.next().await;
            assert!(reported.contains("still apply") && !reported.contains("`read`"), "{reported}");
            assert_eq!(manager.read().await.expect_err("read").kind(), ErrorKind::NotFound);
            assert_eq!(manager.update(|_| settings("b", 2)).await.expect_err("update").kind(), ErrorKind::NotFound);
            assert_eq!(manager.last_error().expect("a problem").kind(), ErrorKind::NotFound);
            assert_eq!(*manager.get(), settings("a", 2));

            fs::rename(path(to), path(from)).expect("renamed");
            eventually(WAIT_TIMEOUT, "the problem ends", async || manager.last_error().is_none().then_some(())).await;
            calls.assert_no_more();
        }
    }
}

#[tokio::test]
async fn an_update_fails_while_a_watch_keeps_the_values_of_a_blank_overlay() {
    let (base, overlay) = (Directory::with("host: b"), Directory::with("server: {port: 1}"));
    let manager = manager(settings("a", 80)).path(base.path()).overlay(overlay.optional_file());
    let calls = HandlerCalls::of(&manager);
    manager.start_watch().await.expect("watch");
    assert_eq!(calls.next().await, "80 -> 1");
    overlay.write("");
    assert!(calls.next().await.contains("the file is empty"));
    let update = || manager.update(|old| Settings { host: "c".to_owned(), ..old.clone() });
    assert_eq!(update().await.expect_err("its values are kept").kind(), ErrorKind::NotFound);
    assert!(*manager.get() == settings("b", 1) && manager.last_error().is_some());
    overlay.write("{}");
    assert_eq!(calls.next().await, "1 -> 80");
    assert_eq!(*update().await.expect("nothing is kept"), settings("c", 80));
}
