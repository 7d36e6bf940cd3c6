//! A private etcd server on free loopback ports, with the faults that can happen to it.

mod auth;
mod backup;
mod flags;
mod membership;
mod options;

use std::fs::{self, OpenOptions};
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::Relaxed};
use std::thread;
use std::time::Duration;

use etcd_client::{AlarmAction, AlarmType, Certificate, Client, ConnectOptions, Identity, TlsOptions};
use tempfile::TempDir;
use tokio::time::{Instant, sleep};

pub use auth::{Auth, Token};
pub use backup::Backup;
pub use options::ServerOptions;

use crate::binary::{Etcd, Version};
use crate::child::ChildGuard;
use crate::fixtures::WAIT_TIMEOUT;
use crate::launch::{DATA_DIR, env_var_names};
pub(crate) use crate::launch::{Membership, Timing};
use crate::metrics::Metrics;
use crate::port::Port;
use crate::{http, tls, trace};

/// How long a server may take to become healthy while the machine is busy with other tests.
const START_TIMEOUT: Duration = Duration::from_secs(30);
/// How long to wait for a response to a health check. A frozen server never answers.
const HEALTH_TIMEOUT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(15);
/// Older servers determine the cluster version only seconds after they are healthy.
const REPORTS_CLUSTER_VERSION_AT_ONCE: Version = Version { major: 3, minor: 5, patch: 0 };

/// An etcd that runs, or that was killed and can be restarted. Dropping it kills it and removes its data.
#[derive(Debug)]
pub struct Server {
    options: ServerOptions,
    membership: Membership,
    ports: Ports,
    dir: TempDir,
    process: Option<ChildGuard>,
    frozen: AtomicBool,
    pid: Arc<AtomicU32>,
}

pub(crate) struct Ports {
    pub(crate) client: Port,
    pub(crate) peer: Port,
    metrics: Port,
}

impl Server {
    /// Starts a server and waits until it is healthy. Then turns authentication on if the options ask for it.
    ///
    /// # Panics
    /// If there is no etcd, or if it does not become healthy. Its log is printed.
    pub async fn start(options: ServerOptions) -> Server {
        let mut server = Server::single_member(options);
        server.launch();
        server.until_healthy().await;
        server.enable_auth().await;
        server
    }

    /// Starts a plain server: [`start`](Server::start) with default options.
    pub async fn plain() -> Server {
        Server::start(ServerOptions::new()).await
    }

    fn single_member(options: ServerOptions) -> Server {
        let ports = Ports::reserve();
        let membership = Membership::single(&ports.client, &ports.peer);
        Server::new(options, membership, ports, Arc::default())
    }

    /// Creates a server that does not run yet, see [`launch`](Server::launch). `pid` always contains its process id, or
    /// 0 while it does not run.
    pub(crate) fn new(options: ServerOptions, membership: Membership, ports: Ports, pid: Arc<AtomicU32>) -> Server {
        trace::init();
        let dir = tempfile::Builder::new().prefix("gocore-etcd-").tempdir().expect("a directory for the server");
        fs::write(dir.path().join("jwt.secret"), "a key that signs the tokens of a test")
            .expect("the token key's file");
        Server { options, membership, ports, dir, process: None, frozen: AtomicBool::new(false), pid }
    }

    /// Starts the process without waiting until it is healthy.
    pub(crate) fn launch(&mut self) {
        let etcd = self.etcd();
        let mut command = Command::new(&etcd.path);
        command.args(flags::flags(etcd, &self.options, &self.membership, &self.ports, self.dir.path()));
        for name in env_var_names("ETCD_") {
            command.env_remove(name);
        }
        let log = OpenOptions::new().create(true).append(true).open(self.log_file()).expect("the server's log");
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
        let process = ChildGuard::spawn(command).unwrap_or_else(|error| panic!("{}: {error}", etcd.path.display()));
        self.pid.store(process.pid(), Relaxed);
        self.process = Some(process);
    }

    /// Waits until the server has read its data and starts to contact its peers.
    pub(crate) async fn until_booted(&mut self) {
        self.until("running", async |server| server.try_metrics().await.is_ok()).await;
    }

