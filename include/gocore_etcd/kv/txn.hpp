// Transactions: conditions, and the operations to run if they hold or do not hold.
#ifndef GOCORE_ETCD_KV_TXN_HPP
#define GOCORE_ETCD_KV_TXN_HPP

#include "range.hpp"
#include "txn_lock_guard.hpp"

#include <list>
#include <memory>
#include <utility>
#include <vector>

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

class Txn;

/// One operation of a transaction.
struct Op {
    int32_t kind = GOCORE_ETCD_OP_PUT;
    Range range;
    /// The value of a put.
    std::string bytes;
    /// The lease id of a put. Zero means no lease.
    int64_t under = 0;
    std::shared_ptr<const Txn> inner;

    /// Writes a key. `lease`: the id of the key's lease; when the lease ends, the key is deleted. Zero means no lease.
    static Op put(std::string_view key, std::string_view value, int64_t lease = 0)
    {
        return {GOCORE_ETCD_OP_PUT, Range(key), std::string(value), lease, nullptr};
    }
    /// As put. OpResult::entries has the key as it was before, or nothing if it did not exist. See
    /// GOCORE_ETCD_OP_PUT_WITH_PREV.
    static Op put_with_prev(std::string_view key, std::string_view value, int64_t lease = 0)
    {
        return {GOCORE_ETCD_OP_PUT_WITH_PREV, Range(key), std::string(value), lease, nullptr};
    }
    /// Reads a key or a range.
    static Op get(Range range) { return {GOCORE_ETCD_OP_GET, std::move(range), {}, 0, nullptr}; }
    /// Deletes a key or a range.
    static Op remove(Range range) { return {GOCORE_ETCD_OP_DELETE, std::move(range), {}, 0, nullptr}; }
    /// As remove. OpResult::entries has the deleted keys with their last values. See GOCORE_ETCD_OP_DELETE_WITH_PREV.
    static Op remove_with_prev(Range range)
    {
        return {GOCORE_ETCD_OP_DELETE_WITH_PREV, std::move(range), {}, 0, nullptr};
    }
    /// A nested transaction. If its conditions do not hold, the outer transaction still continues. That
    /// applies to its guards (Txn::guarded_by) too, so put guards on the outer one.
    static Op txn(Txn inner);
};

/// A transaction. No key may be written twice in it. Building one can only fail by running out of memory, as with the
/// containers of the standard library. Kv::commit checks and executes it.
class Txn {
public:
    /// Adds a condition; all must hold.
    Txn &when(Compare compare) { return compares_.push_back(std::move(compare)), *this; }
    /// Adds the condition that the owner of `lock` still holds it. The transaction may outlive the lock. The
    /// condition fails once etcd has released it: after unlock(), or shortly after the destructor, which releases it in
    /// the background. If `lock` is empty (has no handle), the commit is refused. A transaction may have several such
    /// conditions, called guards; all must hold.
    ///
    /// The operations of then() run only while the lock is held, unless a restore of etcd has brought back a former
    /// owner. After a loss, the commit fails with LOST. But if guards are the only conditions and otherwise() has
    /// operations, a loss runs these, writes included. See "Transactions" in docs/keys.md.
    Txn &guarded_by(const Lock &lock)
    {
        guard_ = lock.get();
        return when(detail::guard_condition(lock));
    }
    /// As above, for a leadership.
    Txn &guarded_by(const Leadership &leadership)
    {
        leadership_ = leadership.get();
        return when(detail::guard_condition(leadership));
    }
    /// Adds an operation to run if all conditions hold.
    Txn &then(Op op) { return then_.push_back(std::move(op)), *this; }
    /// Adds an operation to run if a condition does not hold.
    Txn &otherwise(Op op) { return else_.push_back(std::move(op)), *this; }

    /// The conditions.
    const std::vector<Compare> &compares() const noexcept { return compares_; }
    /// The operations that run if all conditions hold.
    const std::vector<Op> &then_ops() const noexcept { return then_; }
    /// The operations that run if a condition does not hold.
    const std::vector<Op> &else_ops() const noexcept { return else_; }
    /// The handle of the last Lock passed to guarded_by(), valid as long as that object. Its condition is among
    /// `compares`.
    const gocore_etcd_lock *guard() const noexcept { return guard_; }
    /// As Txn::guard, for the last Leadership.
    const gocore_etcd_leadership *leadership() const noexcept { return leadership_; }

private:
    std::vector<Compare> compares_;
    std::vector<Op> then_, else_;
    const gocore_etcd_lock *guard_ = nullptr;
    const gocore_etcd_leadership *leadership_ = nullptr;
};

inline Op Op::txn(Txn inner)
{
    return {GOCORE_ETCD_OP_TXN, {}, {}, 0, std::make_shared<const Txn>(std::move(inner))};
}

namespace detail {

/// A Txn as a C struct. It borrows the strings, and sets `error` if a guard is empty.
class CTxn {
public:
    CTxn(const Txn &txn, Error &error)
        : error_(error), compares_(txn.compares().size()), then_(txn.then_ops().size()), else_(txn.else_ops().size()),
          ranges_(txn.then_ops().size() + txn.else_ops().size())
    {
        for (const Compare &compare : txn.compares()) {
            refuse_empty_guard(compare, error);
            compares_.add(to_c(compare));
        }
        for (const Op &op : txn.then_ops())
            then_.add(to_c(op));
        for (const Op &op : txn.else_ops())
            else_.add(to_c(op));
        c_value_.compares = compares_.data();
        c_value_.compares_len = compares_.size();
        c_value_.then_ops = then_.data();
        c_value_.then_ops_len = then_.size();
        c_value_.else_ops = else_.data();
        c_value_.else_ops_len = else_.size();
    }
    CTxn(const CTxn &) = delete;
    CTxn &operator=(const CTxn &) = delete;
    const gocore_etcd_txn *get() const noexcept { return &c_value_; }

private:
    static gocore_etcd_compare to_c(const Compare &compare) noexcept
    {
        return {compare.key.data(), compare.key.size(),
                compare.end.data(), compare.end.size(),
                compare.target,     static_cast<int32_t>(compare.cmp),
                compare.number,     compare.bytes.data(),
                compare.bytes.size()};
    }

    gocore_etcd_op to_c(const Op &op)
    {
        gocore_etcd_op c_value = {};
        c_value.kind = op.kind;
        c_value.key = op.range.key.data();
        c_value.key_len = op.range.key.size();
        c_value.value = op.bytes.data();
        c_value.value_len = op.bytes.size();
        c_value.lease = op.under;
        c_value.range = &ranges_.add(detail::to_c(op.range));
        c_value.txn = op.inner ? inner_.emplace_back(*op.inner, error_).get() : nullptr;
        return c_value;
    }

    Error &error_;
    gocore_etcd_txn c_value_ = GOCORE_ETCD_TXN_INIT;
    CArray<gocore_etcd_compare> compares_;
    CArray<gocore_etcd_op> then_, else_;
    CArray<gocore_etcd_range_options> ranges_;
    // A list, because pointers to its elements stay valid.
    std::list<CTxn> inner_;
};

} // namespace detail

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_KV_TXN_HPP
