// A candidacy: campaigning in the background, for services that serve whether they lead or not.
#ifndef GOCORE_ETCD_ELECTION_CANDIDACY_HPP
#define GOCORE_ETCD_ELECTION_CANDIDACY_HPP

#include "leadership.hpp"

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// The state of a candidacy.
enum class Standing : int32_t {
    waiting = GOCORE_ETCD_CANDIDACY_WAITING,
    leading = GOCORE_ETCD_CANDIDACY_LEADING,
    lost = GOCORE_ETCD_CANDIDACY_LOST,
    resigned = GOCORE_ETCD_CANDIDACY_RESIGNED,
};

/// The state of a candidacy, with its details.
struct CandidacyState {
    Standing standing;
    /// While it waits: how many candidates are ahead in the queue. 0 until it has entered the queue and counted them.
    uint64_t place;
    /// While it leads: the fencing token.
    int64_t token;
};

namespace detail {

/// Waits for a running handler and frees the handle, which ends the candidacy. Inside a handler, waiting fails at once.
inline void stop_and_free(gocore_etcd_candidacy *candidacy) noexcept
{
    gocore_etcd_candidacy_cancel_wait(candidacy, GOCORE_ETCD_WAIT_FOREVER, nullptr);
    gocore_etcd_candidacy_free(candidacy);
}

} // namespace detail

/// A candidacy in the background. The destructor waits for a running handler, except inside a handler, and then ends
/// the candidacy. So a handler must not wait for that end; call `resign` first if it does. (The function that
/// Client::run_as_leader runs does not count as a handler.)
class [[nodiscard]] Candidacy {
public:
    Candidacy() noexcept = default;
    /// Takes ownership of a handle of the C interface.
    explicit Candidacy(gocore_etcd_candidacy *handle) noexcept : handle_(handle) {}

    /// The full key of the election, which is not stored itself. Lives as long as the candidacy. See
    /// gocore_etcd_candidacy_key.
    std::string_view key() const noexcept { return detail::view(gocore_etcd_candidacy_key(handle_.get())); }
    /// The current state.
    Standing state() const noexcept { return static_cast<Standing>(gocore_etcd_candidacy_state(handle_.get())); }
    /// How many candidates are ahead while it waits.
    uint64_t place() const noexcept { return gocore_etcd_candidacy_place(handle_.get()); }
    /// The fencing token while it leads.
    int64_t token() const noexcept { return gocore_etcd_candidacy_token(handle_.get()); }
    /// Whether it leads now. Never waits.
    bool is_leader() const noexcept { return gocore_etcd_candidacy_is_leader(handle_.get()); }
    /// The leadership while it leads. Resigning it ends the candidacy; destroying it does not. If you keep it, it keeps
    /// leading after the Candidacy is destroyed. See gocore_etcd_candidacy_leadership.
    std::optional<Leadership> leadership() const noexcept
    {
        return detail::adopt<Leadership>(gocore_etcd_candidacy_leadership(handle_.get()));
    }
    /// Ends the candidacy: releases the leadership, or leaves the queue. False on an error. See
    /// gocore_etcd_candidacy_resign.
    bool resign(Timeout timeout, Error &error) const noexcept
    {
        return gocore_etcd_candidacy_resign(handle_.get(), timeout.for_request(), detail::ErrorOut(error)) ==
               GOCORE_ETCD_STATUS_OK;
    }
    /// As resign, without blocking. `handler(Error)` receives the result. False on an error. See
    /// gocore_etcd_candidacy_resign_async.
    template <typename Handler> bool resign_async(Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        return detail::call_async(std::forward<Handler>(handler), error, [&](auto... callback) {
            return gocore_etcd_candidacy_resign_async(handle_.get(), timeout.for_request(), callback...,
                                                      detail::ErrorOut(error));
        });
    }

    // The same calls with default arguments.
    bool resign(Error &error) const noexcept { return resign({}, error); }

#if GOCORE_ETCD_HAS_EXCEPTIONS
    void resign(Timeout timeout = {}) const
    {
        detail::or_throw([&](Error &error) { return resign(timeout, error); });
    }
    template <typename Handler> void resign_async(Timeout timeout, Handler &&handler) const
    {
        detail::or_throw([&](Error &error) { return resign_async(timeout, std::forward<Handler>(handler), error); });
    }
#endif

private:
    detail::Handle<gocore_etcd_candidacy, detail::stop_and_free> handle_;
};

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_ELECTION_CANDIDACY_HPP
