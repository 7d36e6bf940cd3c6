//! Follows the cluster's membership: adds the endpoints of new members and removes those of former members.

use std::collections::HashSet;
use std::io;
use std::time::Duration;

use etcd_client::proto::PbMemberListResponse;
use futures_util::future::select_ok;
use tokio::task::JoinSet;

use super::cluster_id;
use super::handle::Transport;
use super::health::HealthState;
use super::http2::connection::Connection;
use super::http2::target::{Target, look_up};
use super::retry::Call;
use super::retry_policy::CallKind;
use crate::client_config::Address;
use crate::error::Result;
use crate::time::{Deadline, jittered};
use crate::wire::MemberListRequest;

/// The addresses of a cluster's members.
struct AdvertisedAddresses {
    cluster_id: u64,
    addresses: HashSet<Address>,
}

impl Transport {
    /// Lists the members every `interval`, until the task is dropped.
    pub(super) async fn sync_endpoints_with_members(self, interval: Duration, timeout: Duration) {
        let mut other_clusters = HashSet::new();
        let mut has_warned = false;
        loop {
            tokio::time::sleep(jittered(interval)).await;
            match self.list_advertised(Deadline::after(timeout)).await {
                Ok(advertised) => {
                    has_warned = false;
                    let addresses =
                        self.addresses_in_this_cluster(advertised, Deadline::after(timeout), &mut other_clusters).await;
                    self.update_endpoints(addresses);
                }
                Err(error) if error.is_retryable() => tracing::debug!(%error, "the members could not be listed"),
                Err(error) => {
                    if !std::mem::replace(&mut has_warned, true) {
                        tracing::warn!(
                            %error,
                            "auto_sync_interval has no effect: etcd does not let this user list its members; 3.4.42, \
                             3.5.28 and 3.6.9 let only root, later versions every user"
                        );
                    }
                }
            }
        }
    }

    /// Lists the members, and from then on uses them besides the current endpoints, which stay whatever the cluster
    /// advertises. Adds none if etcd does not let the user list them.
    ///
    /// # Errors
    /// If etcd is unavailable. Nothing is started then.
    ///
    /// # Cancel safety
    /// Safe.
    #[cfg(feature = "bridge")]
    pub(crate) async fn add_members(&self, timeout: Duration) -> Result<()> {
        const INTERVAL: Duration = Duration::from_secs(30);
        let mut listed = match self.list_advertised(Deadline::after(timeout)).await {
            Err(error) if error.is_retryable() => return Err(error),
            listed => listed,
        };
        let given: Vec<_> = self.endpoints().iter().map(|endpoint| endpoint.address().clone()).collect();
        let (transport, mut other_clusters) = (self.clone(), HashSet::new());
        self.0.tasks.spawn(async move {
            loop {
                match listed {
                    Ok(advertised) => {
                        let deadline = Deadline::after(timeout);
                        let found = transport.addresses_in_this_cluster(advertised, deadline, &mut other_clusters);
                        transport.update_endpoints(found.await.into_iter().chain(given.clone()).collect());
                    }
                    Err(error) => tracing::debug!(%error, "the members could not be listed"),
                }
                tokio::time::sleep(jittered(INTERVAL)).await;
                listed = transport.list_advertised(Deadline::after(timeout)).await;
            }
        });
        Ok(())
    }

    /// The advertised addresses that this client can use.
    async fn list_advertised(&self, deadline: Deadline) -> Result<AdvertisedAddresses> {
        let call = Call { op: "client.sync", key: &[], deadline, kind: CallKind::Read, sent: None };
        let list = self.call(call, &MemberListRequest { linearizable: true }).await?;
        let urls = list.members.iter().filter(|member| !member.is_learner).flat_map(|member| &member.client_ur_ls);
        let addresses = self.usable_addresses(urls);
        Ok(AdvertisedAddresses { cluster_id: cluster_id(&list), addresses })
    }

    /// Parses the URLs and keeps those with the scheme (http or https) that the user configured: a member that
    /// advertises an http:// address must never cause credentials to be sent without TLS.
    pub(super) fn usable_addresses<'a, C: FromIterator<Address>>(
        &self,
        urls: impl IntoIterator<Item = &'a String>,
    ) -> C {
        let tls = self.uses_tls();
        urls.into_iter()
            .filter_map(|url| Address::parse(url, tls).ok())
            .filter(|address| address.is_tls() == tls)
            .collect()
    }

    /// The advertised addresses at which members of this cluster respond. Those already in use are not queried. A
    /// member that advertises `localhost` leads clients on other machines to whatever etcd runs there. Logs one warning
    /// for each address of another cluster; `other_clusters` remembers these addresses.
    async fn addresses_in_this_cluster(
        &self,
        AdvertisedAddresses { cluster_id, mut addresses }: AdvertisedAddresses,
        deadline: Deadline,
        other_clusters: &mut HashSet<Address>,
    ) -> HashSet<Address> {
        let known = self.endpoints();
        let mut responses = JoinSet::new();
        for address in addresses.extract_if(|address| known.iter().all(|endpoint| endpoint.address() != address)) {
            if let Ok(target) = self.0.connection_settings.target(&address) {
                responses.spawn(async move {
                    let id = deadline.run_within(cluster_id_at(&address, &target)).await;
                    (address, id)
                });
            }
        }
        while let Some(response) = responses.join_next().await {
            // Without a response, the address is queried again at the next synchronization.
            let Ok((address, Ok(Some(its_id)))) = response else { continue };
            if its_id == cluster_id || its_id == 0 || cluster_id == 0 {
                addresses.insert(address);
            } else if other_clusters.insert(address.clone()) {
                tracing::warn!(endpoint = %address, "not used: another cluster answers at this advertised address");
            }
        }
        addresses
    }

    /// Adds new endpoints at once. Removes former ones only if one of the advertised endpoints is healthy. So neither
    /// an empty list nor addresses that are unreachable from here ever remove the endpoints that work.
    fn update_endpoints(&self, advertised: HashSet<Address>) {
        let known = self.endpoints();
        let is_new = |address: &&Address| known.iter().all(|endpoint| endpoint.address() != *address);
        let added: Vec<_> = advertised.iter().filter(is_new).cloned().collect();
        if let Err(error) = self.add_addresses(&added) {
            tracing::warn!(%error, "an advertised address cannot be used");
        }
        let (kept, former): (Vec<_>, Vec<_>) =
            known.iter().cloned().partition(|endpoint| advertised.contains(endpoint.address()));
        if kept.iter().any(|endpoint| endpoint.state() == HealthState::Healthy) {
            self.remove_endpoints(&former, "no longer a member of the cluster");
        }
    }
}

/// The id of the cluster whose member answers first at an address of the host; None without a response.
async fn cluster_id_at(address: &Address, target: &Target) -> Option<u64> {
    let ask = |connection| Box::pin(async move { cluster_id::fetch(&connection).await });
    Some(select_ok(connections_to_host(address, target).await.ok()?.into_iter().map(ask)).await.ok()?.0)
}

/// A new connection for each address of a host. There is at least one.
pub(super) async fn connections_to_host(address: &Address, target: &Target) -> io::Result<Vec<Connection>> {
    let sockets = look_up(address).await?;
    Ok(sockets.into_iter().map(|socket| Connection::new(&target.with_socket_addr(socket))).collect())
}

/// The cluster id in the response, or 0 if it has none, as in the responses of etcd's gRPC proxy.
fn cluster_id(list: &PbMemberListResponse) -> u64 {
    list.header.as_ref().map_or(0, |header| header.cluster_id)
}
