//! Transactions: conditions, and the operations of the branch that they select, in one revision.

use std::collections::BTreeSet;

use etcd_client::proto::{
    PbCompare, PbKeyValue, PbResponseHeader, PbResponseOp, PbTargetUnion, PbTxnOpRequest, PbTxnOpResponse,
    PbTxnRequest, PbTxnRequestOp, PbTxnResponse,
};

use super::{Store, contains};
use crate::rpc_error::{self, RpcError};

/// How many operations a path through nested transactions may have.
const MAX_OPERATIONS: usize = 128;

impl Store {
    /// Whether all operations of both branches are serializable reads.
    pub(crate) fn is_serializable(txn: &PbTxnRequest) -> bool {
        let mut ops = txn.success.iter().chain(&txn.failure);
        ops.all(|op| matches!(&op.request, Some(PbTxnOpRequest::RequestRange(range)) if range.serializable))
    }

    /// Whether a transaction could write. If not, it is a read.
    pub(crate) fn may_write(request: &PbTxnRequest) -> bool {
        request.success.iter().chain(&request.failure).any(|operation| match &operation.request {
            Some(PbTxnOpRequest::RequestRange(_)) | None => false,
            Some(PbTxnOpRequest::RequestTxn(inner)) => Self::may_write(inner),
            Some(_) => true,
        })
    }

    /// Runs a transaction. One that only reads sees the store at `read_revision`.
    pub(crate) fn txn(&mut self, request: &PbTxnRequest, read_revision: i64) -> Result<PbTxnResponse, RpcError> {
        check_size(request, MAX_OPERATIONS)?;
        check_keys(&request.success)?;
        check_keys(&request.failure)?;
        if !Self::may_write(request) {
            return self.run(request, read_revision);
        }
        self.check_chosen_branches(request)?;
        self.commit(|store, revision| store.run(request, revision))
    }

    /// Refuses the whole transaction if an operation of a chosen branch would fail.
    fn check_chosen_branches(&self, request: &PbTxnRequest) -> Result<(), RpcError> {
        for operation in self.branch(request, self.revision).1 {
            match &operation.request {
                Some(PbTxnOpRequest::RequestPut(put)) => self.check_put(put)?,
                Some(PbTxnOpRequest::RequestTxn(inner)) => self.check_chosen_branches(inner)?,
                _ => {}
            }
        }
        Ok(())
    }

    fn branch<'a>(&self, request: &'a PbTxnRequest, revision: i64) -> (bool, &'a [PbTxnRequestOp]) {
        let succeeded = request.compare.iter().all(|compare| self.holds(compare, revision));
        (succeeded, if succeeded { &request.success } else { &request.failure })
    }

    fn run(&mut self, request: &PbTxnRequest, revision: i64) -> Result<PbTxnResponse, RpcError> {
        let (succeeded, branch) = self.branch(request, revision);
        let mut responses = Vec::with_capacity(branch.len());
        for operation in branch {
            let response = match &operation.request {
                Some(PbTxnOpRequest::RequestRange(range)) => {
                    PbTxnOpResponse::ResponseRange(self.range(range, revision)?)
                }
                Some(PbTxnOpRequest::RequestPut(put)) => PbTxnOpResponse::ResponsePut(self.put_at(put, revision)),
                Some(PbTxnOpRequest::RequestDeleteRange(delete)) => {
                    PbTxnOpResponse::ResponseDeleteRange(self.delete_at(delete, revision))
                }
                Some(PbTxnOpRequest::RequestTxn(inner)) => {
                    let mut answer = self.run(inner, revision)?;
                    answer.header = Some(PbResponseHeader::default());
                    PbTxnOpResponse::ResponseTxn(answer)
                }
                None => return Err(rpc_error::EMPTY_KEY),
            };
            responses.push(PbResponseOp { response: Some(response) });
        }
        Ok(PbTxnResponse { header: None, succeeded, responses })
    }

    /// Whether a condition holds for each key of its range. An absent key has 0 as its version, revisions and lease,
    /// and fails every comparison of values.
    fn holds(&self, compare: &PbCompare, revision: i64) -> bool {
        let kvs: Vec<_> = self.keys_in_range(&compare.key, &compare.range_end, revision).collect();
        match kvs.is_empty() {
            true => {
                !matches!(compare.target_union, Some(PbTargetUnion::Value(_)))
                    && satisfies(compare, &PbKeyValue::default())
            }
            false => kvs.into_iter().all(|kv| satisfies(compare, kv)),
        }
    }
}

