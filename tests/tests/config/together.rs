//! With concurrent saves, loads and watches, no client sees a document that was never saved.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering::SeqCst};
use std::time::Duration;

use gocore_etcd_core::config::Document;
use gocore_etcd_core::{Client, ErrorKind, EtcdSource};
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client, client_of};
use gocore_etcd_tests::seed::{rng, rounds};
use gocore_etcd_tests::{Proxy, Server};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::fixtures::document_with_leaves;

/// The value determines the number of leaves (scalar values), so that an incomplete document or a mix of two is
/// detected.
fn document_for(value: i64) -> Document {
    const SIZES: [usize; 6] = [1, 3, 90, 100, 140, 1100];
    document_with_leaves(SIZES[value.unsigned_abs() as usize % SIZES.len()], value)
}

/// The value of a document. Checks that the document was saved in this form.
fn value_of(document: &Document) -> i64 {
    let value = document.get("leaf00000").and_then(|value| value.as_i64()).expect("the first leaf");
    assert_eq!(document.flat(), document_for(value).flat(), "a document that nobody has saved");
    value
}

fn source(client: &Client) -> EtcdSource {
    client.config_source("app").expect("source")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn readers_and_watchers_see_only_documents_that_were_saved() {
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let first = source(&client_of(&server).await);
    first.save(&document_for(0)).await.expect("save");
    let (next, saves_done) = (Arc::new(AtomicI64::new(1)), Arc::new(AtomicBool::new(false)));

    let mut savers = JoinSet::new();
    for saver in 0..3 {
        let (source, next) = (source(&client_of(&server).await), next.clone());
        let mut rng = rng(&format!("saver {saver}"));
        savers.spawn(async move {
            for _ in 0..rounds(10) {
                let document = document_for(next.fetch_add(1, SeqCst));
                if rng.bool() {
                    source.save(&document).await.expect("save");
                } else {
                    let revision = source.load().await.expect("load").revision();
                    if let Err(error) = source.save_if(&document, revision).await {
                        assert_eq!(error.kind(), ErrorKind::Conflict, "{error}");
                    }
                }
                sleep(Duration::from_millis(rng.u64(..10))).await;
            }
        });
    }
    let mut readers = JoinSet::new();
    for _ in 0..2 {
        let (source, saves_done) = (source(&client_of(&server).await), saves_done.clone());
        readers.spawn(async move {
            while !saves_done.load(SeqCst) {
                value_of(&source.load().await.expect("there is always a document"));
            }
        });
    }
    let mut watchers = JoinSet::new();
    for endpoint in [server.endpoint(), proxy.endpoint()] {
        let mut watch = source(&client([endpoint]).await).watch().expect("watch");
        watchers.spawn(async move {
            let (mut last_revision, mut reported) = (0, 0);
            loop {
                // The wait is dropped and started again, which loses nothing.
                let Ok(change) = timeout(Duration::from_millis(5), watch.next()).await else { continue };
                let change = change.expect("no error");
                assert!(change.revision > last_revision, "{} after {last_revision}", change.revision);
                (last_revision, reported) = (change.revision, reported + 1);
                if value_of(&change.document.expect("there is always a document")) == -1 {
                    return reported;
                }
            }
        });
    }
    let drop_connections_forever = async {
        loop {
            sleep(Duration::from_millis(200)).await;
            proxy.drop_connections();
        }
    };
    tokio::select! {
        _ = savers.join_all() => {}
        () = drop_connections_forever => {}
    }
    saves_done.store(true, SeqCst);
    readers.join_all().await;
    first.save(&document_for(-1)).await.expect("the last one");
    let reported = timeout(WAIT_TIMEOUT, watchers.join_all()).await.expect("every watcher comes to the last document");
    println!("{reported:?} of {} documents", next.load(SeqCst));
}
