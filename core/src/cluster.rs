//! The cluster itself: its members and their status, its revision, and compaction.

mod member;
mod raw_call;

use std::sync::atomic::AtomicBool;
use std::time::Duration;

pub use self::member::{Member, MemberStatus};
use crate::base::error::{Error, ErrorExt, ErrorKind, Result};
use crate::client::Client;
use crate::protocol::kv_client::{KvClient, Range};
use crate::transport::CallKind;
use crate::transport::wire::{CompactionRequest, MemberListRequest};

/// Reads the members of the cluster, their status and the current revision, and compacts the history. For the rest of
/// etcd's API, use [`Client::raw_call`].
///
/// A handle that is cheap to clone and keeps its client alive.
///
/// # Failure
/// Each call is retried until its deadline, which [`Cluster::with_timeout`] or the client's request timeout sets. With
/// authentication, some versions of etcd allow these calls only to root; other users get PermissionDenied.
///
/// # Examples
/// ```no_run
/// # async fn example(client: gocore_etcd_core::Client) -> gocore_etcd_core::Result<()> {
/// let cluster = client.cluster();
/// for status in cluster.status().await? {
///     println!("{}: {} bytes, alarms {:?}", status.member.name, status.db_size, status.alarms);
/// }
/// cluster.compact(cluster.revision().await?).await
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct Cluster {
    kv_client: KvClient,
    client: Client,
}

impl Client {
    /// Access to the members, the revision and compaction; see [`Cluster`].
    pub fn cluster(&self) -> Cluster {
        Cluster { kv_client: self.kv_client().clone(), client: self.clone() }
    }
}

impl Cluster {
    /// Sets the timeout of each call, instead of the client's request timeout.
    pub fn with_timeout(mut self, timeout: Duration) -> Self {
        self.kv_client = self.kv_client.with_request_timeout(Some(timeout));
        self
    }

    /// The members, sorted by name. Needs a quorum.
    ///
    /// 1 request, no proposal.
    ///
    /// # Errors
    /// [Those of any request](crate#errors).
    ///
    /// # Cancel safety
    /// Safe.
    pub async fn members(&self) -> Result<Vec<Member>> {
        members(&self.kv_client.clone().with_op("cluster.members"), true).await
    }

    /// The status of each member, sorted by name. Works without a quorum.
    ///
    /// The members are queried at the client's endpoints and at the URLs that they advertise, with the client's TLS
    /// settings and token. A member that does not answer has an [`error`](MemberStatus::error); the call waits for it
    /// until the timeout. etcd's gRPC proxy lists only itself, with the id 0 and the status of a member behind it.
    ///
    /// 1 request, and 1 on a new connection for each of these addresses. No proposal.
    ///
    /// A client with TLS never uses an `http://` URL.
    ///
    /// # Errors
    /// [Those of any request](crate#errors), but only if no member answers with the list of members.
    ///
    /// # Cancel safety
    /// Safe.
    pub async fn status(&self) -> Result<Vec<MemberStatus>> {
        let deadline = self.kv_client.deadline();
        let kv_client = self.kv_client.clone().with_op("cluster.status").with_deadline(deadline);
        let members = members(&kv_client, false).await?;
        let ids_and_urls: Vec<_> = members.iter().map(|member| (member.id, member.client_urls.as_slice())).collect();
        let query = async { Ok(Box::pin(kv_client.transport().member_status(&ids_and_urls, deadline)).await) };
        let (sent, is_write) = (AtomicBool::new(false), false);
        let responses = kv_client.unless_closing(&sent, is_write, query).await?;
        Ok(MemberStatus::of_all(members, responses))
    }

    /// The current revision of the store. It includes every write that was finished before.
    ///
    /// 1 request, no proposal.
    ///
    /// # Errors
    /// [Those of any request](crate#errors); PermissionDenied if the user may not read below the client's prefix.
    ///
    /// # Cancel safety
    /// Safe.
    pub async fn revision(&self) -> Result<i64> {
        let probe = Range::key(self.client.keyspace().probe_key()).count_only();
        Ok(self.kv_client.clone().with_op("cluster.revision").list(probe).await?.revision)
    }

    /// Removes the history before `revision`, for all keys of all users. The current values stay. No error if that
    /// history was removed already. etcd frees the space in the background.
    ///
    /// 1 request, 1 proposal.
    ///
    /// # Errors
    /// [Those of any request](crate#errors); InvalidArgument if `revision` is not above 0, or if the store has not
    /// reached it.
    ///
    /// # Cancel safety
    /// The history may be removed or not.
    pub async fn compact(&self, revision: i64) -> Result<()> {
        const OP: &str = "cluster.compact";
        if revision <= 0 {
            return Err(Error::invalid(OP, "revision", "must be above 0"));
        }
        let kv_client = self.kv_client.clone().with_op(OP);
        match kv_client.call(&CompactionRequest { revision, physical: false }, &[], CallKind::Repeatable).await {
            Err(error) if error.kind() != ErrorKind::Compacted => Err(error),
            _ => Ok(()),
        }
    }
}

async fn members(kv_client: &KvClient, linearizable: bool) -> Result<Vec<Member>> {
    let list = kv_client.call(&MemberListRequest { linearizable }, &[], CallKind::Read).await?;
    let mut members: Vec<_> = list.members.into_iter().map(Member::new).collect();
    members.sort_by(|a, b| (&a.name, a.id).cmp(&(&b.name, b.id)));
    Ok(members)
}
