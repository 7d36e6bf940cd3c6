//! Observes the leader: the current leader first, then every change.

use self::candidate_queue::CandidateQueue;
use super::Leader;
use crate::base::error::{ErrorExt, Result};
use crate::base::event_stream::{self, EventStream};
use crate::client::Client;
use crate::protocol::kv_client::Range;
use crate::protocol::watch::Watch;

mod candidate_queue;

const OP: &str = "election.observe";

/// An observer of an election. Dropping it ends the observation. It keeps its client alive.
#[derive(Debug)]
#[must_use = "the observation ends when this is dropped"]
pub struct Observation {
    watch: Watch,
    candidates: CandidateQueue,
    client: Client,
}

impl Observation {
    /// Observes the election with this full key.
    pub(super) fn begin(client: &Client, election: &str) -> Self {
        let queue = format!("{election}/");
        let watch = client.watches().snapshot_and_watch(Range::prefix(queue.as_str()));
        Self { watch, candidates: CandidateQueue::new(queue), client: client.clone() }
    }

    /// Whether the observer receives changes as they happen, like
    /// [`WatchUpdate::Connected`](crate::WatchUpdate::Connected) for a watch. False before the first response, and
    /// while etcd is unavailable or denies access, and after the client was closed; the leader may have changed by
    /// then. Changes since the last call of [`Observation::next`] are still returned by the next call.
    pub fn is_current(&self) -> bool {
        self.is_current_fn()()
    }

    /// [`Observation::is_current`] as a function, for callers that ask while another task waits in
    /// [`Observation::next`].
    pub(crate) fn is_current_fn(&self) -> impl Fn() -> bool + Send + Sync + 'static + use<> {
        let (is_current, tasks) = (self.watch.is_current_fn(), self.client.tasks().clone());
        move || !tasks.is_closing() && is_current()
    }

    /// The first call returns the current leader, each further call waits for a change. None means that there is no
    /// leader. A proclamation is a change with the same fencing token.
    ///
    /// Leaders are returned in the order in which they led, but some may be skipped if the caller was slow or etcd was
    /// unavailable. A restore from a backup can break the order, or leave the observer with a wrong leader. See "No
    /// missed changes" in `docs/guarantees.md`.
    ///
    /// The call waits indefinitely, also while etcd is unavailable.
    ///
    /// # Errors
    /// - Closed: the client was closed. No further change follows.
    /// - Malformed, with the key: the identity of a leader is not UTF-8.
    /// - PermissionDenied, Unauthenticated: etcd denies access.
    ///
    /// All errors but Closed are returned once and the observation continues: call again for the next change.
    ///
    /// # Cancel safety
    /// Safe: no change is lost.
    pub async fn next(&mut self) -> Result<Option<Leader>> {
        loop {
            let update = tokio::select! {
                biased;
                () = self.client.tasks().closing() => return Err(self.client.tasks().closed_error(OP)),
                update = self.watch.next_or_error() => update.map_err(|error| error.with_op(OP))?,
            };
            if let Some(leader) = self.candidates.update(update) {
                return leader.map(|leader| Leader::read(OP, leader)).transpose();
            }
        }
    }

    /// The results of [`next`](Self::next) as a stream.
    pub fn into_stream(self) -> EventStream<Result<Option<Leader>>> {
        event_stream::of_results(self, |mut source| async { (source.next().await, source) })
    }
}

impl Client {
    /// Observes the leader of `key`. The caller need not be a candidate, and the election need not have had one.
    ///
    /// The first observer or watch of a client opens a stream that later ones share. Each observer then costs one read
    /// per 1,000 candidates, and one message whenever a candidate joins, proclaims or leaves. It keeps the candidates'
    /// keys and values in memory.
    ///
    /// # Errors
    /// InvalidArgument for `key`; Closed.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(client: gocore_etcd_core::Client) -> gocore_etcd_core::Result<()> {
    /// let mut observation = client.observe("scheduler")?;
    /// loop {
    ///     match observation.next().await? {
    ///         Some(leader) => println!("{} leads with token {}", leader.identity, leader.token),
    ///         None => println!("nobody leads"),
    ///     }
    /// }
    /// # }
    /// ```
    pub fn observe(&self, key: &str) -> Result<Observation> {
        let election = self.checked_election_key(OP, key)?;
        Ok(Observation::begin(self, &election))
    }
}
