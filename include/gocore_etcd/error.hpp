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
#include <utility>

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

// A program may contain object files that were compiled with the header of an earlier version. So a struct that has
// grown gets a new name for the linker, and so do inline functions in `detail` whose own classes or results have grown.
// Options grow at their end only. A struct with this tag cannot be declared before its header is included.
#define GOCORE_ETCD_ABI_TAG [[gnu::abi_tag("v5")]]
// For what has changed in `detail` since, so that the public structs keep their names.
#define GOCORE_ETCD_DETAIL_ABI_TAG [[gnu::abi_tag("v6")]]
// The name of GOCORE_ETCD_ABI_TAG in 0.2.0.
#define GOCORE_ETCD_CHANGED GOCORE_ETCD_ABI_TAG

GOCORE_ETCD_BEGIN

/// The unit of the times that calls return.
using Milliseconds = std::chrono::milliseconds;
/// No timeout.
inline constexpr Milliseconds wait_forever{GOCORE_ETCD_WAIT_FOREVER};

namespace detail {

/// The longest timeout or interval that C accepts.
inline constexpr Milliseconds year = std::chrono::hours(24 * 365);

/// Converts to a duration with whole ticks. What does not fit becomes max() or min(), and NaN becomes min(). Only zero
/// becomes zero, which often means a default: fractions are rounded away from zero. A floating-point duration is
/// otherwise rounded to the nearest tick, because 0.1 s is a little more than 100 ms.
template <typename To, typename Rep, typename Period>
constexpr To to_ticks(std::chrono::duration<Rep, Period> from) noexcept
{
    const long double exact = std::chrono::duration<long double, typename To::period>(from).count();
    if (exact >= static_cast<long double>(To::max().count()))
        return To::max();
    if (!(exact > static_cast<long double>(To::min().count())))
        return To::min();
    const auto whole = static_cast<typename To::rep>(exact);
    const long double rest = (exact - static_cast<long double>(whole)) * (exact < 0 ? -1 : 1);
    const bool rounds_away = std::is_floating_point_v<Rep> && whole != 0 ? rest >= 0.5L : rest > 0;
    return !rounds_away ? To(whole) : exact < 0 ? To(whole) - To(1) : To(whole) + To(1);
}

/// A timeout or an interval of the settings, for C. Anything longer than `limit`, such as max(), is that limit.
constexpr int64_t capped(Milliseconds given, Milliseconds limit = year) noexcept
{
    return (given > limit ? limit : given).count();
}

template <typename Rep, typename Period> std::chrono::duration<Rep, Period> base_of(std::chrono::duration<Rep, Period>);
template <typename T, typename = void> inline constexpr bool is_duration = false;
template <typename T> inline constexpr bool is_duration<T, std::void_t<decltype(base_of(std::declval<T>()))>> = true;

template <typename Time> struct DerivedFrom : Time {};
/// Enables a constructor of `Self` for a class that is no duration but converts to `Time`. It would be ambiguous with
/// the class's own conversion to any type, or to a reference to `Self`. A volatile reference binds to no temporary.
template <typename T, typename Time, typename Self>
using IfConverts = std::enable_if_t<!is_duration<T> && std::is_convertible_v<T, Time> &&
                                        !std::is_convertible_v<T, DerivedFrom<Time>> &&
                                        !std::is_convertible_v<T, const volatile Self &>,
                                    int>;
/// An implicit conversion. A cast could also take the argument for a number of ticks.
template <typename Time> constexpr Time converted(Time time) noexcept { return time; }

} // namespace detail

/// Milliseconds that every std::chrono::duration converts to. A fraction of a millisecond is rounded, but never to
/// zero. What does not fit is the longest duration. std::format and fmt format it as std::chrono::milliseconds. Before
/// fmt 10, include fmt first, unless the build defines FMT_HEADER_ONLY, FMT_SHARED or SPDLOG_FMT_EXTERNAL.
template <typename Count> class BasicDuration : public std::chrono::duration<Count, std::milli> {
    using Base = std::chrono::duration<Count, std::milli>;

public:
    constexpr BasicDuration() noexcept : Base(0) {}
    constexpr explicit BasicDuration(Count milliseconds) noexcept : Base(milliseconds) {}
    template <typename Integer, std::enable_if_t<std::is_integral_v<Integer>, int> = 0>
    constexpr explicit BasicDuration(Integer milliseconds) noexcept : Base(milliseconds)
    {
    }
    template <typename Rep, typename Period>
    constexpr BasicDuration(std::chrono::duration<Rep, Period> given) noexcept : Base(detail::to_ticks<Base>(given))
    {
    }
    /// Also accepts what converts to milliseconds, such as a std::atomic of them.
    template <typename T, detail::IfConverts<T, Base, BasicDuration> = 0>
    constexpr BasicDuration(T &&given) : Base(detail::converted<Base>(std::forward<T>(given)))
    {
    }

private:
    // For fmt 10 and later.
    friend constexpr Base format_as(BasicDuration duration) noexcept { return duration; }
};

