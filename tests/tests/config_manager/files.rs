//! A watched file is changed in all the ways that editors, deployments and Kubernetes use.

use std::fs;
use std::io::Write;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::time::Duration;

use gocore_etcd_core::config::{ConfigChange, FileSource, Source, SourceWatch};
use gocore_etcd_core::{ErrorKind, Result};
use gocore_etcd_tests::fixtures::poll_repeatedly;
use gocore_etcd_tests::{eventually, needs};
use tempfile::TempDir;

use crate::fixtures::{Directory, HandlerCalls, WAIT_TIMEOUT, manager, settings};

/// Less than the 10 s after which the file is checked without a notification.
const NOTIFICATION_TIMEOUT: Duration = Duration::from_secs(7);

struct WatchedFile {
    root: TempDir,
    watch: Box<dyn SourceWatch>,
}

/// A watch on `etc/app.yaml` in a new directory, which `prepare` has filled.
fn watch_in_new_directory(prepare: impl FnOnce(&Path)) -> WatchedFile {
    let root = tempfile::tempdir().expect("a directory");
    prepare(root.path());
    let source = FileSource::new(root.path().join("etc"), "app").expect("a file source");
    WatchedFile { watch: source.watch().expect("a watch"), root }
}

/// Like [`watch_in_new_directory`], with port 1 in the file.
fn watched_file() -> WatchedFile {
    watch_in_new_directory(|root| {
        fs::create_dir(root.join("etc")).expect("a directory");
        write_port(&root.join("etc/app.yaml"), 1);
    })
}

fn write_port(file: &Path, port: i64) {
    fs::write(file, format!("port: {port}\n")).expect("written");
}

impl WatchedFile {
    fn path(&self, path: &str) -> PathBuf {
        self.root.path().join(path)
    }

    async fn next(&mut self) -> Result<ConfigChange> {
        tokio::time::timeout(NOTIFICATION_TIMEOUT, self.watch.next()).await.expect("a notification")
    }

    async fn expect_port(&mut self, port: i64) {
        let change = self.next().await.expect("a change");
        let document = change.document.expect("a document");
        assert_eq!(document.get("port").and_then(|port| port.as_i64()), Some(port));
    }

    async fn expect_no_document(&mut self) {
        assert_eq!(self.next().await.expect("a change").document, None);
    }
}

#[tokio::test]
async fn every_way_of_saving_is_noticed() {
    let mut watched = watched_file();
    watched.expect_port(1).await;
    let (file, other) = (watched.path("etc/app.yaml"), watched.path("etc/app.yaml~"));
    write_port(&file, 2);
    watched.expect_port(2).await;
    // A new file is renamed over the old one.
    write_port(&other, 3);
    fs::rename(&other, &file).expect("renamed");
    watched.expect_port(3).await;
    // The old one is renamed to a backup first.
    fs::rename(&file, &other).expect("renamed");
    write_port(&file, 4);
    watched.expect_port(4).await;
    fs::remove_file(&file).expect("removed");
    write_port(&file, 5);
    watched.expect_port(5).await;
    // The file is empty while a program takes its time to write it.
    fs::write(&file, "").expect("truncated");
    assert!(tokio::time::timeout(Duration::from_millis(500), watched.watch.next()).await.is_err());
    write_port(&file, 15);
    watched.expect_port(15).await;
    fs::write(&file, "port: [").expect("written");
    assert_eq!(watched.next().await.expect_err("not YAML").kind(), ErrorKind::Malformed);
    write_port(&file, 6);
    watched.expect_port(6).await;
    fs::remove_file(&file).expect("removed");
    watched.expect_no_document().await;
    write_port(&file, 7);
    watched.expect_port(7).await;
}

#[tokio::test]
async fn a_config_map_of_kubernetes_is_swapped_by_its_link() {
    let write_data_directory = |root: &Path, name: &str, port| {
        fs::create_dir_all(root.join("etc").join(name)).expect("a directory");
        write_port(&root.join("etc").join(name).join("app.yaml"), port);
    };
    let mut watched = watch_in_new_directory(|root| {
        write_data_directory(root, "..2024_1", 1);
        symlink("..2024_1", root.join("etc/..data")).expect("a link");
        symlink("..data/app.yaml", root.join("etc/app.yaml")).expect("a link");
    });
    watched.expect_port(1).await;
    for (old, new, port) in [("..2024_1", "..2024_2", 2), ("..2024_2", "..2024_3", 3)] {
        write_data_directory(watched.root.path(), new, port);
        symlink(new, watched.path("etc/..data_tmp")).expect("a link");
        fs::rename(watched.path("etc/..data_tmp"), watched.path("etc/..data")).expect("renamed");
        fs::remove_dir_all(watched.path("etc").join(old)).expect("removed");
        watched.expect_port(port).await;
    }
}

