// Settings as a struct. `typed_settings ENDPOINT` also compiles without exceptions.
#include "check.hpp"

#include <atomic>
#include <thread>

enum class Level { debug, info };
inline etcd::EnumNames<Level> setting_names(Level) { return {{"debug", Level::debug}, {"info", Level::info}}; }

struct Server {
    std::string host = "localhost";
    uint16_t port = 8080;
    std::chrono::milliseconds idle_timeout = etcd::wait_forever;
    GOCORE_ETCD_FIELDS(port, host, idle_timeout)
};
struct Route {
    bool is_open = false;
    std::vector<Route> below;
    GOCORE_ETCD_FIELDS(is_open, below)
};
struct Settings {
    Server server = {"shop"};
    std::vector<Server> backends;
    std::map<std::string, std::string> labels;
    std::optional<double> rate;
    std::optional<int8_t> retries = 3;
    std::vector<bool> switches = {true};
    Level level = Level::info;
    std::optional<Server> proxy;
    std::map<std::string, Server> sites;
    std::optional<Route> route;
    GOCORE_ETCD_FIELDS(server, backends, labels, rate, retries, switches, level, proxy, sites, route)
};
using Manager = etcd::TypedConfigManager<Settings>;

/// A manager whose base is a source in etcd.
struct Fixture {
    etcd::Error error;
    etcd::ConfigSource source;
    Manager manager;

    Fixture(const etcd::Client &client, const std::string &name) : source(*client.config_source(name, error))
    {
        etcd::ConfigManagerSettings options;
        options.name = name;
        options.source = &source;
        options.environment = true;
        const auto validate = [](const Settings &settings) {
            return settings.server.port == 0 ? "server.port: must not be 0" : "";
        };
        manager = *Manager::create(options, validate, error);
    }
    bool read(const std::string &json)
    {
        source.save(json, error);
        CHECK(!error);
        return manager.read(error);
    }
    std::shared_ptr<const Settings> get()
    {
        etcd::Error failure;
        const auto settings = manager.get(failure);
        CHECK(settings && !failure);
        return settings;
    }
};

static void test_values(const etcd::Client &client)
{
    Fixture shop(client, "values");
    const auto defaults = shop.get();
    CHECK(defaults->server.host == "shop" && defaults->server.idle_timeout == etcd::wait_forever);
    CHECK(!defaults->rate && defaults->retries == 3 && defaults->switches.at(0) && shop.get() == defaults);

    CHECK(shop.read(R"({"server": {"port": 65535}, "backends": [{"Idle-Timeout": "1m30s"}], "labels": {"a.b": "c"},
                        "retries": null, "switches": null, "level": "debug", "unknown": 1})"));
    const auto now = shop.get();
    CHECK(now->server.port == 65535 && now->server.host == "shop" && defaults->server.port == 8080);
    CHECK(now->backends.at(0).idle_timeout == 90s && now->backends[0].host == "localhost");
    CHECK(now->labels.at("a.b") == "c" && !now->retries && now->switches.empty() && now->level == Level::debug);

    CHECK(shop.manager.set("server", Server{"other", 81, 2s}, shop.error) && shop.get()->server.port == 81);
    CHECK(shop.manager.snapshot(shop.error).get<Server>("server", shop.error).idle_timeout == 2s);
    CHECK(!shop.manager.set("server.port", 70000, shop.error) && shop.get()->server.port == 81);
    shop.manager.reset();
    CHECK(shop.get()->server.port == 8080);
}

/// The JSON of both is 1.1.
static void test_text_is_exact(const etcd::Client &client)
{
    Fixture shop(client, "text");
    for (const char *version : {"1.1", "1.10"}) {
        client.kv().put("/go-core/config/text/labels.version", version, shop.error);
        CHECK(shop.manager.read(shop.error) && shop.get()->labels.at("version") == version);
    }
}

static void test_variables(const etcd::Client &client)
{
    Fixture shop(client, "variables");
    CHECK(shop.manager.read(shop.error));
    const auto settings = shop.get();
    CHECK(settings->server.idle_timeout == 5s && settings->rate == 0.5 && settings->level == Level::debug);
    CHECK(settings->proxy && settings->proxy->host == "[::1]" && settings->proxy->port == 8080 && !settings->route);

    const char *const flags[] = {"shop", "--route.is-open", "--proxy.port", "81"};
    CHECK(shop.manager.parse_args(4, flags, {}, shop.error).rest.empty() && shop.manager.read(shop.error));
    CHECK(shop.get()->route->is_open && shop.get()->proxy->port == 81);
}

