// The conditions of a transaction.
#ifndef GOCORE_ETCD_KV_TXN_COMPARE_HPP
#define GOCORE_ETCD_KV_TXN_COMPARE_HPP

#include "../error.hpp"

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// How a condition compares what is in etcd with its operand.
enum class Cmp : int32_t {
    equal = GOCORE_ETCD_COMPARE_EQUAL,
    not_equal = GOCORE_ETCD_COMPARE_NOT_EQUAL,
    greater = GOCORE_ETCD_COMPARE_GREATER,
    less = GOCORE_ETCD_COMPARE_LESS,
};

/// One condition of a transaction. For a key that does not exist, revisions, version and lease are 0.
struct Compare {
    int32_t target = GOCORE_ETCD_TARGET_CREATE_REVISION;
    std::string key;
    Cmp cmp = Cmp::equal;
    /// The operand if `target` is a revision, the version or the lease.
    int64_t number = 0;
    /// The operand if `target` is the value.
    std::string bytes;
    /// If not empty, the condition applies to every key from `key` up to but not including `end`.
    std::string end;

    /// The key does not exist.
    static Compare absent(std::string_view key) { return create_revision(key, Cmp::equal, 0); }
    /// Compares the revision at which the key was last created.
    static Compare create_revision(std::string_view key, Cmp cmp, int64_t revision)
    {
        return {GOCORE_ETCD_TARGET_CREATE_REVISION, std::string(key), cmp, revision, {}, {}};
    }
    /// Compares the revision of the key's last change.
    static Compare mod_revision(std::string_view key, Cmp cmp, int64_t revision)
    {
        return {GOCORE_ETCD_TARGET_MOD_REVISION, std::string(key), cmp, revision, {}, {}};
    }
    /// Compares how often the key was put since its creation, including the creation.
    static Compare version(std::string_view key, Cmp cmp, int64_t version)
    {
        return {GOCORE_ETCD_TARGET_VERSION, std::string(key), cmp, version, {}, {}};
    }
    /// Compares the id of the key's lease; 0 for none.
    static Compare lease(std::string_view key, Cmp cmp, int64_t lease)
    {
        return {GOCORE_ETCD_TARGET_LEASE, std::string(key), cmp, lease, {}, {}};
    }
    /// Compares the value, byte by byte. If the key does not exist, the condition is false with every operator.
    static Compare value(std::string_view key, Cmp cmp, std::string_view value)
    {
        return {GOCORE_ETCD_TARGET_VALUE, std::string(key), cmp, 0, std::string(value), {}};
    }
};

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_KV_TXN_COMPARE_HPP
