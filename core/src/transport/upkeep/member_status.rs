//! Queries each member's status. Other requests go to any member, so these queries have connections of their own.

use std::collections::HashMap;
use std::net::SocketAddr;

use etcd_client::proto::PbStatusResponse;
use futures_util::StreamExt;
use futures_util::future::select_ok;
use futures_util::stream::FuturesUnordered;
use prost::Message;

use super::cluster_members::connections_to_host;
use crate::base::client_config::Address;
use crate::base::time::Deadline;
use crate::transport::error_class::{is_stale_token, root_message};
use crate::transport::handle::Transport;
use crate::transport::http2::connection::Connection;
use crate::transport::unary::retry::Call;
use crate::transport::unary::retry_policy::CallKind;
use crate::transport::wire::{Request, StatusRequest};

/// The most addresses that are queried, so that a faulty member list cannot cause an unbounded number of connections.
const MAX_ADDRESSES: usize = 64;

/// The id with which etcd's gRPC proxy lists itself as a member.
const GRPC_PROXY: u64 = 0;

impl Transport {
    /// The status of each of these members, given by id and advertised URLs, or why there is none at the deadline.
    ///
    /// The endpoints are queried too, because a member may advertise an address that cannot be reached from here. The
    /// id in a response decides whose status it is. etcd's gRPC proxy lists itself with the id 0, and gets the status
    /// that it passes on at an endpoint.
    pub(crate) async fn member_status(
        &self,
        members: &[(u64, &[String])],
        deadline: Deadline,
    ) -> Vec<Result<PbStatusResponse, String>> {
        let endpoints = self.endpoints();
        let addresses_of = |(id, urls): &(u64, &[String])| match *id {
            GRPC_PROXY => endpoints.iter().map(|endpoint| endpoint.address().clone()).collect(),
            _ => self.usable_addresses(*urls),
        };
        let advertised: Vec<Vec<_>> = members.iter().map(addresses_of).collect();
        let others = advertised.iter().flatten().filter(|address| endpoints.iter().all(|it| it.address() != *address));
        let configured = endpoints.iter().map(|endpoint| (endpoint.address(), endpoint.target().socket_addr()));
        let mut queries = FuturesUnordered::new();
        for (address, socket) in configured.chain(others.map(|address| (address, None))).take(MAX_ADDRESSES) {
            queries.push(async move { (address, self.status_at(address, socket, deadline).await) });
        }
        let (mut responses, mut failures) = (HashMap::new(), HashMap::new());
        while members.iter().any(|(id, _)| !responses.contains_key(id)) {
            let Ok(Some((address, response))) = deadline.run_within(queries.next()).await else { break };
            let why = match response {
                Ok(status) => {
                    responses.entry(GRPC_PROXY).or_insert_with(|| status.clone());
                    responses.insert(status.header.as_ref().map_or(0, |header| header.member_id), status);
                    "another member answers there".to_owned()
                }
                Err(why) => why,
            };
            failures.insert(address, why);
        }
        let failure_of = |addresses: &[Address]| {
            let why = |address| format!("{address}: {}", failures.get(address).map_or("no answer", String::as_str));
            let causes: Vec<_> = addresses.iter().map(why).collect();
            if causes.is_empty() {
                "it advertises no URL that this client can use".to_owned()
            } else {
                causes.join("; ")
            }
        };
        let response =
            |(id, addresses): (u64, &Vec<Address>)| responses.get(&id).cloned().ok_or_else(|| failure_of(addresses));
        members.iter().map(|(id, _)| *id).zip(&advertised).map(response).collect()
    }

    /// Queries the status at `socket`, the resolved address of an endpoint. Without it, tries all addresses of the
    /// host. A member that has restarted or joined since the login does not know the token, so that may be renewed.
    async fn status_at(
        &self,
        address: &Address,
        socket: Option<SocketAddr>,
        deadline: Deadline,
    ) -> Result<PbStatusResponse, String> {
        let target = self.0.connection_settings.target(address).map_err(|error| error.to_string())?;
        let connections = match socket {
            Some(socket) => vec![Connection::new(&target.with_socket_addr(socket))],
            None => connections_to_host(address, &target).await.map_err(|error| error.to_string())?,
        };
        let call = Call { op: "cluster.status", key: &[], deadline, kind: CallKind::Read, sent: None };
        let mut refusals = 0;
        loop {
            let token = self.0.router.shared.tokens.current_owned();
            let max_len = StatusRequest::METHOD.max_response;
            let asked = connections.iter().map(|it| Box::pin(it.call(token.header(), &StatusRequest {}, max_len)));
            let refusal = match select_ok(asked).await {
                Ok((response, _)) => return PbStatusResponse::decode(response).map_err(|error| error.to_string()),
                Err(status) if is_stale_token(status.message()) => status,
                Err(status) => return Err(root_message(&status)),
            };
            let recovered = self.recover_from_refusal(&call, token.version, &refusal, refusals).await;
            recovered.map_err(|error| error.to_string())?;
            refusals += 1;
        }
    }
}
