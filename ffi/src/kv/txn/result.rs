//! Results of transactions
//!
//! The results of a transaction's operations, in order. They are plain values and belong to no client.

use std::ptr;

use gocore_etcd_core::{OpResult, TxnResult};

use crate::common::args::read_handle_or;
use crate::common::out;
use crate::kv::entry::{entries, entry_at, gocore_etcd_kv_entry};
use crate::kv::txn::{
    GOCORE_ETCD_OP_DELETE, GOCORE_ETCD_OP_DELETE_WITH_PREV, GOCORE_ETCD_OP_GET, GOCORE_ETCD_OP_PUT,
    GOCORE_ETCD_OP_PUT_WITH_PREV, GOCORE_ETCD_OP_TXN,
};

/// The result of a transaction.
///
/// Ownership: the caller frees a result from gocore_etcd_kv_txn with gocore_etcd_txn_result_free. The result of a
/// nested transaction is const and borrowed from the outer one. Threads: any number may read it at once.
pub struct gocore_etcd_txn_result {
    succeeded: bool,
    revision: i64,
    results: Vec<OpOutcome>,
}

/// The result of one operation.
enum OpOutcome {
    Put,
    Get(Vec<gocore_etcd_kv_entry>),
    Delete(u64),
    Txn(gocore_etcd_txn_result),
    PutWithPrev(Vec<gocore_etcd_kv_entry>),
    DeleteWithPrev(Vec<gocore_etcd_kv_entry>),
    /// A result that the core may add later. No operation of this interface has it.
    Other,
}

impl From<TxnResult> for gocore_etcd_txn_result {
    fn from(TxnResult { succeeded, revision, results }: TxnResult) -> Self {
        let results = results.into_iter().map(|result| match result {
            OpResult::Put => OpOutcome::Put,
            OpResult::Get(kvs) => OpOutcome::Get(entries(kvs)),
            OpResult::Delete(deleted) => OpOutcome::Delete(deleted),
            OpResult::Txn(inner) => OpOutcome::Txn(inner.into()),
            OpResult::PutWithPrev(prev_kv) => OpOutcome::PutWithPrev(entries(Vec::from_iter(prev_kv))),
            OpResult::DeleteWithPrev(kvs) => OpOutcome::DeleteWithPrev(entries(kvs)),
            _ => OpOutcome::Other,
        });
        Self { succeeded, revision, results: results.collect() }
    }
}

/// Whether all conditions held. If so, the results are those of `then_ops`, otherwise those of `else_ops`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_txn_result_succeeded(result: *const gocore_etcd_txn_result) -> bool {
    read_handle_or(result, false, |result| result.succeeded)
}

/// The revision of the transaction. 0 for a nested one.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_txn_result_revision(result: *const gocore_etcd_txn_result) -> i64 {
    read_handle_or(result, 0, |result| result.revision)
}

/// The number of operations that were run.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_txn_result_len(result: *const gocore_etcd_txn_result) -> usize {
    read_handle_or(result, 0, |result| result.results.len())
}

/// The kind of operation `index`: one of GOCORE_ETCD_OP_…. 0 beyond the last.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_txn_result_kind(result: *const gocore_etcd_txn_result, index: usize) -> i32 {
    read_handle_or(result, 0, |result| match result.results.get(index) {
        Some(OpOutcome::Put) => GOCORE_ETCD_OP_PUT,
        Some(OpOutcome::Get(_)) => GOCORE_ETCD_OP_GET,
        Some(OpOutcome::Delete(_)) => GOCORE_ETCD_OP_DELETE,
        Some(OpOutcome::Txn(_)) => GOCORE_ETCD_OP_TXN,
        Some(OpOutcome::PutWithPrev(_)) => GOCORE_ETCD_OP_PUT_WITH_PREV,
        Some(OpOutcome::DeleteWithPrev(_)) => GOCORE_ETCD_OP_DELETE_WITH_PREV,
        Some(OpOutcome::Other) | None => 0,
    })
}

/// The number of entries that operation `index` read: those of a get, or the previous ones of an operation that asks
/// for them. 0 for any other kind of operation.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_txn_result_entries_len(result: *const gocore_etcd_txn_result, index: usize) -> usize {
    read_handle_or(result, 0, |result| entries_read_by_op(result, index).len())
}

/// Entry number `entry` of those that operation `index` read, or NULL if there is none.
///
/// Ownership: borrowed from `result`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_txn_result_entry(
    result: *const gocore_etcd_txn_result,
    index: usize,
    entry: usize,
) -> *const gocore_etcd_kv_entry {
    read_handle_or(result, ptr::null(), |result| entry_at(entries_read_by_op(result, index), entry))
}

/// The number of keys that operation `index` deleted. 0 for any other kind of operation.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_txn_result_deleted(result: *const gocore_etcd_txn_result, index: usize) -> u64 {
    read_handle_or(result, 0, |result| match result.results.get(index) {
        Some(OpOutcome::Delete(deleted)) => *deleted,
        Some(OpOutcome::DeleteWithPrev(kvs)) => kvs.len() as u64,
        _ => 0,
    })
}

/// The result of the nested transaction that operation `index` ran, or NULL for any other kind of operation.
///
/// Ownership: borrowed from `result`.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_txn_result_txn(
    result: *const gocore_etcd_txn_result,
    index: usize,
) -> *const gocore_etcd_txn_result {
    read_handle_or(result, ptr::null(), |result| match result.results.get(index) {
        Some(OpOutcome::Txn(inner)) => inner,
        _ => ptr::null(),
    })
}

/// Frees a result and everything in it. NULL is allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gocore_etcd_txn_result_free(result: *mut gocore_etcd_txn_result) {
    out::free(result);
}

/// The entries that the operation at `index` has read.
fn entries_read_by_op(result: &gocore_etcd_txn_result, index: usize) -> &[gocore_etcd_kv_entry] {
    match result.results.get(index) {
        Some(OpOutcome::Get(kvs) | OpOutcome::PutWithPrev(kvs) | OpOutcome::DeleteWithPrev(kvs)) => kvs,
        _ => &[],
    }
}
