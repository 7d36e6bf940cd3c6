// A published key: reading, changing and ending its publication.
#ifndef GOCORE_ETCD_KV_PUBLICATION_HPP
#define GOCORE_ETCD_KV_PUBLICATION_HPP

#include "../registry/registration.hpp"

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// A key under a lease that the client keeps alive, and writes again if it disappears. Created by Kv::publish. The
/// destructor removes it in the background. Calls wait for etcd for at most the client's request timeout.
class [[nodiscard]] Publication {
public:
    Publication() noexcept = default;
    /// Takes ownership of a handle of the C interface.
    explicit Publication(gocore_etcd_publication *handle) noexcept : handle_(handle) {}

    /// The key; lives as long as the publication.
    std::string_view key() const noexcept
    {
        size_t len = 0;
        const uint8_t *bytes = gocore_etcd_publication_key(handle_.get(), &len);
        return detail::view(bytes, len);
    }
    /// The id of the key's current lease. See gocore_etcd_publication_lease_id.
    int64_t lease_id() const noexcept { return gocore_etcd_publication_lease_id(handle_.get()); }
    /// The current state, as that of a service registration. It is `registered` while the key is in etcd.
    RegistrationState state() const noexcept
    {
        return static_cast<RegistrationState>(gocore_etcd_publication_state(handle_.get()));
    }

    /// Changes the value. False on an error. See gocore_etcd_publication_update.
    bool update(std::string_view value, Timeout timeout, Error &error) const noexcept
    {
        return gocore_etcd_publication_update(handle_.get(), value.data(), value.size(), timeout.for_request(),
                                              detail::ErrorOut(error)) == GOCORE_ETCD_STATUS_OK;
    }
    /// As update, without blocking. `handler(Error)` runs exactly once with the result, possibly before this returns.
    /// False on an error; then the handler never runs.
    template <typename Handler>
    bool update_async(std::string_view value, Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        return detail::call_async(std::forward<Handler>(handler), error, [&](auto... callback) {
            return gocore_etcd_publication_update_async(handle_.get(), value.data(), value.size(),
                                                        timeout.for_request(),
                                                        callback..., detail::ErrorOut(error));
        });
    }
    /// Deletes the key until resume, and keeps its lease. False on an error. See gocore_etcd_publication_pause.
    bool pause(Timeout timeout, Error &error) const noexcept
    {
        return gocore_etcd_publication_pause(handle_.get(), timeout.for_request(),
                                             detail::ErrorOut(error)) == GOCORE_ETCD_STATUS_OK;
    }
    /// As pause, without blocking. See update_async.
    template <typename Handler>
    bool pause_async(Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        return detail::call_async(std::forward<Handler>(handler), error, [&](auto... callback) {
            return gocore_etcd_publication_pause_async(handle_.get(), timeout.for_request(),
                                                       callback..., detail::ErrorOut(error));
        });
    }
    /// Ends the effect of pause. False on an error. See gocore_etcd_publication_resume.
    bool resume(Timeout timeout, Error &error) const noexcept
    {
        return gocore_etcd_publication_resume(handle_.get(), timeout.for_request(),
                                              detail::ErrorOut(error)) == GOCORE_ETCD_STATUS_OK;
    }
    /// As resume, without blocking. See update_async.
    template <typename Handler>
    bool resume_async(Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        return detail::call_async(std::forward<Handler>(handler), error, [&](auto... callback) {
            return gocore_etcd_publication_resume_async(handle_.get(), timeout.for_request(),
                                                        callback..., detail::ErrorOut(error));
        });
    }
    /// Removes the key. False on an error. See gocore_etcd_publication_unpublish.
    bool unpublish(Timeout timeout, Error &error) const noexcept
    {
        return gocore_etcd_publication_unpublish(handle_.get(), timeout.for_request(),
                                                 detail::ErrorOut(error)) == GOCORE_ETCD_STATUS_OK;
    }
    /// As unpublish, without blocking. See update_async.
    template <typename Handler>
    bool unpublish_async(Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        return detail::call_async(std::forward<Handler>(handler), error, [&](auto... callback) {
            return gocore_etcd_publication_unpublish_async(handle_.get(), timeout.for_request(),
                                                           callback..., detail::ErrorOut(error));
        });
    }
    /// Runs `handler(RegistrationState)` with the current state, and then at every change, until the key is
    /// unpublished. Empty on an error. See gocore_etcd_publication_on_state.
    template <typename Handler> Subscription on_state(Handler &&handler, Error &error) const noexcept
    {
        return detail::subscribe(std::forward<Handler>(handler), error, [&](auto... args) {
            gocore_etcd_publication_on_state(handle_.get(), detail::report_state<Handler>, args...,
                                             detail::ErrorOut(error));
        });
    }

    // The same calls with default arguments.
    bool update(std::string_view value, Error &error) const noexcept { return update(value, {}, error); }
    bool pause(Error &error) const noexcept { return pause({}, error); }
    bool resume(Error &error) const noexcept { return resume({}, error); }
    bool unpublish(Error &error) const noexcept { return unpublish({}, error); }

#if GOCORE_ETCD_HAS_EXCEPTIONS
    void update(std::string_view value, Timeout timeout = {}) const
    {
        detail::or_throw([&](Error &error) { return update(value, timeout, error); });
    }
    template <typename Handler> void update_async(std::string_view value, Timeout timeout, Handler &&handler) const
    {
        detail::or_throw(
            [&](Error &error) { return update_async(value, timeout, std::forward<Handler>(handler), error); });
    }
    void pause(Timeout timeout = {}) const
    {
        detail::or_throw([&](Error &error) { return pause(timeout, error); });
    }
    template <typename Handler> void pause_async(Timeout timeout, Handler &&handler) const
    {
        detail::or_throw(
            [&](Error &error) { return pause_async(timeout, std::forward<Handler>(handler), error); });
    }
    void resume(Timeout timeout = {}) const
    {
        detail::or_throw([&](Error &error) { return resume(timeout, error); });
    }
    template <typename Handler> void resume_async(Timeout timeout, Handler &&handler) const
    {
        detail::or_throw(
            [&](Error &error) { return resume_async(timeout, std::forward<Handler>(handler), error); });
    }
    void unpublish(Timeout timeout = {}) const
    {
        detail::or_throw([&](Error &error) { return unpublish(timeout, error); });
    }
    template <typename Handler> void unpublish_async(Timeout timeout, Handler &&handler) const
    {
        detail::or_throw(
            [&](Error &error) { return unpublish_async(timeout, std::forward<Handler>(handler), error); });
    }
    template <typename Handler> Subscription on_state(Handler &&handler) const
    {
        return detail::or_throw([&](Error &error) { return on_state(std::forward<Handler>(handler), error); });
    }
#endif

private:
    detail::Handle<gocore_etcd_publication, gocore_etcd_publication_free> handle_;
};

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_KV_PUBLICATION_HPP
