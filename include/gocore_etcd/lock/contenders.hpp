// Who holds a lock or leads an election, and who waits.
#ifndef GOCORE_ETCD_LOCK_CONTENDERS_HPP
#define GOCORE_ETCD_LOCK_CONTENDERS_HPP

#include "../cancel.hpp"
#include "../subscription.hpp"

#include <vector>

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// A time of the system clock, in milliseconds.
using WallTime = std::chrono::time_point<std::chrono::system_clock, std::chrono::milliseconds>;

/// A holder of a lock or leadership, or a waiter for it.
struct Contender {
    /// Whether it contends in an election. False for a lock.
    bool is_candidate = false;
    /// Whether it holds the lock or leads. False if it waits.
    bool holds = false;
    /// Whether it shares the lock with other holders: a reader, or a contender that allows several holders.
    bool shared = false;
    /// The maximum number of simultaneous holders that it has asked for, if that is above 1. Otherwise 0.
    int64_t limit = 0;
    /// What a candidate campaigns with. Empty for locks.
    std::string identity;
    /// The fencing token that it has, or will have once it holds.
    int64_t token = 0;
    int64_t lease = 0;
    /// Its process, and when its lease was granted. Empty or 0 if unknown, as for programs that use the Go package
    /// go-core/etcd.
    std::string host, program;
    int64_t pid = 0;
    WallTime since = {};
};

namespace detail {

/// A copy of the string that a C getter returns with its length.
template <typename CType> std::string string_of(const CType *c_value, const char *(*get)(const CType *, size_t *))
{
    size_t len = 0;
    const char *text = get(c_value, &len);
    return text == nullptr ? std::string() : std::string(text, len);
}

/// The argument `name` as a string for C.
inline const char *c_name(const std::string &name, Error &error) noexcept
{
    return c_string(name, "invalid argument: name: must not contain NUL", error);
}

template <typename = void>
std::vector<Contender> contenders_of(const gocore_etcd_contender_listing *listing)
{
    std::vector<Contender> contenders(gocore_etcd_contender_listing_len(listing));
    for (size_t index = 0; index < contenders.size(); index++) {
        const gocore_etcd_contender *c_value = gocore_etcd_contender_listing_contender(listing, index);
        Contender &copy = contenders[index];
        copy.is_candidate = gocore_etcd_contender_is_candidate(c_value);
        copy.holds = gocore_etcd_contender_holds(c_value);
        copy.shared = gocore_etcd_contender_shared(c_value);
        copy.limit = gocore_etcd_contender_limit(c_value);
        copy.identity = string_of(c_value, gocore_etcd_contender_identity);
        copy.token = gocore_etcd_contender_token(c_value);
        copy.lease = gocore_etcd_contender_lease(c_value);
        copy.host = string_of(c_value, gocore_etcd_contender_host);
        copy.program = string_of(c_value, gocore_etcd_contender_program);
        copy.pid = gocore_etcd_contender_pid(c_value);
        copy.since = WallTime(std::chrono::milliseconds(gocore_etcd_contender_since_ms(c_value)));
    }
    return contenders;
}

} // namespace detail

/// The functions of Client that list contenders.
template <typename Client> class WithContenders {
public:
    /// Lists who holds the lock `name` or leads the election `name`, and who waits, in order of arrival. See
    /// gocore_etcd_contenders_list.
    std::vector<Contender> contenders(const std::string &name, Timeout timeout, Error &error) const noexcept
    {
        const char *text = detail::c_name(name, error);
        gocore_etcd_contender_listing *listing = nullptr;
        if (text != nullptr)
            gocore_etcd_contenders_list(client(), text, timeout.for_request(), &listing, detail::ErrorOut(error));
        const detail::Handle<gocore_etcd_contender_listing, gocore_etcd_contender_listing_free> held(listing);
        if (listing == nullptr)
            return {};
        return detail::catch_oom(error, [&] { return detail::contenders_of(listing); });
    }
    /// As contenders, without blocking. `handler(std::vector<Contender>, Error)` receives the result. False on an
    /// error. See gocore_etcd_contenders_list_async.
    template <typename Handler>
    bool contenders_async(const std::string &name, Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        const char *text = detail::c_name(name, error);
        if (text == nullptr)
            return false;
        return detail::call_async_copying_result<std::vector<Contender>, gocore_etcd_contender_listing,
                                 gocore_etcd_contender_listing_free, detail::contenders_of>(
            std::forward<Handler>(handler), error, [&](auto... callback) {
                return gocore_etcd_contenders_list_async(client(), text, timeout.for_request(), callback...,
                                                         detail::ErrorOut(error));
            });
    }

    // The same call with default arguments.
    std::vector<Contender> contenders(const std::string &name, Error &error) const noexcept
    {
        return contenders(name, {}, error);
    }

#if GOCORE_ETCD_HAS_EXCEPTIONS
    std::vector<Contender> contenders(const std::string &name, Timeout timeout = {}) const
    {
        return detail::or_throw([&](Error &error) { return contenders(name, timeout, error); });
    }
    template <typename Handler> void contenders_async(const std::string &name, Timeout timeout, Handler &&handler) const
    {
        detail::or_throw(
            [&](Error &error) { return contenders_async(name, timeout, std::forward<Handler>(handler), error); });
    }
#endif

private:
    gocore_etcd_client *client() const noexcept { return static_cast<const Client *>(this)->get(); }
};

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_LOCK_CONTENDERS_HPP
