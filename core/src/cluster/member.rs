//! What a cluster reports about its members.

use std::collections::BTreeSet;

use etcd_client::proto::{PbMember, PbStatusResponse};

/// A member of the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Member {
    /// The id. etcdctl shows it in hexadecimal digits.
    pub id: u64,
    /// The name. Empty if the member was added and has not started yet.
    pub name: String,
    /// The URLs that it advertises to clients.
    pub client_urls: Vec<String>,
    /// The URLs at which the other members reach it.
    pub peer_urls: Vec<String>,
    /// Whether it is a learner, which does not vote.
    pub is_learner: bool,
}

/// The status of a member, as the member itself reports it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct MemberStatus {
    /// The member.
    pub member: Member,
    /// Why the member has not reported its status. If this is set, the following fields but `alarms` are zero or
    /// empty.
    pub error: Option<String>,
    /// The version of etcd, such as `3.6.5`.
    pub version: String,
    /// Whether this member is the leader.
    pub is_leader: bool,
    /// The id of the leader that this member knows. 0 if it knows none.
    pub leader: u64,
    /// The revision that this member has applied.
    pub revision: i64,
    /// The size of the database file in bytes. The quota applies to it.
    pub db_size: i64,
    /// The bytes of the file that are in use. Defragmenting frees the rest.
    pub db_size_in_use: i64,
    /// The alarms that this member has raised: `NOSPACE`, `CORRUPT`. Each affects the whole cluster. An alarm of a
    /// member that was removed is shown for all members.
    pub alarms: Vec<String>,
    /// The index of the last raft entry that this member knows to be committed.
    pub raft_index: u64,
    /// The raft term of this member. It grows with each election of a leader.
    pub raft_term: u64,
}

impl Member {
    pub(super) fn new(member: PbMember) -> Self {
        let PbMember { id, name, peer_ur_ls, client_ur_ls, is_learner } = member;
        Self { id, name, client_urls: client_ur_ls, peer_urls: peer_ur_ls, is_learner }
    }
}

impl MemberStatus {
    /// The status of each member, from its response. Every response names the alarms of all members.
    pub(super) fn of_all(members: Vec<Member>, responses: Vec<Result<PbStatusResponse, String>>) -> Vec<Self> {
        let errors = responses.iter().flatten().flat_map(|status| &status.errors);
        let alarms: BTreeSet<_> = errors.filter_map(|error| parse_alarm(error)).collect();
        let ids: BTreeSet<_> = members.iter().map(|member| member.id).collect();
        let status_of = |(member, response): (Member, _)| {
            let shown = alarms.iter().filter(|(_, id)| *id == member.id || !ids.contains(id));
            let mut alarms: Vec<_> = shown.map(|(alarm, _)| alarm.clone()).collect();
            alarms.dedup();
            Self { alarms, ..Self::new(member, response) }
        };
        members.into_iter().zip(responses).map(status_of).collect()
    }

    fn new(member: Member, response: Result<PbStatusResponse, String>) -> Self {
        match response {
            Err(error) => Self { member, error: Some(error), ..Self::default() },
            Ok(status) => Self {
                is_leader: status.header.as_ref().is_some_and(|header| header.member_id == status.leader),
                leader: status.leader,
                revision: status.header.map_or(0, |header| header.revision),
                db_size: status.db_size,
                db_size_in_use: status.db_size_in_use,
                raft_index: status.raft_index,
                raft_term: status.raft_term,
                version: status.version,
                member,
                ..Self::default()
            },
        }
    }
}

/// Reads `memberID:7 alarm:NOSPACE`: the alarm, and the id of the member that has raised it, or 0.
fn parse_alarm(error: &str) -> Option<(String, u64)> {
    let field = |name| error.split_once(name).and_then(|(_, rest)| rest.split_whitespace().next());
    Some((field("alarm:")?.to_owned(), field("memberID:").and_then(|id| id.parse().ok()).unwrap_or(0)))
}
