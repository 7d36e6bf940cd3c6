// Leases for the program's own keys: when a lease ends, the keys that were put under it are deleted.
#ifndef GOCORE_ETCD_LEASE_HPP
#define GOCORE_ETCD_LEASE_HPP

#include "common/lock_like.hpp"
#include "lease/leases.hpp"

#include <optional>

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// A lease that is kept alive. The destructor releases it in the background, which deletes its keys. So keep it in a
/// variable: `kv.put(key, value, {client.lease(10s).id()})` loses the key at once.
class [[nodiscard]] Lease
    : public Losable<gocore_etcd_lease, gocore_etcd_lease_loss_reason, gocore_etcd_lease_wait_lost,
                     gocore_etcd_lease_on_lost, gocore_etcd_lease_free> {
public:
    Lease() noexcept = default;
    /// Takes ownership of a handle of the C interface.
    explicit Lease(gocore_etcd_lease *handle) noexcept : Losable(handle) {}

    /// The lease's id in etcd, for PutOptions::lease and Op::put.
    int64_t id() const noexcept { return gocore_etcd_lease_id(handle_.get()); }
    /// Whether the lease is alive. This is a wait-free read. Once false, it stays false, and the keys are deleted soon.
    bool is_alive() const noexcept { return gocore_etcd_lease_is_alive(handle_.get()); }

    /// Revokes the lease, which deletes its keys. False on an error. See gocore_etcd_lease_release.
    bool release(Timeout timeout, Error &error) const noexcept
    {
        return gocore_etcd_lease_release(handle_.get(), timeout.for_request(), detail::ErrorOut(error)) ==
               GOCORE_ETCD_STATUS_OK;
    }
    /// As release, without blocking. `handler(Error)` runs exactly once with the result, possibly before this returns.
    /// False on an error; then the handler never runs.
    template <typename Handler> bool release_async(Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        return detail::call_async(std::forward<Handler>(handler), error, [&](auto... callback) {
            return gocore_etcd_lease_release_async(handle_.get(), timeout.for_request(), callback...,
                                                   detail::ErrorOut(error));
        });
    }

    // The same calls with default arguments.
    bool release(Error &error) const noexcept { return release({}, error); }

#if GOCORE_ETCD_HAS_EXCEPTIONS
    void release(Timeout timeout = {}) const
    {
        detail::or_throw([&](Error &error) { return release(timeout, error); });
    }
    template <typename Handler> void release_async(Timeout timeout, Handler &&handler) const
    {
        detail::or_throw([&](Error &error) { return release_async(timeout, std::forward<Handler>(handler), error); });
    }
#endif
};

/// The functions of Client for leases.
template <typename Client> class WithLeases {
public:
    /// Grants a lease and keeps it alive until it is released. `ttl`: how long its keys remain after this process has
    /// died. Empty on an error. See gocore_etcd_lease_grant.
    [[nodiscard]] std::optional<Lease> lease(Duration ttl, Timeout timeout, Error &error) const noexcept
    {
        gocore_etcd_lease *lease = nullptr;
        gocore_etcd_lease_grant(client(), ttl.count(), timeout.for_request(), &lease, detail::ErrorOut(error));
        return detail::adopt<Lease>(lease);
    }
    /// As lease, without blocking. `handler(std::optional<Lease>, Error)` runs exactly once with the result, possibly
    /// before this returns. False on an error; then the handler never runs.
    template <typename Handler>
    bool lease_async(Duration ttl, Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        return detail::call_async<Lease, gocore_etcd_lease>(
            std::forward<Handler>(handler), error, [&](auto... callback) {
                return gocore_etcd_lease_grant_async(client(), ttl.count(), timeout.for_request(), callback...,
                                                     detail::ErrorOut(error));
            });
    }

    /// Access to leases by their id, which this process does not renew automatically. The client must outlive the
    /// result.
    Leases leases() const noexcept { return Leases(client()); }

    // The same calls with default arguments.
    [[nodiscard]] std::optional<Lease> lease(Duration ttl, Error &error) const noexcept
    {
        return lease(ttl, {}, error);
    }

#if GOCORE_ETCD_HAS_EXCEPTIONS
    Lease lease(Duration ttl, Timeout timeout = {}) const
    {
        return *detail::or_throw([&](Error &error) { return lease(ttl, timeout, error); });
    }
    template <typename Handler> void lease_async(Duration ttl, Timeout timeout, Handler &&handler) const
    {
        detail::or_throw(
            [&](Error &error) { return lease_async(ttl, timeout, std::forward<Handler>(handler), error); });
    }
#endif

private:
    gocore_etcd_client *client() const noexcept { return static_cast<const Client *>(this)->get(); }
};

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_LEASE_HPP
