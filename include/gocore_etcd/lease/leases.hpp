// Leases by their id, which the program renews itself.
#ifndef GOCORE_ETCD_LEASE_LEASES_HPP
#define GOCORE_ETCD_LEASE_LEASES_HPP

#include "../subscription.hpp"

#include <optional>
#include <vector>

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// A lease as etcd knows it.
struct LeaseInfo {
    /// How long the lease still lives if it is not renewed. etcd counts whole seconds.
    Milliseconds ttl{0};
    /// The TTL that the server has granted. Each renewal starts it again.
    Milliseconds granted_ttl{0};
    /// The keys attached to the lease. Empty if they were not requested.
    std::vector<std::string> keys;

    LeaseInfo() = default;
    explicit LeaseInfo(const gocore_etcd_lease_info *info)
        : ttl(gocore_etcd_lease_info_ttl_ms(info)), granted_ttl(gocore_etcd_lease_info_granted_ttl_ms(info))
    {
        for (size_t n = 0; n < gocore_etcd_lease_info_keys_len(info); ++n) {
            size_t len = 0;
            const uint8_t *key = gocore_etcd_lease_info_key(info, n, &len);
            keys.emplace_back(detail::view(key, len));
        }
    }
};

namespace detail {

inline gocore_etcd_time_to_live_options time_to_live_options(bool keys) noexcept
{
    gocore_etcd_time_to_live_options options = GOCORE_ETCD_TIME_TO_LIVE_OPTIONS_INIT;
    options.keys = keys ? 1 : 0;
    return options;
}

inline std::optional<LeaseInfo> copy_lease(const gocore_etcd_lease_info *info)
{
    return info == nullptr ? std::nullopt : std::optional<LeaseInfo>(std::in_place, info);
}

inline std::vector<int64_t> copy_ids(const gocore_etcd_lease_listing *listing)
{
    std::vector<int64_t> ids(gocore_etcd_lease_listing_len(listing));
    for (size_t n = 0; n < ids.size(); ++n)
        ids[n] = gocore_etcd_lease_listing_id(listing, n);
    return ids;
}

} // namespace detail

/// Grants, renews, reads and revokes leases by their id. A lease ends when its TTL has passed without a renewal, or
/// when it is revoked; its keys are deleted then. It does not end with this process or its client. For a lease that is
/// renewed automatically, use Client::lease. This does not keep its client alive: the client must outlive it.
///
/// The form of each function with `_async` does not block: `handler(result, Error)` runs exactly once, possibly before
/// the function returns. It returns false on an error; then the handler never runs.
class Leases {
public:
    explicit Leases(gocore_etcd_client *client) noexcept : client_(client) {}

