//! Backups, and restores as `etcdutl snapshot restore` makes them. The cluster keeps its id.

use std::time::Duration;

use tokio::time::sleep;

use super::{Cluster, Term};
use crate::network::locked;
use crate::store::Store;
use crate::trace;

/// A copy of the store, with its leases.
pub(crate) struct Backup(Store);

impl Cluster {
    pub(crate) fn backup(&self) -> Backup {
        let store = self.read_store(Store::clone);
        trace!("a backup is taken at revision {}", store.revision());
        Backup(store)
    }

    /// Stops all members, and starts them after `outage` with the data of the backup. Unless `bump` is 0, the revision
    /// is raised by it and marked as compacted.
    pub(crate) fn restore_from(&self, Backup(backup): &Backup, bump: i64, outage: Duration) {
        self.restore(outage);
        let mut store = backup.clone();
        if bump > 0 {
            store.bump_revision(bump);
        }
        let revision = store.revision();
        trace!("the store is that of revision {}, and continues at {revision}", backup.revision());
        *locked(&self.0.store) = store;
        self.0.store_replaced.send_replace(());
        self.0.committed.send_replace(revision);
        for member in &self.0.members {
            member.applied.send_replace(revision);
        }
        self.0.term.send_replace(Term { number: 1, leader: None, is_stalled: false });
        let cluster = self.clone();
        tokio::spawn(async move {
            sleep(outage).await;
            // A new leader restarts the clocks of all leases.
            cluster.start_term(Some(0));
        });
    }

    /// Returns at the next [`Cluster::restore_from`], which no request outlasts.
    pub(crate) async fn store_replaced(&self) {
        self.0.store_replaced.subscribe().changed().await.expect("the cluster owns the sender");
    }
}
