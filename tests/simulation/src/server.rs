//! One member's API: takes connections, and answers requests and streams from the cluster's store.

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
use crate::grpc::{Answers, Gone, Requests};
use crate::network::End;
use crate::refusal::{self, Refusal};
use crate::store::Store;
use crate::users::{Caller, KeyRange, Keys};

mod watch;

/// Serves one connection to `member` until it ends.
pub(crate) async fn serve(cluster: Cluster, member: usize, connection: End) {
    // The client may disappear at any time.
    let Ok(mut connection) = server::handshake(connection).await else { return };
    while let Some(Ok((request, head))) = connection.accept().await {
        tokio::spawn(answer(Member { cluster: cluster.clone(), member, token: None }, request, head));
    }
}

async fn answer(member: Member, request: Request<RecvStream>, head: SendResponse<Bytes>) {
    let (head_of_request, body) = request.into_parts();
    let method = head_of_request.uri.path().rsplit('/').next().unwrap_or_default();
    let token = head_of_request.headers.get("token").and_then(|token| token.to_str().ok());
    let member = Member { token: token.map(str::to_owned), ..member };
    let requests = Requests::new(member.member, method, body);
    let answers = Answers::new(member.member, method, head);
    // Nobody is there to hear that the client has gone.
    let _: Result<(), Gone> = match method {
        _ if member.cluster.settings().is_learner && !matches!(method, "Status" | "Range") => {
            answers.finish(Err(refusal::LEARNER))
        }
        "Watch" => watch::serve(member, requests, answers).await,
        "LeaseKeepAlive" => member.keep_alive(requests, answers).await,
        method => member.answer_one(method, requests, answers).await,
    };
}

/// One member of the cluster.
#[derive(Clone)]
struct Member {
    cluster: Cluster,
    member: usize,
    /// The token of the request.
    token: Option<String>,
}

impl Member {
    async fn answer_one(&self, method: &str, mut requests: Requests, mut answers: Answers) -> Result<(), Gone> {
        /// Takes the request, answers it with the expression, and adds the header.
        macro_rules! answer {
            ($request:ident: $Request:ty => $answer:expr) => {{
                let Some(received) = requests.next::<$Request>().await else { return Ok(()) };
                let answer = async {
                    let $request = received?;
                    let (revision, mut answer) = $answer?;
                    answer.header = Some(self.cluster.header(self.member, revision));
                    Ok(answer)
                };
                match answer.await {
                    Ok(answer) => answers.send(&answer).map(|()| Ok(())),
                    Err(refusal) => Ok(Err::<(), Refusal>(refusal)),
                }
            }};
        }
        let result = match method {
            "Range" => answer!(request: PbRangeRequest => self.range(&request).await),
            "Put" => answer!(request: PbPutRequest => self.write(request.ranges(), |store| store.put(&request)).await),
            "DeleteRange" => answer!(request: PbDeleteRequest => {
                self.change(request.ranges(), |store| Ok(store.delete(&request))).await
            }),
            "Txn" => answer!(request: PbTxnRequest => self.txn(&request).await),
            "Compact" => answer!(request: PbCompactionRequest => {
                let compact = |store: &mut Store| store.compact(request.revision);
                self.change(Vec::new(), |store| compact(store).map(|()| PbCompactionResponse::default())).await
            }),
            "LeaseGrant" => answer!(request: PbLeaseGrantRequest => {
                let tick = self.cluster.tick();
                self.write(Vec::new(), |store| store.grant(&request, tick)).await
            }),
            "LeaseRevoke" => answer!(request: PbLeaseRevokeRequest => {
                let revoke = |store: &mut Store| store.revoke(request.id);
                self.change(Vec::new(), |store| revoke(store).map(|()| PbLeaseRevokeResponse::default())).await
            }),
            "LeaseTimeToLive" => answer!(request: PbLeaseTimeToLiveRequest => {
                let tick = self.cluster.tick();
                let revision = self.cluster.catch_up(self.member).await;
                revision.map(|at| (at, self.cluster.store(|store| store.time_to_live(request.id, request.keys, tick))))
            }),
            "LeaseLeases" => answer!(_request: PbLeaseLeasesRequest => {
                let revision = self.cluster.catch_up(self.member).await;
                let ids: Vec<_> = self.cluster.store(|store| store.lease_ids().map(|id| PbLeaseStatus { id }).collect());
                revision.map(|revision| (revision, PbLeaseLeasesResponse { header: None, leases: ids }))
            }),
            "Authenticate" => answer!(request: PbAuthenticateRequest => {
                let issued = self.cluster.authenticate(self.member, &request).await;
                issued.map(|(revision, token)| (revision, PbAuthenticateResponse { header: None, token }))
            }),
            "MemberList" => answer!(_request: PbMemberListRequest => {
                let members = (0..self.cluster.members()).map(|member| PbMember {
                    id: member as u64 + 1,
                    name: format!("m{member}"),
                    ..Default::default()
                });
                let members = members.collect();
                Ok::<_, Refusal>((0, PbMemberListResponse { header: None, members }))
            }),
            "Status" => answer!(_request: PbStatusRequest => {
                Ok::<_, Refusal>((0, PbStatusResponse { version: "3.7.3".to_owned(), ..Default::default() }))
            }),
            _ => Ok(Err(refusal::UNKNOWN_METHOD)),
        };
        answers.finish(result?)
    }

