// Calls that depend on whether a key exists: creating it, and waiting for it.
#ifndef GOCORE_ETCD_KV_PRESENCE_HPP
#define GOCORE_ETCD_KV_PRESENCE_HPP

#include "../cancel.hpp"
#include "../common/put.hpp"
#include "../subscription.hpp"
#include "entry.hpp"

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// The functions of Kv that depend on whether a key exists.
template <typename Kv> class WithPresence {
public:
    /// Writes a key unless it exists, as one atomic operation. Returns the revision of the write; 0 if the key existed,
    /// and on an error. See gocore_etcd_kv_put_if_absent.
    int64_t put_if_absent(std::string_view key, std::string_view value, const PutOptions &options,
                          Error &error) const noexcept
    {
        const auto write =
            [&](auto... args) { gocore_etcd_kv_put_if_absent(client(), args..., detail::ErrorOut(error)); };
        return detail::put(key, value, options, write);
    }
    /// As put_if_absent, without blocking. `handler(int64_t revision, Error)` runs exactly once with the result,
    /// possibly before this returns. False on an error; then the handler never runs.
    template <typename Handler>
    bool put_if_absent_async(std::string_view key, std::string_view value, const PutOptions &options, Handler &&handler,
                             Error &error) const noexcept
    {
        const gocore_etcd_put_options c_options = detail::to_c(options);
        return detail::call_async_with_number<int64_t>(std::forward<Handler>(handler), error, [&](auto... callback) {
            return gocore_etcd_kv_put_if_absent_async(client(), key.data(), key.size(), value.data(), value.size(),
                                                      &c_options, options.timeout.for_request(), callback...,
                                                      detail::ErrorOut(error));
        });
    }
    /// Returns a key as soon as it exists. `timeout`: by default there is none. Empty on an error. See
    /// gocore_etcd_kv_wait_for.
    std::optional<Entry> wait_for(std::string_view key, Timeout timeout, const CancelToken *cancel,
                                  Error &error) const noexcept
    {
        return detail::catch_oom(error, [&] {
            gocore_etcd_kv_entry *found = nullptr;
            gocore_etcd_kv_wait_for(client(), key.data(), key.size(), timeout.for_wait(), detail::handle_of(cancel),
                                    &found, detail::ErrorOut(error));
            return detail::take_entry(found);
        });
    }
    /// As wait_for, without blocking; see put_if_absent_async. The handler is `handler(std::optional<Entry>, Error)`.
    template <typename Handler>
    bool wait_for_async(std::string_view key, Timeout timeout, const CancelToken *cancel, Handler &&handler,
                        Error &error) const noexcept
    {
        const auto start = [&](auto... callback) {
            return gocore_etcd_kv_wait_for_async(client(), key.data(), key.size(), timeout.for_wait(),
                                                 detail::handle_of(cancel), callback..., detail::ErrorOut(error));
        };
        return detail::call_async_copying_result<std::optional<Entry>, gocore_etcd_kv_entry, gocore_etcd_kv_entry_free,
                                  detail::copy_of>(
            std::forward<Handler>(handler), error, start);
    }

    // The same calls with default arguments.
    int64_t put_if_absent(std::string_view key, std::string_view value, Error &error) const noexcept
    {
        return put_if_absent(key, value, {}, error);
    }
    std::optional<Entry> wait_for(std::string_view key, Error &error) const noexcept
    {
        return wait_for(key, {}, nullptr, error);
    }
    std::optional<Entry> wait_for(std::string_view key, Timeout timeout, Error &error) const noexcept
    {
        return wait_for(key, timeout, nullptr, error);
    }

#if GOCORE_ETCD_HAS_EXCEPTIONS
    int64_t put_if_absent(std::string_view key, std::string_view value, const PutOptions &options = {}) const
    {
        return detail::or_throw([&](Error &error) { return put_if_absent(key, value, options, error); });
    }
    template <typename Handler>
    void put_if_absent_async(std::string_view key, std::string_view value, const PutOptions &options,
                             Handler &&handler) const
    {
        detail::or_throw([&](Error &error) {
            return put_if_absent_async(key, value, options, std::forward<Handler>(handler), error);
        });
    }
    Entry wait_for(std::string_view key, Timeout timeout = {}, const CancelToken *cancel = nullptr) const
    {
        return *detail::or_throw([&](Error &error) { return wait_for(key, timeout, cancel, error); });
    }
    template <typename Handler>
    void wait_for_async(std::string_view key, Timeout timeout, const CancelToken *cancel, Handler &&handler) const
    {
        detail::or_throw(
            [&](Error &error) { return wait_for_async(key, timeout, cancel, std::forward<Handler>(handler), error); });
    }
#endif

private:
    gocore_etcd_client *client() const noexcept { return static_cast<const Kv *>(this)->get(); }
};

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_KV_PRESENCE_HPP
