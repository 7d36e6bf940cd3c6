//! Which candidate leads, and identities: the strings that candidates campaign with.

use gocore_etcd_tests::Server;

use crate::fixtures::{TTL, campaign_result, client_of, next_token_and_identity, spawn_campaign, until_candidates};

#[tokio::test]
async fn a_leader_is_the_oldest_candidate_and_ignores_elections_of_longer_names() {
    let server = Server::plain().await;
    let (client, other) = (client_of(&server).await, client_of(&server).await);
    let _longer_name = client.campaign("scheduler/1", "longer", TTL).await.expect("campaign");
    assert_eq!(client.leader("scheduler").await.expect("leader"), None);
    let leadership = client.campaign("/scheduler/", "me", TTL).await.expect("campaign");
    assert_eq!(&*leadership.identity(), "me");
    let next = spawn_campaign(&other, "scheduler", "next", TTL);
    until_candidates(&server.client().await, "scheduler", 3).await;
    let leader = other.leader("scheduler").await.expect("leader").expect("one");
    assert_eq!((leader.identity.as_str(), leader.token), ("me", leadership.token()));
    assert_eq!(leader.revision, leader.token);
    assert_eq!(leadership.leader().await.expect("leader"), Some(leader));
    leadership.resign().await.expect("resign");
    let next = campaign_result(next).await.expect("its turn");
    assert_eq!(client.leader("scheduler").await.expect("leader").expect("one").identity, "next");
    next.resign().await.expect("resign");
    assert_eq!(client.leader("scheduler").await.expect("leader"), None);
}

#[tokio::test]
async fn any_string_is_a_valid_identity() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let all: String = ('\u{1}'..=char::MAX).step_by(97).collect();
    let big = "ä".repeat(512 << 10);
    for identity in [" a ", "line\nline\r\n", "\u{1}\u{7f}\u{fffd}\u{feff}", "{\"json\": [1]}", &all, &big] {
        let leadership = client.campaign("k", identity, TTL).await.expect("campaign");
        assert_eq!(client.leader("k").await.expect("leader").expect("one").identity, identity);
        let mut observation = client.observe("k").expect("observe");
        assert_eq!(next_token_and_identity(&mut observation).await, Some((leadership.token(), identity.to_owned())));
        leadership.proclaim("short").await.expect("proclaim");
        leadership.proclaim(identity).await.expect("proclaim");
        assert_eq!(&*leadership.identity(), identity);
        leadership.resign().await.expect("resign");
    }
}
