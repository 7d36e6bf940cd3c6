//! What it takes to start a private etcd: the program, reserved ports, flags and a clean environment.
//!
//! The project's test harness (`tests/src/lib.rs`) includes this file too, so it uses no other module of this crate.

use std::ffi::OsStr;
use std::net::{Ipv4Addr, SocketAddr};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{env, io};

use tokio::net::TcpSocket;

/// The name of the data directory.
pub(crate) const DATA_DIR: &str = "data";

/// The first executable file with this name in `path`, a value of `$PATH`.
pub(crate) fn find_program(path: &OsStr, name: &str) -> Option<PathBuf> {
    let is_executable =
        |path: &PathBuf| path.metadata().is_ok_and(|meta| meta.is_file() && meta.permissions().mode() & 0o111 != 0);
    env::split_paths(path).map(|directory| directory.join(name)).find(is_executable)
}

/// The names of the environment variables with this prefix. etcd reads settings from `ETCD_…`, so these must be
/// removed.
pub(crate) fn env_var_names(prefix: &str) -> impl Iterator<Item = String> {
    env::vars_os().filter_map(|(name, _)| name.into_string().ok()).filter(move |name| name.starts_with(prefix))
}

/// A loopback port that, on Linux, stays reserved while this value exists. A socket is bound to it but never listens.
/// Other sockets can bind the same port with SO_REUSEADDR, as etcd does, but the kernel assigns it to no one else. So a
/// killed server can use its port again, and connections are refused until then.
pub(crate) struct Port {
    address: SocketAddr,
    /// None on other systems, where the socket would keep etcd from listening.
    _reservation: Option<TcpSocket>,
}

impl Port {
    pub(crate) fn reserve() -> io::Result<Port> {
        Port::reserve_number(0)
    }

    /// Reserves this port, or a free one if it is 0. Fails if a program listens on it.
    pub(crate) fn reserve_number(number: u16) -> io::Result<Port> {
        let socket = bind(number)?;
        Ok(Port { address: socket.local_addr()?, _reservation: cfg!(target_os = "linux").then_some(socket) })
    }

    pub(crate) fn address(&self) -> SocketAddr {
        self.address
    }
}

/// A socket on this loopback port, or on a free one if it is 0.
pub(crate) fn bind(port: u16) -> io::Result<TcpSocket> {
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    socket.bind((Ipv4Addr::LOCALHOST, port).into())?;
    Ok(socket)
}

/// etcd's heartbeat interval and election timeout. The shortest lease TTL is 1.5 election timeouts, in whole seconds.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Timing {
    pub(crate) heartbeat: Duration,
    pub(crate) election: Duration,
}

/// The identity of a server within its cluster.
#[derive(Debug, Clone)]
pub(crate) struct Membership {
    pub(crate) name: String,
    pub(crate) initial_cluster: String,
    /// The address that it advertises to the other members.
    pub(crate) peer_address: SocketAddr,
    /// The address that it advertises to clients.
    pub(crate) client_address: SocketAddr,
}

impl Membership {
    /// The only member of its cluster.
    pub(crate) fn single(client: &Port, peer: &Port) -> Self {
        let (client_address, peer_address) = (client.address(), peer.address());
        let initial_cluster = format!("default=http://{peer_address}");
        Self { name: "default".to_owned(), initial_cluster, peer_address, client_address }
    }

    /// The flags of this member, which listens on the two ports and stores its data below `directory`. `scheme` is that
    /// of the client URLs.
    pub(crate) fn flags(
        &self,
        scheme: &str,
        client: &Port,
        peer: &Port,
        directory: &Path,
        timing: Timing,
    ) -> Vec<String> {
        vec![
            format!("--name={}", self.name),
            format!("--data-dir={}", directory.join(DATA_DIR).display()),
            format!("--listen-client-urls={scheme}://{}", client.address()),
            format!("--advertise-client-urls={scheme}://{}", self.client_address),
            format!("--listen-peer-urls=http://{}", peer.address()),
            format!("--initial-advertise-peer-urls=http://{}", self.peer_address),
            format!("--initial-cluster={}", self.initial_cluster),
            format!("--heartbeat-interval={}", timing.heartbeat.as_millis()),
            format!("--election-timeout={}", timing.election.as_millis()),
        ]
    }
}
