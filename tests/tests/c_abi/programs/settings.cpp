// Typed values, command-line flags, sources of the program's own, and change handlers that throw.
#include "check.hpp"

#include <stdexcept>
#include <thread>

using Strings = std::vector<std::string>;

static bool contains(std::string_view text, std::string_view part) { return text.find(part) != text.npos; }

/// A source that keeps its document in memory. Setting it to "sealed" simulates an outage: `load` then throws.
class Store : public etcd::CustomSource {
public:
    explicit Store(std::string json, Counter *destroyed = nullptr) : json_(std::move(json)), destroyed_(destroyed) {}
    ~Store() override
    {
        if (destroyed_ != nullptr)
            destroyed_->add();
    }
    std::string load(etcd::Error &) override
    {
        const std::lock_guard<std::mutex> held(mutex_);
        if (json_ == "sealed")
            throw std::runtime_error("the store is sealed");
        return json_;
    }
    void save(std::string_view json, etcd::Error &) override { set(json); }
    void set(std::string_view json)
    {
        const std::lock_guard<std::mutex> held(mutex_);
        json_ = json;
    }

private:
    std::mutex mutex_;
    std::string json_;
    Counter *destroyed_;
};

static etcd::ConfigManager manager_of(const etcd::ConfigSource &source)
{
    etcd::ConfigManagerSettings settings;
    settings.source = &source;
    settings.defaults = R"({"debug": false, "password": "hunter2", "server": {"host": "a", "max_conns": 5}})";
    return etcd::ConfigManager::create(settings);
}

static void durations_are_read_as_any_type()
{
    using namespace std::chrono;
    const auto settings = etcd::ConfigSnapshot::parse(R"({"a": "250us", "b": "1h30m", "c": "-1s", "d": "8760000h"})");
    CHECK(settings.get<nanoseconds>("a") == 250us && settings.get<milliseconds>("a") == 1ms);
    CHECK(settings.get<minutes>("b") == 90min && settings.get<hours>("b") == 2h && settings.get<seconds>("c") == -1s);
    CHECK(settings.get<duration<double>>("a").count() == 0.00025 && settings.get<hours>("d") == 8760000h);
    CHECK(settings.get<etcd::Timeout>("b").for_wait() == 90 * 60000 && !settings.get<std::optional<seconds>>("none"));
    CHECK(thrown_by([&] { settings.get<nanoseconds>("d"); }) == GOCORE_ETCD_STATUS_MALFORMED);
    CHECK(thrown_by([&] { settings.get<duration<unsigned>>("c"); }) == GOCORE_ETCD_STATUS_MALFORMED);
    CHECK(thrown_by([&] { settings.get<duration<int8_t>>("b"); }) == GOCORE_ETCD_STATUS_MALFORMED);
}

static void values_are_read_by_path_and_type()
{
    const auto settings = etcd::ConfigSnapshot::parse(R"({"server": {"max_conns": 70000, "timeout": "1m30s"},
        "ratio": 0.5, "debug": true, "port": "80", "none": null, "org.app": {"hosts": ["a", "b"]}, "low": -1})");
    CHECK(settings.get<int>("Server.Max_Conns") == 70000 && settings.get<uint16_t>("port") == 80);
    CHECK(settings.get<float>("ratio") == 0.5f && settings.get<double>("low") == -1 && settings.get<bool>("debug"));
    CHECK(settings.get<etcd::Milliseconds>("server.timeout") == 90s);
    CHECK(settings.get<std::string>("org.app.hosts.1") == "b" && settings.get<Strings>("org.app.hosts") == Strings({"a", "b"}));
    CHECK(!settings.get<std::optional<int>>("none") && settings.get<std::optional<int>>("low") == -1);
    etcd::Error error;
    CHECK(settings.get<uint16_t>("server.max_conns", error) == 0 && error.status() == GOCORE_ETCD_STATUS_MALFORMED);
    CHECK(contains(error.what(), "server.max_conns") && !contains(error.what(), "70000"));
    CHECK(thrown_by([&] { settings.get<unsigned>("low"); }) == GOCORE_ETCD_STATUS_MALFORMED);
    CHECK(thrown_by([&] { settings.get<std::optional<int>>("ratio"); }) == GOCORE_ETCD_STATUS_MALFORMED);
    const auto with_null = etcd::ConfigSnapshot::parse(R"({"v": [1, null]})");
    CHECK(thrown_by([&] { with_null.get<std::optional<std::vector<int>>>("v"); }) == GOCORE_ETCD_STATUS_MALFORMED);
    CHECK(thrown_by([&] { settings.get<etcd::Milliseconds>("port"); }) == GOCORE_ETCD_STATUS_MALFORMED);
    CHECK(thrown_by([&] { settings.get<std::vector<int>>("org.app.hosts"); }) == GOCORE_ETCD_STATUS_MALFORMED);
    CHECK(thrown_by([&] { settings.get<int>("org.app.hosts.2"); }) == GOCORE_ETCD_STATUS_NOT_FOUND);
}

