// The options of every call as designated initializers (C++20), without a warning about the fields that are left out.
#include "check.hpp"

/// Only compiled.
[[maybe_unused]] static void other_calls(const etcd::Client &client, const std::shared_ptr<etcd::CustomSource> &custom)
{
    (void)etcd::Client::connect({.tls = etcd::Tls{.ca_file = "ca.pem"}, .close_timeout = 1.5s, .cache_dir = "c"});
    (void)client.campaign("a", "me", {.ttl = 2.5s, .timeout = 1ns});
    (void)client.once("a", {.every = 0.5h, .ttl = 2.5s, .retry = true});
    (void)client.register_service({"api", "1", "a:80"}, {.ttl = 2.5s}, {.interval = 0.5s, .timeout = 1ns});
    (void)client.service_view("api", {.keep_last = 1.5min}).pick_with({.weighted = true});
    (void)client.kv().publish("a", "b", {.ttl = 2.5s, .background = true});
    (void)client.kv().watch("a", {.prev_kv = true}, [](const auto &) {});
    client.kv().put("a", "b", {.timeout = 2.5s});
    client.kv().get("a", {.timeout = 2.5s, .is_serializable = true});
    etcd::ConfigSource::custom(custom, {.poll_interval = 0.5s, .request_timeout = 1.5s});
}

int main(int, char **argv)
{
    const auto client = etcd::Client::connect({.endpoints = {argv[1]}, .dial_timeout = 1min, .request_timeout = 1min});

    const auto reader = client.lock("options", {.shared = true});
    CHECK(client.try_lock("options", {.ttl = 20s, .shared = true}).has_value());
    CHECK(!client.try_lock("options").has_value());

    const auto source = client.config_source("options", {.history = true});
    source.save(R"({"port": 1})", {.if_revision = 0, .message = "first"});
    CHECK(source.history().back().message == "first");

    setenv("OTHER_PORT", "2", 1);
    const auto manager = etcd::ConfigManager::create(
        {.source = &source, .defaults = R"({"port": 0})", .environment = true, .environment_prefix = "OTHER"});
    manager.read();
    CHECK(manager.snapshot().get<int>("port") == 2);
    return 0;
}
