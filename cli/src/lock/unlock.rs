//! `gocore-etcd unlock`: frees a lock whose holder is stuck.

use clap::Args;
use gocore_etcd_core::{Client, Cmp, Compare, Contender, ContenderKind, Op, Range, Txn};

use super::contenders;
use crate::failure::{self, CliResult, Failure, print_message};
use crate::output::Output;

/// How many holders of a shared lock a message names.
const MAX_NAMED: usize = 10;

/// Take a lock from its holder, so that the next waiter gets it
///
/// This does not stop the holder's work, so end its process first if you can. The holder is told that the lock is lost,
/// unless it uses the Go package, and a command under `gocore-etcd` is killed. Its other locks stay.
#[derive(Args)]
#[command(after_help = "Prints the former holder as `locks` does. Exits with 66 if no holder has the token.\n\n\
                        Example: gocore-etcd unlock jobs/cleanup --token 4711")]
pub(crate) struct Arguments {
    /// The name of the lock
    name: String,
    /// The holder's fencing token, as `locks` shows it. A later holder has another, and so keeps the lock
    #[arg(long, value_name = "N")]
    token: i64,
}

pub(crate) async fn run(client: &Client, Arguments { name, token }: Arguments, output: Output) -> CliResult<()> {
    let mut holders = holders_of(client, &name).await?;
    if let Some(holder) = holders.iter().find(|holder| holder.token == token) {
        if delete_key(client, holder).await? {
            let caution = match holder.pid {
                0 => "it may never learn of that, as programs that use the Go package do not: end its process",
                _ => "its work may still run",
            };
            print_message(&format!("the lock {name} was taken from {}; {caution}", describe(holder)));
            return contenders::print(ContenderKind::Lock, vec![holder.clone()], output);
        }
        holders = holders_of(client, &name).await?;
    }
    let named: Vec<_> = holders.iter().take(MAX_NAMED).map(describe).collect();
    let state = match holders.len() {
        0 => format!("nobody holds it below {}", client.key(["locks"])),
        1..=MAX_NAMED => format!("it is held by {}", named.join(", ")),
        all => format!("it is held by {} and {} more", named.join(", "), all - MAX_NAMED),
    };
    Err(Failure::new(failure::NOT_FOUND, format!("no holder of the lock {name} has the token {token}: {state}")))
}

async fn holders_of(client: &Client, name: &str) -> CliResult<Vec<Contender>> {
    let mut contenders = client.contenders_of(ContenderKind::Lock, Some(name)).await?;
    contenders.retain(|contender| contender.holds);
    Ok(contenders)
}

/// Deletes a holder's key, and never its lease, which other locks may share. False if the key is gone already.
async fn delete_key(client: &Client, holder: &Contender) -> CliResult<bool> {
    let queue = client.key(["locks", &holder.name]) + "/";
    let created = Range::prefix(&*queue).created_since(holder.token).created_until(holder.token);
    let mut keys = client.kv().list(created.keys_only()).await?.kvs.into_iter().map(|kv| kv.key);
    // Keys further below belong to locks with longer names.
    let is_in_queue = |key: &Vec<u8>| key.strip_prefix(queue.as_bytes()).is_some_and(|rest| !rest.contains(&b'/'));
    let Some(key) = keys.find(is_in_queue) else { return Ok(false) };
    // A later holder of the same client may have the same key.
    let is_same_holder = Compare::create_revision(key.clone(), Cmp::Equal, holder.token);
    Ok(client.kv().commit(Txn::new().when(is_same_holder).then(Op::delete(key))).await?.succeeded)
}

fn describe(Contender { program, pid, host, token, .. }: &Contender) -> String {
    match pid {
        0 => format!("an unknown program (token {token})"),
        _ => format!("{program} (process {pid} on {host}, token {token})"),
    }
}
