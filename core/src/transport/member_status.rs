//! Queries each member's status. Other requests go to any member, so these queries have connections of their own.

use std::collections::HashMap;
use std::net::SocketAddr;

use etcd_client::proto::PbStatusResponse;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use prost::Message;

use super::cluster_members::call_host;
use super::error_class::root_message;
use super::handle::Transport;
use super::http2::connection::Connection;
use crate::client_config::Address;
use crate::time::Deadline;
use crate::wire::{Request, StatusRequest};

/// The most addresses that are queried, so that a faulty member list cannot cause an unbounded number of connections.
const MAX_ADDRESSES: usize = 64;

impl Transport {
    /// The status of each of these members, given by id and advertised URLs, or why there is none at the deadline.
    ///
    /// The endpoints are queried too, because a member may advertise an address that cannot be reached from here. The
    /// id in a response decides whose status it is.
    pub(crate) async fn member_status(
        &self,
        members: &[(u64, &[String])],
        deadline: Deadline,
    ) -> Vec<Result<PbStatusResponse, String>> {
        let endpoints = self.endpoints();
        let advertised: Vec<Vec<_>> = members.iter().map(|(_, urls)| self.usable_addresses(*urls)).collect();
        let others = advertised.iter().flatten().filter(|address| endpoints.iter().all(|it| it.address() != *address));
        let configured = endpoints.iter().map(|endpoint| (endpoint.address(), endpoint.target().socket_addr()));
        let mut queries = FuturesUnordered::new();
        for (address, socket) in configured.chain(others.map(|address| (address, None))).take(MAX_ADDRESSES) {
            queries.push(async move { (address, self.status_at(address, socket).await) });
        }
        let (mut responses, mut failures) = (HashMap::new(), HashMap::new());
        while members.iter().any(|(id, _)| !responses.contains_key(id)) {
            let Ok(Some((address, response))) = deadline.run_within(queries.next()).await else { break };
            let why = match response {
                Ok(status) => {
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
            |(id, addresses): (u64, &Vec<Address>)| responses.remove(&id).ok_or_else(|| failure_of(addresses));
        members.iter().map(|(id, _)| *id).zip(&advertised).map(response).collect()
    }

    /// Queries the status at `socket`, the resolved address of an endpoint. Without it, tries all addresses of the
    /// host.
    async fn status_at(&self, address: &Address, socket: Option<SocketAddr>) -> Result<PbStatusResponse, String> {
        let target = self.0.connection_settings.target(address).map_err(|error| error.to_string())?;
        let (token, request) = (self.0.router.shared.tokens.current().header.clone(), &StatusRequest {});
        let response = match socket.map(|socket| Connection::new(&target.with_socket_addr(socket))) {
            Some(connection) => connection.call(token.as_ref(), request, StatusRequest::METHOD.max_response).await,
            None => call_host(address, &target, token.as_ref(), request).await,
        };
        PbStatusResponse::decode(response.map_err(|status| root_message(&status))?).map_err(|error| error.to_string())
    }
}
