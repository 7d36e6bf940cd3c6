// Configuration sources in C++: documents are loaded, saved under conditions and watched, and copies of changes are
// kept.
#include "check.hpp"
#include "unreachable.h"

#include <filesystem>
#include <fstream>
#include <map>
#include <stdexcept>

#include <unistd.h>

/// The changes and problems that a watch has reported.
struct WatchRecorder {
    Recorder<etcd::ConfigChange> changes;
    Recorder<std::string> problems;

    auto handler()
    {
        return [this](std::optional<etcd::ConfigChange> change, const etcd::Error &problem) {
            CHECK(change.has_value() == !problem);
            if (change)
                changes.add(std::move(*change));
            else
                problems.add(problem.what());
        };
    }
    etcd::ConfigChange wait_until(std::optional<std::string_view> json)
    {
        return changes.wait_until([&](const etcd::ConfigChange &change) { return change.json() == json; });
    }
};

static void test_load_and_save(etcd::Client &client)
{
    auto source = client.config_source("cpp");
    CHECK(thrown_by([&] { source.load(); }) == GOCORE_ETCD_STATUS_NOT_FOUND);
    // The revision of an empty document means: save only if nothing is stored.
    etcd::ConfigSaveOptions options;
    options.if_revision = etcd::ConfigDocument().revision;
    const auto first = source.save(R"({"server": {"port": 1.0}})", options);
    CHECK(thrown_by([&] { source.save("{}", options); }) == GOCORE_ETCD_STATUS_CONFLICT);
    const auto [json, revision] = source.load();
    CHECK(json == R"({"server":{"port":1.0}})" && revision >= first);
    options.if_revision = revision;
    CHECK(source.save(R"({"a": 1})", options) > revision);
    CHECK(thrown_by([&] { source.save("{}", options); }) == GOCORE_ETCD_STATUS_CONFLICT);
    source.save(R"({"a": 2})");
    CHECK(source.load(20s).json == R"({"a":2})");

    etcd::ConfigSourceOptions nested;
    CHECK(thrown_by([&] { client.config_source("a/b", nested); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    nested.allow_nested_name = true;
    client.config_source("a/b", nested);
    const std::string nul("a\0b", 3);
    CHECK(thrown_by([&] { client.config_source(nul); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(thrown_by([&] { source.save(nul); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(thrown_by([&] { etcd::ConfigSource::file(nul, "a"); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(thrown_by([&] { etcd::ConfigSource().load(); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
}

static void test_watch(etcd::Client &client)
{
    WatchRecorder seen;
    auto source = client.config_source("cpp-watched");
    source.save(R"({"a": {"b": 1, "c": 2}})");
    const auto subscription = source.watch(seen.handler());
    const auto first = seen.wait_until(R"({"a":{"b":1,"c":2}})");
    CHECK(first.size() == 2 && first.path(0) == "a.b" && first.path(1) == "a.c" && first.path(2).empty());
    const auto revision = source.save(R"({"a": {"b": 3, "c": 2}})");
    const auto second = seen.wait_until(R"({"a":{"b":3,"c":2}})");
    CHECK(second.revision() == revision && second.size() == 1 && second.path(0) == "a.b");
    client.kv().put(client.key({"config", "cpp-watched", "a.b"}), "[");
    CHECK(seen.problems.nth(0).find("a.b") != std::string::npos);
    client.kv().remove(etcd::Range::prefix(client.key({"config", "cpp-watched"}) + "/"));
    CHECK(seen.wait_until(std::nullopt).size() == 2);
    // The kept change is still the same.
    CHECK(first.json() == R"({"a":{"b":1,"c":2}})");
}

static void test_async_calls(etcd::Client &client)
{
    Counter reported;
    auto source = client.config_source("cpp-async");
    source.save_async(R"({"a": 1})", {}, [&](int64_t revision, const etcd::Error &error) {
        CHECK(revision > 0 && !error);
        reported.add();
    });
    reported.wait_until(1);
    source.load_async({}, [&](etcd::ConfigDocument document, const etcd::Error &error) {
        CHECK(document.json == R"({"a":1})" && document.revision > 0 && !error);
        reported.add();
    });
    reported.wait_until(2);
    client.config_source("cpp-absent").load_async({}, [&](const etcd::ConfigDocument &document, const etcd::Error &error) {
        CHECK(document.json.empty() && error.status() == GOCORE_ETCD_STATUS_NOT_FOUND);
        reported.add();
    });
    reported.wait_until(3);
    CHECK(thrown_by([&] { source.save_async("[", {}, [](int64_t, const etcd::Error &) { std::abort(); }); }) ==
          GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
}

static void test_file_source()
{
    const auto directory = std::filesystem::temp_directory_path() / ("gocore-etcd-" + std::to_string(getpid()));
    WatchRecorder seen;
    auto source = etcd::ConfigSource::file(directory.string(), "app");
    CHECK(source.save(R"({"port": 80})") == 0);
    {
        const auto subscription = source.watch(seen.handler());
        seen.wait_until(R"({"port":80})");
        std::ofstream(directory / "app.yaml") << "port: 81\n";
        CHECK(seen.wait_until(R"({"port":81})").revision() == 0);
    }
    CHECK(source.load().json == R"({"port":81})");
    // A source stays at its file if the program changes its directory.
    const auto before = std::filesystem::current_path();
    std::filesystem::current_path(directory);
    auto relative = etcd::ConfigSource::file("", "app");
    std::filesystem::current_path(before);
    CHECK(relative.load().json == R"({"port":81})");
    std::filesystem::remove_all(directory);
}

static void test_path_and_secrets()
{
    const auto directory = std::filesystem::temp_directory_path() / ("gocore-etcd-" + std::to_string(getpid()));
    const auto toml = (directory / "app.toml").string();
    const auto other = (directory / "app.conf").string();
    etcd::ConfigSource::file(toml).save(R"({"db": {"pool": 5}})");
    std::filesystem::copy_file(toml, other);
    CHECK(etcd::ConfigSource::file(other, etcd::FileFormat::toml).load().json == R"({"db":{"pool":5}})");
    CHECK(thrown_by([&] { etcd::ConfigSource::file(other, etcd::FileFormat::json).load(); }) ==
          GOCORE_ETCD_STATUS_MALFORMED);
    etcd::Error error;
    CHECK(!etcd::ConfigSource::file(other, error) && error.status() == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);

    std::ofstream(directory / "db_seed") << "007\n";
    const auto secrets = etcd::ConfigSource::secrets(directory.string());
    etcd::ConfigManagerSettings settings;
    settings.path = toml;
    settings.defaults = R"({"db": {"pool": 1, "seed": ""}})";
    settings.overlays = {&secrets};
    const auto manager = etcd::ConfigManager::create(settings);
    manager.read();
    CHECK(manager.get() == R"({"db":{"pool":5,"seed":"007"}})");
    std::filesystem::remove_all(directory);
}

struct Login {
    std::string user, password;
    GOCORE_ETCD_FIELDS(user, password)
};

struct Shop {
    std::map<std::string, Login> db;
    std::map<std::string, bool> features;
    std::map<std::string, int> limits;
    int _port = 1;
    bool debug = false;
    GOCORE_ETCD_FIELDS(db, features, limits, _port, debug)
};

static void test_secrets_and_variables_reach_the_entries_of_maps_and_are_masked()
{
    const auto directory = std::filesystem::temp_directory_path() / ("gocore-etcd-" + std::to_string(getpid()));
    std::filesystem::create_directories(directory / "secrets");
    std::ofstream(directory / "maps.yaml") << "{db: {main: {user: ann}}, port: 2, _debug: true}";
    std::ofstream(directory / "secrets/db_main_password") << "hush-1";
    std::ofstream(directory / "secrets/db_root_password") << "other";
    setenv("MAPS_FEATURES_DARK", "false", 1);
    setenv("MAPS_LIMITS__READ", "7", 1);
    const auto secrets = etcd::ConfigSource::secrets((directory / "secrets").string());
    etcd::ConfigManagerSettings settings;
    settings.name = "maps";
    settings.path = directory.string();
    settings.overlays = {&secrets};
    settings.environment = true;
    const auto manager = etcd::TypedConfigManager<Shop>::create(settings);
    manager.read();
    const auto shop = manager.get();
    CHECK(shop->db.size() == 1 && shop->db.at("main").password == "hush-1" && shop->_port == 2 && !shop->debug);
    CHECK(!shop->features.at("dark") && shop->limits.at("read") == 7);

    Recorder<std::string> messages;
    auto log = etcd::subscribe_log(etcd::LogLevel::error,
                                   [&](const etcd::LogRecord &record) { messages.add(std::string(record.message)); });
    auto errors = manager.on_error([&](const etcd::Error &error) { messages.add(error.what()); });
    auto changes = manager.on_change([](const Shop &old, const Shop &now) {
        throw std::runtime_error("from " + old.db.at("main").password + " to " + now.db.at("main").password);
    });
    std::ofstream(directory / "secrets/db_main_password") << "hush-2";
    manager.read();
    for (const size_t number : {0U, 1U})
        CHECK(messages.nth(number).find("from *** to ***") != std::string::npos);
    std::filesystem::remove_all(directory);
}

/// With `lazy`, connecting does not wait for etcd. The requests report that etcd is unavailable.
static void test_lazy_connect()
{
    etcd::Config config;
    config.endpoints = {unreachable_endpoint("")};
    config.lazy = true;
    config.request_timeout = 200ms;
    auto client = etcd::Client::connect(config);
    etcd::Error error;
    client.config_source("cpp-lazy").load({}, error);
    CHECK(error.status() == GOCORE_ETCD_STATUS_UNAVAILABLE || error.status() == GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED);
    config.lazy = false;
    config.dial_timeout = 200ms;
    CHECK(thrown_by([&] { return etcd::Client::connect(config); }) != GOCORE_ETCD_STATUS_OK);
}

int main(int argc, char **argv)
{
    CHECK(argc > 1);
    test_file_source();
    test_path_and_secrets();
    test_secrets_and_variables_reach_the_entries_of_maps_and_are_masked();
    test_lazy_connect();
    auto client = etcd::Client::connect(config_of(argv));
    test_load_and_save(client);
    test_watch(client);
    test_async_calls(client);
    client.close();
    return 0;
}
