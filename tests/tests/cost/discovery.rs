//! The costs of discovery, as the documentation states them. `cost_of` returns (requests, Raft proposals).

use gocore_etcd_core::{Op, Range, Txn};
use gocore_etcd_tests::eventually;
use gocore_etcd_tests::fixtures::WAIT_TIMEOUT;

use crate::{MeteredServer, cost_of, warm_client};

#[tokio::test]
async fn discover_and_services_cost_one_request_and_no_proposal() {
    let server = MeteredServer::start().await;
    let client = warm_client(&server).await;
    for n in 0..10 {
        let value = format!(r#"{{"id":"{n}","name":"a","address":"h:{n}"}}"#);
        client.kv().put(client.key(["services", "a", &n.to_string()]), value).await.expect("put");
    }
    let cost = cost_of(&server, async || {
        for _ in 0..10 {
            assert_eq!(client.discover("a").await.expect("discover").instances.len(), 10);
        }
    });
    assert_eq!(cost.await, (10, 0));
    let cost = cost_of(&server, async || assert_eq!(client.services().await.expect("services"), ["a"]));
    assert_eq!(cost.await, (1, 0));
}

#[tokio::test]
async fn ten_thousand_instances_cost_two_requests_but_as_keys_of_the_program_four() {
    let server = MeteredServer::start().await;
    let client = warm_client(&server).await;
    for first in (0..10_000).step_by(125) {
        let put =
            |n| Op::put(format!("/go-core/services/a/{n}"), format!(r#"{{"id":"{n}","name":"a","address":"h"}}"#));
        client.kv().commit((first..first + 125).map(put).fold(Txn::new(), Txn::then)).await.expect("commit");
    }
    let discover = async || assert_eq!(client.discover("a").await.expect("discover").instances.len(), 10_000);
    let service_view = async || client.service_view("a").expect("view").wait_synced(10_000).await.expect("synced");
    let key_view =
        async || client.kv().view(Range::prefix("/go-core/")).expect("view").wait_synced(10_000).await.expect("synced");
    // A busy client opens another connection, and checks it with a read.
    let mut costs = [u64::MAX; 3];
    for _ in 0..3 {
        let measured =
            [server.measure(discover).await, server.measure(service_view).await, server.measure(key_view).await];
        for (cost, (requests, proposals)) in costs.iter_mut().zip(measured) {
            assert_eq!(proposals, 0);
            *cost = requests["Range"].min(*cost);
        }
    }
    assert_eq!(costs, [2, 2, 4]);
}

#[tokio::test]
async fn a_watch_and_a_view_each_cost_one_read_and_then_one_message_per_event() {
    let server = MeteredServer::start().await;
    let (client, other) = (warm_client(&server).await, warm_client(&server).await);
    let value = |n: usize| format!(r#"{{"id":"1","name":"a","address":"h:{n}"}}"#);
    other.kv().put("/go-core/services/a/1", value(0)).await.expect("put");
    let before = server.metrics().await.watchers();
    let mut started = Vec::new();
    let cost = cost_of(&server, async || {
        let (mut watch, view) = (client.watch_service("a").expect("watch"), client.service_view("a").expect("view"));
        watch.next().await.expect("the existing instance");
        view.wait_synced(1).await.expect("synced");
        started.push((watch, view));
    });
    assert_eq!(cost.await, (2, 0));
    let watched = async || (server.metrics().await.watchers() == before + 2).then_some(());
    eventually(WAIT_TIMEOUT, "one watch each", watched).await;

    let (watch, view) = &mut started[0];
    let before = server.events().await;
    let cost = cost_of(&server, async || {
        for n in 1..=10 {
            other.kv().put("/go-core/services/a/1", value(n)).await.expect("put");
            watch.next().await.expect("an event");
            while view.pick().expect("one").address != format!("h:{n}") {
                tokio::task::yield_now().await;
            }
        }
    });
    assert_eq!(cost.await, (10, 10), "the puts alone");
    assert_eq!(server.events().await - before, 20);
}
