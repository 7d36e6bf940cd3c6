// The log of the library.
#ifndef GOCORE_ETCD_LOG_HPP
#define GOCORE_ETCD_LOG_HPP

#include "subscription.hpp"

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// The severity of a log record.
enum class LogLevel : int32_t {
    error = GOCORE_ETCD_LOG_ERROR,
    warn = GOCORE_ETCD_LOG_WARN,
    info = GOCORE_ETCD_LOG_INFO,
    debug = GOCORE_ETCD_LOG_DEBUG,
};

/// A log record, borrowed for the handler that receives it.
struct LogRecord {
    LogLevel level;
    /// `target` is the part of the library that wrote the record.
    std::string_view target, message;
    /// How many records were dropped before this one, because the handler was too slow.
    uint64_t dropped;
};

/// Runs `handler(const LogRecord &)` for each log record from now on, up to `level`. The subscription belongs to no
/// client. Empty on an error.
template <typename Handler> Subscription subscribe_log(LogLevel level, Handler &&handler, Error &error) noexcept
{
    using Data = detail::UserData<Handler>;
    const gocore_etcd_log_callback callback = [](void *data, const gocore_etcd_log_record *record) {
        const LogRecord converted{static_cast<LogLevel>(gocore_etcd_log_record_level(record)),
                             detail::view(gocore_etcd_log_record_target(record)),
                             detail::view(gocore_etcd_log_record_message(record)),
                             gocore_etcd_log_record_dropped(record)};
        detail::run_handler([&] { Data::of(data)(converted); }, detail::ErrorSink::standard_error);
    };
    return detail::subscribe(std::forward<Handler>(handler), error, [&](auto... args) {
        gocore_etcd_log_subscribe(static_cast<int32_t>(level), callback, args..., detail::ErrorOut(error));
    });
}

#if GOCORE_ETCD_HAS_EXCEPTIONS
template <typename Handler> Subscription subscribe_log(LogLevel level, Handler &&handler)
{
    return detail::or_throw([&](Error &error) { return subscribe_log(level, std::forward<Handler>(handler), error); });
}
#endif

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_LOG_HPP
