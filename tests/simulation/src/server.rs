//! One member's API: accepts connections, and serves requests and streams from the cluster's store.

use bytes::Bytes;
use etcd_client::proto::{
    PbAuthenticateRequest, PbAuthenticateResponse, PbCompactionRequest, PbCompactionResponse, PbDeleteRequest,
    PbLeaseGrantRequest, PbLeaseKeepAliveRequest, PbLeaseKeepAliveResponse, PbLeaseLeasesRequest,
    PbLeaseLeasesResponse, PbLeaseRevokeRequest, PbLeaseRevokeResponse, PbLeaseStatus, PbLeaseTimeToLiveRequest,
    PbMember, PbMemberListRequest, PbMemberListResponse, PbPutRequest, PbRangeRequest, PbStatusRequest,
    PbStatusResponse, PbTxnRequest,
};
use h2::server::SendResponse;
use h2::{RecvStream, server};
use http::Request;

use crate::cluster::Cluster;
use crate::grpc::{Disconnected, Requests, Responses};
use crate::log;
use crate::network::ConnectionEnd;
use crate::rpc_error::{self, RpcError};
use crate::store::Store;
use crate::users::{Caller, HasKeyRanges, KeyRange};

mod grpc_proxy;
mod watch;

/// The flow-control window of Go's HTTP/2 server.
const WINDOW: u32 = 1 << 20;

/// Serves one connection to `member` until it ends.
pub(crate) async fn serve(cluster: Cluster, member: usize, connection: ConnectionEnd) {
    // The client may disappear at any time.
    let Ok(mut connection) = server::Builder::new()
        .initial_window_size(WINDOW)
        .initial_connection_window_size(WINDOW)
        .handshake(connection)
        .await
    else {
        return;
    };
    while let Some(Ok((request, sender))) = connection.accept().await {
        let member = Member { cluster: cluster.clone(), index: member, token: None };
        tokio::spawn(async move {
            tokio::select! {
                biased;
                () = member.cluster.store_replaced() => {}
                () = respond(member.clone(), request, sender) => {}
            }
        });
    }
}

async fn respond(member: Member, request: Request<RecvStream>, sender: SendResponse<Bytes>) {
    let (head, body) = request.into_parts();
    let method = head.uri.path().rsplit('/').next().unwrap_or_default();
    let token = head.headers.get("token").and_then(|token| token.to_str().ok());
    let member = Member { token: token.map(str::to_owned), ..member };
    let requests = Requests::new(member.index, method, body);
    let responses = Responses::new(member.index, method, sender);
    let is_proxy = member.cluster.settings().is_behind_grpc_proxy;
    // If the client has disconnected, there is no one to report an error to.
    let _: Result<(), Disconnected> = match method {
        _ if member.cluster.settings().is_learner && !matches!(method, "Status" | "Range") => {
            responses.finish(Err(rpc_error::LEARNER))
        }
        "Watch" => watch::serve(member, requests, responses).await,
        "LeaseKeepAlive" if is_proxy => grpc_proxy::keep_alive(member, requests, responses).await,
        "MemberList" if is_proxy => grpc_proxy::list_members(responses),
        "LeaseKeepAlive" => member.keep_alive(requests, responses).await,
        _ if head.headers.contains_key("hasleader") && member.cluster.has_lost_leader(member.index) => {
            responses.finish(Err(rpc_error::NO_LEADER))
        }
        method => {
            let _timer = log::RequestTimer::start();
            member.respond_unary(method, requests, responses).await
        }
    };
}

/// One member of the cluster.
#[derive(Clone)]
struct Member {
    cluster: Cluster,
    index: usize,
    /// The auth token of the request.
    token: Option<String>,
}

impl Member {
    async fn respond_unary(
        &self,
        method: &str,
        mut requests: Requests,
        mut responses: Responses,
    ) -> Result<(), Disconnected> {
        /// Decodes the request, responds with the value of the expression, and adds the header.
        macro_rules! respond {
            ($request:ident: $Request:ty => $handle:expr) => {{
                let Some(received) = requests.next::<$Request>().await else { return Ok(()) };
                let handling = async {
                    let $request = received?;
                    let (revision, mut response) = $handle?;
                    response.header = Some(self.cluster.header(self.index, revision));
                    Ok(response)
                };
                match handling.await {
                    Ok(response) => responses.send(&response).map(|()| Ok(())),
                    Err(rpc_error) => Ok(Err::<(), RpcError>(rpc_error)),
                }
            }};
        }
        let result = match method {
            "Range" => respond!(request: PbRangeRequest => self.range(&request).await),
            "Put" => respond!(request: PbPutRequest => {
                self.change_unless_full(request.ranges(), |store| store.put(&request)).await
            }),
            "DeleteRange" => respond!(request: PbDeleteRequest => {
                self.change(request.ranges(), |store| Ok(store.delete(&request))).await
            }),
            "Txn" => respond!(request: PbTxnRequest => self.txn(&request).await),
            "Compact" => respond!(request: PbCompactionRequest => {
                let compact = |store: &mut Store| store.compact(request.revision);
                self.change(Vec::new(), |store| compact(store).map(|()| PbCompactionResponse::default())).await
            }),
            "LeaseGrant" => respond!(request: PbLeaseGrantRequest => {
                let clock = self.cluster.clock();
                self.change_unless_full(Vec::new(), |store| store.grant(&request, clock)).await
            }),
            "LeaseRevoke" => respond!(request: PbLeaseRevokeRequest => {
                let revoke = |store: &mut Store| store.revoke(request.id);
                self.change(Vec::new(), |store| revoke(store).map(|()| PbLeaseRevokeResponse::default())).await
            }),
            "LeaseTimeToLive" => respond!(request: PbLeaseTimeToLiveRequest => {
                let clock = self.cluster.clock();
                self.cluster.pass_to_leader().await?;
                let revision = self.cluster.catch_up(self.index).await;
                revision.map(|at| {
                    (at, self.cluster.read_store(|store| store.time_to_live(request.id, request.keys, clock)))
                })
            }),
            "LeaseLeases" => respond!(_request: PbLeaseLeasesRequest => {
                let revision = self.cluster.catch_up(self.index).await;
                let ids: Vec<_> =
                    self.cluster.read_store(|store| store.lease_ids().map(|id| PbLeaseStatus { id }).collect());
                revision.map(|revision| (revision, PbLeaseLeasesResponse { header: None, leases: ids }))
            }),
            "Authenticate" => respond!(request: PbAuthenticateRequest => {
                let issued = self.cluster.authenticate(self.index, &request).await;
                issued.map(|(revision, token)| (revision, PbAuthenticateResponse { header: None, token }))
            }),
            "MemberList" => respond!(_request: PbMemberListRequest => {
                let members = (0..self.cluster.member_count()).map(|member| PbMember {
                    id: member as u64 + 1,
                    name: format!("m{member}"),
                    ..Default::default()
                });
                let members = members.collect();
                Ok::<_, RpcError>((0, PbMemberListResponse { header: None, members }))
            }),
            "Status" => respond!(_request: PbStatusRequest => {
                let version = self.cluster.settings().version.to_owned();
                Ok::<_, RpcError>((0, PbStatusResponse { version, ..Default::default() }))
            }),
            _ => Ok(Err(rpc_error::UNKNOWN_METHOD)),
        };
        responses.finish(result?)
    }

