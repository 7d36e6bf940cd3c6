// The recorded versions of a configuration: see the section "Configuration documents: history" of gocore_etcd.h.
#ifndef GOCORE_ETCD_CONFIG_SOURCE_VERSION_HPP
#define GOCORE_ETCD_CONFIG_SOURCE_VERSION_HPP

#include "../subscription.hpp"

#include <chrono>
#include <vector>

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// One recorded version of a configuration. "Changes by others" are those of programs that record no history.
struct ConfigVersion {
    /// In place of a version: the document before the newest version. See gocore_etcd_config_source_rollback.
    static constexpr int64_t previous = GOCORE_ETCD_PREVIOUS_VERSION;

    /// Counts from 1.
    int64_t version = 0;
    /// The revision of the save. For changes by others, that of their newest value.
    int64_t revision = 0;
    /// When it was recorded, by the clock of the recording host.
    std::chrono::time_point<std::chrono::system_clock, std::chrono::seconds> time;
    /// The etcd user, or the login name if there was none. Empty for changes by others, and so is the host.
    std::string user;
    std::string host;
    /// What was done, as a human-readable string such as "save" or "rollback to version 3". "damaged" for an entry that
    /// cannot be read.
    std::string action;
    std::string message;
    /// Whether programs that record no history wrote this state, with one or several changes.
    bool by_others = false;
    /// The size of this version's stored content in bytes. 0 for a deletion.
    uint64_t size = 0;
};

namespace detail {

inline std::vector<ConfigVersion> copy_versions(const gocore_etcd_config_history *history)
{
    std::vector<ConfigVersion> versions(gocore_etcd_config_history_len(history));
    for (size_t n = 0; n < versions.size(); ++n) {
        ConfigVersion &copy = versions[n];
        copy.version = gocore_etcd_config_history_version(history, n);
        copy.revision = gocore_etcd_config_history_revision(history, n);
        copy.time += std::chrono::seconds(gocore_etcd_config_history_time(history, n));
        copy.user = view(gocore_etcd_config_history_user(history, n));
        copy.host = view(gocore_etcd_config_history_host(history, n));
        copy.action = view(gocore_etcd_config_history_action(history, n));
        copy.message = view(gocore_etcd_config_history_message(history, n));
        copy.by_others = gocore_etcd_config_history_by_others(history, n);
        copy.size = gocore_etcd_config_history_size(history, n);
    }
    return versions;
}

} // namespace detail

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_CONFIG_SOURCE_VERSION_HPP
