//! Service discovery: a client that always knows the instances of a service.
//!
//! Run with `cargo run --bin discovery [ENDPOINT]...` (default: 127.0.0.1:2379). Start and stop instances with the
//! example `registry`. It exits when the last instance is gone.
//! A real program goes on: the list can be briefly empty after an outage.

use gocore_etcd_core::{Client, ClientConfig, ErrorKind, Result, ServiceEventKind};

#[tokio::main]
async fn main() -> Result<()> {
    let mut endpoints: Vec<String> = std::env::args().skip(1).collect();
    if endpoints.is_empty() {
        endpoints.push("127.0.0.1:2379".to_owned());
    }
    let client = Client::connect(ClientConfig::new(endpoints)).await?;

    // A live list of the instances. Reading it sends no request.
    let view = client.service_view("billing")?;
    println!("waiting for an instance");
    view.wait_synced(1).await?; // until the list has at least one instance
    if let Some(instance) = view.pick() {
        println!("a request would go to {}", instance.address);
    }

    // The same as events. The first ones are the current instances.
    let mut watch = client.watch_service("billing")?;
    let mut instances = 0;
    loop {
        let event = match watch.next().await {
            Err(error) if error.kind() != ErrorKind::Closed => {
                eprintln!("{error}"); // the watch continues
                continue;
            }
            received => received?,
        };
        match event.kind {
            ServiceEventKind::Added => instances += 1,
            ServiceEventKind::Removed => instances -= 1,
            _ => {}
        }
        println!("{:?} {} at {}", event.kind, event.info.id, event.info.address);
        if instances == 0 {
            break;
        }
    }
    client.close().await
}
