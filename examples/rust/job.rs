//! An hourly job for a program that runs on many hosts. At most three jobs of any kind export at the same time.
//!
//! Run with `cargo run --bin job [ENDPOINT]...` (default: 127.0.0.1:2379). Run it again: within the same hour, it does
//! nothing.

use std::time::Duration;

use gocore_etcd_core::{Client, ClientConfig, LockOptions, Result};

#[tokio::main]
async fn main() -> Result<()> {
    let endpoints: Vec<String> = std::env::args().skip(1).collect();
    let config =
        if endpoints.is_empty() { ClientConfig::new(["127.0.0.1:2379"]) } else { ClientConfig::new(endpoints) };
    let client = Client::connect(config).await?;

    // Only one of all hosts gets a `run` in each hour.
    if let Some(run) = client.once("export-rust", Duration::from_secs(3600)).await? {
        // With a limit, the lock is a semaphore. Its contenders are those who hold it or wait for it.
        let permit = client.lock_with("exports", Duration::from_secs(10), LockOptions::new().limit(3)).await?;
        println!("exporting as one of {}", client.contenders("exports").await?.iter().filter(|one| one.holds).count());
        run.put(client.key(["exports", "last"]), "done").await?; // refused by etcd if the run has lost its lock
        permit.unlock().await?;
        run.finish().await?;
        println!("finished");
    } else {
        println!("this hour's export was started before");
    }
    client.close().await
}
