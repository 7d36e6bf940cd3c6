// Two versions of a service in C++; see cli/tests/command_line/config/renaming.rs.
#include <gocore_etcd.hpp>

#include <iostream>

int main(int, char **argv)
{
    const bool is_old = argv[3] == std::string("old");
    gocore::etcd::Config config;
    config.endpoints = {argv[1]};
    config.prefix = argv[2];
    const auto client = gocore::etcd::Client::connect(config);
    const auto source = client.config_source("billing");
    gocore::etcd::ConfigManagerSettings settings;
    settings.source = &source;
    settings.defaults = is_old ? R"({"timeout_ms": 0})" : R"({"timeout": "0s"})";
    settings.strict = true;
    settings.report = true;
    const auto manager = gocore::etcd::ConfigManager::create(settings);
    manager.start_watch();
    for (std::string line; std::getline(std::cin, line);) {
        const auto now = manager.snapshot();
        const auto seconds =
            is_old ? now.get<int64_t>("timeout_ms") / 1000 : now.get<std::chrono::seconds>("timeout").count();
        std::cout << R"({"event": "timeout", "seconds": )" << seconds << "}" << std::endl;
    }
}