    /// Grants a lease and returns its id, for PutOptions::lease and Op::put. `ttl`: how long it lives without a
    /// renewal. See gocore_etcd_leases_grant.
    int64_t grant(Duration ttl, Timeout timeout, Error &error) const noexcept
    {
        int64_t id = 0;
        gocore_etcd_leases_grant(client_, ttl.count(), timeout.for_request(), &id, detail::ErrorOut(error));
        return id;
    }
    template <typename Handler>
    bool grant_async(Duration ttl, Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        return detail::call_async_with_number<int64_t>(std::forward<Handler>(handler), error, [&](auto... callback) {
            return gocore_etcd_leases_grant_async(client_, ttl.count(), timeout.for_request(), callback...,
                                                  detail::ErrorOut(error));
        });
    }
    /// As grant, with an id that the caller chooses. False on an error. See gocore_etcd_leases_grant_with_id.
    bool grant_with_id(int64_t id, Duration ttl, Timeout timeout, Error &error) const noexcept
    {
        return gocore_etcd_leases_grant_with_id(client_, id, ttl.count(), timeout.for_request(),
                                                detail::ErrorOut(error)) == GOCORE_ETCD_STATUS_OK;
    }
    /// The handler is `handler(Error)`.
    template <typename Handler>
    bool grant_with_id_async(int64_t id, Duration ttl, Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        return detail::call_async(std::forward<Handler>(handler), error, [&](auto... callback) {
            return gocore_etcd_leases_grant_with_id_async(client_, id, ttl.count(), timeout.for_request(), callback...,
                                                          detail::ErrorOut(error));
        });
    }
    /// Renews a lease, so that its whole TTL begins again, and returns that TTL. See gocore_etcd_leases_renew.
    Milliseconds renew(int64_t id, Timeout timeout, Error &error) const noexcept
    {
        int64_t ttl = 0;
        gocore_etcd_leases_renew(client_, id, timeout.for_request(), &ttl, detail::ErrorOut(error));
        return Milliseconds(ttl);
    }
    template <typename Handler>
    bool renew_async(int64_t id, Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        using Data = detail::UserData<Handler>;
        const gocore_etcd_leases_callback callback = [](void *data, gocore_etcd_status, int64_t ttl,
                                                        gocore_etcd_error *err) {
            Error problem(err);
            detail::run_handler([&] { Data::of(data)(Milliseconds(ttl), std::move(problem)); });
        };
        return detail::start_async(std::forward<Handler>(handler), error, callback, [&](auto... args) {
            return gocore_etcd_leases_renew_async(client_, id, timeout.for_request(), args..., detail::ErrorOut(error));
        });
    }
    /// How long a lease still lives, and its keys if `keys` is set. Empty if the lease does not exist (any more), and
    /// on an error. See gocore_etcd_leases_time_to_live.
    std::optional<LeaseInfo> time_to_live(int64_t id, bool keys, Timeout timeout, Error &error) const noexcept
    {
        const gocore_etcd_time_to_live_options options = detail::time_to_live_options(keys);
        return detail::catch_oom(error, [&] {
            gocore_etcd_lease_info *found = nullptr;
            gocore_etcd_leases_time_to_live(client_, id, &options, timeout.for_request(), &found,
                                            detail::ErrorOut(error));
            const detail::Handle<gocore_etcd_lease_info, gocore_etcd_lease_info_free> info(found);
            return detail::copy_lease(info.get());
        });
    }
    template <typename Handler>
    bool time_to_live_async(int64_t id, bool keys, Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        const gocore_etcd_time_to_live_options options = detail::time_to_live_options(keys);
        const auto start = [&](auto... callback) {
            return gocore_etcd_leases_time_to_live_async(client_, id, &options, timeout.for_request(), callback...,
                                                         detail::ErrorOut(error));
        };
        return detail::call_async_copying_result<std::optional<LeaseInfo>, gocore_etcd_lease_info,
                                                 gocore_etcd_lease_info_free, detail::copy_lease>(
            std::forward<Handler>(handler), error, start);
    }
    /// Revokes a lease, which deletes its keys. False on an error. See gocore_etcd_leases_revoke.
    bool revoke(int64_t id, Timeout timeout, Error &error) const noexcept
    {
        return gocore_etcd_leases_revoke(client_, id, timeout.for_request(), detail::ErrorOut(error)) ==
               GOCORE_ETCD_STATUS_OK;
    }
    /// The handler is `handler(Error)`.
    template <typename Handler>
    bool revoke_async(int64_t id, Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        return detail::call_async(std::forward<Handler>(handler), error, [&](auto... callback) {
            return gocore_etcd_leases_revoke_async(client_, id, timeout.for_request(), callback...,
                                                   detail::ErrorOut(error));
        });
    }
    /// The ids of all leases of all clients, in ascending order. Empty on an error. See gocore_etcd_leases_list.
    std::vector<int64_t> list(Timeout timeout, Error &error) const noexcept
    {
        return detail::catch_oom(error, [&] {
            gocore_etcd_lease_listing *result = nullptr;
            gocore_etcd_leases_list(client_, timeout.for_request(), &result, detail::ErrorOut(error));
            const detail::Handle<gocore_etcd_lease_listing, gocore_etcd_lease_listing_free> owned(result);
            return detail::copy_ids(owned.get());
        });
    }
    template <typename Handler>
    bool list_async(Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        const auto start = [&](auto... callback) {
            return gocore_etcd_leases_list_async(client_, timeout.for_request(), callback..., detail::ErrorOut(error));
        };
        return detail::call_async_copying_result<std::vector<int64_t>, gocore_etcd_lease_listing,
                                                 gocore_etcd_lease_listing_free, detail::copy_ids>(
            std::forward<Handler>(handler), error, start);
    }