    /// A change for which the caller needs rights to these keys. The token is checked when the request arrives, and the
    /// rights when the change is committed.
    async fn change<T>(
        &self,
        keys: Vec<KeyRange>,
        change: impl FnOnce(&mut Store) -> Result<T, Refusal>,
    ) -> Result<(i64, T), Refusal> {
        let caller = self.caller()?;
        let permitted = |store: &mut Store, _| self.cluster.permit(caller, &keys).and_then(|()| change(store));
        let (revision, result) = self.cluster.propose(self.member, permitted).await?;
        Ok((revision, result?))
    }

    /// A change that a full store refuses.
    async fn write<T>(
        &self,
        keys: Vec<KeyRange>,
        change: impl FnOnce(&mut Store) -> Result<T, Refusal>,
    ) -> Result<(i64, T), Refusal> {
        if self.cluster.is_full() {
            return Err(refusal::NO_SPACE);
        }
        self.change(keys, change).await
    }

    fn caller(&self) -> Result<Caller, Refusal> {
        self.cluster.identify(self.member, self.token.as_deref())
    }

    /// The revision to read at: a serializable read takes what this member has applied.
    async fn revision(&self, serializable: bool) -> Result<i64, Refusal> {
        if serializable {
            Ok(*self.cluster.applied(self.member).borrow())
        } else {
            self.cluster.catch_up(self.member).await
        }
    }

    async fn range(&self, request: &PbRangeRequest) -> Result<(i64, etcd_client::proto::PbRangeResponse), Refusal> {
        if self.cluster.settings().is_learner && !request.serializable {
            return Err(refusal::LEARNER);
        }
        if request.key.is_empty() {
            return Err(refusal::EMPTY_KEY);
        }
        let revision = self.revision(request.serializable).await?;
        self.cluster.permit(self.caller()?, &request.ranges())?;
        Ok((revision, self.cluster.store(|store| store.range(request, revision))?))
    }

    async fn txn(&self, request: &PbTxnRequest) -> Result<(i64, etcd_client::proto::PbTxnResponse), Refusal> {
        if Store::writes(request) {
            return self.write(request.ranges(), |store| store.txn(request, 0)).await;
        }
        let revision = self.revision(false).await?;
        self.cluster.permit(self.caller()?, &request.ranges())?;
        // It changes nothing, but the function is that of a transaction that writes.
        Ok((revision, self.cluster.read_txn(request, revision)?))
    }

    async fn keep_alive(&self, mut requests: Requests, mut answers: Answers) -> Result<(), Gone> {
        let ended = loop {
            let request = tokio::select! {
                biased;
                () = self.cluster.without_leader(self.member) => break Err(refusal::NO_LEADER),
                request = requests.next::<PbLeaseKeepAliveRequest>() => request,
            };
            let id = match request {
                None => break Ok(()),
                Some(Err(refusal)) => break Err(refusal),
                Some(Ok(request)) => request.id,
            };
            if let Err(refusal) = self.caller() {
                break Err(refusal);
            }
            // Renewals need the leader, but no proposal.
            match self.cluster.renew(self.member, id).await {
                Ok((revision, ttl)) => {
                    let header = Some(self.cluster.header(self.member, revision));
                    answers.send(&PbLeaseKeepAliveResponse { header, id, ttl })?;
                }
                Err(refusal) => break Err(refusal),
            }
        };
        answers.finish(ended)
    }
}
