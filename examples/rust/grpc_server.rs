//! A gRPC service whose instances register themselves. `grpc_client` calls them.
//!
//! Run it several times with `cargo run --bin grpc_server [ENDPOINT]...` (default: 127.0.0.1:2379). At SIGTERM or
//! Ctrl-C it finishes the calls in progress and exits. The service is gRPC's standard health service, which needs no
//! generated code.

use std::error::Error;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use gocore_etcd_core::{Client, ClientConfig, Descriptor, Registration};
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tonic::Request;
use tonic::service::InterceptorLayer;
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut endpoints: Vec<String> = std::env::args().skip(1).collect();
    if endpoints.is_empty() {
        endpoints.push("127.0.0.1:2379".to_owned());
    }
    let client = Client::connect(ClientConfig::new(endpoints)).await?;

    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?.to_string();
    let was_called = Arc::new(AtomicBool::new(false));
    let interceptor = move |request: Request<()>| {
        if !was_called.swap(true, Ordering::Relaxed) {
            println!("called");
        }
        Ok(request)
    };
    let (_reporter, health) = tonic_health::server::health_reporter();
    let server = Server::builder().layer(InterceptorLayer::new(interceptor)).add_service(health);

    // The port is open, so the instance can be registered.
    let instance = Descriptor::new("greeter", &address, &address);
    let registration = client.register(instance, Duration::from_secs(15)).await?;
    println!("serving at {address}");
    server.serve_with_incoming_shutdown(TcpIncoming::from(listener), pause_on_signal(&registration)).await?;
    client.close_within(Duration::from_secs(4)).await?; // also deregisters
    println!("ended");
    Ok(())
}

/// Waits for SIGTERM or Ctrl-C. Then pauses the registration, so that no new callers find the instance.
async fn pause_on_signal(registration: &Registration) {
    let mut terminate = signal(SignalKind::terminate()).expect("signals can be handled");
    tokio::select! {
        _ = terminate.recv() => {}
        _ = tokio::signal::ctrl_c() => {}
    }
    // Without etcd, this must not delay the end. Closing the client deregisters the instance anyway.
    _ = tokio::time::timeout(Duration::from_secs(1), registration.pause()).await;
}
