//! Closing a client that has so many published keys that it deletes them together.

use std::time::Duration;

use futures_util::future::try_join_all;
use gocore_etcd_core::{Client, Publication};
use gocore_etcd_tests::fixtures::keys;
use gocore_etcd_tests::{Proxy, Server, ServerOptions, eventually};

use crate::fixtures::{WAIT_TIMEOUT, client, client_of};

const TTL: Duration = Duration::from_secs(600);

async fn publish(client: &Client, count: usize) -> Vec<Publication> {
    let mut all = Vec::new();
    for first in (0..count).step_by(50) {
        let publish = async |n| client.kv().publish(format!("/devices/{n}"), "online", TTL).await;
        all.extend(try_join_all((first..first + 50).map(publish)).await.expect("publish"));
    }
    all
}

#[tokio::test]
async fn closing_removes_more_keys_than_it_could_revoke_in_time() {
    for is_dropped_before in [false, true] {
        let server = Server::plain().await;
        let proxy = Proxy::start(server.address());
        let ours = client([proxy.endpoint()]).await;
        let mut publications = publish(&ours, 1000).await;
        proxy.delay(Duration::from_millis(150));
        if is_dropped_before {
            publications.clear();
        }
        ours.close().await.expect("close");
        assert_eq!(keys(&server.client().await, "/devices/").await, [""; 0]);
    }
}

#[tokio::test]
async fn closing_keeps_a_key_that_another_client_has_taken_and_removes_all_of_a_lease_that_the_program_knows() {
    let server = Server::start(ServerOptions::new().flag("--max-txn-ops=32")).await;
    let (proxy, other) = (Proxy::start(server.address()), client_of(&server).await);
    let ours = client([proxy.endpoint()]).await;
    let publications = publish(&ours, 300).await;
    for (n, publication) in publications.iter().enumerate().step_by(30) {
        other.kv().put_under(format!("/devices/{n}/more"), "", publication.lease_id()).await.expect("put");
    }
    // So our client does not learn of the other one's key.
    proxy.hold_responses();
    let lease = other.lease(TTL).await.expect("lease");
    other.kv().put_under("/devices/7", "taken", lease.id()).await.expect("put");
    let (closed, ()) = tokio::join!(biased; ours.close(), async { proxy.delay(Duration::from_millis(100)) });
    closed.expect("close");
    assert_eq!(keys(&server.client().await, "/devices/").await, ["/devices/7"]);
}

#[tokio::test]
async fn closing_revokes_each_lease_under_which_a_write_may_still_arrive() {
    let server = Server::plain().await;
    let (proxy, etcd) = (Proxy::start(server.address()), server.client().await);
    let ours = client([proxy.endpoint()]).await;
    let publications = publish(&ours, 500).await;
    proxy.hold_responses();
    let updates = try_join_all(publications.iter().step_by(50).map(|publication| publication.update("busy")));
    let close_once_applied = async {
        let leases_of_updated = async || {
            let options = etcd_client::GetOptions::new().with_prefix();
            let found = etcd.kv_client().get("/devices/", Some(options)).await.expect("get");
            let leases: Vec<_> = found.kvs().iter().filter(|kv| kv.value() == b"busy").map(|kv| kv.lease()).collect();
            (leases.len() == 10).then_some(leases)
        };
        let leases = eventually(WAIT_TIMEOUT, "the writes are applied", leases_of_updated).await;
        // After this, nothing is left of the time for leases without keys.
        ours.close_within(Duration::ZERO).await.expect_err("no answer");
        proxy.end_fault();
        ours.close().await.expect("close");
        leases
    };
    let (_, leases) = tokio::join!(updates, close_once_applied);
    let left = etcd.lease_client().leases().await.expect("leases");
    assert!(left.leases().iter().all(|lease| !leases.contains(&lease.id())));
}
