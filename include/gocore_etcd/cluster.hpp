// The cluster itself: its members and their status, its revision, and compaction.
#ifndef GOCORE_ETCD_CLUSTER_HPP
#define GOCORE_ETCD_CLUSTER_HPP

#include "cluster/member_listing.hpp"
#include "subscription.hpp"

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// Reads the members of the cluster, their status and the current revision, and compacts the history. This does not
/// keep its client alive: the client must outlive it.
///
/// The form of each function with `_async` does not block: `handler(result, Error)` runs exactly once, possibly before
/// the function returns. It returns false on an error; then the handler never runs.
class Cluster {
public:
    explicit Cluster(gocore_etcd_client *client) noexcept : client_(client) {}

    /// The members, sorted by name. Empty on an error. See gocore_etcd_cluster_members.
    std::vector<Member> members(Timeout timeout, Error &error) const noexcept
    {
        return detail::catch_oom(error, [&] {
            gocore_etcd_member_listing *result = nullptr;
            gocore_etcd_cluster_members(client_, timeout.for_request(), &result, detail::ErrorOut(error));
            const detail::Handle<gocore_etcd_member_listing, gocore_etcd_member_listing_free> owned(result);
            return detail::copy_members(owned.get());
        });
    }
    template <typename Handler>
    bool members_async(Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        const auto start = [&](auto... callback) {
            return gocore_etcd_cluster_members_async(client_, timeout.for_request(), callback...,
                                                     detail::ErrorOut(error));
        };
        return detail::call_async_copying_result<std::vector<Member>, gocore_etcd_member_listing,
                                                 gocore_etcd_member_listing_free, detail::copy_members>(
            std::forward<Handler>(handler), error, start);
    }
    /// The status of each member, sorted by name. Empty on an error. See gocore_etcd_cluster_status.
    std::vector<MemberStatus> status(Timeout timeout, Error &error) const noexcept
    {
        return detail::catch_oom(error, [&] {
            gocore_etcd_member_listing *result = nullptr;
            gocore_etcd_cluster_status(client_, timeout.for_request(), &result, detail::ErrorOut(error));
            const detail::Handle<gocore_etcd_member_listing, gocore_etcd_member_listing_free> owned(result);
            return detail::copy_status(owned.get());
        });
    }
    template <typename Handler>
    bool status_async(Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        const auto start = [&](auto... callback) {
            return gocore_etcd_cluster_status_async(client_, timeout.for_request(), callback...,
                                                    detail::ErrorOut(error));
        };
        return detail::call_async_copying_result<std::vector<MemberStatus>, gocore_etcd_member_listing,
                                                 gocore_etcd_member_listing_free, detail::copy_status>(
            std::forward<Handler>(handler), error, start);
    }
    /// The current revision of the store. 0 on an error. See gocore_etcd_cluster_revision.
    int64_t revision(Timeout timeout, Error &error) const noexcept
    {
        int64_t result = 0;
        gocore_etcd_cluster_revision(client_, timeout.for_request(), &result, detail::ErrorOut(error));
        return result;
    }
    template <typename Handler>
    bool revision_async(Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        const auto start = [&](auto... callback) {
            return gocore_etcd_cluster_revision_async(client_, timeout.for_request(), callback...,
                                                      detail::ErrorOut(error));
        };
        return detail::call_async_with_number<int64_t>(std::forward<Handler>(handler), error, start);
    }
    /// Removes the history before a revision, for all keys of all users. False on an error. The handler of
    /// compact_async is `handler(Error)`. See gocore_etcd_cluster_compact.
    bool compact(int64_t before, Timeout timeout, Error &error) const noexcept
    {
        return gocore_etcd_cluster_compact(client_, before, timeout.for_request(),
                                           detail::ErrorOut(error)) == GOCORE_ETCD_STATUS_OK;
    }
    template <typename Handler>
    bool compact_async(int64_t before, Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        const auto start = [&](auto... callback) {
            return gocore_etcd_cluster_compact_async(client_, before, timeout.for_request(), callback...,
                                                     detail::ErrorOut(error));
        };
        return detail::call_async(std::forward<Handler>(handler), error, start);
    }

    // The same calls with default arguments.
    std::vector<Member> members(Error &error) const noexcept { return members({}, error); }
    std::vector<MemberStatus> status(Error &error) const noexcept { return status({}, error); }
    int64_t revision(Error &error) const noexcept { return revision({}, error); }
    bool compact(int64_t before, Error &error) const noexcept { return compact(before, {}, error); }

#if GOCORE_ETCD_HAS_EXCEPTIONS
    std::vector<Member> members(Timeout timeout = {}) const
    {
        return detail::or_throw([&](Error &error) { return members(timeout, error); });
    }
    template <typename Handler> void members_async(Timeout timeout, Handler &&handler) const
    {
        detail::or_throw([&](Error &error) { return members_async(timeout, std::forward<Handler>(handler), error); });
    }
    std::vector<MemberStatus> status(Timeout timeout = {}) const
    {
        return detail::or_throw([&](Error &error) { return status(timeout, error); });
    }
    template <typename Handler> void status_async(Timeout timeout, Handler &&handler) const
    {
        detail::or_throw([&](Error &error) { return status_async(timeout, std::forward<Handler>(handler), error); });
    }
    int64_t revision(Timeout timeout = {}) const
    {
        return detail::or_throw([&](Error &error) { return revision(timeout, error); });
    }
    template <typename Handler> void revision_async(Timeout timeout, Handler &&handler) const
    {
        detail::or_throw([&](Error &error) { return revision_async(timeout, std::forward<Handler>(handler), error); });
    }
    void compact(int64_t before, Timeout timeout = {}) const
    {
        detail::or_throw([&](Error &error) { return compact(before, timeout, error); });
    }
    template <typename Handler> void compact_async(int64_t before, Timeout timeout, Handler &&handler) const
    {
        detail::or_throw([&](Error &error) {
            return compact_async(before, timeout, std::forward<Handler>(handler), error);
        });
    }
#endif

private:
    gocore_etcd_client *client_;
};

/// The functions of Client for the cluster.
template <typename Client> class WithCluster {
public:
    /// Access to the members, the revision and compaction. The client must outlive the result.
    Cluster cluster() const noexcept { return Cluster(static_cast<const Client *>(this)->get()); }
};

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_CLUSTER_HPP
