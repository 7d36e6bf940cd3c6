//! Returns to the addresses that the user gave, after following the members has replaced them.
//!
//! No member advertises a load balancer, but that may be the only way to the cluster after all members have moved. So
//! while all endpoints are down, such an address is asked for its cluster. It becomes an endpoint again only if that is
//! ours: endpoints vote on the cluster, and several given addresses of another one would outvote members that are down.

use std::time::Duration;

use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use tower::BoxError;

use super::cluster_members::connections_to_host;
use crate::base::client_config::Address;
use crate::base::time::{Backoff, Deadline};
use crate::transport::handle::Transport;
use crate::transport::identity::cluster_id;
use crate::transport::identity::cluster_vote::UNKNOWN_CLUSTER;
use crate::transport::timing::{MAX_PROBE_PAUSE, MIN_PROBE_PAUSE};

impl Transport {
    /// Runs until it is dropped. Must share a task with what else adds these addresses, so that none is added twice.
    /// `timeout` limits one attempt.
    pub(in crate::transport) async fn return_to_given_addresses(&self, given: &[Address], timeout: Duration) {
        join_all(given.iter().map(|address| self.return_to(address, timeout))).await;
    }

    async fn return_to(&self, address: &Address, timeout: Duration) {
        let is_needed = || self.is_unreachable() && self.endpoints().iter().all(|it| it.address() != address);
        let mut probes = self.0.router.shared.finished_probes.subscribe();
        // Endpoints that are down are probed again and again.
        while probes.changed().await.is_ok() {
            let (mut backoff, mut warned_of) = (Backoff::new(MIN_PROBE_PAUSE, MAX_PROBE_PAUSE), None);
            while is_needed() {
                let asking = Deadline::after(timeout).run_within(self.find_our_cluster(address, &mut warned_of));
                let added = match asking.await.unwrap_or_else(|elapsed| Err(elapsed.into())) {
                    Ok(()) if !is_needed() => break,
                    Ok(()) => self.add_addresses(std::slice::from_ref(address)),
                    Err(why) => Err(why),
                };
                match added {
                    Ok(()) => tracing::info!(
                        endpoint = %address, "all endpoints are down; this given address is used again"
                    ),
                    Err(why) => tracing::debug!(endpoint = %address, %why, "a given address is not used"),
                }
                backoff.pause().await;
            }
        }
    }

    /// Succeeds if our cluster answers at an address of the host. Warns of another cluster, unless its id is
    /// `warned_of`.
    async fn find_our_cluster(&self, address: &Address, warned_of: &mut Option<u64>) -> Result<(), BoxError> {
        let target = self.0.connection_settings.target(address)?;
        let connections = connections_to_host(address, &target).await?;
        let mut answers: FuturesUnordered<_> =
            connections.iter().map(|connection| cluster_id::fetch(connection, self.has_user())).collect();
        let mut why = BoxError::from("it names no cluster");
        while let Some(answer) = answers.next().await {
            match answer.map(|header| (header.cluster_id, self.0.router.shared.cluster.check(header.cluster_id))) {
                Ok((UNKNOWN_CLUSTER, _)) => {}
                Ok((_, Ok(()))) => return Ok(()),
                Ok((found, Err(wrong))) => {
                    if warned_of.replace(found) != Some(found) {
                        tracing::warn!(
                            endpoint = %address,
                            "all endpoints are down, and this given address is not used: {wrong}; if that cluster \
                             replaces ours, restart the program"
                        );
                    }
                    why = wrong.into();
                }
                Err(error) => why = error,
            }
        }
        Err(why)
    }
}