/// The defaults have neither a proxy nor a site. `idletimeout` is how Go stores the name.
static void test_fields_that_the_defaults_lack(const etcd::Client &client)
{
    etcd::Error error;
    const auto base = client.config_source("lacking", error), overlay = client.config_source("upper", error);
    base->save(R"({"proxy": {"idle-timeout": "1s"}, "sites": {"a-b": {"idle_timeout": "1s"}},
                   "route": {"below": [{"is_open": true}]}})", error);
    for (const char *key : {"proxy.idletimeout", "sites.a-b.idletimeout", "sites.ab.idletimeout"})
        client.kv().put(std::string("/go-core/config/upper/") + key, "2s", error);
    etcd::ConfigManagerSettings options;
    options.source = &*base;
    options.overlays = {&*overlay};
    const auto manager = Manager::create(options, error);
    CHECK(manager->read(error));
    const auto settings = manager->get(error);
    CHECK(settings->proxy->idle_timeout == 2s && settings->sites.at("a-b").idle_timeout == 2s);
    CHECK(settings->sites.size() == 2 && settings->route->below.at(0).is_open);
}

static void test_refusals(const etcd::Client &client)
{
    Fixture shop(client, "refusals");
    CHECK(shop.read(R"({"server": {"port": 81}})"));
    const auto good = shop.get();
    const std::pair<const char *, const char *> mistakes[] = {
        {R"({"server": {"port": 70000}})", "server.port: expected an integer from 0 to 65535"},
        {R"({"server": {"port": 70000}})", "server.port is set in /go-core/config/refusals"},
        {R"({"backends": [{}, {"port": -1}]})", "backends.1.port: expected an integer from 0 to 65535"},
        {R"({"retries": 128})", "retries: expected an integer from -128 to 127"},
        {R"({"rate": "high"})", "rate: expected a number"},
        {R"({"server": {"idle_timeout": "soon"}})", "idle_timeout: expected a duration"},
        {R"({"level": "loud"})", "level: expected one of debug, info"},
        {R"({"server": {"host": null}})", "server.host: must not be null"},
        {R"({"backends": [7]})", "backends.0: expected a map"},
        {R"({"server": {"port": 0}})", "server.port: must not be 0"},
    };
    for (const auto &[json, reason] : mistakes) {
        CHECK(!shop.read(json) && shop.get() == good);
        std::puts(shop.error.what());
        CHECK(std::string_view(shop.error.what()).find(reason) != std::string_view::npos);
    }
}

static void test_changes(const etcd::Client &client)
{
    Fixture shop(client, "changes");
    Recorder<std::pair<int, int>> ports;
    const auto record = [&](const Settings &old, const Settings &now) { ports.add({old.server.port, now.server.port}); };
    const auto changes = shop.manager.on_change(record, shop.error);
    CHECK(shop.read(R"({"unknown": 1})") && shop.read(R"({"server": {"port": 81}})"));
    CHECK(ports.nth(0) == std::make_pair(8080, 81));
}

static void test_other_threads_never_see_older_settings(const etcd::Client &client)
{
    Fixture shop(client, "threads");
    CHECK(shop.read(R"({"server": {"port": 1}})"));
    std::atomic<int> stored{1};
    std::thread reader([&] {
        for (int least = 0; least < 20; std::this_thread::yield()) {
            least = stored;
            CHECK(shop.get()->server.port >= least);
        }
    });
    for (int port = 2; port <= 20; stored = port++)
        CHECK(shop.manager.set("server.port", port, shop.error));
    reader.join();
}

int main(int, char **argv)
{
    setenv("VARIABLES_SERVER_IDLE_TIMEOUT", "5s", 1);
    setenv("VARIABLES_PROXY_HOST", "[::1]", 1);
    setenv("VARIABLES_RATE", "0.5", 1);
    setenv("VARIABLES_LEVEL", "debug", 1);
    etcd::Error error;
    CHECK(!Manager().get(error) && error.status() == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    const auto client = etcd::Client::connect(config_of(argv), error);
    test_values(*client);
    test_text_is_exact(*client);
    test_variables(*client);
    test_fields_that_the_defaults_lack(*client);
    test_refusals(*client);
    test_changes(*client);
    test_other_threads_never_see_older_settings(*client);
}
