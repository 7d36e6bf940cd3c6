//! Service registration: a server that other programs can find.
//!
//! Run with `cargo run --bin registry [ENDPOINT]...` (default: 127.0.0.1:2379). It serves until it receives SIGTERM,
//! which is how containers are stopped, or Ctrl-C. If you delete its key or revoke its lease in the meantime, it
//! registers again.

use std::time::Duration;

use gocore_etcd_core::{Client, ClientConfig, Descriptor, RegistrationState, Result};
use tokio::signal::unix::{SignalKind, signal};

#[tokio::main]
async fn main() -> Result<()> {
    let mut endpoints: Vec<String> = std::env::args().skip(1).collect();
    if endpoints.is_empty() {
        endpoints.push("127.0.0.1:2379".to_owned());
    }
    let mut terminate = signal(SignalKind::terminate()).expect("SIGTERM can be handled");
    let client = Client::connect(ClientConfig::new(endpoints)).await?;

    let instance = Descriptor::new("billing", "billing-1", "10.0.0.5:8080").with_metadata("version", "1.4.2");
    let registration = client.register(instance, Duration::from_secs(15)).await?;
    println!("registered as {}", registration.key());

    let mut changes = registration.changes();
    loop {
        tokio::select! {
            _ = terminate.recv() => break,
            _ = tokio::signal::ctrl_c() => break,
            Some(state) = changes.next() => match state {
                RegistrationState::Registered => println!("others can find it"),
                RegistrationState::Conflict => break println!("another process has registered the same id"),
                state => println!("not listed now: {state:?}"),
            },
        }
    }
    // This also deregisters. With the timeout, the program exits in time while etcd is unavailable: 10 s after SIGTERM,
    // containers are killed. Other programs then see the instance until its TTL expires.
    match client.close_within(Duration::from_secs(4)).await {
        Ok(()) => println!("deregistered"),
        Err(error) => eprintln!("{error}"),
    }
    Ok(())
}
