// The settings of a client.
#ifndef GOCORE_ETCD_CONFIG_HPP
#define GOCORE_ETCD_CONFIG_HPP

#include "error.hpp"

#include <map>
#include <optional>
#include <vector>

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// TLS settings. Each PEM document is given as a file name or as a string. If all are empty, the system's CA
/// certificates are trusted, and there is no client certificate. gocore_etcd_tls_config describes the fields, and when
/// the files are read again. The server's certificate is always verified.
struct Tls {
    std::string ca_file = {}, ca_pem = {}, cert_file = {}, cert_pem = {}, key_file = {}, key_pem = {}, server_name = {};
};

/// How a client reaches etcd. Empty and zero fields select the default. gocore_etcd_client_config has the meaning and
/// the default of each.
struct Config {
    /// The members, such as "10.0.0.1:2379". One string may name several, separated by commas or semicolons.
    std::vector<std::string> endpoints = {};
    /// `prefix` is not added to the keys of Client::kv.
    std::string prefix = {}, username = {}, password = {};
    std::optional<Tls> tls = {};
    Duration dial_timeout = {}, request_timeout = {}, auto_sync_interval = {}, keep_alive_interval = {},
             keep_alive_timeout = {};
    /// Run handlers in Client::dispatch instead of on threads of the library.
    bool dispatch = false;
    /// Connecting returns at once and continues in the background, so that a program can start while etcd is
    /// unavailable.
    bool lazy = false;
    /// How long closing the client may take if `close` has no timeout. Zero is the default.
    Duration close_timeout = {};
    /// A directory for the last known instances of services and configurations, with which a `lazy` client starts if
    /// etcd does not answer.
    std::string cache_dir = {};
    /// A file with the user's password, in place of `password`. It is read for each login.
    std::string password_file = {};
    /// Constant labels of all metrics, which distinguish the clients of one program.
    std::map<std::string, std::string> metric_labels = {};
};

namespace detail {

/// A string for C. An empty string means that there is none, and becomes NULL.
inline const char *optional_c_string(const std::string &given, const char *message, Error &error) noexcept
{
    return given.empty() ? nullptr : c_string(given, message, error);
}

/// A Config as a C struct. It borrows the strings, and sets `error` if one of them contains NUL.
class CConfig {
public:
    CConfig(const Config &config, Error &error)
        : endpoints_(config.endpoints.size()), labels_(config.metric_labels.size())
    {
        c_value_.cache_dir =
            optional_c_string(config.cache_dir, "invalid argument: config.cache_dir: must not contain NUL", error);
        c_value_.password_file = optional_c_string(
            config.password_file, "invalid argument: config.password_file: must not contain NUL", error);
        const char *const message = "invalid argument: config.metric_labels: must not contain NUL";
        for (const auto &label : config.metric_labels)
            labels_.add({c_string(label.first, message, error), c_string(label.second, message, error)});
        c_value_.metric_labels = labels_.data();
        c_value_.metric_labels_len = labels_.size();
        for (const std::string &endpoint : config.endpoints)
            endpoints_.add(c_string(endpoint, "invalid argument: config.endpoints: must not contain NUL", error));
        c_value_.endpoints = endpoints_.data();
        c_value_.endpoints_len = endpoints_.size();
        c_value_.prefix =
            optional_c_string(config.prefix, "invalid argument: config.prefix: must not contain NUL", error);
        c_value_.username =
            optional_c_string(config.username, "invalid argument: config.username: must not contain NUL", error);
        c_value_.password =
            optional_c_string(config.password, "invalid argument: config.password: must not contain NUL", error);
        if (config.tls)
            set_tls(*config.tls, error);
        c_value_.dial_timeout_ms = capped(config.dial_timeout, std::chrono::hours(24));
        c_value_.request_timeout_ms = capped(config.request_timeout);
        c_value_.auto_sync_interval_ms = capped(config.auto_sync_interval);
        c_value_.keep_alive_interval_ms = capped(config.keep_alive_interval);
        c_value_.keep_alive_timeout_ms = capped(config.keep_alive_timeout);
        c_value_.callbacks = config.dispatch ? GOCORE_ETCD_CALLBACKS_DISPATCH : GOCORE_ETCD_CALLBACKS_THREADS;
        c_value_.lazy = config.lazy ? 1 : 0;
        c_value_.close_timeout_ms = capped(config.close_timeout);
    }
    CConfig(const CConfig &) = delete;
    CConfig &operator=(const CConfig &) = delete;
    const gocore_etcd_client_config *get() const noexcept { return &c_value_; }

private:
    void set_tls(const Tls &tls, Error &error) noexcept
    {
        const auto set_pem = [](const std::string &given, const void *&to, size_t &len) {
            to = given.empty() ? nullptr : given.data();
            len = given.size();
        };
        tls_.ca_file =
            optional_c_string(tls.ca_file, "invalid argument: config.tls.ca_file: must not contain NUL", error);
        tls_.cert_file =
            optional_c_string(tls.cert_file, "invalid argument: config.tls.cert_file: must not contain NUL", error);
        tls_.key_file =
            optional_c_string(tls.key_file, "invalid argument: config.tls.key_file: must not contain NUL", error);
        tls_.server_name =
            optional_c_string(tls.server_name, "invalid argument: config.tls.server_name: must not contain NUL", error);
        set_pem(tls.ca_pem, tls_.ca_pem, tls_.ca_pem_len);
        set_pem(tls.cert_pem, tls_.cert_pem, tls_.cert_pem_len);
        set_pem(tls.key_pem, tls_.key_pem, tls_.key_pem_len);
        c_value_.tls = &tls_;
    }

    CArray<const char *> endpoints_;
    CArray<gocore_etcd_metadata> labels_;
    gocore_etcd_tls_config tls_ = GOCORE_ETCD_TLS_CONFIG_INIT;
    gocore_etcd_client_config c_value_ = GOCORE_ETCD_CLIENT_CONFIG_INIT;
};

} // namespace detail

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_CONFIG_HPP
