// Keys with their values, as they were read.
#ifndef GOCORE_ETCD_KV_ENTRY_HPP
#define GOCORE_ETCD_KV_ENTRY_HPP

#include "../error.hpp"

#include <vector>

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// A copy of a key with its value, revisions and lease. `lease` is 0 if the key has none.
/// etcd 3.7 also returns 0 if the key was read without its value.
struct Entry {
    std::string key, value;
    int64_t create_revision = 0, mod_revision = 0, version = 0, lease = 0;

    Entry() = default;
    explicit Entry(const gocore_etcd_kv_entry *entry)
        : create_revision(gocore_etcd_kv_entry_create_revision(entry)),
          mod_revision(gocore_etcd_kv_entry_mod_revision(entry)), version(gocore_etcd_kv_entry_version(entry)),
          lease(gocore_etcd_kv_entry_lease(entry))
    {
        size_t len = 0;
        const uint8_t *bytes = gocore_etcd_kv_entry_key(entry, &len);
        key = detail::view(bytes, len);
        bytes = gocore_etcd_kv_entry_value(entry, &len);
        value = detail::view(bytes, len);
    }
};

/// The result of reading a range.
struct Listing {
    std::vector<Entry> entries;
    /// The number of keys in the range, regardless of the limit. A later page counts only the keys from that page on.
    uint64_t count = 0;
    bool more = false;
    /// The revision at which the keys were read. All pages have that of the first.
    int64_t revision = 0;

    Listing() = default;
    explicit Listing(const gocore_etcd_kv_listing *listing)
        : entries(gocore_etcd_kv_listing_len(listing)), count(gocore_etcd_kv_listing_count(listing)),
          more(gocore_etcd_kv_listing_more(listing)), revision(gocore_etcd_kv_listing_revision(listing))
    {
        for (size_t n = 0; n < entries.size(); ++n)
            entries[n] = Entry(gocore_etcd_kv_listing_entry(listing, n));
    }
};

namespace detail {

inline std::optional<Entry> copy_of(const gocore_etcd_kv_entry *entry)
{
    return entry == nullptr ? std::nullopt : std::optional<Entry>(std::in_place, entry);
}

/// Copies an entry and frees it.
inline std::optional<Entry> take_entry(gocore_etcd_kv_entry *entry)
{
    return copy_of(Handle<gocore_etcd_kv_entry, gocore_etcd_kv_entry_free>(entry).get());
}

} // namespace detail

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_KV_ENTRY_HPP
