//! The end of the demo: what an operator sees of an instance and a lock with `gocore-etcd`.

use std::path::Path;
use std::time::Duration;

use gocore_etcd_core::{Client, ClientConfig, Descriptor, Error};
use tokio::process::Command;

use super::environment::Environment;
use super::output::Output;
use crate::Outcome;

const TTL: Duration = Duration::from_secs(15);

pub(crate) async fn play(environment: &Environment, program: &Path, output: &Output) -> Outcome {
    let told = |error: Error| error.to_string();
    let config = ClientConfig::new(environment.endpoints.clone()).prefix(&environment.prefix);
    let client = Client::connect(config).await.map_err(told)?;
    let instance = Descriptor::new("shop", "shop-1", "10.0.0.1:8080");
    let _instance = client.register(instance, TTL).await.map_err(told)?;
    let _lock = client.lock("jobs/cleanup", TTL).await.map_err(told)?;
    for arguments in ["services", "locks", "check"] {
        output.heading(&format!("$ gocore-etcd {arguments}"));
        let mut command = Command::new(program);
        command.arg(arguments).env("ETCDCTL_ENDPOINTS", environment.endpoints.join(","));
        let status = command.env("GOCORE_ETCD_PREFIX", &environment.prefix).kill_on_drop(true).status().await;
        let status = status.map_err(|error| format!("{}: {error}", program.display()))?;
        // 1 is what `check` says of the user's own etcd.
        if !matches!(status.code(), Some(0 | 1)) {
            return Err(format!("`gocore-etcd {arguments}`: {status}"));
        }
    }
    client.close().await.map_err(told)
}
