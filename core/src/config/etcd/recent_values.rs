//! Tells a document that was never stored from one that the Go package has just deleted in order to save it.
//!
//! etcd does not say when a key was deleted, so this looks for keys at earlier revisions.

use crate::base::error::{ErrorKind, Result};
use crate::protocol::kv_client::{KvClient, Op, OpResult, Range, Txn};
use crate::transport::CallKind;

/// How many revisions a request looks back. The next distance is tried if etcd has compacted that far. A busy cluster
/// needs about a second for the first.
const MAX_DISTANCES: [i64; 5] = [16_384, 1024, 64, 8, 1];

/// A compaction up to this many revisions ago is located exactly, by bisection.
const MAX_SEARCHED_DISTANCE: i64 = 64;

/// Whether there were keys below `prefix` shortly before `revision`. Sends one request, unless etcd has compacted.
///
/// It misses a document whose life, in revisions, was shorter than a quarter of the time since its deletion.
///
/// # Errors
/// Those of any request. Compacted if not even the previous revision is left.
pub(super) async fn had_values(kv: &KvClient, prefix: &str, revision: i64) -> Result<bool> {
    let look_back = async |max_distance| {
        let first_key = |revision| Op::Get(Range::prefix(prefix).at_revision(revision).limit(1).keys_only());
        let txn = distances(max_distance).map(|distance| revision - distance).filter(|revision| *revision > 0);
        let found = kv.commit(txn.map(first_key).fold(Txn::new(), Txn::then), CallKind::ReadOfHistory).await?;
        Ok(found.results.into_iter().flat_map(OpResult::into_kvs).next().is_some())
    };
    let is_compacted = |result: &Result<bool>| result.as_ref().is_err_and(|error| error.kind() == ErrorKind::Compacted);
    let mut result = Ok(true);
    let mut readable = 0;
    let mut compacted = 0;
    for max_distance in MAX_DISTANCES {
        result = look_back(max_distance).await;
        if !is_compacted(&result) {
            readable = max_distance;
            break;
        }
        compacted = max_distance;
    }
    // Few revisions may have passed since the deletion, so the oldest one that is left must be read.
    while matches!(result, Ok(false)) && (readable + 2..=MAX_SEARCHED_DISTANCE).contains(&compacted) {
        let middle = readable + (compacted - readable) / 2;
        let found = look_back(middle).await;
        if is_compacted(&found) {
            compacted = middle;
        } else {
            readable = middle;
            result = found;
        }
    }
    result
}

/// From 0 to `max`, each about a quarter more than the one before: at most 45.
fn distances(max: i64) -> impl Iterator<Item = i64> {
    std::iter::successors(Some(0), move |&last| (last < max).then(|| (last + (last / 4).max(1)).min(max)))
}
