//! The costs of service registrations and of published keys (keys kept alive by a lease), as (requests, Raft
//! proposals).

use gocore_etcd_core::{Descriptor, DescriptorUpdate};

use crate::{MeteredServer, TTL, cost_of, warm_client};

#[tokio::test]
async fn registering_costs_two_requests_and_updating_and_deregistering_one_each() {
    let server = MeteredServer::start().await;
    let client = warm_client(&server).await;
    // Opens the streams that all registrations share.
    let other = client.register(Descriptor::new("s", "other", "a:1"), TTL).await.expect("register");
    let cost = cost_of(&server, async || {
        let registration = client.register(Descriptor::new("s", "1", "a:1"), TTL).await.expect("register");
        registration.deregister().await.expect("deregister");
    });
    assert_eq!(cost.await, (3, 3), "grant, put, revoke");
    let cost = cost_of(&server, async || {
        let address = Some("a:2".to_owned());
        other.update(DescriptorUpdate { address, metadata: None }).await.expect("update");
    });
    assert_eq!(cost.await, (1, 1));
    let cost = cost_of(&server, async || {
        other.pause().await.expect("pause");
        other.pause().await.expect("it is paused");
        other.resume().await.expect("resume");
    });
    assert_eq!(cost.await, (2, 2), "a delete and a put");
}

#[tokio::test]
async fn a_registration_that_ends_at_once_opens_no_stream() {
    let server = MeteredServer::start().await;
    let client = server.client().await;
    let before = server.metrics().await;
    let cost = cost_of(&server, async || {
        for _ in 0..10 {
            let registration = client.register(Descriptor::new("s", "1", "a:1"), TTL).await.expect("register");
            registration.deregister().await.expect("deregister");
        }
    });
    assert_eq!(cost.await, (30, 30));
    assert_eq!((&server.metrics().await - &before).requests_of("LeaseKeepAlive"), 0);
}

#[tokio::test]
async fn a_published_key_costs_what_a_registration_costs_and_creating_a_key_one_request() {
    let server = MeteredServer::start().await;
    let kv = warm_client(&server).await.kv();
    // Opens the streams that all published keys share.
    let _other = kv.publish("/other", "", TTL).await.expect("publish");
    let view = kv.view("/other").expect("view");
    view.wait_synced(1).await.expect("synced");
    let cost = cost_of(&server, async || {
        let publication = kv.publish("/a", "1", TTL).await.expect("publish");
        publication.update("2").await.expect("update");
        publication.unpublish().await.expect("unpublish");
    });
    assert_eq!(cost.await, (4, 4), "grant, put, put, revoke");
    assert_eq!(cost_of(&server, async || _ = kv.put_if_absent("/b", "", 0).await.expect("put")).await, (1, 1));
    assert_eq!(cost_of(&server, async || drop(kv.wait_for("/b", TTL).await.expect("it exists"))).await, (1, 0));
    assert_eq!(cost_of(&server, async || assert!(view.get("/other").expect("loaded").is_some())).await, (0, 0));
}
