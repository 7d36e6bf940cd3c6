//! The configuration engine as C and Python use it. Their own tests have the rest.

use std::sync::Arc;

use gocore_etcd_core::config::Document;
use settings::manager::{Candidate, Engine, Setup};

use crate::fixtures::Directory;

/// Makes a configuration that was read, but is not yet validated, the active one.
async fn accept(engine: &Engine<Arc<str>>, candidate: Candidate<Arc<str>>) {
    let document = candidate.document().clone();
    let json = document.to_json().into();
    engine.accept(candidate, document, json).await.expect("accepted");
}

#[tokio::test]
async fn a_document_that_is_accepted_late_does_not_replace_a_newer_one() {
    let directory = Directory::with("port: 1");
    let defaults = Document::from_json(r#"{"port": 80}"#).expect("JSON");
    let setup = Setup { name: "app".to_owned(), path: Some(directory.path()), defaults, ..Setup::default() };
    let engine = Engine::new(setup, Arc::from("the defaults")).expect("an engine");
    let older = engine.read().await.expect("read");
    directory.write("port: 2");
    accept(&engine, engine.read().await.expect("read")).await;
    accept(&engine, older).await;
    assert_eq!(&*engine.get(), r#"{"port":2}"#);
}
