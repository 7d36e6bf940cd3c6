//! Calls a gRPC service through tonic's balanced channel, while its instances start, exit and are killed.
//!
//! Run with `cargo run --bin grpc_client [ENDPOINT]...` (default: 127.0.0.1:2379), and start some `grpc_server`. It
//! exits when the last instance is gone.
//!
//! The channel reports a dead endpoint as ready and keeps using it. So when a call fails, this client removes the
//! endpoints that refuse connections, and repeats the call. Repeat only calls that may run twice.

use std::collections::BTreeSet;
use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use gocore_etcd_core::{Client, ClientConfig, ServiceView};
use tokio::net::TcpStream;
use tokio::sync::{Mutex, mpsc};
use tokio::time::timeout;
use tonic::transport::channel::Change;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Status};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;

/// The endpoints of a balanced channel: the instances of a service that accept connections.
///
/// The channel itself reports a dead endpoint as ready, and keeps using it. So it must be removed.
struct Endpoints {
    view: ServiceView,
    changes: mpsc::Sender<Change<String, Endpoint>>,
    known: Mutex<BTreeSet<String>>,
}

impl Endpoints {
    async fn refresh(&self) {
        let mut known = self.known.lock().await;
        let mut alive = BTreeSet::new();
        for instance in self.view.instances() {
            let connected = timeout(Duration::from_secs(1), TcpStream::connect(&instance.address)).await;
            if matches!(connected, Ok(Ok(_))) {
                alive.insert(instance.address);
            }
        }
        for gone in known.difference(&alive) {
            let _ = self.changes.send(Change::Remove(gone.clone())).await; // fails only when the channel is closed
        }
        for new in alive.difference(&known) {
            match Endpoint::from_shared(format!("http://{new}")) {
                Ok(endpoint) => drop(self.changes.send(Change::Insert(new.clone(), endpoint)).await),
                Err(error) => eprintln!("{new}: {error}"),
            }
        }
        *known = alive;
    }

    /// Follows the view. It also polls every second, because an instance that was started again is no change of the
    /// view while it is still listed.
    async fn follow(self: Arc<Self>) {
        let mut changes = self.view.changes();
        loop {
            self.refresh().await;
            if let Ok(Err(error)) = timeout(Duration::from_secs(1), changes.next()).await {
                eprintln!("{error}");
            }
        }
    }
}

/// Calls an instance, and another one if that has died.
async fn call(service: &mut HealthClient<Channel>, endpoints: &Endpoints) -> Result<(), Status> {
    let mut attempts = 0;
    loop {
        attempts += 1;
        match service.check(HealthCheckRequest::default()).await {
            Ok(_) => return Ok(()),
            // Retry only idempotent calls. Statuses of a lost connection have many codes, but always a `source()`.
            Err(status) if is_connection_lost(&status) && attempts < 3 => endpoints.refresh().await,
            Err(status) => return Err(status),
        }
    }
}

fn is_connection_lost(status: &Status) -> bool {
    status.code() == Code::Unavailable || status.source().is_some()
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut servers: Vec<String> = std::env::args().skip(1).collect();
    if servers.is_empty() {
        servers.push("127.0.0.1:2379".to_owned());
    }
    let client = Client::connect(ClientConfig::new(servers)).await?;
    let view = client.service_view("greeter")?;
    println!("waiting for an instance");
    view.wait_synced(1).await?;

    let (channel, changes) = Channel::balance_channel(16);
    let endpoints = Arc::new(Endpoints { view: view.clone(), changes, known: Mutex::default() });
    endpoints.refresh().await;
    let following = tokio::spawn(endpoints.clone().follow());
    let mut service = HealthClient::new(channel);
    let (mut calls, mut failed) = (0, 0);
    while !view.instances().is_empty() {
        if let Err(status) = call(&mut service, &endpoints).await {
            eprintln!("{status}");
            failed += 1;
        }
        calls += 1;
        if calls % 100 == 0 {
            println!("{calls} calls, {failed} failed");
        }
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    following.abort();
    println!("the last instance is gone");
    Ok(client.close().await?)
}
