// A program that is linked from object files that were compiled with the current header and with that of version 0.1.0.
// Public structs have the same size in both, or an ABI tag, and each object file uses its own copies of the functions
// of what has grown. This file is compiled twice, once for each object file. With OLDER, it contains the parts of the
// older header that the test needs.
#ifdef OLDER
#include <gocore_etcd.h>

#include <chrono>
#include <vector>

namespace gocore::etcd {

using Milliseconds = std::chrono::milliseconds;
class CancelToken;

struct LockOptions {
    Milliseconds ttl{0}, timeout{0};
    const CancelToken *cancel = nullptr;
};

namespace detail {

inline gocore_etcd_lock_options to_c(const LockOptions &options) noexcept
{
    gocore_etcd_lock_options c_options = GOCORE_ETCD_LOCK_OPTIONS_INIT;
    c_options.ttl_ms = options.ttl.count();
    return c_options;
}

} // namespace detail
} // namespace gocore::etcd

int64_t ttl_ms_with_older_header()
{
    std::vector<gocore::etcd::LockOptions> options(2);
    options[1].ttl = std::chrono::seconds(3);
    return gocore::etcd::detail::to_c(options[1]).ttl_ms;
}
#else
namespace gocore::etcd {
// Programs may declare the structs without an ABI tag before they include the header.
struct Config;
struct ElectionOptions;
} // namespace gocore::etcd

#include "check.hpp"

#include <cstddef>

/// The members of Config in version 0.1.0.
struct OlderConfig {
    std::vector<std::string> endpoints;
    std::string prefix, username, password;
    std::optional<etcd::Tls> tls;
    std::chrono::milliseconds intervals[5];
    bool dispatch;
};

/// The members of Range in version 0.1.0.
struct OlderRange {
    etcd::Scope scope;
    std::string key, end;
    uint32_t limit;
    etcd::Content content;
    etcd::Order order;
    int64_t revision, max_create_revision;
};

static_assert(sizeof(etcd::Range) == sizeof(OlderRange));
static_assert(offsetof(etcd::Range, revision) == offsetof(OlderRange, revision));
static_assert(sizeof(etcd::GetOptions) == 2 * sizeof(int64_t));
static_assert(sizeof(etcd::Config) == sizeof(OlderConfig));
static_assert(sizeof(etcd::Duration) == sizeof(std::chrono::milliseconds));
static_assert(sizeof(etcd::Timeout) == sizeof(std::chrono::milliseconds));

int64_t ttl_ms_with_older_header();

int main()
{
    CHECK(ttl_ms_with_older_header() == 3000);
    etcd::LockOptions options;
    options.timeout = std::chrono::steady_clock::now();
    // `once` (try without waiting) is a field that the older `to_c` does not set.
    CHECK(etcd::detail::to_c(options).once == 1);
    // The older object file has the same instance of the template, for a smaller struct.
    const std::vector<etcd::LockOptions> several(3);
    CHECK(several.size() == 3 && several.end() - several.begin() == 3 && several[2].limit == 0);
    CHECK(reinterpret_cast<const char *>(&several[1]) - reinterpret_cast<const char *>(&several[0]) == sizeof options);
    return 0;
}
#endif
