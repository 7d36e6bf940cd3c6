// Errors, and how the C++ functions call those of C: no exception reaches C, and no error is lost.
#ifndef GOCORE_ETCD_ERROR_HPP
#define GOCORE_ETCD_ERROR_HPP

#if __cplusplus < 201703L
#error "the C++ headers of gocore_etcd need C++17 (-std=c++17); gocore_etcd.h needs only C++11"
#else

#include "../gocore_etcd.h"

#include <chrono>
#include <exception>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

#if defined(__cpp_exceptions) || defined(__EXCEPTIONS)
#define GOCORE_ETCD_HAS_EXCEPTIONS 1
#define GOCORE_ETCD_BEGIN namespace gocore::etcd {
#define GOCORE_ETCD_END }
#else
#define GOCORE_ETCD_HAS_EXCEPTIONS 0
// A separate namespace: one program may contain object files with and without exceptions, and the linker keeps only one
// of several inline functions with the same name.
#define GOCORE_ETCD_BEGIN namespace gocore::etcd { inline namespace without_exceptions {
#define GOCORE_ETCD_END } }
#endif

// A program may contain object files that were compiled with the header of an earlier version. So public classes keep
// their size, and inline functions in `detail` whose own classes or results have grown get a new name. So does
// ConfigManagerSettings, which has grown.
#define GOCORE_ETCD_ABI_TAG [[gnu::abi_tag("v4")]]
// The name of GOCORE_ETCD_ABI_TAG in 0.2.0.
#define GOCORE_ETCD_CHANGED GOCORE_ETCD_ABI_TAG

GOCORE_ETCD_BEGIN

/// A TTL or an interval. Zero selects the default.
using Milliseconds = std::chrono::milliseconds;
/// No timeout.
inline constexpr Milliseconds wait_forever{GOCORE_ETCD_WAIT_FOREVER};

/// How long a call may take: a duration or a point in time. A duration of zero is the call's default, and -1 ms
/// (`wait_forever`) is no timeout. A duration of more than a year is refused. Computed timeouts are best passed as a
/// point in time. If that has passed, the call is a single try, as with a duration below -1 ms. A single try only waits
/// for etcd, within the client's request timeout, and not for other owners of a lock or leadership. A call that can
/// do nothing but wait then only checks the current state.
class Timeout : public Milliseconds {
public:
    constexpr Timeout() noexcept : Milliseconds(0) {}
    template <typename Rep, typename Period,
              typename = std::enable_if_t<std::is_convertible_v<std::chrono::duration<Rep, Period>, Milliseconds>>>
    constexpr Timeout(std::chrono::duration<Rep, Period> limit) noexcept : Milliseconds(saturate(limit))
    {
    }
    constexpr Timeout(std::chrono::steady_clock::time_point until) noexcept
        : Milliseconds(epoch + std::chrono::duration_cast<std::chrono::microseconds>(until.time_since_epoch()).count())
    {
    }

    bool is_single_try() const noexcept { return time_left() < wait_forever; }
    /// The timeout for C functions that send a request.
    int64_t for_request() const noexcept
    {
        const Milliseconds timeout = time_left();
        return timeout < wait_forever ? 0 : timeout.count();
    }
    /// The timeout for C functions that wait for something else.
    int64_t for_wait() const noexcept
    {
        const Milliseconds timeout = time_left();
        return timeout < wait_forever ? 1 : timeout.count();
    }

private:
    // A point in time is stored in the same number as a duration, as `epoch` plus the clock's microseconds. So the
    // options of calls have the same size as in version 0.1.0. No duration is stored as a number below `min_duration`.
    static constexpr int64_t min_duration = Milliseconds::min().count() / 2;
    static constexpr int64_t epoch = min_duration + min_duration / 2;

    /// The duration in milliseconds, or the longest if it is too long, such as hours::max(). Compared in the unit of
    /// `timeout`, because converting it could overflow.
    template <typename Rep, typename Period>
    static constexpr Milliseconds saturate(std::chrono::duration<Rep, Period> timeout) noexcept
    {
        using Ticks = std::chrono::duration<int64_t, Period>;
        constexpr Ticks shortest = std::chrono::duration_cast<Ticks>(Milliseconds(min_duration));
        if (timeout > -shortest)
            return Milliseconds::max();
        return timeout < timeout.zero() && timeout < shortest ? Milliseconds(min_duration) : Milliseconds(timeout);
    }

    Milliseconds time_left() const noexcept
    {
        if (count() >= min_duration)
            return *this;
        const std::chrono::steady_clock::time_point until(std::chrono::microseconds(count() - epoch));
        // Compared first, because the difference to time_point::min() would overflow.
        const auto now = std::chrono::steady_clock::now();
        if (until <= now)
            return Milliseconds(-2);
        const auto left = std::chrono::ceil<Milliseconds>(until - now);
        // C accepts at most a year. Anything longer, such as time_point::max(), is no timeout.
        return left > std::chrono::hours(24 * 365) ? wait_forever : left;
    }
};

namespace detail {

/// Runs a call that may run out of memory. Returns false if it did. Without exceptions, the process ends then, as it
/// always does in such programs.
template <typename Call> bool try_allocating(Call &&call) noexcept
{
#if GOCORE_ETCD_HAS_EXCEPTIONS
    try {
        call();
        return true;
    } catch (...) {
        return false;
    }
#else
    call();
    return true;
#endif
}

} // namespace detail

