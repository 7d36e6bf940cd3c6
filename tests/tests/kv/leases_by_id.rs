//! Leases that are used by their id. The client does not keep them alive: the caller renews them.

use std::time::Duration;

use gocore_etcd_core::ErrorKind;
use gocore_etcd_tests::eventually;

use crate::fixtures::{WAIT_TIMEOUT, client_of, expect_error, server_and_client};

const TTL: Duration = Duration::from_secs(60);

#[tokio::test]
async fn a_lease_is_known_by_its_id_until_it_is_revoked() {
    let (server, client) = server_and_client().await;
    let leases = client.leases();
    let id = leases.grant(TTL).await.expect("grant");
    let info = leases.time_to_live(id, true).await.expect("read").expect("exists");
    assert_eq!((info.granted_ttl, info.keys), (TTL, vec![]));
    assert!(info.ttl <= TTL && info.ttl > TTL / 2, "{:?}", info.ttl);
    for key in ["/a", "/b"] {
        client.kv().put_under(key, "v", id).await.expect("put");
    }
    client.close().await.expect("close");

    let other = client_of(&server).await;
    let leases = other.leases();
    let mut keys = leases.time_to_live(id, true).await.expect("read").expect("closing a client does not end it").keys;
    keys.sort_unstable();
    assert_eq!(keys, [b"/a", b"/b"]);
    assert_eq!(leases.time_to_live(id, false).await.expect("read").expect("exists").keys, [[0; 0]; 0]);
    leases.revoke(id).await.expect("revoke");
    assert_eq!(other.kv().get("/a").await.expect("get"), None);
    assert_eq!(leases.time_to_live(id, true).await.expect("read"), None);
    leases.revoke(id).await.expect("it is gone already");
    let error =
        expect_error(ErrorKind::NotFound, leases.renew(id).await.map_err(|error| error.with_maybe_applied(false)));
    assert!(error.to_string().contains(&format!("{id:x}")), "{error}");
}

#[tokio::test]
async fn a_chosen_id_is_granted_once_and_a_second_grant_leaves_the_lease_alone() {
    let (server, client) = server_and_client().await;
    client.leases().grant_with_id(0xabc, TTL).await.expect("grant");
    client.kv().put_under("/k", "v", 0xabc).await.expect("put");
    let error = expect_error(ErrorKind::AlreadyExists, client.leases().grant_with_id(0xabc, 2 * TTL).await);
    assert!(error.to_string().contains("lease abc"), "{error}");
    client.close().await.expect("close");
    let info = client_of(&server).await.leases().time_to_live(0xabc, true).await.expect("read").expect("exists");
    assert_eq!((info.granted_ttl, info.keys), (TTL, vec![b"/k".to_vec()]));
}

#[tokio::test]
async fn a_lease_lives_as_long_as_it_is_renewed_and_no_longer() {
    let (server, client) = server_and_client().await;
    let leases = client.leases();
    let (renewed, unrenewed) =
        (leases.grant(SHORT_TTL).await.expect("grant"), leases.grant(SHORT_TTL).await.expect("grant"));
    const SHORT_TTL: Duration = Duration::from_secs(3);
    let ended = async || {
        assert_eq!(leases.renew(renewed).await.expect("renew"), SHORT_TTL);
        leases.time_to_live(unrenewed, false).await.expect("read").is_none().then_some(())
    };
    eventually(WAIT_TIMEOUT, "the lease that is not renewed has expired", ended).await;
    assert!(leases.time_to_live(renewed, false).await.expect("read").is_some());
    drop((server, client));
}

#[tokio::test]
async fn bad_ids_and_ttls_are_refused_with_the_name_of_the_argument() {
    let (server, client) = server_and_client().await;
    let leases = client.leases();
    for ttl in [Duration::ZERO, Duration::from_secs(400 * 24 * 3600)] {
        assert!(expect_error(ErrorKind::InvalidArgument, leases.grant(ttl).await).to_string().contains("ttl: "));
        assert!(expect_error(ErrorKind::InvalidArgument, client.lease(ttl).await).to_string().contains("ttl: "));
    }
    for id in [0, -1, i64::MIN] {
        let errors = [
            expect_error(ErrorKind::InvalidArgument, leases.grant_with_id(id, TTL).await),
            expect_error(ErrorKind::InvalidArgument, leases.renew(id).await),
            expect_error(ErrorKind::InvalidArgument, leases.time_to_live(id, true).await),
            expect_error(ErrorKind::InvalidArgument, leases.revoke(id).await),
        ];
        assert!(errors.iter().all(|error| error.to_string().contains("id: ")), "{errors:?}");
    }
    let sent = server.metrics().await.requests();
    assert!(!sent.keys().any(|method| method.starts_with("Lease")), "nothing was sent: {sent:?}");
}
