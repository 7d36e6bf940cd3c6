//! Follows the cluster's membership: adds the endpoints of new members and removes those of former members.

use std::collections::{HashMap, HashSet};
use std::io;
use std::time::Duration;

use etcd_client::proto::PbResponseHeader;
use futures_util::future::select_ok;
use tokio::task::JoinSet;

use crate::base::client_config::Address;
use crate::base::error::Result;
use crate::base::time::{Deadline, jittered};
use crate::transport::endpoints::health::HealthState;
use crate::transport::handle::Transport;
use crate::transport::http2::connection::Connection;
use crate::transport::http2::target::{Target, look_up};
use crate::transport::identity::cluster_id;
use crate::transport::identity::cluster_vote::UNKNOWN_CLUSTER;
use crate::transport::unary::retry::Call;
use crate::transport::unary::retry_policy::CallKind;
use crate::transport::wire::MemberListRequest;

/// The addresses of a cluster's members.
struct AdvertisedAddresses {
    /// Who has sent the list. etcd's gRPC proxy sends no ids.
    sender: PbResponseHeader,
    /// Each address, with the ids of the members that advertise it.
    addresses: HashMap<Address, Vec<u64>>,
    has_several_members: bool,
}

impl AdvertisedAddresses {
    /// Whether the ids can show who answers at an address. etcd derives them from the peer URLs and the cluster's token,
    /// so all single servers with default settings have the same ones.
    fn can_be_verified(&self) -> bool {
        self.has_several_members && self.sender.cluster_id != UNKNOWN_CLUSTER
    }

    fn is_listed_at(&self, address: &Address, answering: &PbResponseHeader) -> bool {
        answering.cluster_id == self.sender.cluster_id
            && self.addresses.get(address).is_some_and(|members| members.contains(&answering.member_id))
    }
}

impl Transport {
    /// Lists the members every `interval`, until the task is dropped.
    pub(in crate::transport) async fn sync_endpoints_with_members(&self, interval: Duration, timeout: Duration) {
        let mut other_clusters = HashSet::new();
        let mut has_warned = false;
        loop {
            tokio::time::sleep(jittered(interval)).await;
            match self.list_advertised(Deadline::after(timeout)).await {
                Ok(advertised) if advertised.sender.cluster_id == UNKNOWN_CLUSTER => {
                    if !std::mem::replace(&mut has_warned, true) {
                        tracing::warn!("auto_sync_interval has no effect: etcd's gRPC proxy does not list the members");
                    }
                }
                Ok(advertised) => {
                    has_warned = false;
                    let addresses =
                        self.addresses_in_this_cluster(advertised, Deadline::after(timeout), &mut other_clusters).await;
                    self.update_endpoints(addresses);
                }
                Err(error) if error.is_retryable() => tracing::debug!(
                    %error, "the members could not be listed"
                ),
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

    /// Lists the members, and from then on uses the others besides the current endpoints, which stay whatever the cluster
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
            let mut given_member = None;
            loop {
                match listed {
                    Ok(mut advertised) => {
                        let given_member = *given_member.get_or_insert(advertised.sender.member_id);
                        advertised.addresses.retain(|_, members| members != &[given_member]);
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
        let mut addresses = HashMap::<_, Vec<_>>::new();
        for member in list.members.iter().filter(|member| !member.is_learner) {
            for address in self.usable_addresses::<Vec<_>>(&member.client_ur_ls) {
                addresses.entry(address).or_default().push(member.id);
            }
        }
        let has_several_members = list.members.len() > 1;
        Ok(AdvertisedAddresses { sender: list.header.unwrap_or_default(), addresses, has_several_members })
    }

    /// Parses the URLs and keeps those with the scheme (http or https) that the user configured: a member that
    /// advertises an http:// address must never cause credentials to be sent without TLS.
    pub(in crate::transport) fn usable_addresses<'a, C: FromIterator<Address>>(
        &self,
        urls: impl IntoIterator<Item = &'a String>,
    ) -> C {
        let tls = self.uses_tls();
        urls.into_iter()
            .filter_map(|url| Address::parse(url, tls).ok())
            .filter(|address| address.is_tls() == tls)
            .collect()
    }

    /// The advertised addresses at which the listed members respond. Those already in use are not queried. A
    /// member that advertises `localhost` leads clients on other machines to whatever etcd runs there. Logs one warning
    /// for each address of another server; `other_clusters` remembers these addresses.
    async fn addresses_in_this_cluster(
        &self,
        advertised: AdvertisedAddresses,
        deadline: Deadline,
        other_clusters: &mut HashSet<Address>,
    ) -> HashSet<Address> {
        let known = self.endpoints();
        let mut responses = JoinSet::new();
        let is_known = |address: &Address| known.iter().any(|endpoint| endpoint.address() == address);
        let (mut addresses, new): (HashSet<_>, _) = advertised.addresses.keys().cloned().partition(is_known);
        for address in new.into_iter().filter(|_| advertised.can_be_verified()) {
            if let Ok(target) = self.0.connection_settings.target(&address) {
                let has_password = self.has_user();
                responses.spawn(async move {
                    let ids = deadline.run_within(ids_at(&address, &target, has_password)).await;
                    (address, ids)
                });
            }
        }
        while let Some(response) = responses.join_next().await {
            // Without a response, the address is queried again at the next synchronization.
            let Ok((address, Ok(Some(ids)))) = response else { continue };
            if advertised.is_listed_at(&address, &ids) {
                addresses.insert(address);
            } else if other_clusters.insert(address.clone()) {
                tracing::warn!(
                    endpoint = %address,
                    "not used: another cluster or member answers at this advertised address"
                );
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

/// The ids of the member that answers first at an address of the host; None without a response.
async fn ids_at(address: &Address, target: &Target, has_password: bool) -> Option<PbResponseHeader> {
    let ask = |connection| Box::pin(async move { cluster_id::fetch(&connection, has_password).await });
    Some(select_ok(connections_to_host(address, target).await.ok()?.into_iter().map(ask)).await.ok()?.0)
}

/// A new connection for each address of a host. There is at least one.
pub(in crate::transport) async fn connections_to_host(
    address: &Address,
    target: &Target,
) -> io::Result<Vec<Connection>> {
    let sockets = look_up(address).await?;
    Ok(sockets.into_iter().map(|socket| Connection::new(&target.with_socket_addr(socket))).collect())
}

#[cfg(test)]
mod tests;
