//! A load balancer for TCP without health checks: one address whose connections reach different members.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};

use tokio::io::{DuplexStream, copy, copy_bidirectional, duplex, sink};

use crate::cluster::Cluster;
use crate::network::locked;
use crate::{random, server, trace};

/// How many bytes the balancer holds in each direction.
const BUFFER: usize = 64 << 10;

/// A cluster and the index of one of its members.
pub(crate) type Backend = (Cluster, usize);

/// What a balancer does with a new connection.
#[derive(Clone)]
pub(crate) enum Listener {
    /// It passes it to one of these, chosen at random.
    Backends(Vec<Backend>),
    /// It leaves it in the backlog, as HAProxy does at `maxconn`. The connection looks open, and is never served.
    Full,
    /// It refuses it.
    Closed,
}

/// The listener of each host that has a balancer. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct Balancers(Arc<Mutex<BTreeMap<String, Listener>>>);

impl Balancers {
    /// From now on, each new connection to `host` reaches one of `backends`, chosen at random.
    pub(crate) fn set(&self, host: &str, backends: Vec<Backend>) {
        self.set_listener(host, Listener::Backends(backends));
    }

    /// Open connections are still served.
    pub(crate) fn set_listener(&self, host: &str, listener: Listener) {
        locked(&self.0).insert(host.to_owned(), listener);
    }

    /// None if `host` has no balancer.
    pub(crate) fn connect(&self, host: &str, client: &str) -> Option<io::Result<DuplexStream>> {
        let listener = locked(&self.0).get(host).cloned()?;
        let (client_end, mut frontend) = duplex(BUFFER);
        let (cluster, member) = match listener {
            Listener::Backends(all) => all[random::number(0..all.len())].clone(),
            Listener::Full => {
                trace!("{host} leaves a connection of {client} in its backlog");
                tokio::spawn(async move { copy(&mut frontend, &mut sink()).await });
                return Some(Ok(client_end));
            }
            Listener::Closed => return Some(Err(io::ErrorKind::ConnectionRefused.into())),
        };
        trace!("{host} passes a connection of {client} to {}", cluster.describe(member));
        let client = client.to_owned();
        // The balancer closes the connection if its backend refuses.
        tokio::spawn(async move {
            let (mut backend_stream, member_end) = cluster.connect(&client, member).await?;
            tokio::spawn(server::serve(cluster, member, member_end));
            copy_bidirectional(&mut frontend, &mut backend_stream).await
        });
        Some(Ok(client_end))
    }
}
