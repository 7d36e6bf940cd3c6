// Cancelling calls.
#ifndef GOCORE_ETCD_CANCEL_HPP
#define GOCORE_ETCD_CANCEL_HPP

#include "error.hpp"

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// Cancels the calls that it was passed to. Any thread may cancel it. It may be destroyed before these calls end.
class CancelToken {
public:
    CancelToken() noexcept : handle_(gocore_etcd_cancel_token_new()) {}
    void cancel() const noexcept { gocore_etcd_cancel_token_cancel(handle_.get()); }
    bool is_cancelled() const noexcept { return gocore_etcd_cancel_token_is_cancelled(handle_.get()); }
    const gocore_etcd_cancel_token *get() const noexcept { return handle_.get(); }

private:
    detail::Handle<gocore_etcd_cancel_token, gocore_etcd_cancel_token_free> handle_;
};

namespace detail {

inline const gocore_etcd_cancel_token *handle_of(const CancelToken *token) noexcept
{
    return token == nullptr ? nullptr : token->get();
}

/// The timeout for a C function that waits for a lock or a leadership. Zero if the options say to try only `once`.
template <typename Options> int64_t acquire_timeout_ms(const Options &c_options, const Timeout &timeout) noexcept
{
    return c_options.once != 0 ? 0 : timeout.for_wait();
}

} // namespace detail

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_CANCEL_HPP
