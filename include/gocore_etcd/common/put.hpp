// Options for writing one key, with or without a lock or leadership that guards the write.
#ifndef GOCORE_ETCD_COMMON_PUT_HPP
#define GOCORE_ETCD_COMMON_PUT_HPP

#include "../subscription.hpp"

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// Options for writing a key. `lease`: the id of the key's lease; when the lease ends, the key is deleted. Zero is
/// none.
struct PutOptions {
    int64_t lease = 0;
    Timeout timeout = {};
};

namespace detail {

inline gocore_etcd_put_options to_c(const PutOptions &options) noexcept
{
    gocore_etcd_put_options c_value = GOCORE_ETCD_PUT_OPTIONS_INIT;
    c_value.lease = options.lease;
    return c_value;
}

/// Writes a key. `write(key, key_len, value, value_len, options, timeout_ms, revision)` calls the C function. Returns
/// the revision.
template <typename Write>
int64_t put(std::string_view key, std::string_view value, const PutOptions &options, Write &&write) noexcept
{
    const gocore_etcd_put_options c_options = to_c(options);
    int64_t revision = 0;
    write(key.data(), key.size(), value.data(), value.size(), &c_options, options.timeout.for_request(), &revision);
    return revision;
}

/// As put, without blocking. `start` gets the callback and its data in place of `revision`. False on an error.
template <typename Handler, typename Start>
bool put_async(std::string_view key, std::string_view value, const PutOptions &options, Handler &&handler, Error &error,
               Start &&start) noexcept
{
    const gocore_etcd_put_options c_options = to_c(options);
    return call_async_with_number<int64_t>(std::forward<Handler>(handler), error, [&](auto... callback) {
        return start(key.data(), key.size(), value.data(), value.size(), &c_options, options.timeout.for_request(),
                     callback...);
    });
}

} // namespace detail

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_COMMON_PUT_HPP
