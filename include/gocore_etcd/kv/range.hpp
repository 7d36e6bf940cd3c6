// Which keys to list, delete or watch, and how to read them.
#ifndef GOCORE_ETCD_KV_RANGE_HPP
#define GOCORE_ETCD_KV_RANGE_HPP

#include "entry.hpp"

#include <utility>

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// Which keys a Range has: one, all that begin with it, or those from it up to but not including `end`.
enum class Scope : int32_t {
    key = GOCORE_ETCD_SCOPE_KEY,
    prefix = GOCORE_ETCD_SCOPE_PREFIX,
    between = GOCORE_ETCD_SCOPE_BETWEEN,
};

/// What is read: keys and values, keys without their values, or only the number of keys.
/// For keys without their values, etcd 3.7 returns 0 as the lease.
enum class Content : int32_t {
    all = GOCORE_ETCD_CONTENT_ALL,
    keys = GOCORE_ETCD_CONTENT_KEYS,
    count = GOCORE_ETCD_CONTENT_COUNT,
};

/// The order of a listing: by key, or by the revision at which each key was created. SortBy has further ones.
enum class Order : int32_t {
    key = GOCORE_ETCD_ORDER_KEY,
    oldest_created = GOCORE_ETCD_ORDER_OLDEST_CREATED,
    newest_created = GOCORE_ETCD_ORDER_NEWEST_CREATED,
};

/// What Range::sort_by and Range::sort_by_descending sort by. Keys and values are compared byte by byte.
enum class SortBy : int32_t {
    key = GOCORE_ETCD_ORDER_KEY,
    create_revision = GOCORE_ETCD_ORDER_OLDEST_CREATED,
    mod_revision = GOCORE_ETCD_ORDER_MOD_REVISION,
    version = GOCORE_ETCD_ORDER_VERSION,
    value = GOCORE_ETCD_ORDER_VALUE,
};

/// Selects keys, and how they are read. A string converts to the range of this one key. A large range is read in pages:
///
///     std::optional<Range> range = Range::prefix("/jobs/");
///     range->limit = 1000;
///     while (range) {
///         const Listing page = client.kv().list(*range);
///         range = range->next_page(page);
///     }
struct Range {
    Scope scope = Scope::key;
    std::string key, end;
    /// The maximum number of keys; zero is no limit. This and the following fields are for reading.
    uint32_t limit = 0;
    Content content = Content::all;
    Order order = Order::key;
    /// For `next_page`; do not set it. If a prefix ends with NUL, pass all of it to `Range::prefix`.
    int32_t prefix_len = -1;
    /// Reads the state at this revision; zero is the current one.
    int64_t revision = 0;
    /// Only keys created at or before this revision; zero is all. With this bound or the next three, `limit` and pages
    /// apply to the keys that remain. Listing::count includes the others too, so the next three cannot be used with
    /// Content::count. A delete and a watch refuse all four.
    int64_t max_create_revision = 0;
    /// Only keys created at or after this revision; zero is all.
    int64_t min_create_revision = 0;
    /// Only keys whose last change was at or after this revision; zero is all.
    int64_t min_mod_revision = 0;
    /// Only keys whose last change was at or before this revision; zero is all.
    int64_t max_mod_revision = 0;
    /// Lets any member answer, perhaps with stale data. See `serializable` in gocore_etcd_range_options.
    bool is_serializable = false;
    /// Whether `next_page` has made this range, which then continues after a key even without a limit; do not set it.
    bool is_page = false;

    Range() = default;
    Range(std::string one_key) noexcept : key(std::move(one_key)), prefix_len(static_cast<int32_t>(key.size())) {}
    Range(std::string_view one_key) : Range(std::string(one_key)) {}
    Range(const char *one_key) : Range(std::string(one_key)) {}
    Range(Scope kind, std::string_view from, std::string_view to) : Range(from) { scope = kind, end = to; }

    /// Every key that begins with `prefix`. An empty prefix selects all keys.
    static Range prefix(std::string_view prefix) { return Range(Scope::prefix, prefix, {}); }
    /// The keys from `first` up to but not including `end`. With `std::string_view("\0", 1)` as `end`, all keys from
    /// `first` on.
    static Range between(std::string_view first, std::string_view end) { return Range(Scope::between, first, end); }

