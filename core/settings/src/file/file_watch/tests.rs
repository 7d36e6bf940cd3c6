//! Tests what a watch reports, and when. `tests/tests/config_manager` covers the ways in which programs change files.

use std::time::Duration;

use super::*;
use crate::source::Source;
use crate::tree::value::Map;
use crate::tree::value::Value;

fn watch() -> FileWatch {
    FileWatch::new(FileSource::new("/nowhere", "test").unwrap())
}

fn with_port(port: i64) -> Result<Document> {
    Ok(Document::new(Map::from([("Server".to_owned(), Value::Map(Map::from([("port".to_owned(), port.into())])))])))
}

fn failed(kind: ErrorKind) -> Result<Document> {
    Err(Error::new(kind, "test"))
}

#[tokio::test(start_paused = true)]
async fn only_what_differs_is_reported_and_an_error_once() {
    let mut watch = watch();
    let first = watch.change_to_report(with_port(1)).unwrap().unwrap();
    assert_eq!(first.document.unwrap(), with_port(1).unwrap());
    assert_eq!(first.changed, ["server.port"]);
    assert!(watch.change_to_report(with_port(1)).is_none());
    assert_eq!(watch.change_to_report(failed(ErrorKind::Malformed)).unwrap().unwrap_err().kind(), ErrorKind::Malformed);
    assert!(watch.change_to_report(failed(ErrorKind::Malformed)).is_none());
    // The document from before the error is reported again, because it is valid again.
    assert_eq!(watch.change_to_report(with_port(1)).unwrap().unwrap().changed, [""; 0]);
    assert_eq!(watch.change_to_report(with_port(2)).unwrap().unwrap().changed, ["server.port"]);
}

#[tokio::test(start_paused = true)]
async fn a_value_with_another_yaml_spelling_counts_as_changed() {
    let mut watch = watch();
    assert!(watch.change_to_report(Document::from_yaml("{v: 1.10, l: [01], same: NO}")).is_some());
    let change = watch.change_to_report(Document::from_yaml("{v: 1.1, l: [1], same: NO}"));
    assert_eq!(change.unwrap().unwrap().changed, ["l", "v"]);
}

#[tokio::test(start_paused = true)]
async fn a_file_counts_as_deleted_only_if_it_stays_missing() {
    let mut watch = watch();
    assert!(watch.change_to_report(with_port(1)).is_some());
    assert!(watch.change_to_report(failed(ErrorKind::NotFound)).is_none());
    assert!(watch.next_read_at <= Instant::now() + DELETION_DELAY, "it is read again soon");
    tokio::time::advance(DELETION_DELAY / 2).await;
    assert!(watch.change_to_report(with_port(1)).is_none(), "it was being replaced");
    assert!(watch.change_to_report(failed(ErrorKind::NotFound)).is_none());
    tokio::time::advance(DELETION_DELAY + Duration::from_millis(1)).await;
    let gone = watch.change_to_report(failed(ErrorKind::NotFound)).unwrap().unwrap();
    assert_eq!((gone.document, gone.changed), (None, vec!["server.port".to_owned()]));
    assert!(watch.change_to_report(failed(ErrorKind::NotFound)).is_none());
}

#[tokio::test(start_paused = true)]
async fn a_file_that_is_not_there_yet_is_reported_at_once() {
    assert_eq!(watch().change_to_report(failed(ErrorKind::NotFound)).unwrap().unwrap(), ConfigChange::default());
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn the_wait_for_a_writer_ends_when_it_closes_the_file() {
    use std::io::Write;

    use gocore_etcd_test_support::{WAIT_TIMEOUT, eventually};

    let directory = tempfile::tempdir().unwrap();
    let mut watch = FileWatch::new(FileSource::new(directory.path(), "app").unwrap());
    watch.next().await.unwrap();
    let waits = || watch.notifications.is_being_written();
    let mut writer = std::fs::File::create(directory.path().join("app.yaml")).unwrap();
    writer.write_all(b"port: 1").unwrap();
    eventually(WAIT_TIMEOUT, "the write is noticed", async || waits().then_some(())).await;
    drop(writer);
    eventually(WAIT_TIMEOUT, "the close is noticed", async || (!waits()).then_some(())).await;
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_file_that_stays_open_is_read_after_a_long_pause() {
    use std::io::Write;

    use gocore_etcd_test_support::{WAIT_TIMEOUT, eventually};

    let directory = tempfile::tempdir().unwrap();
    let mut watch = FileWatch::new(FileSource::new(directory.path(), "app").unwrap());
    watch.next().await.unwrap();
    let mut writer = std::fs::File::create(directory.path().join("app.yaml")).unwrap();
    writer.write_all(b"port: 1").unwrap();
    let is_noticed = async || watch.notifications.is_being_written().then_some(());
    eventually(WAIT_TIMEOUT, "the write is noticed", is_noticed).await;
    tokio::time::pause();
    gocore_etcd_test_support::clock::hold_during_blocking_work();
    let written_at = Instant::now();
    assert!(watch.next().await.unwrap().document.is_some());
    assert!(written_at.elapsed() >= READ_INTERVAL);
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_write_without_an_open_is_read_after_a_short_pause() {
    use std::io::Write;

    use gocore_etcd_test_support::{WAIT_TIMEOUT, eventually};

    let directory = tempfile::tempdir().unwrap();
    // So the watch sees neither an open nor a close, as on Docker Desktop.
    let mut writer = std::fs::File::create(directory.path().join("app.yaml")).unwrap();
    let mut watch = FileWatch::new(FileSource::new(directory.path(), "app").unwrap());
    watch.next().await.unwrap();
    writer.write_all(b"port: 1").unwrap();
    let is_noticed = async || watch.notifications.is_being_written().then_some(());
    eventually(WAIT_TIMEOUT, "the write is noticed", is_noticed).await;
    watch.postpone_read();
    assert_eq!(watch.next_read_at, watch.written_at + UNSEEN_WRITER_DELAY);
    tokio::time::pause();
    gocore_etcd_test_support::clock::hold_during_blocking_work();
    assert_eq!(watch.next().await.unwrap().document, Document::from_yaml("port: 1").ok());
}

#[tokio::test]
async fn a_managers_watch_reports_the_same_content_again_only_if_the_manager_has_seen_another() {
    let directory = tempfile::tempdir().unwrap();
    let write = |text: &str| std::fs::write(directory.path().join("app.yaml"), text).unwrap();
    let source = FileSource::new(directory.path(), "app").unwrap();
    for (seen_by_manager, other, reports_again) in
        [(Some(Arc::default()), 2, true), (Some(Arc::default()), 1, false), (None, 2, false)]
    {
        let mut watch = FileWatch::new(FileSource { seen_by_manager, ..source.clone() });
        assert!(watch.change_to_report(with_port(1)).is_some());
        write(&with_port(other).unwrap().to_yaml());
        watch.source.load().await.unwrap();
        assert!(!format!("{:?}", watch.source).contains("Server"));
        assert_eq!(watch.change_to_report(with_port(1)).is_some(), reports_again);
        assert!(watch.change_to_report(with_port(1)).is_none());
    }
}