/// Why a call failed. Converts to false if there is no error. Cheap to copy.
class Error : public std::exception {
public:
    Error() noexcept = default;
    /// Takes ownership of a handle of the C interface.
    explicit Error(gocore_etcd_error *error) noexcept
        : status_(gocore_etcd_error_status(error)), retryable_(gocore_etcd_error_retryable(error)),
          maybe_applied_(gocore_etcd_error_maybe_applied(error)), text_(gocore_etcd_status_text(status_))
    {
        // If there is no memory for this, the message is lost, but not the status and the flags.
        if (error != nullptr)
            detail::try_allocating([&] { error_ = std::shared_ptr<gocore_etcd_error>(error, gocore_etcd_error_free); });
    }
    /// An error that occurs in C++. `text` must live forever.
    Error(gocore_etcd_status status, const char *text, bool maybe_applied = false) noexcept
        : status_(status), maybe_applied_(maybe_applied), text_(text)
    {
    }
    /// An error with a message of the program's own, which is copied. If there is no memory for that, the message is
    /// the name of the status.
    Error(gocore_etcd_status status, const std::string &message) noexcept
        : status_(status), text_(gocore_etcd_status_text(status))
    {
        detail::try_allocating([&] {
            const auto copy = std::make_shared<const std::string>(message);
            // Owns the copy, and points to no error of the C interface.
            error_ = std::shared_ptr<gocore_etcd_error>(copy, nullptr);
            text_ = copy->c_str();
        });
    }

    gocore_etcd_status status() const noexcept { return status_; }
    const char *what() const noexcept override
    {
        const char *message = gocore_etcd_error_message(error_.get());
        return message == nullptr ? text_ : message;
    }
    /// Whether the same call can succeed later without a change.
    bool retryable() const noexcept { return retryable_; }
    /// Whether the request may have been applied, or may still be, although it failed.
    bool maybe_applied() const noexcept { return maybe_applied_; }
    explicit operator bool() const noexcept { return status_ != GOCORE_ETCD_STATUS_OK; }

private:
    gocore_etcd_status status_ = GOCORE_ETCD_STATUS_OK;
    bool retryable_ = false, maybe_applied_ = false;
    const char *text_ = "no error";
    std::shared_ptr<gocore_etcd_error> error_;
};

namespace detail {

/// Frees a handle of the C interface.
template <typename T, void (*Free)(T *)> struct Deleter {
    void operator()(T *handle) const noexcept { Free(handle); }
};
template <typename T, void (*Free)(T *)> using Handle = std::unique_ptr<T, Deleter<T, Free>>;

/// An object of the class T that owns `handle`. Empty for NULL.
template <typename T, typename CType> std::optional<T> adopt(CType *handle) noexcept
{
    return handle == nullptr ? std::nullopt : std::optional<T>(std::in_place, handle);
}

/// The error output for a C call. It clears the Error at first, and sets it to the call's result when that has
/// returned, because a function that the call runs may use the same Error.
class ErrorOut {
public:
    explicit ErrorOut(Error &error) noexcept : error_(error) { error_ = Error(); }
    ErrorOut(const ErrorOut &) = delete;
    ErrorOut &operator=(const ErrorOut &) = delete;
    ~ErrorOut() { error_ = raw_ == nullptr ? Error() : Error(raw_); }
    operator gocore_etcd_error **() noexcept { return &raw_; }

private:
    Error &error_;
    gocore_etcd_error *raw_ = nullptr;
};

inline Error out_of_memory(bool maybe_applied) noexcept
{
    return Error(GOCORE_ETCD_STATUS_RESOURCE_EXHAUSTED, "resource exhausted: there is no memory left", maybe_applied);
}

/// Takes the result of a C getter that only returns NULL for a `handle` that is NULL or was made before a fork. Sets
/// the error in the second case.
template <typename T> T *error_if_forked(T *result, const void *handle, Error &error) noexcept
{
    if (handle != nullptr && result == nullptr)
        error = Error(GOCORE_ETCD_STATUS_WRONG_CONTEXT,
                      "wrong context: made before a fork: objects of the parent cannot be used in the child");
    return result;
}

/// Returns the result of `call`. If that runs out of memory, sets the error and returns an empty result.
template <typename Call> auto catch_oom(Error &error, Call &&call, bool maybe_applied = false) noexcept
{
    decltype(call()) result{};
    error = Error();
    if (!try_allocating([&] { result = call(); })) {
        result = {};
        error = out_of_memory(maybe_applied);
    }
    return result;
}

/// A string for C. If it contains NUL, where C would take it to end, sets the error and returns NULL.
inline const char *c_string(const std::string &text, const char *message, Error &error) noexcept
{
    if (text.find('\0') == std::string::npos)
        return text.c_str();
    error = Error(GOCORE_ETCD_STATUS_INVALID_ARGUMENT, message);
    return nullptr;
}

/// A string of the C interface, which lives as long as its handle.
inline std::string_view view(const char *text) noexcept { return text == nullptr ? std::string_view() : text; }

inline std::string_view view(const uint8_t *bytes, size_t len) noexcept
{
    return {reinterpret_cast<const char *>(bytes), len};
}

#if GOCORE_ETCD_HAS_EXCEPTIONS
/// Turns a call that takes an Error into one that throws.
template <typename Call> auto or_throw(Call &&call)
{
    Error error;
    auto result = call(error);
    if (error)
        throw error;
    return result;
}
#endif

} // namespace detail

GOCORE_ETCD_END

#endif // C++17

#endif // GOCORE_ETCD_ERROR_HPP
