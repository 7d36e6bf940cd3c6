// Keys and values. Keys are absolute: the client's prefix is not added (Client::key builds a key below the prefix).
#ifndef GOCORE_ETCD_KV_HPP
#define GOCORE_ETCD_KV_HPP

#include "common/put.hpp"
#include "kv/entry.hpp"
#include "kv/presence.hpp"
#include "kv/previous.hpp"
#include "kv/publish.hpp"
#include "kv/range.hpp"
#include "kv/txn.hpp"
#include "kv/txn_result.hpp"
#include "kv/view.hpp"
#include "kv/watch.hpp"

#include <optional>

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// Options for reading a key. `revision`: reads the state at this revision; zero is the current one.
struct GetOptions {
    int64_t revision = 0;
    Timeout timeout = {};
    /// Lets any member answer, perhaps with stale data. See `serializable` in gocore_etcd_get_options.
    bool is_serializable = false;

    /// Sets `is_serializable`.
    GetOptions &serializable() noexcept
    {
        is_serializable = true;
        return *this;
    }
};

namespace detail {

inline gocore_etcd_get_options to_c(const GetOptions &options) noexcept
{
    gocore_etcd_get_options c_value = GOCORE_ETCD_GET_OPTIONS_INIT;
    c_value.revision = options.revision;
    c_value.serializable = options.is_serializable ? 1 : 0;
    return c_value;
}

/// Copies of results of the C interface.
inline Listing copy_of(const gocore_etcd_kv_listing *listing) { return Listing(listing); }

inline TxnResult copy_of(const gocore_etcd_txn_result *result) { return TxnResult(result); }

} // namespace detail

