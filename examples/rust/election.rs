//! Leader election: of several processes, only the leader writes a report. Each process also observes who leads.
//!
//! Run with `cargo run --bin election [ENDPOINT]...` (default: 127.0.0.1:2379). Run it in two terminals: the second
//! process waits until the first has finished. If you kill the first with SIGKILL, the second leads after the TTL has
//! passed. Both show who leads.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use gocore_etcd_core::{Client, ClientConfig, Leadership, Observation, Result};

#[tokio::main]
async fn main() -> Result<()> {
    let mut endpoints: Vec<String> = std::env::args().skip(1).collect();
    if endpoints.is_empty() {
        endpoints.push("127.0.0.1:2379".to_owned());
    }
    let client = Client::connect(ClientConfig::new(endpoints)).await?;
    let observer = tokio::spawn(print_leaders(client.observe("reporter")?));

    let identity = format!("process {}", std::process::id());
    let work = |leadership| write_report(client.clone(), leadership);
    let revision = client.run_as_leader_fallible("reporter", &identity, Duration::from_secs(10), work).await?;
    println!("the report was written at revision {revision}");

    // This also ends the observation: its next call fails with Closed.
    client.close().await?;
    observer.await.expect("showing does not panic");
    Ok(())
}

/// The leader's work. It is stopped when the leadership is lost. etcd refuses its write if somebody else leads by the
/// time the write arrives; then the process campaigns again.
async fn write_report(client: Client, leadership: Arc<Leadership>) -> Result<ControlFlow<i64>> {
    println!("leading with fencing token {}", leadership.token());
    tokio::time::sleep(Duration::from_secs(1)).await;
    let revision = leadership.put(client.key(["reports", "last"]), "all is well").await?;
    Ok(ControlFlow::Break(revision))
}

/// Prints who leads, until the client is closed.
async fn print_leaders(mut observation: Observation) {
    while let Ok(leader) = observation.next().await {
        match leader {
            Some(leader) => println!("{} leads with token {}", leader.identity, leader.token),
            None => println!("nobody leads"),
        }
    }
}
