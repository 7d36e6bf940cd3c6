//! Configuration sources that a program in C, C++ or Python implements, while they hang or fail.

use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::BoxStream;
use gocore_etcd_core::config::{Document, Manager};
use gocore_etcd_core::{ErrorKind, Result};
use gocore_etcd_tests::eventually;
use settings::custom::{CustomSource, CustomSourceOptions, SourceRequest};
use settings::manager::{Engine, Field, Setup};
use tokio::time::timeout;

use crate::fixtures::{Directory, Settings, WAIT_TIMEOUT, manager, settings};

/// The program's side of a source without a poll interval.
struct Store(BoxStream<'static, Result<SourceRequest>>);

impl Store {
    fn new() -> (CustomSource, Self) {
        let options = CustomSourceOptions { name: "vault".into(), timeout: 10 * WAIT_TIMEOUT, ..Default::default() };
        let (source, requests) = CustomSource::new(options);
        (source, Self(requests.boxed()))
    }

    async fn request(&mut self) -> SourceRequest {
        timeout(WAIT_TIMEOUT, self.0.next()).await.expect("a load").expect("a request").expect("a request")
    }

    async fn answer_with_port(&mut self, port: u16) {
        self.request().await.reply(Ok(Document::from_json(&format!(r#"{{"server.port": {port}}}"#)).expect("JSON")));
    }

    async fn fail(&mut self) {
        self.request().await.reply(Err((ErrorKind::Unavailable, "sealed".into())));
    }
}

async fn until_current(manager: &Manager<Settings>, port: u16) {
    // `age` is how long the configuration may have been out of date.
    let is_current = || manager.last_error().is_none() && manager.age() == Some(Duration::ZERO);
    eventually(WAIT_TIMEOUT, "the port applies", async || {
        (manager.get().server.port == port && is_current()).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_source_without_a_poll_interval_is_loaded_again_after_a_failure_and_after_notify() {
    let (directory, (source, mut store)) = (Directory::empty(), Store::new());
    let manager = manager(settings("a", 80)).source(directory.optional_file()).overlay(source.clone().optional(true));
    tokio::join!(manager.start_watch(), store.fail()).0.expect("started without the overlay");
    store.fail().await;
    store.answer_with_port(1).await;
    until_current(&manager, 1).await;
    source.notifier().notify();
    store.answer_with_port(2).await;
    until_current(&manager, 2).await;

    // The watch also takes over after a failed read.
    tokio::join!(manager.read(), store.fail()).0.expect("the last known values");
    store.answer_with_port(3).await;
    until_current(&manager, 3).await;
}

#[tokio::test]
async fn a_load_that_hangs_shows_in_age_and_last_error_before_its_timeout() {
    let (source, mut store) = Store::new();
    let manager = manager(settings("a", 80)).source(source);
    tokio::join!(manager.start_watch(), store.answer_with_port(1)).0.expect("started");
    let hanging = store.request().await;
    let error = eventually(WAIT_TIMEOUT, "an error", async || manager.last_error()).await;
    assert_eq!((error.kind(), error.key()), (ErrorKind::Unavailable, Some("vault")));
    assert!(manager.age() >= Some(Duration::from_secs(3)));
    hanging.reply(Ok(Document::default()));
    until_current(&manager, 80).await;
}

#[tokio::test]
async fn a_required_value_is_unavailable_while_its_source_is_and_malformed_otherwise() {
    let (directory, (source, mut store)) = (Directory::empty(), Store::new());
    let fields = Some(vec![Field { path: vec!["password".to_owned()], is_required: true, ..Field::default() }]);
    let setup = Setup {
        source: Some(Arc::new(directory.optional_file())),
        overlays: vec![Arc::new(source.optional(true))],
        fields,
        ..Setup::default()
    };
    let engine = Engine::new(setup, ()).expect("an engine");
    // `read` returns a candidate: a merged configuration that the program must still accept or refuse.
    let error = tokio::join!(engine.read(), store.fail()).0.expect("a candidate").refuse("no password");
    assert!(error.kind() == ErrorKind::Unavailable && error.is_retryable(), "{error}");
    assert!(["password is required", "vault", "sealed"].iter().all(|part| error.to_string().contains(part)), "{error}");
    let error = tokio::join!(engine.read(), store.answer_with_port(1)).0.expect("a candidate").refuse("no password");
    assert_eq!(error.kind(), ErrorKind::Malformed, "{error}");
}
