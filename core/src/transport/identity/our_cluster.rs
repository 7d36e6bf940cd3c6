//! The cluster that a client uses: admits connections that reach it, and follows it when it is replaced.
//!
//! Until its cluster id is known, a connection for unary requests carries only probes, which have no token. Streams
//! change no key, so they do not wait for that: their first response is checked before it is delivered. Each unary
//! response is checked too, because an HTTP/2 proxy may pass the requests of one connection to different members.
//! [`ClusterVote`] chooses the cluster from the ids that the addresses report; this file applies its decisions.

use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::{Notify, watch};
use tokio_util::sync::CancellationToken;

use super::cluster_vote::{ClusterVote, Outcome, UNKNOWN_CLUSTER};
use crate::base::sync::locked;
use crate::base::time::{SuspendAwareInstant, sleep_until};

/// Why a connection or a response is refused. Ids are hexadecimal, as in etcd's log.
#[derive(Clone, Debug, thiserror::Error)]
pub(in crate::transport) enum WrongCluster {
    #[error("another cluster answers there: its id is {found:x}, ours is {ours:x}")]
    Other { found: u64, ours: u64 },
    #[error("its cluster id is {found:x}; the endpoints belong to {clusters} clusters, and none has a majority")]
    NoMajority { found: u64, clusters: usize },
}

/// Represents the period during which a client uses one cluster. The next cluster is not used while this value exists,
/// so its owner can first mark everything in the old one as lost.
pub(crate) struct ClusterEpoch(watch::Receiver<()>);

impl ClusterEpoch {
    /// Returns when the cluster was replaced.
    ///
    /// # Cancel safety
    /// Safe.
    pub(crate) async fn ended(&mut self) {
        if self.0.changed().await.is_err() {
            std::future::pending().await
        }
    }
}

pub(in crate::transport) struct OurCluster {
    /// The id that responses are compared with, without a lock.
    id: AtomicU64,
    state: Mutex<State>,
    /// Wakes the connections that wait for the first decision.
    vote_updated: Notify,
    /// Cancelled when the first address has answered.
    pub(in crate::transport) first_response: CancellationToken,
}

struct State {
    vote: ClusterVote,
    epoch: watch::Sender<()>,
    previous_epoch: watch::Sender<()>,
}

impl OurCluster {
    pub(in crate::transport) fn new(dial_timeout: Duration) -> Self {
        let (epoch, previous_epoch) = Default::default();
        Self {
            id: AtomicU64::new(UNKNOWN_CLUSTER),
            state: Mutex::new(State { vote: ClusterVote::new(dial_timeout), epoch, previous_epoch }),
            vote_updated: Notify::new(),
            first_response: CancellationToken::new(),
        }
    }

    pub(in crate::transport) fn epoch(&self) -> ClusterEpoch {
        ClusterEpoch(locked(&self.state).epoch.subscribe())
    }

    pub(in crate::transport) fn has_chosen_cluster_id(&self) -> bool {
        locked(&self.state).vote.chosen().is_some()
    }

    /// The last id that an address reported.
    pub(in crate::transport) fn reported_by(&self, address_id: u32) -> Option<u64> {
        locked(&self.state).vote.reported_by(address_id)
    }

    /// Whether any cluster answers at an address.
    pub(in crate::transport) fn is_answering(&self, address_id: u32) -> bool {
        locked(&self.state).vote.is_answering(address_id)
    }

    /// Applies `report` to the vote, and wakes the connections that wait for a decision.
    pub(in crate::transport) fn update_vote(&self, report: impl FnOnce(&mut ClusterVote)) {
        report(&mut locked(&self.state).vote);
        self.vote_updated.notify_waiters();
    }

    /// Checks the cluster id of a response.
    pub(in crate::transport) fn check(&self, found: u64) -> Result<(), WrongCluster> {
        let ours = self.id.load(Ordering::Acquire);
        match found == ours || found == UNKNOWN_CLUSTER || ours == UNKNOWN_CLUSTER {
            true => Ok(()),
            false => Err(WrongCluster::Other { found, ours }),
        }
    }

    /// Decides whether a new connection to `address_id`, which reaches the cluster `found`, may be used. At the start,
    /// this waits a short time for the other addresses.
    ///
    /// # Cancel safety
    /// Safe: the next call completes a change of the cluster.
    pub(in crate::transport) async fn admit(&self, address_id: u32, found: u64) -> Result<(), WrongCluster> {
        self.update_vote(|vote| vote.record_answer(address_id, found, SuspendAwareInstant::now()));
        self.first_response.cancel();
        loop {
            let vote_updated = self.vote_updated.notified();
            let (outcome, previous_epoch) = self.count_votes();
            match outcome {
                Outcome::Wait(end) => tokio::select! {
                    () = vote_updated => {}
                    () = sleep_until(end) => {}
                },
                Outcome::NoMajority(ids) => return Err(WrongCluster::NoMajority { found, clusters: ids.len() }),
                Outcome::Replaced { old, new } => tracing::warn!(
                    old = format_args!("{old:x}"),
                    new = format_args!("{new:x}"),
                    "the cluster was replaced: what was held in the old one is lost, and the new one is used"
                ),
                Outcome::Chosen(ours) => {
                    previous_epoch.closed().await;
                    let state = locked(&self.state);
                    if state.vote.chosen() == Some(ours) {
                        self.id.store(ours, Ordering::Release);
                        return self.check(found);
                    }
                }
            }
        }
    }

    /// Counts the votes, and ends the epoch if the cluster was replaced. Also returns the last epoch that has ended.
    fn count_votes(&self) -> (Outcome, watch::Sender<()>) {
        let mut state = locked(&self.state);
        let outcome = state.vote.count_votes(SuspendAwareInstant::now());
        if matches!(outcome, Outcome::Replaced { .. }) {
            state.previous_epoch = std::mem::take(&mut state.epoch);
            state.previous_epoch.send_replace(());
        }
        (outcome, state.previous_epoch.clone())
    }
}
