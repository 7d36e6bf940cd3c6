// Configuration sources: each stores one document, in etcd or in a YAML file. Documents are JSON text: see the section
// "Configuration documents" of gocore_etcd.h.
#ifndef GOCORE_ETCD_CONFIG_SOURCE_HPP
#define GOCORE_ETCD_CONFIG_SOURCE_HPP

#include "subscription.hpp"

#include <optional>
#include <vector>

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// Options for opening a configuration in etcd.
struct ConfigSourceOptions {
    /// Allows a name with a "/" inside, such as "billing/eu". The keys of this configuration are then also keys of
    /// "billing": loading "billing" returns them too, and saving it deletes them.
    bool allow_nested_name = false;
};

/// A document that was loaded.
struct ConfigDocument {
    std::string json;
    /// The revision, for ConfigSaveOptions::if_revision. 0 for a file, because files have no revisions.
    int64_t revision = 0;
};

/// Options for saving a document.
struct ConfigSaveOptions {
    /// Save only if the stored document still has this revision; otherwise the call fails with CONFLICT. 0: only if
    /// nothing is stored. Empty: in any case.
    std::optional<int64_t> if_revision = {};
    Timeout timeout = {};
};

/// One change of a watched document. Cheap to copy, and may be kept.
class ConfigChange {
public:
    ConfigChange() noexcept = default;
    /// Takes ownership of a handle of the C interface.
    explicit ConfigChange(gocore_etcd_config_change *handle) noexcept : handle_(handle) {}
    ConfigChange(const ConfigChange &other) noexcept : handle_(gocore_etcd_config_change_clone(other.handle_.get())) {}
    ConfigChange(ConfigChange &&) noexcept = default;
    ConfigChange &operator=(ConfigChange other) noexcept
    {
        handle_.swap(other.handle_);
        return *this;
    }
    ~ConfigChange() = default;

    /// The whole document after the change, as JSON text that lives as long as the change. Empty if no document is
    /// stored.
    std::optional<std::string_view> json() const noexcept
    {
        const char *json = gocore_etcd_config_change_json(handle_.get());
        return json == nullptr ? std::nullopt : std::optional<std::string_view>(json);
    }
    /// The revision of the store after the change. 0 for a file.
    int64_t revision() const noexcept { return gocore_etcd_config_change_revision(handle_.get()); }
    /// The number of values that were added, changed or removed since the previous change. For the first document, the
    /// number of all its values.
    size_t size() const noexcept { return gocore_etcd_config_change_len(handle_.get()); }
    /// The dotted path of the changed value at `index`, such as "server.port"; lives as long as the change.
    std::string_view path(size_t index) const noexcept
    {
        size_t len = 0;
        const char *path = gocore_etcd_config_change_path(handle_.get(), index, &len);
        return {path, len};
    }

private:
    detail::Handle<gocore_etcd_config_change, gocore_etcd_config_change_free> handle_;
};

namespace detail {

inline gocore_etcd_config_save_options plain(const ConfigSaveOptions &options) noexcept
{
    gocore_etcd_config_save_options plain = GOCORE_ETCD_CONFIG_SAVE_OPTIONS_INIT;
    // In C, zero is the default and means no condition.
    if (options.if_revision)
        plain.if_revision = *options.if_revision == 0 ? -1 : *options.if_revision;
    return plain;
}

/// A document as text for C.
inline const char *json_text(const std::string &json, Error &error) noexcept
{
    return text(json, "invalid argument: json: must not contain NUL", error);
}

inline const char *config_name(const std::string &name, Error &error) noexcept
{
    return text(name, "invalid argument: name: must not contain NUL", error);
}

/// A text that a C function returned, and that must be freed.
using Text = Handle<char, gocore_etcd_string_free>;

} // namespace detail