/// A TTL, an interval, or a timeout in the settings. Zero selects the default. An interval or a timeout that is too
/// long, such as max(), is the longest possible. Such a TTL or period of a job is refused.
using Duration = BasicDuration<Milliseconds::rep>;

/// How long a call may take: any std::chrono::duration, or a point in time. A duration of zero is the call's default.
/// -1 ms (`wait_forever`) and max() are no timeout; any other duration of more than a year is refused. Computed
/// timeouts are best passed as a point in time. If that has passed, the call is a single try, as with any other negative
/// duration, and with NaN. A single try only waits for etcd, within the client's request timeout, and not for other
/// owners of a lock or leadership. A call that can do nothing but wait then only checks the current state.
class Timeout : public Milliseconds {
public:
    constexpr Timeout() noexcept : Milliseconds(0) {}
    template <typename Rep, typename Period>
    constexpr Timeout(std::chrono::duration<Rep, Period> limit) noexcept : Milliseconds(encode(limit))
    {
    }
    template <typename SinceEpoch>
    constexpr Timeout(std::chrono::time_point<std::chrono::steady_clock, SinceEpoch> until) noexcept
        : Milliseconds(epoch + detail::to_ticks<std::chrono::nanoseconds>(until.time_since_epoch()).count() / 1000)
    {
    }
    /// Also accepts what converts to a point in time, such as a std::atomic of one.
    template <typename T, detail::IfConverts<const T &, std::chrono::steady_clock::time_point, Timeout> = 0>
    constexpr Timeout(const T &until) : Timeout(detail::converted<std::chrono::steady_clock::time_point>(until))
    {
    }

    /// Whether no time is left, so that the call is a single try.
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

    template <typename Rep, typename Period>
    static constexpr Milliseconds encode(std::chrono::duration<Rep, Period> limit) noexcept
    {
        const auto rounded = detail::to_ticks<Milliseconds>(limit);
        if (rounded > detail::year && limit >= limit.max())
            return Milliseconds::max();
        // A time that has just run out must not be rounded to `wait_forever`.
        if (rounded == wait_forever && detail::to_ticks<std::chrono::nanoseconds>(limit) != wait_forever)
            return Milliseconds(-2);
        return rounded.count() < min_duration ? Milliseconds(min_duration) : rounded;
    }

