//! The cost of connecting.

use gocore_etcd_tests::Server;
use gocore_etcd_tests::fixtures::{client_of, without_timers};

/// etcd's metrics count here, because the relay leaves out probes.
#[tokio::test]
async fn connecting_without_a_password_costs_a_status_request_and_one_read() {
    let server = Server::plain().await;
    let before = server.metrics().await;
    let _client = without_timers(client_of(&server)).await;
    let requests = (&server.metrics().await - &before).requests();
    assert_eq!(requests, [("Range".to_owned(), 1), ("Status".to_owned(), 1)].into());
}