#[tokio::test]
async fn a_changed_symlink_to_a_parent_directory_is_followed() {
    let mut watched = watch_in_new_directory(|root| {
        for (release, port) in [("releases/1/etc", 1), ("releases/2/etc", 2)] {
            fs::create_dir_all(root.join(release)).expect("a directory");
            write_port(&root.join(release).join("app.yaml"), port);
        }
        symlink("releases/1", root.join("current")).expect("a link");
        symlink("current/etc", root.join("etc")).expect("a link");
    });
    watched.expect_port(1).await;
    symlink("releases/2", watched.path("next")).expect("a link");
    fs::rename(watched.path("next"), watched.path("current")).expect("renamed");
    watched.expect_port(2).await;
    write_port(&watched.path("releases/2/etc/app.yaml"), 3);
    watched.expect_port(3).await;
}

#[tokio::test]
async fn file_and_directory_may_come_later_and_be_replaced() {
    let mut watched = watch_in_new_directory(|_| {});
    watched.expect_no_document().await;
    fs::create_dir(watched.path("etc")).expect("a directory");
    write_port(&watched.path("etc/app.yaml"), 1);
    watched.expect_port(1).await;
    fs::create_dir(watched.path("new")).expect("a directory");
    write_port(&watched.path("new/app.yaml"), 2);
    fs::rename(watched.path("etc"), watched.path("old")).expect("renamed");
    fs::rename(watched.path("new"), watched.path("etc")).expect("renamed");
    watched.expect_port(2).await;
    fs::remove_dir_all(watched.path("etc")).expect("removed");
    fs::create_dir(watched.path("etc")).expect("a directory");
    write_port(&watched.path("etc/app.yaml"), 3);
    watched.expect_port(3).await;
    write_port(&watched.path("etc/app.yaml"), 4);
    watched.expect_port(4).await;
}

#[tokio::test]
async fn a_cancelled_next_loses_no_change() {
    let mut watched = watched_file();
    for port in 1..4 {
        write_port(&watched.path("etc/app.yaml"), port);
        let document = poll_repeatedly(async || watched.watch.next().await).await.expect("a change").document;
        assert_eq!(document.expect("a document").get("port").and_then(|port| port.as_i64()), Some(port));
    }
}

#[tokio::test]
async fn a_file_is_not_applied_while_its_writer_has_it_open_and_that_is_reported() {
    needs!(Linux);
    let directory = Directory::with("server: {port: 1}");
    let manager = manager(settings("a", 80)).path(directory.path());
    let calls = HandlerCalls::of(&manager);
    manager.start_watch().await.expect("watch");
    assert_eq!(calls.next().await, "80 -> 1");
    // The watch has begun once it applies this.
    directory.write("server: {port: 2}");
    assert_eq!(calls.next().await, "1 -> 2");

    let mut writer = fs::File::create(directory.path().join("app.yaml")).expect("opened");
    writer.write_all(b"host: b\n").expect("written");
    let mode = writer.metadata().expect("its mode").permissions();
    writer.set_permissions(mode).expect("a change of the mode, which does not end the wait");
    let problem = eventually(WAIT_TIMEOUT, "the writer is reported", async || manager.last_error()).await;
    assert!(problem.to_string().contains("keeps the file open"), "{problem}");
    let rest = async move {
        // Places the race: a set that did not wait would have replaced the file by now.
        tokio::time::sleep(Duration::from_millis(300)).await;
        writer.write_all(b"server: {port: 3}\n").expect("written");
    };
    let set = tokio::join!(manager.set("host", "c"), rest).0.expect("set");
    assert_eq!(*set, settings("c", 3));
    assert_eq!(calls.next().await, "2 -> 3");
    eventually(WAIT_TIMEOUT, "the problem ends", async || manager.last_error().is_none().then_some(())).await;
}