/// Stores one configuration document. If that is in etcd, calls fail with CLOSED once the client is destroyed.
class ConfigSource {
public:
    ConfigSource() noexcept = default;
    /// Takes ownership of a handle of the C interface.
    explicit ConfigSource(gocore_etcd_config_source *handle) noexcept : handle_(handle) {}

    /// Opens the configuration in the file `path`/`name`.yaml, which needs no client. An empty path is the current
    /// directory, an empty name "config". Reads nothing yet. Empty on an error.
    static std::optional<ConfigSource> file(const std::string &path, const std::string &name, Error &error) noexcept
    {
        const char *directory = detail::text(path, "invalid argument: path: must not contain NUL", error);
        const char *file = directory == nullptr ? nullptr : detail::config_name(name, error);
        if (file == nullptr)
            return {};
        gocore_etcd_config_source *source = nullptr;
        gocore_etcd_config_source_open_file(directory, file, &source, detail::Slot(error));
        return detail::taken_as<ConfigSource>(source);
    }

    const gocore_etcd_config_source *get() const noexcept { return handle_.get(); }

    /// Reads the document. Empty on an error, which is NOT_FOUND if nothing is stored.
    ///
    /// If etcd does not answer, a client that is lazy and has a cache_dir returns the last known document. Save that one
    /// only with ConfigSaveOptions::if_revision, or you overwrite what is newer in etcd.
    ConfigDocument load(Timeout timeout, Error &error) const noexcept
    {
        return detail::contained(error, [&] {
            char *json = nullptr;
            ConfigDocument document;
            gocore_etcd_config_source_load(handle_.get(), timeout.for_request(), &json, &document.revision,
                                           detail::Slot(error));
            const detail::Text held(json);
            document.json = detail::view(json);
            return document;
        });
    }
    /// As load, without blocking. `handler(ConfigDocument, Error)` runs exactly once with the result, possibly before
    /// this returns. False on an error; then the handler never runs.
    template <typename Handler> bool load_async(Timeout timeout, Handler &&handler, Error &error) const noexcept
    {
        using Data = detail::UserData<Handler>;
        const gocore_etcd_config_load_callback callback = [](void *data, gocore_etcd_status, char *json,
                                                             int64_t revision, gocore_etcd_error *failure) {
            const detail::Text held(json);
            Error problem(failure);
            ConfigDocument document;
            if (!detail::attempt([&] { document = {std::string(detail::view(json)), revision}; }))
                problem = detail::out_of_memory(false);
            detail::guarded([&] { Data::of(data)(std::move(document), std::move(problem)); });
        };
        return detail::started(std::forward<Handler>(handler), error, callback, [&](auto... given) {
            return gocore_etcd_config_source_load_async(handle_.get(), timeout.for_request(), given...,
                                                        detail::Slot(error));
        });
    }
    /// Replaces the whole document. Returns the revision, or 0 for a file.
    int64_t save(const std::string &json, const ConfigSaveOptions &options, Error &error) const noexcept
    {
        const gocore_etcd_config_save_options given = detail::plain(options);
        const char *document = detail::json_text(json, error);
        int64_t revision = 0;
        if (document != nullptr)
            gocore_etcd_config_source_save(handle_.get(), document, &given, options.timeout.for_request(), &revision,
                                           detail::Slot(error));
        return revision;
    }
    /// As save, without blocking; see load_async. The handler is `handler(int64_t revision, Error)`.
    template <typename Handler>
    bool save_async(const std::string &json, const ConfigSaveOptions &options, Handler &&handler,
                    Error &error) const noexcept
    {
        const gocore_etcd_config_save_options plain = detail::plain(options);
        const char *document = detail::json_text(json, error);
        const auto start = [&](auto... given) {
            return gocore_etcd_config_source_save_async(handle_.get(), document, &plain, options.timeout.for_request(),
                                                        given..., detail::Slot(error));
        };
        return document != nullptr && detail::counted<int64_t>(std::forward<Handler>(handler), error, start);
    }
    /// Watches the document: `handler(std::optional<ConfigChange>, Error problem)` receives the current document first,
    /// and then the whole document after every change. `problem` converts to false if there is none; otherwise the last
    /// document remains valid, and the watch continues. Client::close ends the watch. Empty on an error.
    template <typename Handler> Subscription watch(Handler &&handler, Error &error) const noexcept
    {
        using Data = detail::UserData<Handler>;
        const gocore_etcd_config_watch_callback callback = [](void *data, const gocore_etcd_config_change *change,
                                                              const gocore_etcd_error *problem) {
            std::optional<ConfigChange> kept = detail::taken_as<ConfigChange>(gocore_etcd_config_change_clone(change));
            detail::guarded([&] { Data::of(data)(std::move(kept), Error(gocore_etcd_error_clone(problem))); });
        };
        return detail::subscribed(std::forward<Handler>(handler), error, [&](auto... given) {
            gocore_etcd_config_source_watch(handle_.get(), callback, given..., detail::Slot(error));
        });
    }