    /// Sorts by key, descending, instead of in another `order`.
    Range &descending() noexcept
    {
        order = static_cast<Order>(GOCORE_ETCD_ORDER_KEY_DESCENDING);
        return *this;
    }
    /// Sorts by this field, ascending, instead of in another `order`. Keys that are equal in it come in any order. A
    /// `limit` applies after sorting.
    Range &sort_by(SortBy field) noexcept
    {
        order = static_cast<Order>(field);
        return *this;
    }
    /// As sort_by, descending.
    Range &sort_by_descending(SortBy field) noexcept
    {
        // Except for keys, the constant of a descending order follows that of the ascending one.
        order = static_cast<Order>(static_cast<int32_t>(field) + 1);
        return field == SortBy::key ? descending() : *this;
    }
    /// Sets `is_serializable`.
    Range &serializable() noexcept
    {
        is_serializable = true;
        return *this;
    }
    /// The range of the next page, after `page` was read with this range and a limit. Empty after the last page, and on
    /// an error. See gocore_etcd_kv_next_page.
    std::optional<Range> next_page(const Listing &page, Error &error) const noexcept
    {
        return detail::catch_oom(error, [&]() -> std::optional<Range> {
            if (!page.more || page.entries.empty())
                return std::nullopt;
            const std::string &last = page.entries.back().key;
            const bool descends = order == static_cast<Order>(GOCORE_ETCD_ORDER_KEY_DESCENDING);
            // Each page shortens the range, so that reading in pages ends, whatever the server answers.
            const bool is_past_end = scope == Scope::between && end != std::string_view("\0", 1) && last >= end;
            const char *message = order != Order::key && !descends ? "invalid argument: order: must be by key for pages"
                                  : last < key || is_past_end ? "invalid argument: page: is not a page of this range"
                                                            : nullptr;
            if (message != nullptr) {
                error = Error(GOCORE_ETCD_STATUS_INVALID_ARGUMENT, message);
                return std::nullopt;
            }
            Range next = *this;
            if (descends) {
                // No key is empty, so the range of all keys begins with the first possible one.
                next.key = key.empty() ? std::string(1, '\0') : key;
                next.scope = Scope::between;
                next.end = last;
            } else {
                next.prefix_len = is_continued() ? prefix_len : static_cast<int32_t>(key.size());
                next.is_page = true;
                next.key = last + '\0';
            }
            if (revision == 0)
                next.revision = page.revision;
            return next;
        });
    }
    /// Whether `key` is where to continue in a prefix, and not the prefix itself.
    bool is_continued() const noexcept
    {
        // A program may also continue a range with a limit by setting `key` itself.
        const bool may_continue = is_page || (prefix_len >= 0 && limit != 0);
        const bool is_after_a_key = key.size() > static_cast<size_t>(prefix_len) && key.back() == '\0';
        return scope == Scope::prefix && may_continue && is_after_a_key;
    }

#if GOCORE_ETCD_HAS_EXCEPTIONS
    std::optional<Range> next_page(const Listing &page) const
    {
        return detail::or_throw([&](Error &error) { return next_page(page, error); });
    }
#endif
};

namespace detail {

/// The range without its key, as a C struct. It borrows the strings.
inline gocore_etcd_range_options to_c(const Range &range) noexcept
{
    gocore_etcd_range_options c_value = GOCORE_ETCD_RANGE_OPTIONS_INIT;
    c_value.scope = static_cast<int32_t>(range.scope);
    c_value.content = static_cast<int32_t>(range.content);
    c_value.end = range.end.data();
    c_value.end_len = range.end.size();
    c_value.order = static_cast<int32_t>(range.order);
    c_value.limit = range.limit;
    c_value.revision = range.revision;
    c_value.serializable = range.is_serializable ? 1 : 0;
    if (range.is_continued())
        c_value.prefix_len = range.prefix_len == 0 ? -1 : range.prefix_len;
    c_value.max_create_revision = range.max_create_revision;
    c_value.min_create_revision = range.min_create_revision;
    c_value.min_mod_revision = range.min_mod_revision;
    c_value.max_mod_revision = range.max_mod_revision;
    return c_value;
}

} // namespace detail

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_KV_RANGE_HPP
