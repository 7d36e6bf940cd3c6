//! Lists the holders and waiters of a lock or leadership: the contenders' keys, joined with their session records.
//!
//! A session record is a key that describes the process that owns the contender's lease.

use std::collections::{BTreeSet, HashMap};
use std::time::SystemTime;

use super::LockMode;
use crate::base::error::{ErrorKind, Result};
use crate::base::keyspace::Keyspace;
use crate::coordination::lock_session::Process;
use crate::protocol::kv_client::{KeyValue, KvClient, Op, Range, Txn};
use crate::transport::CallKind;

/// How many session records one transaction reads. etcd allows 128 operations by default.
const RECORDS_PER_REQUEST: usize = 100;

/// What a contender competes for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ContenderKind {
    /// A lock.
    Lock,
    /// The leadership of an election.
    Election,
}

/// A holder of a lock or leadership, or a waiter for it, whichever program it belongs to.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Contender {
    /// Whether it contends for a lock or in an election.
    pub kind: ContenderKind,
    /// The name of the lock or election.
    pub name: String,
    /// Whether it holds the lock or leads. False if it waits.
    pub holds: bool,
    /// Whether it shares the lock with others: a reader, or a contender with a limit above 1.
    pub shared: bool,
    /// The maximum number of holders that it has requested, if that is above 1.
    pub limit: Option<u32>,
    /// The identity of a candidate. Empty for locks. Bytes that are not UTF-8 are replaced.
    pub identity: String,
    /// The fencing token that it has, or will have once it holds the lock or leads.
    pub token: i64,
    /// The id of its lease.
    pub lease: i64,
    /// The host name of its process. Empty if it is unknown, as for programs that use the Go package go-core/etcd.
    pub host: String,
    /// The name of its program. Empty if it is unknown.
    pub program: String,
    /// The id of its process. 0 if it is unknown.
    pub pid: u32,
    /// When its lease was granted, by the clock of its host.
    pub since: Option<SystemTime>,
}

/// The contenders of one name, or of all names, sorted by name and position in the queue.
pub(crate) async fn list(
    kv_client: &KvClient,
    keyspace: &Keyspace,
    kind: ContenderKind,
    name: Option<&str>,
) -> Result<Vec<Contender>> {
    let queue_prefix = |name| match kind {
        ContenderKind::Lock => keyspace.lock_key(name) + "/",
        ContenderKind::Election => keyspace.election_key(name) + "/",
    };
    let kvs = kv_client.list_all(Range::prefix(queue_prefix(name.unwrap_or_default()))).await?.kvs;
    let mut contenders = contenders_in_queue_order(kind, queue_prefix("").len(), kvs);
    contenders.retain(|contender| name.is_none_or(|name| contender.name == name));
    let processes =
        processes(kv_client, keyspace, contenders.iter().map(|contender| contender.lease).collect()).await?;
    for contender in &mut contenders {
        if let Some(process) = processes.get(&contender.lease) {
            (contender.host, contender.program) = (process.host.clone(), process.program.clone());
            (contender.pid, contender.since) = (process.pid, process.since());
        }
    }
    Ok(contenders)
}

/// Sorts the keys into queues and finds their holders. The name begins after the first `prefix_len` bytes of a key.
fn contenders_in_queue_order(kind: ContenderKind, prefix_len: usize, kvs: Vec<KeyValue>) -> Vec<Contender> {
    let mut keys: Vec<_> = kvs
        .iter()
        .filter_map(|kv| {
            let below = kv.key.get(prefix_len..)?;
            let slash = below.iter().rposition(|byte| *byte == b'/')?;
            Some((&below[..slash], &below[slash + 1..], kv)).filter(|(_, segment, _)| !segment.is_empty())
        })
        .collect();
    keys.sort_by_key(|(name, _, kv)| (*name, kv.create_revision));
    let mut contenders = Vec::with_capacity(keys.len());
    for queue in keys.chunk_by(|a, b| a.0 == b.0) {
        let mut follows_exclusive = false;
        for (position, (name, segment, kv)) in queue.iter().enumerate() {
            let mode = if kind == ContenderKind::Lock {
                LockMode::from_key_value(segment, &kv.value)
            } else {
                LockMode::Exclusive
            };
            let shared = mode != LockMode::Exclusive;
            contenders.push(Contender {
                kind,
                name: String::from_utf8_lossy(name).into_owned(),
                holds: mode.holds_at(position, follows_exclusive),
                shared,
                limit: if let LockMode::Limited(limit) = mode { Some(limit) } else { None },
                identity: if shared { String::new() } else { String::from_utf8_lossy(&kv.value).into_owned() },
                token: kv.create_revision,
                lease: kv.lease,
                host: String::new(),
                program: String::new(),
                pid: 0,
                since: None,
            });
            follows_exclusive |= !shared;
        }
    }
    contenders
}

/// The processes that own these leases, from their session records. Records that are missing, malformed or not
/// permitted are omitted.
async fn processes(kv_client: &KvClient, keyspace: &Keyspace, leases: BTreeSet<i64>) -> Result<HashMap<i64, Process>> {
    let mut processes = HashMap::new();
    for leases in Vec::from_iter(leases).chunks(RECORDS_PER_REQUEST) {
        let read = leases.iter().fold(Txn::new(), |txn, lease| txn.then(Op::get(keyspace.session_key(*lease))));
        let records = match kv_client.commit(read, CallKind::Read).await {
            Err(error) if error.kind() == ErrorKind::PermissionDenied => break,
            read => read?.results,
        };
        for (lease, record) in leases.iter().zip(records) {
            let process = record.into_kvs().pop().and_then(|kv| serde_json::from_slice(&kv.value).ok());
            processes.extend(process.map(|process| (*lease, process)));
        }
    }
    Ok(processes)
}