    // The same calls with default arguments.
    ConfigDocument load(Error &error) const noexcept { return load({}, error); }
    int64_t save(const std::string &json, Error &error) const noexcept { return save(json, {}, error); }

#if GOCORE_ETCD_HAS_EXCEPTIONS
    static ConfigSource file(const std::string &path, const std::string &name)
    {
        return *detail::thrown([&](Error &error) { return file(path, name, error); });
    }
    ConfigDocument load(Timeout timeout = {}) const
    {
        return detail::thrown([&](Error &error) { return load(timeout, error); });
    }
    template <typename Handler> void load_async(Timeout timeout, Handler &&handler) const
    {
        detail::thrown([&](Error &error) { return load_async(timeout, std::forward<Handler>(handler), error); });
    }
    int64_t save(const std::string &json, const ConfigSaveOptions &options = {}) const
    {
        return detail::thrown([&](Error &error) { return save(json, options, error); });
    }
    template <typename Handler>
    void save_async(const std::string &json, const ConfigSaveOptions &options, Handler &&handler) const
    {
        detail::thrown([&](Error &error) { return save_async(json, options, std::forward<Handler>(handler), error); });
    }
    template <typename Handler> Subscription watch(Handler &&handler) const
    {
        return detail::thrown([&](Error &error) { return watch(std::forward<Handler>(handler), error); });
    }
#endif

private:
    detail::Handle<gocore_etcd_config_source, gocore_etcd_config_source_free> handle_;
};

/// The functions of Client for configurations.
template <typename Client> class WithConfigSources {
public:
    /// Opens the configuration `name` in etcd. An empty name means "config". Sends no request. Empty on an error.
    std::optional<ConfigSource> config_source(const std::string &name, const ConfigSourceOptions &options,
                                              Error &error) const noexcept
    {
        gocore_etcd_config_source_options given = GOCORE_ETCD_CONFIG_SOURCE_OPTIONS_INIT;
        given.allow_nested_name = options.allow_nested_name ? 1 : 0;
        const char *text = detail::config_name(name, error);
        if (text == nullptr)
            return {};
        gocore_etcd_config_source *source = nullptr;
        gocore_etcd_client *client = static_cast<const Client *>(this)->get();
        gocore_etcd_config_source_open(client, text, &given, &source, detail::Slot(error));
        return detail::taken_as<ConfigSource>(source);
    }

    // The same calls with default arguments.
    std::optional<ConfigSource> config_source(const std::string &name, Error &error) const noexcept
    {
        return config_source(name, {}, error);
    }

#if GOCORE_ETCD_HAS_EXCEPTIONS
    ConfigSource config_source(const std::string &name, const ConfigSourceOptions &options = {}) const
    {
        return *detail::thrown([&](Error &error) { return config_source(name, options, error); });
    }
#endif
};

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_CONFIG_SOURCE_HPP
