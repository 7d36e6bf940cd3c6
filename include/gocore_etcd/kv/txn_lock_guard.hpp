// Guards: the condition of a transaction that a lock or leadership is still held.
#ifndef GOCORE_ETCD_KV_TXN_LOCK_GUARD_HPP
#define GOCORE_ETCD_KV_TXN_LOCK_GUARD_HPP

#include "../election/leadership.hpp"
#include "../lock.hpp"
#include "txn_compare.hpp"

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

namespace detail {

/// The compare target for a lock or leadership that is empty (has no handle). No GOCORE_ETCD_TARGET_* has this number.
inline constexpr int32_t empty_guard = -1;

/// Frees `key`, which is NULL for an empty lock or leadership.
inline Compare guard_condition(char *key, int64_t token)
{
    const Handle<char, gocore_etcd_string_free> owned(key);
    return {key == nullptr ? empty_guard : GOCORE_ETCD_TARGET_GUARD, std::string(view(key)), Cmp::equal, token, {}, {}};
}

inline Compare guard_condition(const Lock &lock)
{
    return guard_condition(gocore_etcd_lock_guard_key(lock.get()), lock.token());
}

inline Compare guard_condition(const Leadership &leadership)
{
    return guard_condition(gocore_etcd_leadership_guard_key(leadership.get()), leadership.token());
}

/// Sets `error` if the condition was made from an empty lock or leadership.
inline void refuse_empty_guard(const Compare &compare, Error &error) noexcept
{
    if (compare.target == empty_guard)
        error = Error(GOCORE_ETCD_STATUS_INVALID_ARGUMENT,
                      "invalid argument: txn.guarded_by: the lock or leadership is empty");
}

} // namespace detail

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_KV_TXN_LOCK_GUARD_HPP
