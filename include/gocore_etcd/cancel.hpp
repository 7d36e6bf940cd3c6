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
    /// Cancels every call that the token was or will be passed to. It cannot be reset.
    void cancel() const noexcept { gocore_etcd_cancel_token_cancel(handle_.get()); }
    /// Whether it was cancelled.
    bool is_cancelled() const noexcept { return gocore_etcd_cancel_token_is_cancelled(handle_.get()); }
    /// The handle, for functions of the C interface.
    const gocore_etcd_cancel_token *get() const noexcept { return handle_.get(); }

private:
    detail::Handle<gocore_etcd_cancel_token, gocore_etcd_cancel_token_free> handle_;
};

namespace detail {

inline const gocore_etcd_cancel_token *handle_of(const CancelToken *token) noexcept
{
    return token == nullptr ? nullptr : token->get();
}

} // namespace detail

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_CANCEL_HPP