    /// Waits until the server answers reads, which means that its cluster has a leader, and until it has determined the
    /// cluster version. After that it makes no proposals of its own.
    pub(crate) async fn until_healthy(&mut self) {
        self.until("healthy", async |server| server.is_healthy_with_cluster_version().await).await;
    }

    async fn until(&mut self, state: &str, reached: impl AsyncFn(&Server) -> bool) {
        let end = Instant::now() + START_TIMEOUT;
        let mut relaunches = 3;
        while !reached(self).await {
            if let Some(status) = self.process.as_mut().and_then(ChildGuard::exited) {
                // The port is reserved, but another process may have bound it with SO_REUSEPORT.
                assert!(relaunches > 0 && self.log().contains("address already in use"), "etcd exited: {status}");
                relaunches -= 1;
                self.launch();
            }
            assert!(Instant::now() < end, "etcd is not {state} after {START_TIMEOUT:?}");
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn is_healthy_with_cluster_version(&self) -> bool {
        if http::get(self.ports.metrics.number(), "/health", HEALTH_TIMEOUT).await.is_err() {
            return false;
        }
        let Version { major, minor, .. } = self.etcd().version;
        let version_metric = format!("etcd_cluster_version{{cluster_version=\"{major}.{minor}\"}}");
        // Parsing all metrics at each attempt would be slow.
        let Ok(metrics) = http::get(self.ports.metrics.number(), "/metrics", HEALTH_TIMEOUT).await else {
            return false;
        };
        metrics.contains(&format!("\n{version_metric} 1\n")) || self.etcd().version < REPORTS_CLUSTER_VERSION_AT_ONCE
    }

    pub(crate) async fn enable_auth(&self) {
        if let Some(auth) = &self.options.auth {
            let client = self.connect(None).await;
            auth.enable(&client).await.expect("authentication can be turned on");
        }
    }

    /// `http://127.0.0.1:port`, or `https://…`.
    pub fn endpoint(&self) -> String {
        format!("{}://{}", self.options.scheme(), self.address())
    }

    /// The file with the certificate that etcd has generated for [`ServerOptions::auto_tls`].
    pub fn auto_tls_certificate(&self) -> PathBuf {
        self.dir.path().join(DATA_DIR).join("fixtures/client/cert.pem")
    }

    /// The address for clients.
    pub fn address(&self) -> SocketAddr {
        self.ports.client.address()
    }

    pub(crate) fn metrics_address(&self) -> SocketAddr {
        ([127, 0, 0, 1], self.ports.metrics.number()).into()
    }

    /// The etcd binary of this server.
    pub fn etcd(&self) -> &Etcd {
        self.options.etcd.as_ref().unwrap_or_else(|| Etcd::find())
    }

    /// Its options.
    pub fn options(&self) -> &ServerOptions {
        &self.options
    }

    /// The users, if authentication is on.
    pub fn auth(&self) -> Option<&Auth> {
        self.options.auth.as_ref()
    }

    /// A plain etcd client with a direct connection, as `root` if authentication is on. Tests use it to check the
    /// actual state.
    ///
    /// # Panics
    /// If it cannot connect.
    pub async fn client(&self) -> Client {
        let root = self.options.auth.as_ref().map(|auth| ("root", auth.root_password.as_str()));
        self.connect(root).await
    }

    /// Makes the server refuse writes as it does when its database is full.
    ///
    /// # Panics
    /// If it does not answer.
    pub async fn raise_full_database_alarm(&self) {
        self.client().await.alarm(AlarmAction::Activate, AlarmType::Nospace, None).await.expect("etcd is full");
    }

    /// Like [`client`](Server::client), as another user or without one.
    ///
    /// # Panics
    /// If it cannot connect.
    pub async fn connect(&self, user: Option<(&str, &str)>) -> Client {
        let mut options = ConnectOptions::new().with_connect_timeout(WAIT_TIMEOUT);
        if let Some((name, password)) = user {
            options = options.with_user(name, password).with_auto_token_refresh(true);
        }
        if let Some(options::Tls::SignedBy(pki, certificate)) = &self.options.tls {
            let other_name = *certificate == options::Certificate::OtherName;
            let name = if other_name { tls::OTHER_NAME } else { "127.0.0.1" };
            let ca = Certificate::from_pem(&pki.ca.cert);
            let identity = Identity::from_pem(&pki.client.cert, &pki.client.key);
            options = options.with_tls(TlsOptions::new().ca_certificate(ca).identity(identity).domain_name(name));
        }
        Client::connect([self.endpoint()], Some(options)).await.expect("a client on the direct path")
    }

    /// The current metrics.
    ///
    /// # Panics
    /// If the server does not answer.
    pub async fn metrics(&self) -> Metrics {
        self.metrics_within(WAIT_TIMEOUT).await.expect("the server's metrics")
    }

    /// The id of its process; 0 if it does not run.
    pub fn pid(&self) -> u32 {
        self.pid.load(Relaxed)
    }

    /// As [`metrics`](Self::metrics), for a server that may be down: it waits only as long as a health check.
    ///
    /// # Errors
    /// The server does not answer in time.
    pub async fn try_metrics(&self) -> io::Result<Metrics> {
        self.metrics_within(HEALTH_TIMEOUT).await
    }

    async fn metrics_within(&self, timeout: Duration) -> io::Result<Metrics> {
        Ok(Metrics::parse(&http::get(self.ports.metrics.number(), "/metrics", timeout).await?))
    }

    /// Sends SIGSTOP. The server keeps its connections and the kernel accepts new ones, but nothing is answered.
    /// Returns when the process has stopped.
    pub fn freeze(&self) {
        self.frozen.store(true, Relaxed);
        self.running_process().freeze();
    }

    /// Sends SIGCONT.
    pub fn thaw(&self) {
        self.frozen.store(false, Relaxed);
        self.running_process().thaw();
    }

    /// Sends SIGKILL. Returns when the process has ended; from then on connections are refused.
    pub fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            let _ = process.kill();
        }
        self.frozen.store(false, Relaxed);
        self.pid.store(0, Relaxed);
    }