/// Keys and values. It does not keep its client alive: the client must outlive it.
class Kv : public WithWatches<Kv>, public WithPrevious<Kv>, public WithPresence<Kv>, public WithViews<Kv>,
           public WithPublishing<Kv> {
public:
    explicit Kv(gocore_etcd_client *client) noexcept : client_(client) {}
    gocore_etcd_client *get() const noexcept { return client_; }

    /// Reads one key. Empty if it does not exist, and on an error. See gocore_etcd_kv_get.
    std::optional<Entry> get(std::string_view key, const GetOptions &options, Error &error) const noexcept
    {
        const gocore_etcd_get_options c_options = detail::to_c(options);
        return detail::catch_oom(error, [&] {
            gocore_etcd_kv_entry *found = nullptr;
            gocore_etcd_kv_get(client_, key.data(), key.size(), &c_options, options.timeout.for_request(), &found,
                               detail::ErrorOut(error));
            return detail::take_entry(found);
        });
    }
    /// As get, without blocking. `handler(std::optional<Entry>, Error)` runs exactly once with the result, possibly
    /// before this returns. False on an error; then the handler never runs.
    template <typename Handler>
    bool get_async(std::string_view key, const GetOptions &options, Handler &&handler, Error &error) const noexcept
    {
        const gocore_etcd_get_options c_options = detail::to_c(options);
        const auto start = [&](auto... callback) {
            return gocore_etcd_kv_get_async(client_, key.data(), key.size(), &c_options, options.timeout.for_request(),
                                            callback..., detail::ErrorOut(error));
        };
        return detail::call_async_copying_result<std::optional<Entry>, gocore_etcd_kv_entry, gocore_etcd_kv_entry_free,
                                                 detail::copy_of>(std::forward<Handler>(handler), error, start);
    }
    /// Reads a range of keys. See gocore_etcd_kv_list.
    Listing list(const Range &range, Timeout timeout, Error &error) const noexcept
    {
        const gocore_etcd_range_options options = detail::to_c(range);
        return detail::catch_oom(error, [&] {
            gocore_etcd_kv_listing *found = nullptr;
            gocore_etcd_kv_list(client_, range.key.data(), range.key.size(), &options, timeout.for_request(), &found,
                                detail::ErrorOut(error));
            const detail::Handle<gocore_etcd_kv_listing, gocore_etcd_kv_listing_free> listing(found);
            return Listing(listing.get());
        });
    }
    /// As list, without blocking; see get_async. The handler is `handler(Listing, Error)`.
    template <typename Handler>
    bool list_async(const Range &range, Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        const gocore_etcd_range_options options = detail::to_c(range);
        const auto start = [&](auto... callback) {
            return gocore_etcd_kv_list_async(client_, range.key.data(), range.key.size(), &options,
                                             timeout.for_request(), callback..., detail::ErrorOut(error));
        };
        return detail::call_async_copying_result<Listing, gocore_etcd_kv_listing, gocore_etcd_kv_listing_free,
                                                 detail::copy_of>(std::forward<Handler>(handler), error, start);
    }
    /// Writes a key. Returns the revision. See gocore_etcd_kv_put.
    int64_t put(std::string_view key, std::string_view value, const PutOptions &options, Error &error) const noexcept
    {
        return detail::put(key, value, options,
                           [&](auto... args) { gocore_etcd_kv_put(client_, args..., detail::ErrorOut(error)); });
    }
    /// As put, without blocking; see get_async. The handler is `handler(int64_t revision, Error)`. The writes of one
    /// key keep the order of their calls. See "Order of writes" in docs/c-and-cpp.md.
    template <typename Handler>
    bool put_async(std::string_view key, std::string_view value, const PutOptions &options, Handler &&handler,
                   Error &error) const noexcept
    {
        return detail::put_async(key, value, options, std::forward<Handler>(handler), error, [&](auto... args) {
            return gocore_etcd_kv_put_async(client_, args..., detail::ErrorOut(error));
        });
    }
    /// Deletes a key or a range. Returns the number of deleted keys. See gocore_etcd_kv_delete.
    uint64_t remove(const Range &range, Timeout timeout, Error &error) const noexcept
    {
        const gocore_etcd_range_options options = detail::to_c(range);
        uint64_t deleted = 0;
        gocore_etcd_kv_delete(client_, range.key.data(), range.key.size(), &options, timeout.for_request(), &deleted,
                              detail::ErrorOut(error));
        return deleted;
    }
    /// As remove, without blocking; see get_async. The handler is `handler(uint64_t deleted, Error)`.
    template <typename Handler>
    bool remove_async(const Range &range, Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        const gocore_etcd_range_options options = detail::to_c(range);
        return detail::call_async_with_number<uint64_t>(std::forward<Handler>(handler), error, [&](auto... callback) {
            return gocore_etcd_kv_delete_async(client_, range.key.data(), range.key.size(), &options,
                                               timeout.for_request(), callback..., detail::ErrorOut(error));
        });
    }
    /// Executes a transaction. Conditions that do not hold are not an error: TxnResult::succeeded is then false. See
    /// gocore_etcd_kv_txn.
    TxnResult commit(const Txn &txn, Timeout timeout, Error &error) const noexcept
    {
        using Result = detail::Handle<gocore_etcd_txn_result, gocore_etcd_txn_result_free>;
        const Result result = detail::catch_oom(error, [&] {
            const detail::CTxn c_value(txn, error);
            gocore_etcd_txn_result *c_result = nullptr;
            if (!error)
                gocore_etcd_kv_txn(client_, c_value.get(), timeout.for_request(), &c_result, detail::ErrorOut(error));
            return Result(c_result);
        });
        if (!result)
            return TxnResult();
        // The transaction was executed, even if there is no memory for the copy.
        return detail::catch_oom(error, [&] { return TxnResult(result.get()); }, /*maybe_applied=*/true);
    }
    /// As commit, without blocking; see get_async. The handler is `handler(TxnResult, Error)`.
    template <typename Handler>
    bool commit_async(const Txn &txn, Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        return detail::catch_oom(error, [&] {
            const detail::CTxn c_value(txn, error);
            if (error)
                return false;
            const auto start = [&](auto... callback) {
                return gocore_etcd_kv_txn_async(client_, c_value.get(), timeout.for_request(), callback...,
                                                detail::ErrorOut(error));
            };
            return detail::call_async_copying_result<TxnResult, gocore_etcd_txn_result, gocore_etcd_txn_result_free,
                                                     detail::copy_of, /*writes=*/true>(
                std::forward<Handler>(handler), error, start);
        });
    }

    // The same calls with default arguments.
    std::optional<Entry> get(std::string_view key, Error &error) const noexcept { return get(key, {}, error); }
    Listing list(const Range &range, Error &error) const noexcept { return list(range, {}, error); }
    int64_t put(std::string_view key, std::string_view value, Error &error) const noexcept
    {
        return put(key, value, {}, error);
    }
    uint64_t remove(const Range &range, Error &error) const noexcept { return remove(range, {}, error); }
    TxnResult commit(const Txn &txn, Error &error) const noexcept { return commit(txn, {}, error); }

#if GOCORE_ETCD_HAS_EXCEPTIONS
    std::optional<Entry> get(std::string_view key, const GetOptions &options = {}) const
    {
        return detail::or_throw([&](Error &error) { return get(key, options, error); });
    }
    Listing list(const Range &range, Timeout timeout = {}) const
    {
        return detail::or_throw([&](Error &error) { return list(range, timeout, error); });
    }
    int64_t put(std::string_view key, std::string_view value, const PutOptions &options = {}) const
    {
        return detail::or_throw([&](Error &error) { return put(key, value, options, error); });
    }
    uint64_t remove(const Range &range, Timeout timeout = {}) const
    {
        return detail::or_throw([&](Error &error) { return remove(range, timeout, error); });
    }
    TxnResult commit(const Txn &txn, Timeout timeout = {}) const
    {
        return detail::or_throw([&](Error &error) { return commit(txn, timeout, error); });
    }
    template <typename Handler> void get_async(std::string_view key, const GetOptions &options, Handler &&handler) const
    {
        detail::or_throw([&](Error &error) { return get_async(key, options, std::forward<Handler>(handler), error); });
    }
    template <typename Handler> void list_async(const Range &range, Timeout timeout, Handler &&handler) const
    {
        detail::or_throw(
            [&](Error &error) { return list_async(range, timeout, std::forward<Handler>(handler), error); });
    }
    template <typename Handler>
    void put_async(std::string_view key, std::string_view value, const PutOptions &options, Handler &&handler) const
    {
        detail::or_throw(
            [&](Error &error) { return put_async(key, value, options, std::forward<Handler>(handler), error); });
    }
    template <typename Handler> void remove_async(const Range &range, Timeout timeout, Handler &&handler) const
    {
        detail::or_throw(
            [&](Error &error) { return remove_async(range, timeout, std::forward<Handler>(handler), error); });
    }
    template <typename Handler> void commit_async(const Txn &txn, Timeout timeout, Handler &&handler) const
    {
        detail::or_throw(
            [&](Error &error) { return commit_async(txn, timeout, std::forward<Handler>(handler), error); });
    }
#endif

private:
    gocore_etcd_client *client_;
};

/// The functions of Client for keys and values.
template <typename Client> class WithKv {
public:
    /// Access to keys and values. The client must outlive the result.
    Kv kv() const noexcept { return Kv(static_cast<const Client *>(this)->get()); }
};

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_KV_HPP
