//! Lists the holders and waiters of locks and elections. Any client can do this.

use crate::base::error::{ErrorKind, Result};
use crate::base::keyspace;
use crate::client::Client;
use crate::coordination::lock_queue::{Contender, ContenderKind, listing};

const OP: &str = "contenders.list";

impl Client {
    /// Lists who holds the lock `name` or leads the election `name`, and who waits, in order of arrival. If both exist,
    /// the contenders of the lock come first. If the user may read only locks or only elections, those are listed.
    ///
    /// Costs 2 requests and no Raft proposal, and 1 request for each 100 leases of the contenders.
    ///
    /// # Errors
    /// [Those of any request](crate#errors).
    ///
    /// # Cancel safety
    /// Safe.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(client: gocore_etcd_core::Client) -> gocore_etcd_core::Result<()> {
    /// for holder in client.contenders("exports").await?.iter().filter(|contender| contender.holds) {
    ///     println!("process {} on {}", holder.pid, holder.host);
    /// }
    /// # Ok(())
    /// # }
    /// ```
    pub async fn contenders(&self, name: &str) -> Result<Vec<Contender>> {
        self.prepare_contenders(name)?.await
    }

    /// [`Client::contenders`] in two steps: the name is checked before it returns, and the future sends the requests.
    #[doc(hidden)]
    pub fn prepare_contenders(
        &self,
        name: &str,
    ) -> Result<impl Future<Output = Result<Vec<Contender>>> + Send + 'static + use<>> {
        let name = keyspace::check_name(OP, "name", name)?.to_owned();
        self.check_open(OP)?;
        let client = self.clone();
        Ok(async move { client.contenders_of_both_kinds(&name).await })
    }

    async fn contenders_of_both_kinds(&self, name: &str) -> Result<Vec<Contender>> {
        let list_kind = |kind| Box::pin(self.contenders_of(kind, Some(name)));
        match tokio::join!(list_kind(ContenderKind::Lock), list_kind(ContenderKind::Election)) {
            (Ok(locks), Ok(elections)) => Ok([locks, elections].concat()),
            (Ok(permitted), Err(error)) | (Err(error), Ok(permitted))
                if error.kind() == ErrorKind::PermissionDenied =>
            {
                Ok(permitted)
            }
            (Err(error), _) | (_, Err(error)) => Err(error),
        }
    }

    /// As [`Client::contenders`], for either locks or elections. Without a name, it lists the contenders of all of
    /// them, sorted by name.
    ///
    /// # Errors
    /// Same as for [`Client::contenders`].
    ///
    /// # Cancel safety
    /// Safe.
    pub async fn contenders_of(&self, kind: ContenderKind, name: Option<&str>) -> Result<Vec<Contender>> {
        let name = name.map(|name| keyspace::check_name(OP, "name", name)).transpose()?;
        self.check_open(OP)?;
        listing::list(&self.kv_client().clone().with_op(OP), self.keyspace(), kind, name).await
    }
}
