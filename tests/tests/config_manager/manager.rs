//! The guarantees of a configuration manager, with files only.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicUsize, Ordering};

use futures_util::future::{BoxFuture, FutureExt};
use gocore_etcd_core::config::{ConfigChange, Document, FileSource, Manager, Source, SourceWatch};
use gocore_etcd_core::{Error, ErrorKind, Result};
use gocore_etcd_tests::Log;
use tokio::sync::Semaphore;

use crate::fixtures::{Directory, HandlerCalls, Settings, manager, settings};

#[tokio::test]
async fn before_anything_is_read_the_defaults_apply_and_the_first_read_can_save_them() {
    let directory = Directory::empty();
    let manager = manager(settings("localhost", 80)).path(directory.path()).save_defaults(true);
    assert_eq!(*manager.get(), settings("localhost", 80));
    assert_eq!(std::fs::read_dir(directory.path()).expect("a directory").count(), 0, "nothing is done yet");
    let reported = HandlerCalls::of(&manager);
    assert_eq!(*manager.read().await.expect("read"), settings("localhost", 80));
    reported.assert_no_more();
    assert_eq!(directory.read(), "host: localhost\nmax_connections: 10\nserver:\n  port: 80\n");
}

#[tokio::test]
async fn overrides_win_over_overlays_over_the_file_over_the_defaults() {
    let (base, overlay) = (Directory::with("Server: {Port: 1}\nHOST: base\n"), Directory::with("server.port: 2"));
    let overrides = Document::from_json(r#"{"maxConnections": 3}"#).expect("a document");
    let manager = manager(settings("default", 80))
        .path(base.path())
        .overlay(FileSource::new(overlay.path(), "app").expect("a source"))
        .overrides(overrides);
    let mut expected = settings("base", 2);
    expected.max_connections = 3;
    assert_eq!(*manager.read().await.expect("read"), expected);
    // `update` stores only the changed values, in the file's spelling.
    expected.host = "written".to_owned();
    manager.update(|_| expected.clone()).await.expect("update");
    assert_eq!(*manager.get(), expected);
    assert_eq!(base.read(), "Server: {Port: 1}\nHOST: written\n");
}

#[tokio::test]
async fn a_string_without_quotes_stays_as_written_and_a_map_is_refused() {
    let directory = Directory::with("Host: 0644\nserver: {port: 0x50}\n");
    let manager = manager(settings("a", 1)).path(directory.path());
    assert_eq!(*manager.read().await.expect("read"), settings("0644", 80));
    directory.write("Host: {name: db}\n");
    let error = manager.read().await.expect_err("not a string").to_string();
    assert!(error.contains("host: expected a string, found a map"), "{error}");
}

#[tokio::test]
async fn a_refused_configuration_leaves_the_old_one_active_and_reports_why() {
    let directory = Directory::with("server: {port: 1}");
    let manager = manager(settings("a", 80)).path(directory.path());
    let reported = HandlerCalls::of(&manager);
    manager.start_watch().await.expect("watch");
    assert_eq!(reported.next().await, "80 -> 1");
    // "hush" stands for a secret value, which no error may show.
    for (content, why) in [
        ("server: {port: 0}", "server.port: must not be 0"),
        ("server: {port: hush}", "server.port: expected"),
        ("server: [", "line 1"),
    ] {
        directory.write(content);
        let error = reported.next().await;
        assert!(error.contains(why) && error.contains("app") && !error.contains("hush"), "{error}");
        assert_eq!(manager.last_error().expect("an error").to_string(), error);
        assert_eq!(manager.get().server.port, 1);
    }
    assert_eq!(manager.read().await.expect_err("not YAML").kind(), ErrorKind::Malformed);
    directory.write("server: {port: 2}");
    assert_eq!(reported.next().await, "1 -> 2");
    assert!(manager.last_error().is_none());
    manager.read().await.expect("read");
    let error = manager.update(|_| settings("a", 0)).await.expect_err("refused");
    assert_eq!((error.kind(), directory.read().as_str()), (ErrorKind::InvalidArgument, "server: {port: 2}"));
    assert!(manager.last_error().is_none(), "the stored configuration is active");
    reported.assert_no_more();
}

#[tokio::test]
async fn a_file_that_is_being_written_again_is_not_replaced_by_the_defaults() {
    let directory = Directory::with("server: {port: 1}");
    let manager = manager(settings("a", 80)).path(directory.path());
    manager.read().await.expect("read");
    for (port, is_truncated) in [(2, true), (3, false)] {
        if is_truncated {
            directory.write("");
        } else {
            std::fs::remove_file(directory.path().join("app.yaml")).expect("removed");
        }
        let writing = async {
            tokio::time::sleep(std::time::Duration::from_millis(300)).await;
            directory.write(&format!("server: {{port: {port}}}"));
        };
        let (read, ()) = tokio::join!(manager.read(), writing);
        assert_eq!(read.expect("read").server.port, port);
        assert_eq!(directory.read(), format!("server: {{port: {port}}}"));
    }
}

/// An overlay that can be made unavailable. Its watch reports port 2 and then nothing more.
#[derive(Clone, Default)]
struct Overlay(Arc<AtomicBool>);

fn document_with_port(port: i64) -> Document {
    Document::from_json(&format!(r#"{{"server": {{"port": {port}}}}}"#)).expect("JSON")
}

impl Source for Overlay {
    fn name(&self) -> &str {
        "overlay"
    }

    fn load(&self) -> BoxFuture<'_, Result<Document>> {
        let is_unavailable = self.0.load(Ordering::Relaxed);
        let unavailable = || Error::new(ErrorKind::Unavailable, "test").with_retryable(true);
        async move { if is_unavailable { Err(unavailable()) } else { Ok(document_with_port(1)) } }.boxed()
    }

    fn is_optional(&self) -> bool {
        true
    }

    fn watch(&self) -> Result<Box<dyn SourceWatch>> {
        Ok(Box::new(OneChangeWatch(Some(document_with_port(2)))))
    }
}

struct OneChangeWatch(Option<Document>);

impl SourceWatch for OneChangeWatch {
    fn next(&mut self) -> BoxFuture<'_, Result<ConfigChange>> {
        match self.0.take() {
            Some(document) => async { Ok(ConfigChange { document: Some(document), ..Default::default() }) }.boxed(),
            None => std::future::pending().boxed(),
        }
    }
}

#[tokio::test]
async fn a_read_that_fails_during_a_watch_does_not_set_last_error() {
    let (directory, overlay) = (Directory::empty(), Overlay::default());
    let manager = manager(settings("a", 80)).source(directory.optional_file()).overlay(overlay.clone());
    let reported = HandlerCalls::of(&manager);
    overlay.0.store(true, Ordering::Relaxed);
    manager.read().await.expect("read");
    assert!(manager.last_error().expect("the overlay is missing").is_retryable());
    overlay.0.store(false, Ordering::Relaxed);
    manager.start_watch().await.expect("watch");
    assert_eq!(reported.next().await, "80 -> 1");
    assert_eq!(reported.next().await, "1 -> 2");
    overlay.0.store(true, Ordering::Relaxed);
    manager.read().await.expect("read");
    overlay.0.store(false, Ordering::Relaxed);
    assert!(manager.last_error().is_none());
    reported.assert_no_more();
}

#[tokio::test]
async fn what_is_refused_and_then_reverted_leaves_no_error() {
    let directory = Directory::with("server: {port: 1}");
    let manager = manager(settings("a", 1)).path(directory.path());
    manager.start_watch().await.expect("watch");
    let reported = HandlerCalls::of(&manager);
    directory.write("server: {port: 0}");
    assert!(reported.next().await.contains("must not be 0"));
    directory.write("server: {port: 1}");
    let has_no_error = async || manager.last_error().is_none().then_some(());
    gocore_etcd_tests::eventually(crate::fixtures::WAIT_TIMEOUT, "no error any more", has_no_error).await;
    reported.assert_no_more();
}

#[tokio::test]
async fn no_change_is_missed_between_reading_and_watching() {
    let directory = Directory::with("server: {port: 1}");
    let manager = manager(settings("a", 1)).path(directory.path());
    let reported = HandlerCalls::of(&manager);
    for port in 2..40 {
        // Write at any moment during `start_watch`.
        let written = tokio::task::spawn_blocking({
            let path = directory.path();
            move || {
                std::thread::sleep(std::time::Duration::from_micros(fastrand::u64(..1500)));
                std::fs::write(path.join("new"), format!("server: {{port: {port}}}")).expect("written");
                std::fs::rename(path.join("new"), path.join("app.yaml")).expect("renamed");
            }
        });
        manager.start_watch().await.expect("watch");
        written.await.expect("written");
        assert_eq!(reported.next().await, format!("{} -> {port}", port - 1));
    }
}

#[tokio::test]
async fn handlers_are_called_in_order_and_one_that_panics_or_writes_disturbs_no_other() {
    let directory = Directory::empty();
    let manager = Arc::new(manager(settings("a", 1)).source(directory.optional_file()));
    manager.on_change(|_, _| panic!("a bug in the program"));
    let (writer, runtime) = (Arc::downgrade(&manager), tokio::runtime::Handle::current());
    manager.on_change(move |_, new| {
        // A handler may start a write, but must not wait for it.
        let (Some(manager), 2) = (writer.upgrade(), new.server.port) else { return };
        runtime.spawn(async move { manager.update(|_| settings("a", 3)).await });
    });
    let reported = HandlerCalls::of(&manager);
    let log = Log::capture("gocore_etcd_core=warn");
    manager.update(|_| settings("a", 2)).await.expect("update");
    for change in ["1 -> 2", "2 -> 3"] {
        assert!(reported.next().await.contains("it panicked: a bug in the program"));
        assert_eq!(reported.next().await, change);
    }
    assert!(manager.last_error().is_some_and(|error| error.to_string().contains("a bug in the program")));
    assert!(log.text().contains("a handler of the configuration panicked"));
    manager.update(|_| settings("a", 3)).await.expect("update");
    reported.assert_no_more();
}

#[tokio::test]
async fn after_stop_watch_nothing_is_reported_and_after_a_reset_the_defaults_apply() {
    let directory = Directory::with("server: {port: 1}");
    let manager = manager(settings("a", 80)).path(directory.path());
    let reported = HandlerCalls::of(&manager);
    manager.start_watch().await.expect("watch");
    assert_eq!(reported.next().await, "80 -> 1");
    manager.stop_watch();
    directory.write("server: {port: 2}");
    tokio::time::sleep(std::time::Duration::from_millis(300)).await;
    reported.assert_no_more();
    assert_eq!(manager.get().server.port, 1);
    manager.reset();
    assert_eq!(*manager.get(), settings("a", 80));
    let reported = HandlerCalls::of(&manager);
    manager.read().await.expect("read");
    assert_eq!(reported.next().await, "80 -> 2");
}

#[tokio::test]
async fn a_write_that_finds_the_watched_file_deleted_does_not_bring_the_defaults_back() {
    let (directory, upper) = (Directory::with("server: {port: 1}"), Directory::with("host: a"));
    let overlay = FileSource::new(upper.path(), "app").expect("a path");
    let manager = manager(settings("a", 80)).path(directory.path()).overlay(overlay);
    let reported = HandlerCalls::of(&manager);
    manager.start_watch().await.expect("watch");
    assert_eq!(reported.next().await, "80 -> 1");
    std::fs::remove_file(directory.path().join("app.yaml")).expect("removed");
    assert_eq!(manager.set("server.port", 2).await.expect_err("deleted").kind(), ErrorKind::NotFound);
    assert!(reported.next().await.contains("deleted"));
    std::fs::write(upper.path().join("app.yaml"), "host: b").expect("written");
    assert_eq!(reported.next().await, "1 -> 1");
    assert_eq!(*manager.get(), settings("b", 1));
}

#[tokio::test]
async fn an_invalid_name_or_a_panicking_validator_is_refused_and_the_defaults_apply() {
    let manager: Manager<Settings> = Manager::new("a/b", settings("a", 80));
    for error in [manager.read().await.expect_err("refused"), manager.last_error().expect("an error")] {
        assert!(error.kind() == ErrorKind::InvalidArgument && error.to_string().contains("name"), "{error}");
    }
    assert_eq!(*manager.get(), settings("a", 80));
    let panics = Arc::new(AtomicBool::new(true));
    let directory = Directory::empty();
    let manager = Manager::new("app", settings("a", 80)).source(directory.optional_file()).validate({
        let panics = Arc::clone(&panics);
        move |_| if panics.load(Ordering::Relaxed) { panic!("a bug in the program") } else { Ok::<_, String>(()) }
    });
    assert!(manager.read().await.expect_err("refused").to_string().contains("the validator panicked"));
    panics.store(false, Ordering::Relaxed);
    manager.read().await.expect("read");
}

#[tokio::test]
async fn an_update_keeps_what_others_have_changed_since_the_last_read() {
    let directory = Directory::with("# Ours\nhost: a\nserver: {port: 1}\n");
    let manager = manager(settings("a", 80)).path(directory.path());
    manager.read().await.expect("read");
    directory.write("# Theirs\nhost: c\nmax_connections: 99\nserver: {port: 2}\n");
    let active =
        manager.update(|old| Settings { host: format!("{}2", old.host), ..old.clone() }).await.expect("update");
    assert_eq!(directory.read(), "# Theirs\nhost: c2\nmax_connections: 99\nserver: {port: 2}\n");
    assert_eq!(*active, Settings { max_connections: 99, ..settings("c2", 2) });
}

#[tokio::test]
async fn defaults_are_not_saved_if_the_option_is_off() {
    let directory = Directory::empty();
    let manager = manager(settings("a", 80)).source(directory.optional_file()).save_defaults(false);
    manager.start_watch().await.expect("watch");
    assert_eq!(std::fs::read_dir(directory.path()).expect("a directory").count(), 0);
    manager.update(|_| settings("a", 81)).await.expect("update");
    assert_eq!(directory.read(), "server:\n  port: 81\n", "only what differs from them");
}

/// A source without revisions, whose first watch takes long to read the document.
#[derive(Clone)]
struct SlowSource(Arc<SlowSourceState>);

struct SlowSourceState {
    port: AtomicI64,
    watches: AtomicUsize,
    has_read: Semaphore,
    may_report: Semaphore,
}

impl Source for SlowSource {
    fn name(&self) -> &str {
        "slow"
    }

    fn load(&self) -> BoxFuture<'_, Result<Document>> {
        async { Ok(document_with_port(self.0.port.load(Ordering::Relaxed))) }.boxed()
    }

    fn watch(&self) -> Result<Box<dyn SourceWatch>> {
        let is_first = self.0.watches.fetch_add(1, Ordering::Relaxed) == 0;
        let read = document_with_port(self.0.port.load(Ordering::Relaxed));
        Ok(if is_first { Box::new(SlowWatch(Some(read), self.clone())) } else { Box::new(OneChangeWatch(Some(read))) })
    }
}

