//! Finds the first contender in a queue, or those that we must wait for. Any client may have written the keys.
//!
//! A contender is a holder of a lock or leadership, or a waiter for it. It has one key in the queue.

use super::LockMode;
use crate::base::error::Result;
use crate::base::keyspace::direct_child_name;
use crate::protocol::kv_client::{KeyValue, KvClient, Op, OpResult, Range, SortBy, Txn};
use crate::transport::CallKind;

/// The first contender, with its value.
pub(super) async fn first_contender(kv_client: &KvClient, queue: &str) -> Result<Option<KeyValue>> {
    let mut found = kv_client.list(Range::prefix(queue).sort_by(SortBy::CreateRevision).limit(1)).await?;
    let revision = found.revision;
    match found.kvs.pop() {
        Some(kv) if !is_contender(queue, &kv) => {
            let all = all_contenders(kv_client, queue, revision).await?;
            let Some(first) = all.into_iter().min_by_key(|kv| kv.create_revision) else { return Ok(None) };
            // This contender was found in a listing without values, so read its value.
            Ok(kv_client.list(Range::key(first.key).at_revision(revision)).await?.kvs.pop())
        }
        first => Ok(first),
    }
}

/// The number of keys that existed before the one that was put at `revision`. Includes keys of nested names (`jobs/1`
/// below `jobs`), which are not contenders.
pub(super) async fn count_before(kv_client: &KvClient, queue: &str, revision: i64) -> Result<u64> {
    let all = kv_client.list(Range::prefix(queue).at_revision(revision).count_only()).await?;
    Ok(all.count.saturating_sub(1))
}

/// Whether a contender of this mode that entered now would have to wait. 1 request.
pub(super) async fn would_wait(kv_client: &KvClient, queue: &str, mode: LockMode) -> Result<bool> {
    let found = match <[Range; 1]>::try_from(mode.predecessor_ranges(queue, 0)) {
        Ok([range]) => kv_client.list(range).await?.kvs,
        Err(ranges) => {
            let read = ranges.into_iter().map(Op::Get).fold(Txn::new(), Txn::then);
            kv_client.commit(read, CallKind::Read).await?.results.into_iter().flat_map(OpResult::into_kvs).collect()
        }
    };
    Ok(!blockers(kv_client, queue, mode, found, 0, i64::MAX).await?.is_empty())
}

/// [`LockMode::blockers`] for the contender whose key was created at `own_revision`. `found` is the result of
/// [`LockMode::predecessor_ranges`] at `revision` (0 is the current one). If that contains a key of a nested name, this
/// reads the whole queue.
pub(super) async fn blockers(
    kv_client: &KvClient,
    queue: &str,
    mode: LockMode,
    mut found: Vec<KeyValue>,
    revision: i64,
    own_revision: i64,
) -> Result<Vec<KeyValue>> {
    if !are_predecessors(queue, &found, own_revision) {
        found = all_contenders(kv_client, queue, revision).await?;
        found.retain(|kv| kv.create_revision < own_revision);
    }
    Ok(mode.blockers(queue, found))
}

/// Whether all these keys are contenders that were created before the revision `own_revision`.
pub(super) fn are_predecessors(queue: &str, found: &[KeyValue], own_revision: i64) -> bool {
    found.iter().all(|kv| is_contender(queue, kv) && kv.create_revision < own_revision)
}

/// All contenders at `revision`, without values.
async fn all_contenders(kv_client: &KvClient, queue: &str, revision: i64) -> Result<Vec<KeyValue>> {
    let mut all = kv_client.list_all(Range::prefix(queue).at_revision(revision).keys_only()).await?.kvs;
    all.retain(|kv| is_contender(queue, kv));
    Ok(all)
}

fn is_contender(queue: &str, kv: &KeyValue) -> bool {
    direct_child_name(queue.as_bytes(), &kv.key).is_some()
}