static void maps_and_lists_are_walked_without_a_json_parser()
{
    using Limits = std::map<std::string, int>;
    const auto settings = etcd::ConfigSnapshot::parse(R"({"limits": {"b": 1, "a.eu": 2, "c[0]": 3, "": 4, "B": 5},
        "servers": [{"host": "a"}, {"host": null}], "none": {}})");
    CHECK(settings.keys("") == Strings({"limits", "none", "servers"}) && settings.keys("none").empty());
    CHECK(settings.get<Limits>("limits") == Limits({{"b", 1}, {"a.eu", 2}, {"c[0]", 3}, {"", 4}, {"B", 5}}));
    CHECK(settings.size("servers") == 2 && settings.keys("servers.1") == Strings({"host"}));
    CHECK(thrown_by([&] { settings.keys("servers"); }) == GOCORE_ETCD_STATUS_MALFORMED);
    CHECK(thrown_by([&] { settings.size("limits"); }) == GOCORE_ETCD_STATUS_MALFORMED);
    CHECK(thrown_by([&] { settings.keys("other"); }) == GOCORE_ETCD_STATUS_NOT_FOUND);
    CHECK(thrown_by([&] { settings.get<std::optional<Limits>>("servers.1"); }) == GOCORE_ETCD_STATUS_MALFORMED);
    CHECK(thrown_by([&] { etcd::ConfigSnapshot::parse(R"({"a": 1, "a": 2})"); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
}

static void strings_without_a_default_are_read_as_they_were_written()
{
    etcd::ConfigManagerSettings settings;
    settings.defaults = R"({"pins": []})";
    const auto manager = etcd::ConfigManager::create(settings);
    const char *argv[] = {"app", "--pins", "[0123, 1.10, NO]"};
    manager.parse_args(3, argv, {});
    manager.read();
    CHECK(manager.snapshot().get<Strings>("pins") == Strings({"0123", "1.10", "NO"}));
}

static void flags_override_and_are_not_stored()
{
    const auto source = etcd::ConfigSource::custom(std::make_shared<Store>(R"({"server": {"host": "stored"}})"));
    const auto manager = manager_of(source);
    const auto before = manager.snapshot();
    const char *argv[] = {"app", "in", "--server.max-conns", "10", "--help", "--debug"};
    const auto arguments = manager.parse_args(6, argv, {{"server.max_conns", "the most connections"}});
    CHECK(arguments.rest == Strings({"in", "--help"}));
    CHECK(contains(arguments.help, "the most connections (default: 5)") && !contains(arguments.help, "hunter2"));
    manager.read();
    const auto settings = manager.snapshot();
    CHECK(settings.get<int>("server.max_conns") == 10 && settings.get<std::string>("server.host") == "stored");
    CHECK(before.get<int>("server.max_conns") == 5 && source.load().json == R"({"server":{"host":"stored"}})");

    etcd::Error error;
    char name[] = "app", wrong[] = "--server.max-conns=many", *given[] = {name, wrong, nullptr};
    manager.parse_args(2, given, error);
    CHECK(error.status() == GOCORE_ETCD_STATUS_INVALID_ARGUMENT && contains(error.what(), "--server.max-conns"));
}

static void a_custom_source_is_followed_through_an_outage_and_destroyed()
{
    static Counter destroyed;
    {
        const auto store = std::make_shared<Store>("", &destroyed);
        const auto source = etcd::ConfigSource::custom(store, {"vault", /*poll_interval=*/1h});
        const auto manager = manager_of(source);
        Recorder<std::string> reported;
        const auto changes = manager.on_change([&](auto, std::string_view json) { reported.add(std::string(json)); });
        const auto errors = manager.on_error([&](const etcd::Error &error) { reported.add(error.what()); });
        manager.start_watch();
        CHECK(thrown_by([&] { return source.load(); }) == GOCORE_ETCD_STATUS_NOT_FOUND);
        store->set("sealed"), source.notify();
        CHECK(contains(reported.nth(0), "the store is sealed") && contains(reported.nth(0), "vault"));
        CHECK(manager.last_error().status() == GOCORE_ETCD_STATUS_UNAVAILABLE);
        store->set(R"({"debug": true})"), source.notify();
        CHECK(contains(reported.nth(1), "true") && !manager.last_error());
    }
    destroyed.wait_until(1);
}

static void the_last_destructor_waits_for_a_running_load()
{
    struct Slow : etcd::CustomSource {
        Counter started, returned;
        std::string load(etcd::Error &) override
        {
            started.add();
            std::this_thread::sleep_for(300ms);
            returned.add();
            return "{}";
        }
    };
    for (const bool is_source_last : {false, true}) {
        const auto slow = std::make_shared<Slow>();
        auto source = etcd::ConfigSource::custom(slow);
        auto manager = manager_of(source);
        if (!is_source_last)
            source = {};
        etcd::Error error;
        // The load continues after the timeout. One that has not begun by then is skipped.
        while (slow->started.count() == 0)
            manager.read(50ms, error);
        manager = {};
        source = {};
        CHECK(slow->returned.count() == slow->started.count() && slow.use_count() == 1);
    }
}

static void a_watch_and_an_asynchronous_call_keep_their_custom_source()
{
    const auto store = std::make_shared<Store>(R"({"n":1})");
    Recorder<std::string> loaded, watched;
    etcd::ConfigSource::custom(store).load_async({}, [&](etcd::ConfigDocument found, auto) { loaded.add(found.json); });
    CHECK(loaded.nth(0) == R"({"n":1})");
    const auto watch = etcd::ConfigSource::custom(store, {"polled", 10ms}).watch([&](auto change, auto) {
        watched.add(std::string(change.value().json().value()));
    });
    CHECK(watched.nth(0) == R"({"n":1})");
    store->set(R"({"n":2})");
    CHECK(watched.nth(1) == R"({"n":2})");
}

static void a_first_read_of_an_empty_base_fits_into_a_short_timeout()
{
    // A busy machine may miss any timeout, but a fixed wait of this length would miss all.
    etcd::Error error;
    for (int tries = 0; !manager_of(etcd::ConfigSource::custom(std::make_shared<Store>(""))).read(700ms, error); ++tries)
        CHECK(tries < 20);
}

static void only_load_is_required()
{
    struct Fixed : etcd::CustomSource {
        std::string load(etcd::Error &) override { return "[1]"; }
    };
    const auto source = etcd::ConfigSource::custom(std::make_shared<Fixed>());
    CHECK(thrown_by([&] { source.load(); }) == GOCORE_ETCD_STATUS_MALFORMED);
    CHECK(thrown_by([&] { source.save("{}"); }) == GOCORE_ETCD_STATUS_READ_ONLY);
}

static void a_save_keeps_the_spelling_of_unchanged_numbers()
{
    const auto store = std::make_shared<Store>(R"({"n":1,"version":1.10})");
    const auto source = etcd::ConfigSource::custom(store);
    CHECK(source.load().json == R"({"n":1,"version":1.1})");
    source.save(R"({"n":2,"version":1.1})");
    etcd::Error error;
    CHECK(store->load(error) == R"({"n":2,"version":1.10})");
}

static void a_failed_lookup_in_load_does_not_mean_that_nothing_is_stored()
{
    struct WithoutToken : etcd::CustomSource {
        std::string load(etcd::Error &) override { return etcd::ConfigSnapshot::parse("{}").get<std::string>("token"); }
    };
    const auto manager = manager_of(etcd::ConfigSource::custom(std::make_shared<WithoutToken>()));
    CHECK(thrown_by([&] { manager.read(); }) == GOCORE_ETCD_STATUS_UNAVAILABLE);
}

static void an_exception_in_a_change_handler_is_an_error()
{
    const auto manager = manager_of(etcd::ConfigSource::custom(std::make_shared<Store>(R"({"debug": true})")));
    Recorder<std::string> reported;
    const auto changes = manager.on_change([](auto, auto) { throw std::runtime_error("cannot bind"); });
    const auto errors = manager.on_error([&](const etcd::Error &error) { reported.add(error.what()); });
    manager.read();
    CHECK(contains(reported.nth(0), "cannot bind") && contains(manager.last_error().what(), "cannot bind"));
    CHECK(manager.snapshot().get<bool>("debug"));
}

static void a_getter_tells_fields_from_the_keys_of_maps()
{
    const auto source = etcd::ConfigSource::custom(std::make_shared<Store>(R"({"maxconns": 9, "s3bucket": 1, "min-conns": 1,
        "weights": {"ip-1-12": 5, "useast1": {"maxidle": 2}}, "users": {"Ann_Marie": {}, "annmarie": {"id": 1}}})"));
    const auto check = [](const etcd::ConfigSnapshot &read) {
        CHECK(read.get<int>("Max-Conns") == 9 && read.get<int>("s3_bucket") == 1 && read.get<int>("weights.IP-1-12") == 5);
        CHECK(read.get<int>("weights.useast1.max_idle") == 2);
        for (const char *path : {"weights.ip-11-2", "weights.us-east-1.maxidle", "min_conns", "users.ann_marie.id"})
            CHECK(!read.get<std::optional<int>>(path));
        etcd::Error error;
        CHECK(read.get<int>("min_conns", error) == 0 && contains(error.what(), "min-conns"));
    };
    etcd::ConfigManagerSettings settings;
    settings.source = &source;
    settings.defaults = R"({"max_conns": 1, "weights": {}})";
    settings.validate = [&](std::string_view) {
        check(etcd::ConfigSnapshot::received());
        return std::string();
    };
    const auto manager = etcd::ConfigManager::create(settings);
    manager.read();
    check(manager.snapshot());
    const auto parsed = etcd::ConfigSnapshot::parse(R"({"maxconns": 1, "min_conns": 1})");
    CHECK(parsed.get<int>("max_conns") == 1 && !parsed.get<std::optional<int>>("minconns"));
}

int main(int, char **argv)
{
    values_are_read_by_path_and_type();
    maps_and_lists_are_walked_without_a_json_parser();
    a_getter_tells_fields_from_the_keys_of_maps();
    durations_are_read_as_any_type();
    strings_without_a_default_are_read_as_they_were_written();
    flags_override_and_are_not_stored();
    a_custom_source_is_followed_through_an_outage_and_destroyed();
    the_last_destructor_waits_for_a_running_load();
    a_watch_and_an_asynchronous_call_keep_their_custom_source();
    a_first_read_of_an_empty_base_fits_into_a_short_timeout();
    only_load_is_required();
    a_save_keeps_the_spelling_of_unchanged_numbers();
    a_failed_lookup_in_load_does_not_mean_that_nothing_is_stored();
    an_exception_in_a_change_handler_is_an_error();
    const auto client = etcd::Client::connect(config_of(argv));
    CHECK(client.is_connected());
    client.close();
    CHECK(!client.is_connected());
    return 0;
}