struct SlowWatch(Option<Document>, SlowSource);

impl SourceWatch for SlowWatch {
    fn next(&mut self) -> BoxFuture<'_, Result<ConfigChange>> {
        async {
            self.1.0.has_read.add_permits(1);
            self.1.0.may_report.acquire().await.expect("open").forget();
            Ok(ConfigChange { document: self.0.take(), ..Default::default() })
        }
        .boxed()
    }
}

#[tokio::test]
async fn an_older_document_from_a_slow_watch_does_not_replace_that_of_a_newer_read() {
    let stored = SlowSourceState {
        port: AtomicI64::new(1),
        watches: AtomicUsize::new(0),
        has_read: Semaphore::new(0),
        may_report: Semaphore::new(0),
    };
    let source = SlowSource(Arc::new(stored));
    let manager = manager(settings("a", 80)).source(source.clone());
    manager.start_watch().await.expect("watch");
    source.0.has_read.acquire().await.expect("open").forget();
    let reported = HandlerCalls::of(&manager);
    source.0.port.store(2, Ordering::Relaxed);
    manager.read().await.expect("read");
    assert_eq!(reported.next().await, "1 -> 2");
    source.0.may_report.add_permits(1);
    let has_new_watch = async || (source.0.watches.load(Ordering::Relaxed) == 2).then_some(());
    gocore_etcd_tests::eventually(crate::fixtures::WAIT_TIMEOUT, "a new watch", has_new_watch).await;
    reported.assert_no_more();
    assert_eq!(manager.get().server.port, 2);
}
