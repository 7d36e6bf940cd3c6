//! Members that clients must not use: a learner, which refuses most requests, and one that has left for its own
//! cluster.

use std::sync::Arc;

use etcd_client::MemberAddOptions;

use super::{Membership, Ports, START_TIMEOUT, Server};
use crate::eventually;

impl Server {
    /// Adds a learner to the cluster of this server. Returns when it answers clients.
    ///
    /// # Panics
    /// If it cannot be added, or does not start.
    pub async fn add_learner(&self) -> Server {
        let (ports, client) = (Ports::reserve(), self.client().await);
        let peer_address = ports.peer.address();
        // etcd refuses new members until the present ones have been connected for 5 s.
        let add = async || {
            let learner = Some(MemberAddOptions::new().with_is_learner());
            client.cluster_client().member_add([format!("http://{peer_address}")], learner).await.ok()
        };
        eventually(START_TIMEOUT, "the learner is added", add).await;
        let initial_cluster = format!("{},learner=http://{peer_address}", self.membership.initial_cluster);
        let membership = Membership {
            name: "learner".into(),
            initial_cluster,
            peer_address,
            client_address: ports.client.address(),
        };
        let options = self.options.clone().flag("--initial-cluster-state=existing");
        let mut learner = Server::new(options, membership, ports, Arc::default());
        learner.launch();
        learner.until_healthy().await;
        learner
    }

    /// Kills this member and deletes its data. Starts it again at the same address, as a cluster of its own.
    ///
    /// # Panics
    /// If it does not become healthy.
    pub async fn restart_as_own_cluster(&mut self) {
        self.reset_as_new_cluster();
        self.membership.initial_cluster = format!("{}=http://{}", self.membership.name, self.membership.peer_address);
        self.restart().await;
    }
}
