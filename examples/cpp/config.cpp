// A program's configuration: a YAML file, with values from etcd on top.
//
//   c++ -std=c++17 config.cpp -lgocore_etcd -o config && ./config [ENDPOINT]...       (default: 127.0.0.1:2379)
//
// It reads billing.yaml in the current directory, and also starts while etcd is unavailable. Write that file, or put a
// value in etcd, where it applies to all machines: etcdctl put /go-core/config/billing/port 8081. It ends when the
// value `end` is true.

#include <gocore_etcd.hpp>

#include <iostream>

namespace etcd = gocore::etcd;

int main(int argc, char **argv)
try {
    etcd::Config config;
    config.endpoints.assign(argv + 1, argv + argc);
    if (config.endpoints.empty())
        config.endpoints.push_back("127.0.0.1:2379");
    config.lazy = true; // connects in the background
    // Handlers run in Client::dispatch, on this thread.
    config.dispatch = true;
    auto client = etcd::Client::connect(config);

    auto overlay = client.config_source("billing");
    overlay.set_optional(true); // the program also starts without it
    etcd::ConfigManagerSettings settings;
    settings.name = "billing";
    settings.overlays = {&overlay}; // sources whose values override those of the file
    settings.defaults = R"({"host": "localhost", "port": 8080, "end": false})";
    settings.report = true; // for `gocore-etcd config status billing`
    settings.validate = [](std::string_view /* json */) {
        return etcd::ConfigSnapshot::received().get<int>("port") != 0 ? "" : "port: must not be 0";
    };
    auto manager = etcd::ConfigManager::create(settings);

    bool is_over = false;
    const auto changes = manager.on_change([&](std::string_view old_json, std::string_view new_json) {
        std::cout << old_json << " is now " << new_json << std::endl;
        is_over = etcd::ConfigSnapshot::received().get<bool>("end");
    });
    const auto errors = manager.on_error([](const etcd::Error &problem) {
        std::cout << "nothing changes: " << problem.what() << std::endl;
    });
    manager.start_watch();
    std::cout << "started with " << manager.get() << std::endl;
    while (!is_over)
        client.dispatch(0, etcd::wait_forever); // 0: no limit on the number of handlers
    client.close();
    return 0;
} catch (const etcd::Error &error) {
    std::cerr << error.what() << "\n";
    return 1;
}
