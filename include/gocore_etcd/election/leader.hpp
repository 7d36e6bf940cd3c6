// The leader of an election, and how a handler receives it.
#ifndef GOCORE_ETCD_ELECTION_LEADER_HPP
#define GOCORE_ETCD_ELECTION_LEADER_HPP

#include "../subscription.hpp"

#include <optional>

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// The leader of an election, as every client sees it. A plain value that belongs to no client.
class Leader {
public:
    Leader() noexcept = default;
    /// Takes ownership of a handle of the C interface.
    explicit Leader(gocore_etcd_leader *handle) noexcept : handle_(handle) {}
    Leader(const Leader &other) noexcept : handle_(gocore_etcd_leader_clone(other.handle_.get())) {}
    Leader(Leader &&) noexcept = default;
    Leader &operator=(Leader other) noexcept
    {
        handle_.swap(other.handle_);
        return *this;
    }
    ~Leader() = default;

    /// What the leader proclaimed last; before that, the identity it campaigned with. Lives as long as this object.
    std::string_view identity() const noexcept
    {
        size_t len = 0;
        const char *identity = gocore_etcd_leader_identity(handle_.get(), &len);
        return {identity, len};
    }
    /// The leader's fencing token. See gocore_etcd_leader_token.
    int64_t token() const noexcept { return gocore_etcd_leader_token(handle_.get()); }
    /// The revision at which the identity was written.
    int64_t revision() const noexcept { return gocore_etcd_leader_revision(handle_.get()); }

private:
    detail::Handle<gocore_etcd_leader, gocore_etcd_leader_free> handle_;
};

namespace detail {

/// Subscribes a handler to leaders. `start(callback, user_data, user_free, out)` calls the C function.
template <typename Handler, typename Start>
Subscription observe_leaders(Handler &&handler, Error &error, Start &&start) noexcept
{
    using Data = UserData<Handler>;
    const gocore_etcd_leader_callback callback = [](void *data, const gocore_etcd_leader *leader,
                                                    const gocore_etcd_error *problem) {
        std::optional<Leader> current = adopt<Leader>(gocore_etcd_leader_clone(leader));
        run_handler([&] { Data::of(data)(std::move(current), Error(gocore_etcd_error_clone(problem))); });
    };
    return detail::subscribe(std::forward<Handler>(handler), error, [&](auto... args) { start(callback, args...); });
}

} // namespace detail

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_ELECTION_LEADER_HPP
