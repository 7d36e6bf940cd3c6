// Writes that return what was there before, and a delete that returns its revision.
#ifndef GOCORE_ETCD_KV_PREVIOUS_HPP
#define GOCORE_ETCD_KV_PREVIOUS_HPP

#include "../common/put.hpp"
#include "../subscription.hpp"
#include "entry.hpp"
#include "range.hpp"

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// The result of Kv::put_with_prev.
struct PutResult {
    /// The revision of the write.
    int64_t revision = 0;
    /// The key as it was before. Empty if it did not exist.
    std::optional<Entry> prev_kv;
};

namespace detail {

/// Copies the C result into a PutResult, and frees `entry`.
template <typename = void>
PutResult put_result(int64_t revision, gocore_etcd_kv_entry *entry, Error &error) noexcept
{
    const Handle<gocore_etcd_kv_entry, gocore_etcd_kv_entry_free> owned(entry);
    if (error)
        return {};
    // The key was written, even if there is no memory for the copy.
    return catch_oom(
        error, [&] { return PutResult{revision, owned ? std::optional<Entry>(owned.get()) : std::nullopt}; },
        /*maybe_applied=*/true);
}

} // namespace detail

/// The functions of Kv that return previous values, for which the user needs permission to read the keys too, or the
/// revision of a delete.
template <typename Kv> class WithPrevious {
public:
    /// Writes a key and returns its previous value, as one atomic operation. See gocore_etcd_kv_put_with_prev.
    PutResult put_with_prev(std::string_view key, std::string_view value, const PutOptions &options,
                            Error &error) const noexcept
    {
        gocore_etcd_kv_entry *prev = nullptr;
        const int64_t revision = detail::put(key, value, options, [&](auto... args) {
            gocore_etcd_kv_put_with_prev(client(), args..., &prev, detail::ErrorOut(error));
        });
        return detail::put_result(revision, prev, error);
    }
    /// As put_with_prev, without blocking. `handler(PutResult, Error)` runs exactly once with the result, possibly
    /// before this returns. False on an error; then the handler never runs.
    template <typename Handler>
    bool put_with_prev_async(std::string_view key, std::string_view value, const PutOptions &options, Handler &&handler,
                             Error &error) const noexcept
    {
        using Data = detail::UserData<Handler>;
        const gocore_etcd_put_options c_options = detail::to_c(options);
        const gocore_etcd_kv_put_with_prev_callback callback =
            [](void *data, gocore_etcd_status, int64_t revision, gocore_etcd_kv_entry *prev, gocore_etcd_error *err) {
                Error problem(err);
                PutResult result = detail::put_result(revision, prev, problem);
                detail::run_handler([&] { Data::of(data)(std::move(result), std::move(problem)); });
            };
        return detail::start_async(std::forward<Handler>(handler), error, callback, [&](auto... args) {
            return gocore_etcd_kv_put_with_prev_async(client(), key.data(), key.size(), value.data(), value.size(),
                                                      &c_options, options.timeout.for_request(), args...,
                                                      detail::ErrorOut(error));
        });
    }
    /// Deletes a key or a range, and returns the deleted keys with their last values. See
    /// gocore_etcd_kv_delete_with_prev.
    Listing remove_with_prev(const Range &range, Timeout timeout, Error &error) const noexcept
    {
        return remove_by(gocore_etcd_kv_delete_with_prev, range, timeout, error);
    }
    /// As remove_with_prev, without blocking; see put_with_prev_async. The handler is `handler(Listing, Error)`.
    template <typename Handler>
    bool remove_with_prev_async(const Range &range, Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        return start_remove(gocore_etcd_kv_delete_with_prev_async, range, timeout, std::forward<Handler>(handler),
                            error);
    }
    /// Deletes a key or a range, and returns the count and the revision, without entries. See
    /// gocore_etcd_kv_delete_with_revision.
    Listing remove_with_revision(const Range &range, Timeout timeout, Error &error) const noexcept
    {
        return remove_by(gocore_etcd_kv_delete_with_revision, range, timeout, error);
    }
    template <typename Handler>
    bool remove_with_revision_async(const Range &range, Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        return start_remove(gocore_etcd_kv_delete_with_revision_async, range, timeout, std::forward<Handler>(handler),
                            error);
    }

    // The same calls with default arguments.
    PutResult put_with_prev(std::string_view key, std::string_view value, Error &error) const noexcept
    {
        return put_with_prev(key, value, {}, error);
    }
    Listing remove_with_prev(const Range &range, Error &error) const noexcept
    {
        return remove_with_prev(range, {}, error);
    }
    Listing remove_with_revision(const Range &range, Error &error) const noexcept
    {
        return remove_with_revision(range, {}, error);
    }

#if GOCORE_ETCD_HAS_EXCEPTIONS
    PutResult put_with_prev(std::string_view key, std::string_view value, const PutOptions &options = {}) const
    {
        return detail::or_throw([&](Error &error) { return put_with_prev(key, value, options, error); });
    }
    template <typename Handler>
    void put_with_prev_async(std::string_view key, std::string_view value, const PutOptions &options,
                             Handler &&handler) const
    {
        detail::or_throw([&](Error &error) {
            return put_with_prev_async(key, value, options, std::forward<Handler>(handler), error);
        });
    }
    Listing remove_with_prev(const Range &range, Timeout timeout = {}) const
    {
        return detail::or_throw([&](Error &error) { return remove_with_prev(range, timeout, error); });
    }
    template <typename Handler>
    void remove_with_prev_async(const Range &range, Timeout timeout, Handler &&handler) const
    {
        detail::or_throw(
            [&](Error &error) { return remove_with_prev_async(range, timeout, std::forward<Handler>(handler), error); });
    }
    Listing remove_with_revision(const Range &range, Timeout timeout = {}) const
    {
        return detail::or_throw([&](Error &error) { return remove_with_revision(range, timeout, error); });
    }
    template <typename Handler>
    void remove_with_revision_async(const Range &range, Timeout timeout, Handler &&handler) const
    {
        detail::or_throw([&](Error &error) {
            return remove_with_revision_async(range, timeout, std::forward<Handler>(handler), error);
        });
    }
#endif

private:
    template <typename Delete>
    Listing remove_by(Delete c_delete, const Range &range, Timeout timeout, Error &error) const noexcept
    {
        const gocore_etcd_range_options options = detail::to_c(range);
        gocore_etcd_kv_listing *deleted = nullptr;
        c_delete(client(), range.key.data(), range.key.size(), &options, timeout.for_request(),
                 &deleted, detail::ErrorOut(error));
        const detail::Handle<gocore_etcd_kv_listing, gocore_etcd_kv_listing_free> listing(deleted);
        // The keys were deleted, even if there is no memory for the copy.
        return error ? Listing()
                     : detail::catch_oom(error, [&] { return Listing(listing.get()); }, /*maybe_applied=*/true);
    }
    template <typename Delete, typename Handler>
    bool start_remove(Delete c_delete, const Range &range, Timeout timeout, Handler &&handler,
                      Error &error) const noexcept
    {
        const gocore_etcd_range_options options = detail::to_c(range);
        const auto start = [&](auto... callback) {
            return c_delete(client(), range.key.data(), range.key.size(), &options,
                            timeout.for_request(), callback..., detail::ErrorOut(error));
        };
        return detail::call_async_copying_result<Listing, gocore_etcd_kv_listing, gocore_etcd_kv_listing_free, copy_of,
                                                 /*writes=*/true>(std::forward<Handler>(handler), error, start);
    }
    static Listing copy_of(const gocore_etcd_kv_listing *listing) { return Listing(listing); }
    gocore_etcd_client *client() const noexcept { return static_cast<const Kv *>(this)->get(); }
};

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_KV_PREVIOUS_HPP
