//! `gocore-etcd locks`

use gocore_etcd_core::{Client, ContenderKind};

use super::contenders;
use crate::failure::{CliResult, print_message};
use crate::output::Output;

pub(crate) async fn run(client: &Client, output: Output) -> CliResult<()> {
    let contenders = client.contenders_of(ContenderKind::Lock, None).await?;
    if contenders.is_empty() && !output.json {
        // Programs may use another prefix than this command.
        print_message(&format!("no locks below {}", client.key(["locks"])));
    }
    contenders::print(ContenderKind::Lock, contenders, output)
}
