//! Registrations and published keys in a cluster that is restored from a backup.

use std::time::Duration;

use gocore_etcd_core::{Client, Descriptor, Range};
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client_of};
use gocore_etcd_tests::{Server, eventually};

/// No renewal is due during the test, so it is a write that finds the lease missing.
const TTL: Duration = Duration::from_secs(600);

#[tokio::test]
async fn a_program_that_was_restarted_since_the_backup_replaces_the_keys_of_its_predecessor() {
    let start = async |client: &Client, address: &str| {
        let registration = client.register(Descriptor::new("shop", "1", address), TTL).await.expect("register");
        (registration, client.kv().publish("/published", address, TTL).await.expect("publish"))
    };
    let mut server = Server::plain().await;
    let earlier = client_of(&server).await;
    let _in_backup = start(&earlier, "old:1").await;
    let backup = server.back_up();
    server.restart().await;
    eventually(WAIT_TIMEOUT, "it has reconnected", async || earlier.kv().get("/published").await.ok()).await;
    earlier.close().await.expect("close");
    let client = client_of(&server).await;
    let _restarted = start(&client, "new:1").await;
    let are_watched = async || (server.metrics().await.watchers() == 2).then_some(());
    eventually(WAIT_TIMEOUT, "both keys are watched", are_watched).await;

    server.restore(backup);
    server.restart().await;
    let are_new = async || {
        let kvs = client.kv().list(Range::prefix("/")).await.ok()?.kvs;
        (kvs.iter().filter(|kv| String::from_utf8_lossy(&kv.value).contains("new:1")).count() == 2).then_some(())
    };
    eventually(WAIT_TIMEOUT, "both keys have the new address", are_new).await;
}