/// Whether one key satisfies the comparison.
fn satisfies(compare: &PbCompare, kv: &PbKeyValue) -> bool {
    let ordering = match &compare.target_union {
        Some(PbTargetUnion::Version(version)) => kv.version.cmp(version),
        Some(PbTargetUnion::CreateRevision(revision)) => kv.create_revision.cmp(revision),
        Some(PbTargetUnion::ModRevision(revision)) => kv.mod_revision.cmp(revision),
        Some(PbTargetUnion::Value(value)) => kv.value.cmp(value),
        Some(PbTargetUnion::Lease(lease)) => kv.lease.cmp(lease),
        None => return false,
    };
    match compare.result {
        0 => ordering.is_eq(),
        1 => ordering.is_gt(),
        2 => ordering.is_lt(),
        _ => ordering.is_ne(),
    }
}

fn check_size(request: &PbTxnRequest, limit: usize) -> Result<(), RpcError> {
    let widest = request.compare.len().max(request.success.len()).max(request.failure.len());
    let rest = limit.checked_sub(widest).ok_or(rpc_error::TOO_MANY_OPERATIONS)?;
    for operation in request.success.iter().chain(&request.failure) {
        if let Some(PbTxnOpRequest::RequestTxn(inner)) = &operation.request {
            check_size(inner, rest)?;
        }
    }
    Ok(())
}

/// The keys that a branch puts, and the ranges that it deletes.
type WrittenKeys = (BTreeSet<Vec<u8>>, Vec<(Vec<u8>, Vec<u8>)>);

/// Refuses a branch that changes a key twice. The two branches of a nested transaction may change the same key, because
/// only one of them runs. As in etcd, the puts of a nested transaction are compared with the deletes of the enclosing
/// branch and of earlier nested transactions.
fn check_keys(branch: &[PbTxnRequestOp]) -> Result<WrittenKeys, RpcError> {
    let is_deleted =
        |deletes: &[(Vec<u8>, Vec<u8>)], key: &[u8]| deletes.iter().any(|(start, end)| contains(start, end, key));
    let (mut puts, mut deletes): WrittenKeys = Default::default();
    for operation in branch {
        if let Some(PbTxnOpRequest::RequestDeleteRange(delete)) = &operation.request {
            deletes.push((delete.key.clone(), delete.range_end.clone()));
        }
    }
    for operation in branch {
        if let Some(PbTxnOpRequest::RequestTxn(inner)) = &operation.request {
            let (then, otherwise) = (check_keys(&inner.success)?, check_keys(&inner.failure)?);
            let both: BTreeSet<_> = then.0.into_iter().chain(otherwise.0).collect();
            if both.iter().any(|key| puts.contains(key) || is_deleted(&deletes, key)) {
                return Err(rpc_error::DUPLICATE_KEY);
            }
            puts.extend(both);
            deletes.extend(then.1.into_iter().chain(otherwise.1));
        }
    }
    for operation in branch {
        if let Some(PbTxnOpRequest::RequestPut(put)) = &operation.request
            && (is_deleted(&deletes, &put.key) || !puts.insert(put.key.clone()))
        {
            return Err(rpc_error::DUPLICATE_KEY);
        }
    }
    Ok((puts, deletes))
}