    /// Applies a change that needs permission for `keys`. The auth token is checked when the request arrives, and the
    /// permissions when the change is committed.
    async fn change<T>(
        &self,
        keys: Vec<KeyRange>,
        change: impl FnOnce(&mut Store) -> Result<T, RpcError>,
    ) -> Result<(i64, T), RpcError> {
        if self.cluster.refuses_writes(self.index) {
            return Err(rpc_error::TOO_MANY_REQUESTS);
        }
        let caller = self.caller().await?;
        let permitted =
            |store: &mut Store, _| self.cluster.check_permission(caller, &keys).and_then(|()| change(store));
        let (revision, result) = self.cluster.propose(self.index, permitted).await?;
        Ok((revision, result?))
    }

    /// Like `change`, but fails if the store is full.
    async fn change_unless_full<T>(
        &self,
        keys: Vec<KeyRange>,
        change: impl FnOnce(&mut Store) -> Result<T, RpcError>,
    ) -> Result<(i64, T), RpcError> {
        if self.cluster.is_full() {
            return Err(rpc_error::NO_SPACE);
        }
        self.change(keys, change).await
    }

    async fn caller(&self) -> Result<Caller, RpcError> {
        self.cluster.identify(self.index, self.token.as_deref()).await.inspect_err(|_| log::count_failure())
    }

    /// The revision to read at: a serializable read takes what this member has applied.
    async fn read_revision(&self, serializable: bool) -> Result<i64, RpcError> {
        if serializable {
            Ok(*self.cluster.subscribe_applied_revision(self.index).borrow())
        } else {
            self.cluster.catch_up(self.index).await
        }
    }

    async fn range(&self, request: &PbRangeRequest) -> Result<(i64, etcd_client::proto::PbRangeResponse), RpcError> {
        if self.cluster.settings().is_learner && !request.serializable {
            return Err(rpc_error::LEARNER);
        }
        if request.key.is_empty() {
            return Err(rpc_error::EMPTY_KEY);
        }
        if request.key.ends_with(b"/.gocore/probe") {
            log::count_probe();
        }
        let revision = self.read_revision(request.serializable).await?;
        self.cluster.check_permission(self.caller().await?, &request.ranges())?;
        Ok((revision, self.cluster.read_store(|store| store.range(request, revision))?))
    }

    async fn txn(&self, request: &PbTxnRequest) -> Result<(i64, etcd_client::proto::PbTxnResponse), RpcError> {
        if Store::may_write(request) {
            let unused_read_revision = 0;
            return self.change_unless_full(request.ranges(), |store| store.txn(request, unused_read_revision)).await;
        }
        let revision = self.read_revision(Store::is_serializable(request)).await?;
        self.cluster.check_permission(self.caller().await?, &request.ranges())?;
        // This transaction only reads, so it needs no proposal.
        Ok((revision, self.cluster.read_txn(request, revision)?))
    }

    async fn keep_alive(&self, mut requests: Requests, mut responses: Responses) -> Result<(), Disconnected> {
        let ended = loop {
            let request = tokio::select! {
                biased;
                () = self.cluster.wait_until_leaderless_timeout(self.index) => break Err(rpc_error::NO_LEADER),
                request = requests.next::<PbLeaseKeepAliveRequest>() => request,
            };
            let id = match request {
                None => break Ok(()),
                Some(Err(rpc_error)) => break Err(rpc_error),
                Some(Ok(request)) => request.id,
            };
            if self.cluster.settings().renewals_need_token
                && let Err(rpc_error) = self.caller().await
            {
                break Err(rpc_error);
            }
            // Renewals need the leader, but no proposal.
            match self.cluster.renew(self.index, id).await {
                Ok((revision, ttl)) => {
                    let header = Some(self.cluster.header(self.index, revision));
                    responses.send(&PbLeaseKeepAliveResponse { header, id, ttl })?;
                }
                Err(rpc_error) => break Err(rpc_error),
            }
        };
        responses.finish(ended)
    }
}
