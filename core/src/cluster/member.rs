//! What a cluster reports about its members.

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
    /// Why the member has not reported its status. If this is set, the following fields are zero or empty.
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
    /// The alarms that this member has raised: `NOSPACE`, `CORRUPT`. Each affects the whole cluster.
    pub alarms: Vec<String>,
}

impl Member {
    pub(super) fn new(member: PbMember) -> Self {
        let PbMember { id, name, peer_ur_ls, client_ur_ls, is_learner } = member;
        Self { id, name, client_urls: client_ur_ls, peer_urls: peer_ur_ls, is_learner }
    }
}

impl MemberStatus {
    pub(super) fn new(member: Member, response: Result<PbStatusResponse, String>) -> Self {
        match response {
            Err(error) => Self { member, error: Some(error), ..Self::default() },
            Ok(status) => Self {
                error: None,
                is_leader: status.leader == member.id,
                leader: status.leader,
                revision: status.header.map_or(0, |header| header.revision),
                db_size: status.db_size,
                db_size_in_use: status.db_size_in_use,
                alarms: status.errors.iter().filter_map(|error| alarm_of(member.id, error)).collect(),
                version: status.version,
                member,
            },
        }
    }
}

/// A status has the alarms of all members among its errors, as `memberID:7 alarm:NOSPACE`. An alarm without an id
/// counts for every member.
fn alarm_of(member: u64, error: &str) -> Option<String> {
    let field = |name| error.split_once(name).and_then(|(_, rest)| rest.split_whitespace().next());
    let alarm = field("alarm:")?;
    field("memberID:").is_none_or(|id| id.parse() == Ok(member)).then(|| alarm.to_owned())
}
