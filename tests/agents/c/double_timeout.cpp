// `double_timeout ENDPOINT` doubles the duration `timeout` of the configuration `shop`.

#include <gocore_etcd.hpp>

#include <chrono>
#include <string>

int main(int, char **argv)
{
    gocore::etcd::Config config;
    config.endpoints = {argv[1]};
    auto client = gocore::etcd::Client::connect(config);
    const auto source = client.config_source("shop");
    gocore::etcd::ConfigManagerSettings settings;
    settings.source = &source;
    auto manager = gocore::etcd::ConfigManager::create(settings);
    manager.read();
    const auto timeout = manager.snapshot().get<std::chrono::nanoseconds>("timeout");
    manager.set("timeout", std::to_string(2 * timeout.count()) + "ns");
}
