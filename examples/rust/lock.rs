//! A distributed lock for a job that must not run twice at the same time.
//!
//! Run with `cargo run --bin lock [ENDPOINT]...` (default: 127.0.0.1:2379). Run it in two terminals: the second process
//! waits until the first has finished. If you kill the first with SIGKILL, the second continues after the TTL has
//! passed.

use std::time::Duration;

use gocore_etcd_core::{Client, ClientConfig, Lock, Result};

#[tokio::main]
async fn main() -> Result<()> {
    let mut endpoints: Vec<String> = std::env::args().skip(1).collect();
    if endpoints.is_empty() {
        endpoints.push("127.0.0.1:2379".to_owned());
    }
    let client = Client::connect(ClientConfig::new(endpoints)).await?;

    println!("waiting for the lock");
    let lock = client.lock("jobs/report", Duration::from_secs(10)).await?;
    println!("holding {} with fencing token {}", lock.key(), lock.token());

    tokio::select! {
        () = lock.lost() => println!("lost: stop here, the next owner may start at any moment"),
        revision = work(&client, &lock) => println!("the report was written at revision {}", revision?),
    }
    lock.unlock().await?; // fails with Lost if it was lost before
    println!("unlocked");
    client.close().await
}

/// The work. etcd refuses its write if somebody else owns the lock by the time the write arrives.
async fn work(client: &Client, lock: &Lock) -> Result<i64> {
    tokio::time::sleep(Duration::from_secs(1)).await;
    lock.put(client.key(["reports", "last"]), "all is well").await
}
