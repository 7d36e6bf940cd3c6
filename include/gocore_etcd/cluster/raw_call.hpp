// Any unary call of etcd's API, as protobuf bytes.
#ifndef GOCORE_ETCD_CLUSTER_RAW_CALL_HPP
#define GOCORE_ETCD_CLUSTER_RAW_CALL_HPP

#include "../subscription.hpp"

#include <string>
#include <string_view>

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

namespace detail {

inline std::string copy_response(const gocore_etcd_raw_response *response)
{
    size_t len = 0;
    const uint8_t *data = gocore_etcd_raw_response_data(response, &len);
    return std::string(view(data, len));
}

} // namespace detail

/// The functions of Client for raw calls.
template <typename Client> class WithRawCalls {
public:
    /// Sends a unary call of etcd's API, and returns the response. Both messages are protobuf bytes. `method` is the
    /// gRPC name, such as "/etcdserverpb.Maintenance/Alarm". Empty on an error. See gocore_etcd_client_raw_call.
    /// raw_call_async does not block: `handler(std::string, Error)` runs exactly once, unless raw_call_async returns
    /// false.
    std::string raw_call(const std::string &method, std::string_view request, Timeout timeout,
                         Error &error) const noexcept
    {
        if (detail::c_string(method, "client.raw_call: invalid argument: method: contains NUL", error) == nullptr)
            return {};
        return detail::catch_oom(error, [&] {
            gocore_etcd_raw_response *result = nullptr;
            gocore_etcd_client_raw_call(client(), method.c_str(), request.data(), request.size(),
                                        timeout.for_request(), &result, detail::ErrorOut(error));
            const detail::Handle<gocore_etcd_raw_response, gocore_etcd_raw_response_free> owned(result);
            return detail::copy_response(owned.get());
        }, /*maybe_applied=*/true);
    }
    template <typename Handler>
    bool raw_call_async(const std::string &method, std::string_view request, Timeout timeout, Handler &&handler,
                        Error &error) const noexcept
    {
        if (detail::c_string(method, "client.raw_call: invalid argument: method: contains NUL", error) == nullptr)
            return {};
        const auto start = [&](auto... callback) {
            return gocore_etcd_client_raw_call_async(client(), method.c_str(), request.data(), request.size(),
                                                     timeout.for_request(), callback..., detail::ErrorOut(error));
        };
        return detail::call_async_copying_result<std::string, gocore_etcd_raw_response, gocore_etcd_raw_response_free,
                                 detail::copy_response, /*writes=*/true>(std::forward<Handler>(handler), error, start);
    }

    // The same calls with default arguments.
    std::string raw_call(const std::string &method, std::string_view request, Error &error) const noexcept
    {
        return raw_call(method, request, {}, error);
    }

#if GOCORE_ETCD_HAS_EXCEPTIONS
    std::string raw_call(const std::string &method, std::string_view request, Timeout timeout = {}) const
    {
        return detail::or_throw([&](Error &error) { return raw_call(method, request, timeout, error); });
    }
    template <typename Handler>
    void raw_call_async(const std::string &method, std::string_view request, Timeout timeout, Handler &&handler) const
    {
        detail::or_throw([&](Error &error) {
            return raw_call_async(method, request, timeout, std::forward<Handler>(handler), error);
        });
    }
#endif

private:
    gocore_etcd_client *client() const noexcept { return static_cast<const Client *>(this)->get(); }
};

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_CLUSTER_RAW_CALL_HPP
