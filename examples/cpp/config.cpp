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

// The names and the defaults of the settings. A value that does not fit its member is refused.
struct Settings {
    bool end = false;
    std::string host = "localhost";
    uint16_t port = 8080;
    GOCORE_ETCD_FIELDS(end, host, port)
};

static std::string json(const Settings &settings) { return etcd::ConfigValue(settings).to_json(); }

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
    etcd::ConfigManagerSettings options;
    options.name = "billing";
    options.overlays = {&overlay}; // sources whose values override those of the file
    options.report = true;         // for `gocore-etcd config status billing`
    const auto manager = etcd::TypedConfigManager<Settings>::create(options, [](const Settings &settings) {
        return settings.port != 0 ? "" : "port: must not be 0";
    });

    bool is_over = false;
    const auto changes = manager.on_change([&](const Settings &old, const Settings &now) {
        std::cout << json(old) << " is now " << json(now) << std::endl;
        is_over = now.end;
    });
    const auto errors = manager.on_error([](const etcd::Error &problem) {
        std::cout << "nothing changes: " << problem.what() << std::endl;
    });
    manager.start_watch();
    std::cout << "started with " << json(*manager.get()) << std::endl;
    while (!is_over)
        client.dispatch(0, etcd::wait_forever); // 0: no limit on the number of handlers
    client.close();
    return 0;
} catch (const etcd::Error &error) {
    std::cerr << error.what() << "\n";
    return 1;
}
