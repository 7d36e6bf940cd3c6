//! Load balancers in front of members: a minimal one for TCP, and Debian's nginx and HAProxy with the settings that
//! examples/proxies has.

use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::Result;
use tempfile::TempDir;
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::child::ChildGuard;
use crate::debian::unpack_package;
use crate::eventually;
use crate::port::Port;

/// How long a balancer may take to start on a busy machine.
const START_TIMEOUT: Duration = Duration::from_secs(20);

/// Passes the connections to `address` to `members` in turn, without health checks, until the result is dropped.
/// Returns the address too, whose port is a free one if it was 0.
///
/// # Panics
/// If the address is in use.
pub async fn round_robin(address: SocketAddr, members: Vec<SocketAddr>) -> (SocketAddr, JoinSet<()>) {
    let mut members = members.into_iter().cycle();
    balance(address, move || members.next().expect("a member")).await
}

/// As [`round_robin`], but `choose` returns the member for each new connection.
///
/// # Panics
/// If the address is in use.
pub async fn balance(
    address: SocketAddr,
    mut choose: impl FnMut() -> SocketAddr + Send + 'static,
) -> (SocketAddr, JoinSet<()>) {
    let listener = TcpListener::bind(address).await.expect("the address is free");
    let address = listener.local_addr().expect("its address");
    let mut running = JoinSet::new();
    running.spawn(async move {
        let mut connections = JoinSet::new();
        loop {
            let (mut client, _) = listener.accept().await.expect("a connection");
            let member = choose();
            connections.spawn(async move {
                let mut member = TcpStream::connect(member).await?;
                member.set_nodelay(true).and(client.set_nodelay(true))?;
                copy_bidirectional(&mut client, &mut member).await
            });
        }
    });
    (address, running)
}

/// A configuration in examples/proxies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Setup {
    /// nginx passes TCP connections on.
    NginxStream,
    /// nginx passes gRPC requests on.
    NginxGrpc,
    /// HAProxy passes TCP connections on.
    HaproxyTcp,
    /// HAProxy passes HTTP/2 requests on.
    HaproxyHttp2,
}

impl Setup {
    /// All of them.
    pub const ALL: [Setup; 4] = [Self::NginxStream, Self::NginxGrpc, Self::HaproxyTcp, Self::HaproxyHttp2];

    /// The text of its file.
    fn documented_config(self) -> &'static str {
        match self {
            Self::NginxStream => include_str!("../../examples/proxies/nginx-tcp.conf"),
            Self::NginxGrpc => include_str!("../../examples/proxies/nginx-grpc.conf"),
            Self::HaproxyTcp => include_str!("../../examples/proxies/haproxy-tcp.cfg"),
            Self::HaproxyHttp2 => include_str!("../../examples/proxies/haproxy-http2.cfg"),
        }
    }
}

/// A running nginx or HAProxy.
#[derive(Debug)]
pub struct Balancer {
    _process: ChildGuard,
    address: SocketAddr,
    directory: TempDir,
}

impl Balancer {
    /// Starts it in front of three members. The first call downloads the packages.
    ///
    /// # Errors
    /// The packages cannot be downloaded.
    ///
    /// # Panics
    /// If it does not start.
    pub async fn start(setup: Setup, members: [SocketAddr; 3]) -> Result<Balancer> {
        let (port, directory) = (Port::reserve().expect("a free port"), TempDir::new().expect("a directory"));
        let address = port.address();
        let mut settings = setup.documented_config().replace("10.0.0.100:2379", &address.to_string());
        for (number, member) in (1..).zip(members) {
            settings = settings.replace(&format!("10.0.0.{number}:2379"), &member.to_string());
        }
        let file = directory.path().join("settings");
        let (mut command, settings) = match setup {
            Setup::NginxStream | Setup::NginxGrpc => nginx(&settings, &directory)?,
            Setup::HaproxyTcp | Setup::HaproxyHttp2 => (haproxy()?, settings),
        };
        fs::write(&file, settings).expect("the file of the settings");
        let log = File::create(directory.path().join("log")).expect("the log");
        command.arg(file).stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
        let balancer = Balancer { _process: ChildGuard::spawn(command).expect("it runs"), address, directory };
        eventually(START_TIMEOUT, "the balancer listens", async || TcpStream::connect(address).await.ok()).await;
        Ok(balancer)
    }

    /// `http://127.0.0.1:port`.
    pub fn endpoint(&self) -> String {
        format!("http://{}", self.address)
    }
}

impl Drop for Balancer {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let log = fs::read_to_string(self.directory.path().join("log")).unwrap_or_default();
            log.lines().take(20).for_each(|line| eprintln!("{}: {line}", self.address));
        }
    }
}

/// The nginx command, to which the caller appends the configuration file, and the configuration, extended so that nginx
/// runs as one unprivileged process.
fn nginx(settings: &str, directory: &TempDir) -> Result<(Command, String)> {
    const MODULE: &str = "./usr/lib/nginx/modules/ngx_stream_module.so";
    let module = unpack_package("libnginx-mod-stream", MODULE)?.join(MODULE);
    let mut command = Command::new(program("nginx")?);
    command.args(["-e", "stderr", "-p"]).arg(directory.path()).arg("-c");
    let temporary =
        ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(|name| format!("{name}_temp_path {name};"));
    let settings = settings.replace("http {", &format!("http {{ access_log off; {}", temporary.concat()));
    let module = module.display();
    Ok((command, format!("load_module {module}; daemon off; master_process off; pid pid; events {{}}\n{settings}")))
}

/// The HAProxy command, to which the caller appends the configuration file.
fn haproxy() -> Result<Command> {
    let mut command = Command::new(program("haproxy")?);
    let mut libraries = Vec::new();
    // Which of these libraries HAProxy needs depends on its release. If one is missing, HAProxy's log names it.
    for package in ["liblua5.3-0", "liblua5.4-0", "libopentracing-c-wrapper0", "libopentracing1", "libjemalloc2"] {
        if let Ok(directory) = unpack_package(package, "./usr/lib") {
            libraries.push(directory.join(format!("usr/lib/{}-linux-gnu", std::env::consts::ARCH)));
        }
    }
    command.env("LD_LIBRARY_PATH", std::env::join_paths(libraries)?);
    command.args(["-db", "-n", "500", "-f"]);
    Ok(command)
}

fn program(name: &str) -> Result<PathBuf> {
    let path = format!("./usr/sbin/{name}");
    Ok(unpack_package(name, &path)?.join(path))
}
