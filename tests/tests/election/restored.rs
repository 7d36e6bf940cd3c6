//! Elections in a cluster that is restored from a backup continue from the restored state, and so do observers.

use gocore_etcd_core::{ErrorKind, Range};
use gocore_etcd_tests::{Server, eventually};
use tokio::time::timeout;

use crate::fixtures::{TTL, WAIT_TIMEOUT, client_of, next_leader, next_token_and_identity};

#[tokio::test]
async fn an_observer_of_a_restored_cluster_starts_again_and_sees_its_leader() {
    let mut server = Server::plain().await;
    let (ours, other) = (client_of(&server).await, client_of(&server).await);
    let closing = client_of(&server).await;
    let first = closing.campaign("k", "first", 100 * TTL).await.expect("campaign");
    let mut observation = other.observe("k").expect("observe");
    let first_leader = Some((first.token(), "first".to_owned()));
    assert_eq!(next_token_and_identity(&mut observation).await, first_leader);
    let backup = server.back_up();
    server.restart().await;
    eventually(WAIT_TIMEOUT, "etcd takes writes", async || ours.kv().put("/noise", "").await.ok()).await;
    first.resign().await.expect("resign");
    closing.close().await.expect("close");
    assert_eq!(next_leader(&mut observation).await, None);
    let second = ours.campaign("k", "second", TTL).await.expect("campaign");
    assert_eq!(next_token_and_identity(&mut observation).await, Some((second.token(), "second".to_owned())));
    // The watches of the observer, of the key that describes the leader's lease (its session record), and of the
    // leader's own key.
    let watched = async || (server.metrics().await.watchers() >= 3).then_some(());
    eventually(WAIT_TIMEOUT, "its own key is watched", watched).await;

    server.restore(backup);
    server.restart().await;
    // The restored cluster contains the first leadership, whose client has closed and cannot delete it again.
    assert_eq!(next_token_and_identity(&mut observation).await, first_leader);
    timeout(WAIT_TIMEOUT, second.lost()).await.expect("its key is gone");
    assert_eq!(second.resign().await.expect_err("it does not lead").kind(), ErrorKind::Lost);
    other.kv().delete(Range::prefix(first.key())).await.expect("delete");
    assert_eq!(next_leader(&mut observation).await, None);
    let next = other.campaign("k", "next", TTL).await.expect("campaign");
    assert_eq!(next_token_and_identity(&mut observation).await, Some((next.token(), "next".to_owned())));
    next.resign().await.expect("resign");
    assert_eq!(next_leader(&mut observation).await, None);
}