    // The same calls with default arguments.
    std::vector<int64_t> list(Error &error) const noexcept { return list({}, error); }
    int64_t grant(Duration ttl, Error &error) const noexcept { return grant(ttl, {}, error); }
    bool grant_with_id(int64_t id, Duration ttl, Error &error) const noexcept
    {
        return grant_with_id(id, ttl, {}, error);
    }
    Milliseconds renew(int64_t id, Error &error) const noexcept { return renew(id, {}, error); }
    std::optional<LeaseInfo> time_to_live(int64_t id, Error &error) const noexcept
    {
        return time_to_live(id, false, {}, error);
    }
    std::optional<LeaseInfo> time_to_live(int64_t id, bool keys, Error &error) const noexcept
    {
        return time_to_live(id, keys, {}, error);
    }
    bool revoke(int64_t id, Error &error) const noexcept { return revoke(id, {}, error); }

#if GOCORE_ETCD_HAS_EXCEPTIONS
    int64_t grant(Duration ttl, Timeout timeout = {}) const
    {
        return detail::or_throw([&](Error &error) { return grant(ttl, timeout, error); });
    }
    template <typename Handler> void grant_async(Duration ttl, Timeout timeout, Handler &&handler) const
    {
        detail::or_throw(
            [&](Error &error) { return grant_async(ttl, timeout, std::forward<Handler>(handler), error); });
    }
    void grant_with_id(int64_t id, Duration ttl, Timeout timeout = {}) const
    {
        detail::or_throw([&](Error &error) { return grant_with_id(id, ttl, timeout, error); });
    }
    template <typename Handler>
    void grant_with_id_async(int64_t id, Duration ttl, Timeout timeout, Handler &&handler) const
    {
        detail::or_throw(
            [&](Error &error) { return grant_with_id_async(id, ttl, timeout, std::forward<Handler>(handler), error); });
    }
    Milliseconds renew(int64_t id, Timeout timeout = {}) const
    {
        return detail::or_throw([&](Error &error) { return renew(id, timeout, error); });
    }
    template <typename Handler> void renew_async(int64_t id, Timeout timeout, Handler &&handler) const
    {
        detail::or_throw([&](Error &error) { return renew_async(id, timeout, std::forward<Handler>(handler), error); });
    }
    std::optional<LeaseInfo> time_to_live(int64_t id, bool keys = false, Timeout timeout = {}) const
    {
        return detail::or_throw([&](Error &error) { return time_to_live(id, keys, timeout, error); });
    }
    template <typename Handler> void time_to_live_async(int64_t id, bool keys, Timeout timeout, Handler &&handler) const
    {
        detail::or_throw([&](Error &error) {
            return time_to_live_async(id, keys, timeout, std::forward<Handler>(handler), error);
        });
    }
    void revoke(int64_t id, Timeout timeout = {}) const
    {
        detail::or_throw([&](Error &error) { return revoke(id, timeout, error); });
    }
    template <typename Handler> void revoke_async(int64_t id, Timeout timeout, Handler &&handler) const
    {
        detail::or_throw(
            [&](Error &error) { return revoke_async(id, timeout, std::forward<Handler>(handler), error); });
    }
    std::vector<int64_t> list(Timeout timeout = {}) const
    {
        return detail::or_throw([&](Error &error) { return list(timeout, error); });
    }
    template <typename Handler> void list_async(Timeout timeout, Handler &&handler) const
    {
        detail::or_throw([&](Error &error) { return list_async(timeout, std::forward<Handler>(handler), error); });
    }
#endif

private:
    gocore_etcd_client *client_;
};

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_LEASE_LEASES_HPP