    /// Kills the server if it runs, and starts it again with the same data and ports. Returns when it is healthy.
    ///
    /// # Panics
    /// If it does not become healthy.
    pub async fn restart(&mut self) {
        self.relaunch();
        self.until_healthy().await;
    }

    /// As [`restart`](Self::restart), but does not wait until it answers.
    pub fn relaunch(&mut self) {
        self.kill();
        self.launch();
    }

    /// The whole log, including earlier runs, without messages about health checks before the server was healthy.
    pub fn log(&self) -> String {
        let log = fs::read(self.log_file()).unwrap_or_default();
        let is_health_check =
            |line: &str| line.contains("\"/health error\"") || line.contains("\"serving /health false");
        String::from_utf8_lossy(&log).split_inclusive('\n').filter(|line| !is_health_check(line)).collect()
    }

    /// Whether the server can answer: it runs and is not frozen.
    pub(crate) fn is_responsive(&self) -> bool {
        self.process.is_some() && !self.frozen.load(Relaxed)
    }

    fn running_process(&self) -> &ChildGuard {
        self.process.as_ref().expect("the server was killed")
    }

    fn data_dir(&self) -> PathBuf {
        self.dir.path().join(DATA_DIR)
    }

    fn log_file(&self) -> PathBuf {
        self.dir.path().join("log")
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.kill();
        if thread::panicking() {
            eprintln!("--- the log of etcd {} at {}:", self.membership.name, self.address());
            // A line may contain a whole transaction.
            self.log().lines().for_each(|line| eprintln!("{}", line.chars().take(500).collect::<String>()));
            eprintln!("---");
        }
    }
}

impl Ports {
    pub(crate) fn reserve() -> Ports {
        let port = || Port::reserve().expect("a free loopback port");
        Ports { client: port(), peer: port(), metrics: port() }
    }
}

impl std::fmt::Debug for Ports {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "client {}, peer {}, metrics {}", self.client.number(), self.peer.number(), self.metrics.number())
    }
}