    Milliseconds time_left() const noexcept
    {
        if (count() >= min_duration)
            return *this == Milliseconds::max() ? wait_forever : Milliseconds(count());
        const std::chrono::steady_clock::time_point until(std::chrono::microseconds(count() - epoch));
        // Compared first, because the difference to time_point::min() would overflow.
        const auto now = std::chrono::steady_clock::now();
        if (until <= now)
            return Milliseconds(-2);
        const auto left = std::chrono::ceil<Milliseconds>(until - now);
        return left > detail::year ? wait_forever : left;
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

    /// The kind of the failure; GOCORE_ETCD_STATUS_OK if there is none.
    gocore_etcd_status status() const noexcept { return status_; }
    /// The message, with the operation, the kind, the key and the cause. It never contains secrets.
    const char *what() const noexcept override
    {
        const char *message = gocore_etcd_error_message(error_.get());
        return message == nullptr ? text_ : message;
    }
    /// Whether the same call can succeed later without a change.
    bool retryable() const noexcept { return retryable_; }
    /// Whether the request may have been applied, or may still be, although it failed.
    bool maybe_applied() const noexcept { return maybe_applied_; }
    /// For the COMPACTED error that ends a lossless watch: a revision at which a new watch can start. Otherwise 0.
    int64_t compact_revision() const noexcept { return gocore_etcd_error_compact_revision(error_.get()); }
    /// Whether there is an error.
    explicit operator bool() const noexcept { return status_ != GOCORE_ETCD_STATUS_OK; }

private:
    gocore_etcd_status status_ = GOCORE_ETCD_STATUS_OK;
    bool retryable_ = false, maybe_applied_ = false;
    const char *text_ = "no error";
    std::shared_ptr<gocore_etcd_error> error_;
};

namespace detail {

// Every file that includes a header compiles all that its functions instantiate, even if it calls none of them, unless
// they are templates. Public functions cannot become templates, because programs take their addresses. So they use
// Handle and CArray instead of std::unique_ptr and std::vector, and create a result at its final size. A costly helper
// that only templates call is a template too.

/// Owns a handle of the C interface. It has the layout of the std::unique_ptr that earlier versions have in its place.
template <typename T, void (*Free)(T *)> class Handle {
public:
    constexpr Handle() noexcept = default;
    explicit Handle(T *handle) noexcept : handle_(handle) {}
    Handle(Handle &&other) noexcept : handle_(other.release()) {}
    Handle &operator=(Handle &&other) noexcept
    {
        Handle(other.release()).swap(*this);
        return *this;
    }
    ~Handle()
    {
        if (handle_ != nullptr)
            Free(handle_);
    }

    explicit operator bool() const noexcept { return handle_ != nullptr; }
    T *get() const noexcept { return handle_; }
    T *release() noexcept { return replace(nullptr); }
    void swap(Handle &other) noexcept { handle_ = other.replace(handle_); }

private:
    T *replace(T *handle) noexcept
    {
        T *const old = handle_;
        handle_ = handle;
        return old;
    }

    T *handle_ = nullptr;
};

/// An array for the C interface, with room for `capacity` items. Its items never move.
template <typename T> class CArray {
public:
    explicit CArray(size_t capacity) : items_(capacity == 0 ? nullptr : new T[capacity]) {}
    CArray(const CArray &) = delete;
    CArray &operator=(const CArray &) = delete;
    ~CArray() { delete[] items_; }

    T &add(T item) noexcept { return items_[size_++] = std::move(item); }
    T *data() const noexcept { return items_; }
    size_t size() const noexcept { return size_; }

private:
    T *items_;
    size_t size_ = 0;
};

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
template <typename Call>
auto catch_oom(Error &error, Call &&call, [[maybe_unused]] bool maybe_applied = false) noexcept
{
    error = Error();
#if GOCORE_ETCD_HAS_EXCEPTIONS
    try {
        return call();
    } catch (...) {
        error = out_of_memory(maybe_applied);
        return decltype(call()){};
    }
#else
    return call();
#endif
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

#if defined(__cpp_lib_format) || (__cplusplus >= 202002L && defined(_LIBCPP_VERSION) && _LIBCPP_VERSION >= 170000)
#include <format>
template <typename Count, typename Char>
struct std::formatter<gocore::etcd::BasicDuration<Count>, Char>
    : std::formatter<std::chrono::duration<Count, std::milli>, Char> {
    // The inherited function of libc++ deduces the type of its argument, and refuses a derived class.
    template <typename Context>
    typename Context::iterator format(std::chrono::duration<Count, std::milli> duration, Context &context) const
    {
        return std::formatter<decltype(duration), Char>::format(duration, context);
    }
};
#endif

// Before version 10, fmt needs a specialization, and so its header. That is included only if the build says that it
// uses fmt, and not the copy that comes with spdlog.
#if !defined(FMT_VERSION) && __has_include(<fmt/core.h>) && !__has_include(<fmt/base.h>) &&                            \
    (defined(SPDLOG_FMT_EXTERNAL) ||                                                                                   \
     ((defined(FMT_HEADER_ONLY) || defined(FMT_SHARED)) && !__has_include(<spdlog/fmt/bundled/core.h>)))
#include <fmt/core.h>
#endif
#if defined(FMT_VERSION) && FMT_VERSION < 100000
template <typename Count, typename Char>
struct fmt::formatter<gocore::etcd::BasicDuration<Count>, Char>
    : fmt::formatter<std::chrono::duration<Count, std::milli>, Char> {};
#endif

#endif // C++17

#endif // GOCORE_ETCD_ERROR_HPP
