// Keys with names and values of your choice that live as long as their program, and are restored after an outage.
#ifndef GOCORE_ETCD_KV_PUBLISH_HPP
#define GOCORE_ETCD_KV_PUBLISH_HPP

#include "../common/held.hpp"
#include "publication.hpp"

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// Options for publishing a key. See gocore_etcd_publish_options. A `ttl` of 0 is the default.
struct PublishOptions {
    Duration ttl = {};
    Timeout timeout = {};
    /// Refuse a key that exists already, with ALREADY_EXISTS, instead of replacing it. With `background`, the call
    /// succeeds, and the state becomes `conflict`.
    bool exclusive = false;
    /// Return at once, and write the key as soon as etcd answers, even if a newer process has it by then.
    bool background = false;
};

namespace detail {

inline gocore_etcd_publish_options to_c(const PublishOptions &options) noexcept
{
    gocore_etcd_publish_options c_value = GOCORE_ETCD_PUBLISH_OPTIONS_INIT;
    c_value.ttl_ms = options.ttl.count();
    c_value.exclusive = options.exclusive ? 1 : 0;
    c_value.background = options.background ? 1 : 0;
    return c_value;
}

} // namespace detail

/// The functions of Kv that publish keys.
template <typename Kv> class WithPublishing {
public:
    /// Writes a key and keeps it in etcd until Publication::unpublish. If another process overwrites it under a lease,
    /// the state becomes `conflict`. That is final, also after the other process has removed the key: publish it again.
    /// Empty on an error. See gocore_etcd_kv_publish.
    [[nodiscard]] Held<Publication> publish(std::string_view key, std::string_view value, const PublishOptions &options,
                                            Error &error) const noexcept
    {
        const gocore_etcd_publish_options c_options = detail::to_c(options);
        gocore_etcd_publication *publication = nullptr;
        gocore_etcd_kv_publish(static_cast<const Kv *>(this)->get(), key.data(), key.size(), value.data(), value.size(),
                               &c_options, options.timeout.for_request(), &publication, detail::ErrorOut(error));
        return detail::adopt<Publication>(publication);
    }
    /// As publish, without blocking. `handler(std::optional<Publication>, Error)` runs exactly once with the result,
    /// possibly before this returns. False on an error; then the handler never runs.
    template <typename Handler>
    bool publish_async(std::string_view key, std::string_view value, const PublishOptions &options, Handler &&handler,
                       Error &error) const noexcept
    {
        const gocore_etcd_publish_options c_options = detail::to_c(options);
        const auto start = [&](auto... callback) {
            return gocore_etcd_kv_publish_async(static_cast<const Kv *>(this)->get(), key.data(), key.size(),
                                                value.data(), value.size(), &c_options, options.timeout.for_request(),
                                                callback..., detail::ErrorOut(error));
        };
        return detail::call_async<Publication, gocore_etcd_publication>(std::forward<Handler>(handler), error, start);
    }

    // The same calls with default arguments.
    [[nodiscard]] Held<Publication> publish(std::string_view key, std::string_view value, Error &error) const noexcept
    {
        return publish(key, value, {}, error);
    }

#if GOCORE_ETCD_HAS_EXCEPTIONS
    Publication publish(std::string_view key, std::string_view value, const PublishOptions &options = {}) const
    {
        return *detail::or_throw([&](Error &error) { return publish(key, value, options, error); });
    }
    template <typename Handler>
    void publish_async(std::string_view key, std::string_view value, const PublishOptions &options,
                       Handler &&handler) const
    {
        detail::or_throw(
            [&](Error &error) { return publish_async(key, value, options, std::forward<Handler>(handler), error); });
    }
#endif
};

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_KV_PUBLISH_HPP
