//! `gocore-etcd leader`

use clap::Args;
use gocore_etcd_core::{Client, ContenderKind, ErrorKind, Leader};
use serde_json::json;

use crate::failure::{CliResult, print_message};
use crate::lock::contenders;
use crate::output::Output;

/// Show who leads an election, and the other candidates
#[derive(Args)]
#[command(after_help = "Example: gocore-etcd leader scheduler --watch")]
pub(crate) struct Arguments {
    /// The name of the election
    name: String,
    /// Print the leader, and each further one, until Ctrl-C
    #[arg(long)]
    watch: bool,
}

pub(crate) async fn run(client: &Client, arguments: Arguments, output: Output) -> CliResult<()> {
    let Arguments { name, watch } = arguments;
    if watch {
        return follow(client, &name, output).await;
    }
    let candidates = client.contenders_of(ContenderKind::Election, Some(&name)).await?;
    contenders::print(ContenderKind::Election, candidates, output)
}

async fn follow(client: &Client, name: &str, output: Output) -> CliResult<()> {
    let mut observation = client.observe(name)?;
    loop {
        match observation.next().await {
            Ok(Some(Leader { identity, token, revision, .. })) => {
                let leader = json!({"identity": identity, "token": token, "revision": revision});
                output.print_event(&leader, |_| format!("{identity} leads with token {token}"))?;
            }
            Ok(None) => output.print_event(&None::<()>, |_| "nobody leads".to_owned())?,
            Err(error) if error.kind() == ErrorKind::Malformed => print_message(&error.to_string()),
            Err(error) => return Err(error.into()),
        }
    }
}
