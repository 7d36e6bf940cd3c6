use gocore_etcd_tests::Server;

use super::*;
use crate::base::client_config::ClientConfig;
use crate::base::time::Deadline;
use crate::client::Client;
use crate::protocol::lease_client::Ttl;

#[test]
fn a_key_can_be_reserved_only_if_no_contender_uses_it() {
    let lease_id = 0xab;
    let reservations = KeyReservations::for_lease(lease_id);
    let used = [KeyReservations::reserve(&reservations, "/q/"), KeyReservations::reserve(&reservations, "/q/")];
    assert_eq!(used.each_ref().map(KeyReservation::key), ["/q/ab", "/q/ab-1"]);
    for (key, can_be_reserved) in [
        ("/q/ab", false),
        ("/q/ab-1", false),
        ("/q/ab-2", true),
        ("/other/ab", true),
        // One `~` marks the key of a shared lock.
        ("/q/~ab", true),
        ("/q/~~ab", false),
        ("/q/ab-0", false),
        ("/q/ab-+2", false),
        ("/q/abc", false),
        ("/q/cd", false),
        ("ab", false),
    ] {
        let reserved = KeyReservations::reserve_unused(&reservations, key);
        assert_eq!(reserved.map(|reservation| reservation.key()), can_be_reserved.then(|| key.to_owned()), "{key}");
    }
}

async fn session_at(server: &Server) -> (Client, Session) {
    let client = Client::connect(ClientConfig::new([server.endpoint()])).await.expect("connect");
    let (tasks, leases, watches) = (client.tasks().clone(), client.lease_client().clone(), client.watches().clone());
    let sessions = Sessions::new(client.kv_client().clone(), tasks, leases, watches, client.keyspace().clone());
    let ttl = Ttl::new("test", Duration::ZERO, Duration::from_secs(10)).expect("valid");
    (client, sessions.join(ttl, "test", Deadline::NEVER).await.expect("a session"))
}

#[tokio::test]
async fn a_key_that_is_missing_in_an_old_response_does_not_count_as_deleted() {
    let server = Server::plain().await;
    let (client, session) = session_at(&server).await;
    let kv_client = client.kv_client();
    session.delete_key(kv_client, "/k", 0).await.expect("there is none");
    // Every response is older than this revision of a fence.
    let error = session.delete_key(kv_client, "/k", i64::MAX).await.expect_err("it may exist");
    assert!(error.is_retryable(), "{error}");
}

#[tokio::test]
async fn a_session_ends_if_a_raised_fence_was_deleted_because_old_requests_could_pass_it() {
    let server = Server::plain().await;
    let (client, session) = session_at(&server).await;
    let fence = session.fences().reserve();
    fence.raise(client.kv_client()).await.expect("raise");
    client.kv().delete(fence.key()).await.expect("delete");
    assert_eq!(fence.raise(client.kv_client()).await.expect_err("it has fallen").kind(), ErrorKind::Lost);
    assert!(!session.lease().is_held());
}
