//! A load balancer for TCP without health checks: one address whose connections reach different members.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use tokio::io::{DuplexStream, copy_bidirectional, duplex};

use crate::cluster::Cluster;
use crate::network::locked;
use crate::{random, server, trace};

/// How many bytes the balancer holds in each direction.
const BUFFER: usize = 64 << 10;

/// A cluster and the index of one of its members.
pub(crate) type Backend = (Cluster, usize);

/// The backends of each host that has a balancer. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct Balancers(Arc<Mutex<BTreeMap<String, Vec<Backend>>>>);

impl Balancers {
    /// From now on, each new connection to `host` reaches one of `backends`, chosen at random.
    pub(crate) fn set(&self, host: &str, backends: Vec<Backend>) {
        locked(&self.0).insert(host.to_owned(), backends);
    }

    /// Accepts a connection at once, and closes it if its backend refuses. None if `host` has no balancer.
    pub(crate) fn connect(&self, host: &str, client: &str) -> Option<DuplexStream> {
        let (cluster, member) = locked(&self.0).get(host).map(|all| all[random::number(0..all.len())].clone())?;
        trace!("{host} passes a connection of {client} to {}", cluster.describe(member));
        let ((client_end, mut frontend), client) = (duplex(BUFFER), client.to_owned());
        tokio::spawn(async move {
            let (mut backend_stream, member_end) = cluster.connect(&client, member).await?;
            tokio::spawn(server::serve(cluster, member, member_end));
            copy_bidirectional(&mut frontend, &mut backend_stream).await
        });
        Some(client_end)
    }
}
