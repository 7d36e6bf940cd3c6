//! The etcd on which both sides are measured, and how their processes reach it.

use std::env;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use gocore_etcd_core::{ClientConfig, TlsConfig};
use gocore_etcd_tests::{Auth, Cluster, ClusterOptions, Pki, ServerOptions};

// The processes in Go and C read these variables too. C needs all or none.
const CA_FILE: &str = "BENCH_CA_FILE";
const USER: &str = "BENCH_USER";
const PASSWORD: &str = "BENCH_PASSWORD";

/// etcd's default.
pub(super) const TOKEN_TTL: Duration = Duration::from_secs(300);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Security {
    None,
    Tls,
    TlsAndPassword,
}

pub(super) struct Deployment {
    cluster: Cluster,
    pki: Option<Arc<Pki>>,
}

impl Deployment {
    /// Starts the members with fsync and etcd's default timing, as users run them.
    pub(super) async fn start(members: usize, security: Security) -> Deployment {
        let pki = (security != Security::None).then(Pki::new);
        // The Go package needs an operation for each value that it saves.
        let mut server = ServerOptions::new().flag("--unsafe-no-fsync=false").flag("--max-txn-ops=1024");
        if let Some(pki) = &pki {
            server = server.tls(pki);
        }
        if security == Security::TlsAndPassword {
            server = server.auth(Auth::simple(TOKEN_TTL).prefix("/"));
        }
        let cluster = ClusterOptions::new(members).server(server).without_peer_proxies();
        Deployment { cluster: Cluster::start_with(cluster).await, pki }
    }

    /// The endpoints of all members, with commas between them.
    pub(super) fn endpoints(&self) -> String {
        self.cluster.direct_endpoints().join(",")
    }

    /// The same, over links with this round trip.
    pub(super) fn delayed_endpoints(&self, round_trip: Duration) -> String {
        (0..self.cluster.size()).for_each(|member| self.cluster.proxy(member).delay(round_trip / 2));
        self.cluster.endpoints().join(",")
    }

    /// A client of the leader, with all permissions.
    pub(super) async fn plain_client(&self) -> etcd_client::Client {
        self.cluster.client(self.cluster.leader().await).await
    }

    /// Passes the certificate authority and the user to a process.
    pub(super) fn add_credentials(&self, command: &mut Command) {
        add_user(command, self.cluster.auth());
        command.envs(self.pki.iter().map(|pki| (CA_FILE, &pki.ca.cert_file)));
    }
}

/// Passes the user to a process, and no certificate authority.
pub(super) fn add_user(command: &mut Command, auth: Option<&Auth>) {
    command.env_remove(CA_FILE).env_remove(USER).env_remove(PASSWORD);
    command.envs(auth.iter().flat_map(|auth| [(USER, &auth.user), (PASSWORD, &auth.password)]));
}

/// The options of a process that was given [`Deployment::endpoints`] and the credentials.
pub(super) fn client_config(endpoints: &str) -> Result<ClientConfig> {
    let mut config = ClientConfig::new(endpoints.split(','));
    if let Ok(user) = env::var(USER) {
        config = config.user(user, env::var(PASSWORD)?);
    }
    let Some(ca_file) = env::var_os(CA_FILE) else { return Ok(config) };
    Ok(config.tls(TlsConfig::new().ca(std::fs::read(ca_file)?)))
}
