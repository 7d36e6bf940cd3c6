//! Fixtures and helpers for these tests.

use std::time::Duration;

use etcd_client::PutOptions;
use gocore_etcd_core::{Candidacy, CandidacyState, Client, Leader, Leadership, Observation, Result};
use gocore_etcd_tests::eventually;
use tokio::task::JoinHandle;
use tokio::time::timeout;

pub(crate) use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client, client_of, keys};

/// Much longer than every timeout here, so that nothing happens because a lease expires.
pub(crate) const TTL: Duration = Duration::from_secs(30);

/// A task that campaigns.
pub(crate) fn spawn_campaign(
    client: &Client,
    key: &str,
    identity: &str,
    ttl: Duration,
) -> JoinHandle<Result<Leadership>> {
    let (client, key, identity) = (client.clone(), key.to_owned(), identity.to_owned());
    tokio::spawn(async move { client.campaign(&key, &identity, ttl).await })
}

/// The result of a campaigning task.
pub(crate) async fn campaign_result(campaigning: JoinHandle<Result<Leadership>>) -> Result<Leadership> {
    timeout(WAIT_TIMEOUT, campaigning).await.expect("the campaign ends").expect("no panic")
}

/// The keys of an election's candidates below the default prefix, in order of arrival.
pub(crate) async fn candidates(etcd: &etcd_client::Client, key: &str) -> Vec<String> {
    keys(etcd, &format!("/go-core/elections/{key}/")).await
}

/// Waits until an election has `count` candidates.
pub(crate) async fn until_candidates(etcd: &etcd_client::Client, key: &str, count: usize) {
    let what = format!("{count} candidates for {key}");
    eventually(WAIT_TIMEOUT, &what, async || (candidates(etcd, key).await.len() == count).then_some(())).await;
}

/// Puts a key with the etcd-client crate, under `lease` unless it is 0.
pub(crate) async fn put(etcd: &etcd_client::Client, key: impl Into<Vec<u8>>, value: impl Into<Vec<u8>>, lease: i64) {
    let options = PutOptions::new().with_lease(lease);
    etcd.kv_client().put(key, value, Some(options)).await.expect("the put succeeds");
}

/// The next leader that an observer sees. None means that there is no leader.
pub(crate) async fn next_leader(observation: &mut Observation) -> Option<Leader> {
    timeout(WAIT_TIMEOUT, observation.next()).await.expect("a change").expect("a leader or none")
}

/// Like [`next_leader`], without the revision of the last write.
pub(crate) async fn next_token_and_identity(observation: &mut Observation) -> Option<(i64, String)> {
    next_leader(observation).await.map(|leader| (leader.token, leader.identity))
}

/// The next state of a candidacy.
pub(crate) async fn next_state(candidacy: &mut Candidacy) -> CandidacyState {
    timeout(WAIT_TIMEOUT, candidacy.changed()).await.expect("a change").expect("a state")
}

/// Waits until a candidacy leads, and returns the fencing token.
pub(crate) async fn until_leading(candidacy: &mut Candidacy) -> i64 {
    loop {
        if let CandidacyState::Leading { token } = next_state(candidacy).await {
            return token;
        }
    }
}
