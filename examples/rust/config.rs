//! A program's configuration: a YAML file, with values from etcd on top.
//!
//! Run with `cargo run --bin config [ENDPOINT]...` (default: 127.0.0.1:2379). It reads `billing.yaml` in the current
//! directory, and also starts while etcd is unavailable. Write that file, or put a value into etcd, where it applies to
//! all machines: `etcdctl put /go-core/config/billing/port 8081`. It exits when the value `end` is true.

use gocore_etcd_core::config::Manager;
use gocore_etcd_core::{Client, ClientConfig, Result};
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;

#[derive(Debug, Serialize, Deserialize)]
struct Settings {
    host: String,
    port: u16,
    end: bool,
}

#[tokio::main]
async fn main() -> Result<()> {
    let mut endpoints: Vec<String> = std::env::args().skip(1).collect();
    if endpoints.is_empty() {
        endpoints.push("127.0.0.1:2379".to_owned());
    }
    // `lazy` connects in the background.
    let client = Client::connect(ClientConfig::new(endpoints).lazy(true)).await?;
    let settings = Manager::new("billing", Settings { host: "localhost".to_owned(), port: 8080, end: false })
        .overlay(client.config_source("billing")?.optional(true)) // the program also starts without it
        .report(true) // for `gocore-etcd config status billing`
        .validate(|settings: &Settings| if settings.port == 0 { Err("port: must not be 0") } else { Ok(()) });

    let (exit_sender, mut exit_requested) = mpsc::unbounded_channel();
    settings.on_change(move |old, new| {
        println!("{old:?} is now {new:?}");
        if new.end {
            // Fails if the program is already exiting and has dropped the receiver.
            let _ = exit_sender.send(());
        }
    });
    settings.on_error(|problem| println!("nothing changes: {problem}"));
    settings.start_watch().await?;
    println!("started with {:?}", settings.get());

    exit_requested.recv().await;
    settings.stop_watch();
    client.close().await
}
