//! `gocore-etcd locks`

use clap::Args;
use gocore_etcd_core::{Client, ContenderKind};

use super::contenders;
use crate::failure::{CliResult, print_message};
use crate::output::Output;

/// Show who holds a lock or each lock, and who waits for it
#[derive(Args)]
#[command(
    after_help = "SESSION SINCE is when the client's lease started, which several locks share, so the lock may be \
                        younger. For `lock` and `once`, PROGRAM is their command, and PID is that of gocore-etcd. \
                        Programs that use the Go package have no host, program or time.\n\n\
                        Example: gocore-etcd locks jobs/cleanup"
)]
pub(crate) struct Arguments {
    /// The name of the lock [default: all locks]
    name: Option<String>,
}

pub(crate) async fn run(client: &Client, Arguments { name }: Arguments, output: Output) -> CliResult<()> {
    let contenders = client.contenders_of(ContenderKind::Lock, name.as_deref()).await?;
    if contenders.is_empty() && !output.json {
        let missing = name.map_or_else(|| "no locks".to_owned(), |name| format!("nobody holds the lock {name}"));
        // Programs may use another prefix than this command.
        print_message(&format!("{missing} below {}", client.key(["locks"])));
    }
    contenders::print(ContenderKind::Lock, contenders, output)
}
