// Configuration sources of your own, such as a secret store or an HTTP server. ConfigSource::custom opens one.
#ifndef GOCORE_ETCD_CONFIG_SOURCE_CUSTOM_SOURCE_HPP
#define GOCORE_ETCD_CONFIG_SOURCE_CUSTOM_SOURCE_HPP

#include "../subscription.hpp"

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// The base class of a source of your own. Only `load` must be implemented. Its functions run one at a time on a thread
/// of the library, and may block. They fail by setting `failure` or by throwing; errors quote that text, so keep
/// secrets out of it. An exception that is not an Error counts as UNAVAILABLE. So does NOT_FOUND, which does not mean
/// that nothing is stored. See the section "Configuration documents: sources of your own" of gocore_etcd.h.
///
/// The destructor of the last of its ConfigSource and ConfigManagers waits for a running function, and none starts
/// afterwards. It does not wait inside a handler, nor while a watch of the source or an asynchronous call still uses it.
class CustomSource {
public:
    virtual ~CustomSource() = default;
    /// Returns the document as JSON, or an empty string if nothing is stored.
    virtual std::string load(Error &failure) = 0;
    /// Replaces the whole document. By default the source is read-only.
    virtual void save(std::string_view /* json */, Error &failure)
    {
        failure = Error(GOCORE_ETCD_STATUS_READ_ONLY, "the source cannot save");
    }
};

/// Options of a source of your own.
struct CustomSourceOptions {
    /// Its name in errors and in the log. Empty: "custom".
    std::string name = {};
    /// How often a watch loads the document again. Zero: only after `ConfigSource::notify` or a failure.
    Duration poll_interval = {};
    /// How long `load` and `save` may take until their call fails with DEADLINE_EXCEEDED. Zero: 30 s.
    Duration request_timeout = {};
};

namespace detail {

using CustomData = UserData<std::shared_ptr<CustomSource>>;

/// Runs `call(Error &)`. Returns the status for C, and writes the error message to `why`.
template <typename Call> int32_t run_custom(const char *name, char *why, size_t why_len, Call &&call) noexcept
{
    const Error result = catch_as_error(GOCORE_ETCD_STATUS_UNAVAILABLE, name, [&] {
        Error failure;
#if GOCORE_ETCD_HAS_EXCEPTIONS
        try {
            call(failure);
        } catch (const Error &thrown) {
            failure = thrown;
        }
#else
        call(failure);
#endif
        return failure;
    });
    std::snprintf(why, why_len, "%s", result.what());
    return result.status();
}

inline int32_t load_custom(void *data, gocore_etcd_config_draft *draft, char *why, size_t why_len) noexcept
{
    return run_custom("load", why, why_len, [&](Error &failure) {
        const std::string json = CustomData::of(data)->load(failure);
        if (!failure && json.find('\0') != std::string::npos)
            failure = Error(GOCORE_ETCD_STATUS_MALFORMED, "the document contains NUL");
        if (!failure && !json.empty())
            gocore_etcd_config_draft_set(draft, json.c_str());
    });
}

inline int32_t save_custom(void *data, const char *json, char *why, size_t why_len) noexcept
{
    return run_custom("save", why, why_len, [&](Error &failure) { CustomData::of(data)->save(json, failure); });
}

/// Returns NULL on an error.
inline gocore_etcd_config_source *open_custom(std::shared_ptr<CustomSource> custom, const CustomSourceOptions &options,
                                              Error &error) noexcept
{
    return catch_oom(error, [&] {
        gocore_etcd_config_custom_source c_value = GOCORE_ETCD_CONFIG_CUSTOM_SOURCE_INIT;
        if (!options.name.empty())
            c_value.name = c_string(options.name, "invalid argument: options.name: must not contain NUL", error);
        c_value.load = load_custom;
        c_value.save = save_custom;
        c_value.poll_interval_ms = capped(options.poll_interval);
        c_value.request_timeout_ms = capped(options.request_timeout);
        if (!custom)
            error = Error(GOCORE_ETCD_STATUS_INVALID_ARGUMENT, "invalid argument: source: must not be null");
        gocore_etcd_config_source *source = nullptr;
        if (!error)
            gocore_etcd_config_source_open_custom(&c_value, CustomData::make(std::move(custom)), CustomData::free,
                                                  &source,
                                                  ErrorOut(error));
        return source;
    });
}

} // namespace detail

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_CONFIG_SOURCE_CUSTOM_SOURCE_HPP
