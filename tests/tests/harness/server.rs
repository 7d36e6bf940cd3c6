use std::time::Duration;

use gocore_etcd_tests::{Server, eventually};
use tokio::time::timeout;

const SHORT_WAIT: Duration = Duration::from_millis(300);
const WAIT_TIMEOUT: Duration = Duration::from_secs(10);

#[tokio::test]
async fn a_frozen_server_accepts_connections_and_is_silent_until_it_is_thawed() {
    let server = Server::plain().await;
    let client = server.client().await;
    server.freeze();
    let mut kv = client.kv_client();
    let mut get = std::pin::pin!(kv.get("k", None));
    assert!(timeout(SHORT_WAIT, &mut get).await.is_err(), "a frozen server answered");
    tokio::net::TcpStream::connect(server.address()).await.expect("its kernel accepts");
    server.thaw();
    timeout(WAIT_TIMEOUT, get).await.expect("it answers again").unwrap();
}

#[tokio::test]
async fn a_restart_keeps_the_data_and_the_ports() {
    let mut server = Server::plain().await;
    server.client().await.kv_client().put("k", "v", None).await.unwrap();
    let endpoint = server.endpoint();
    server.kill();
    let refused = tokio::net::TcpStream::connect(server.address()).await.unwrap_err();
    assert_eq!(refused.kind(), std::io::ErrorKind::ConnectionRefused);
    server.restart().await;
    assert_eq!(server.endpoint(), endpoint);
    let found = server.client().await.kv_client().get("k", None).await.unwrap();
    assert_eq!(found.kvs()[0].value(), b"v");
}

#[tokio::test]
async fn a_restored_server_has_the_data_of_the_backup_and_a_reset_one_is_another_cluster() {
    let mut server = Server::plain().await;
    let client = server.client().await;
    let put = async |key: &str| {
        let put = async || client.kv_client().put(key, "v", None).await.ok();
        let header = eventually(WAIT_TIMEOUT, "a put", put).await.take_header().unwrap();
        (header.cluster_id(), header.revision())
    };
    let (first_cluster, first_revision) = put("k").await;
    let backup = server.back_up();
    server.restart().await;
    assert_eq!(put("later").await, (first_cluster, first_revision + 1));
    server.restore(backup);
    server.restart().await;
    assert_eq!(put("k").await, (first_cluster, first_revision + 1), "as if nothing had been put");
    server.reset_as_new_cluster();
    server.restart().await;
    let (cluster, revision) = put("k").await;
    assert!(cluster != first_cluster && revision == 2);
}
