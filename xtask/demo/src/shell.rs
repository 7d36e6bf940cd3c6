//! The last step of the demo: what an operator sees of an instance and a lock with `gocore-etcd`.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use gocore_etcd_core::{Client, ClientConfig, Descriptor};
use tokio::process::Command;

use super::environment::Environment;
use super::output::Output;

const TTL: Duration = Duration::from_secs(15);

pub(crate) async fn run(environment: &Environment, program: &Path, output: &Output) -> Result<()> {
    let config = ClientConfig::new(environment.endpoints.clone()).prefix(&environment.prefix);
    let client = Client::connect(config).await?;
    let instance = Descriptor::new("shop", "shop-1", "10.0.0.1:8080");
    let _instance = client.register(instance, TTL).await?;
    let _lock = client.lock("jobs/cleanup", TTL).await?;
    output.plain_title("The command line: what an operator sees");
    for arguments in ["services", "locks", "check"] {
        output.heading(&format!("$ gocore-etcd {arguments}"));
        let status = command(environment, program, arguments).status().await;
        let status = status.with_context(|| program.display().to_string())?;
        // `check` exits with 1 if it finds a problem with the user's own etcd.
        if !matches!(status.code(), Some(0 | 1)) {
            bail!("`gocore-etcd {arguments}`: {status}");
        }
    }
    Ok(client.close().await?)
}

/// `gocore-etcd` with these arguments, for the demo's etcd.
pub(crate) fn command(environment: &Environment, program: &Path, arguments: &str) -> Command {
    let mut command = Command::new(program);
    command.args(arguments.split(' ')).env("ETCDCTL_ENDPOINTS", environment.endpoints.join(","));
    command.env("GOCORE_ETCD_PREFIX", &environment.prefix).kill_on_drop(true);
    command
}
