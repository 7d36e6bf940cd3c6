// Command-line flags for the values of a configuration. ConfigManager::parse_args reads them. How they are written: see
// the section "Configuration manager: command-line flags" of gocore_etcd.h.
#ifndef GOCORE_ETCD_CONFIG_MANAGER_FLAGS_HPP
#define GOCORE_ETCD_CONFIG_MANAGER_FLAGS_HPP

#include "../config_source.hpp"

#include <vector>

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// What the help text says about one flag.
struct Flag {
    /// The path of its value, such as "server.max_conns".
    std::string path = {};
    std::string description = {};
    /// Hide the default of the value, or of all values below it. See gocore_etcd_config_flag.
    bool secret = false;
};

/// The result of ConfigManager::parse_args.
struct Arguments {
    /// The arguments that are not flags of the configuration, in their order, without the name of the program. --help
    /// is one of them.
    std::vector<std::string> rest;
    /// One line for each flag, with its description and its default.
    std::string help;
};

namespace detail {

inline Arguments parse_args(gocore_etcd_config_manager *manager, int argc, const char *const *argv,
                            const std::vector<Flag> &flags, Error &error) noexcept
{
    return catch_oom(error, [&] {
        const char *message = "invalid argument: flags: must not contain NUL";
        CArray<gocore_etcd_config_flag> c_flags(flags.size());
        for (const Flag &flag : flags)
            c_flags.add({c_string(flag.path, message, error), c_string(flag.description, message, error),
                         flag.secret});
        // C changes the array, but not the strings.
        CArray<char *> args(argv != nullptr && argc > 0 ? static_cast<size_t>(argc) : 0);
        for (int n = 0; argv != nullptr && n < argc; ++n)
            args.add(const_cast<char *>(argv[n]));
        char *help = nullptr;
        if (!error)
            gocore_etcd_config_manager_parse_args(manager, &argc, args.data(), c_flags.data(), c_flags.size(), &help,
                                                  ErrorOut(error));
        const OwnedCString owned_help(help);
        Arguments arguments{{}, std::string(view(help))};
        if (!error && argc > 1)
            arguments.rest = std::vector<std::string>(args.data() + 1, args.data() + argc);
        return arguments;
    });
}

} // namespace detail

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_CONFIG_MANAGER_FLAGS_HPP
