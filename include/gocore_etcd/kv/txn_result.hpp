// The result of a transaction.
#ifndef GOCORE_ETCD_KV_TXN_RESULT_HPP
#define GOCORE_ETCD_KV_TXN_RESULT_HPP

#include "entry.hpp"

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

struct OpResult;

/// A copy of the result of a transaction.
struct TxnResult {
    /// Whether all conditions held. If so, the results are those of the operations of `then`, otherwise those of
    /// `otherwise`, in order.
    bool succeeded = false;
    /// The revision of the transaction. 0 for a nested one.
    int64_t revision = 0;
    std::vector<OpResult> results;

    TxnResult() = default;
    explicit TxnResult(const gocore_etcd_txn_result *result);
};

/// The result of one operation. Fields that do not apply to its kind are empty.
struct OpResult {
    /// One of GOCORE_ETCD_OP_….
    int32_t kind = 0;
    /// The entries that a get has read, or the previous ones of a put_with_prev or remove_with_prev.
    std::vector<Entry> entries;
    /// The number of keys that a remove has deleted.
    uint64_t deleted = 0;
    /// The result of a nested transaction.
    TxnResult txn;

    OpResult() = default;
    OpResult(const gocore_etcd_txn_result *result, size_t index)
        : kind(gocore_etcd_txn_result_kind(result, index)), entries(gocore_etcd_txn_result_entries_len(result, index)),
          deleted(gocore_etcd_txn_result_deleted(result, index)), txn(gocore_etcd_txn_result_txn(result, index))
    {
        for (size_t n = 0; n < entries.size(); ++n)
            entries[n] = Entry(gocore_etcd_txn_result_entry(result, index, n));
    }
};

inline TxnResult::TxnResult(const gocore_etcd_txn_result *result)
    : succeeded(gocore_etcd_txn_result_succeeded(result)), revision(gocore_etcd_txn_result_revision(result)),
      results(gocore_etcd_txn_result_len(result))
{
    for (size_t n = 0; n < results.size(); ++n)
        results[n] = OpResult(result, n);
}

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_KV_TXN_RESULT_HPP
