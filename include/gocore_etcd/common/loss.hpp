// Why a lock, a leadership or a lease was lost.
#ifndef GOCORE_ETCD_COMMON_LOSS_HPP
#define GOCORE_ETCD_COMMON_LOSS_HPP

#include "../error.hpp"

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// Why a lock, leadership or lease was lost.
enum class LossReason : int32_t {
    /// It is held, or was released by its owner.
    none = 0,
    /// etcd did not confirm a renewal within the TTL: it could not be reached, or this process was suspended.
    expired = GOCORE_ETCD_LOSS_EXPIRED,
    /// Its key or lease ended in etcd before the TTL had passed: it was deleted or revoked, or is missing after a
    /// restore from a backup.
    deleted = GOCORE_ETCD_LOSS_DELETED,
    /// The client was closed.
    closed = GOCORE_ETCD_LOSS_CLOSED,
    /// The run of a job must stop: at its time limit, or because the wait of Client::stop_jobs has run out. Its key stays
    /// in etcd until its work has ended.
    stopped = GOCORE_ETCD_LOSS_STOPPED,
};

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_COMMON_LOSS_HPP
