//! Reads the current leader. Any client can do this.

use crate::base::error::{Error, ErrorKind, Result};
use crate::client::Client;
use crate::protocol::kv_client::KeyValue;

/// The current leader of an election, as every client sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Leader {
    /// What the leader proclaimed last; before that, the identity it campaigned with.
    pub identity: String,
    /// The leader's [fencing token](crate::Leadership::token), which is the create revision of its key.
    pub token: i64,
    /// The revision at which `identity` was written.
    pub revision: i64,
}

impl Leader {
    /// Reads the key of a candidate, which any program may have written.
    ///
    /// # Errors
    /// Malformed, naming the key, when the value is not UTF-8.
    pub(super) fn read(op: &'static str, kv: KeyValue) -> Result<Self> {
        let KeyValue { key, value, create_revision: token, mod_revision: revision, .. } = kv;
        let malformed = |error: std::string::FromUtf8Error| {
            let error = Error::new(ErrorKind::Malformed, op).with_key(key).with_source(error.utf8_error());
            error.with_detail(format!("the identity of the leader with token {token} is not UTF-8"))
        };
        let identity = String::from_utf8(value).map_err(malformed)?;
        Ok(Self { identity, token, revision })
    }
}

impl Client {
    /// Returns the current leader of `key`, or None if there is none. The caller need not be a candidate.
    ///
    /// 1 request, 0 proposals; one or two requests more when the oldest key below the election's key belongs to a
    /// nested name (`jobs/1` below `jobs`).
    ///
    /// # Errors
    /// [Those of any request](crate#errors), and Malformed, with the key, if the leader's identity is not UTF-8. Other
    /// programs may write any bytes.
    ///
    /// # Cancel safety
    /// Safe.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(client: gocore_etcd_core::Client) -> gocore_etcd_core::Result<()> {
    /// match client.leader("scheduler").await? {
    ///     Some(leader) => println!("{} leads with token {}", leader.identity, leader.token),
    ///     None => println!("nobody leads"),
    /// }
    /// # Ok(())
    /// # }
    /// ```
    pub async fn leader(&self, key: &str) -> Result<Option<Leader>> {
        self.prepare_leader(key)?.await
    }

    /// [`Client::leader`] in two steps: the key is checked before it returns, and the future sends the requests.
    #[doc(hidden)]
    pub fn prepare_leader(
        &self,
        key: &str,
    ) -> Result<impl Future<Output = Result<Option<Leader>>> + Send + 'static + use<>> {
        let op = "election.leader";
        let election = self.checked_election_key(op, key)?;
        let client = self.clone();
        // Boxed because the future is large, and callers move it.
        Ok(Box::pin(async move { client.leader_of(op, &election).await }))
    }

    /// [`Client::leader`] for the full key of an election.
    pub(crate) async fn leader_of(&self, op: &'static str, election: &str) -> Result<Option<Leader>> {
        let owner = self.contender_queue().owner(op, election, self.kv_client().deadline()).await?;
        owner.map(|owner| Leader::read(op, owner)).transpose()
    }
}
