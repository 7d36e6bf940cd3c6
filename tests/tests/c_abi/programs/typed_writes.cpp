// Structs with the program's own types, and what `update` and `set` store of them. `typed_writes ENDPOINT...`.
#include "check.hpp"

#include <deque>
#include <filesystem>
#include <future>
#include <set>
#include <unordered_map>
#include <unordered_set>

class Address {
public:
    bool parse(const std::string &text)
    {
        if (text.empty())
            throw std::invalid_argument("no address");
        text_ = text;
        return text.find(':') != text.npos;
    }
    const std::string &text() const { return text_; }

private:
    std::string text_ = "localhost:80";
};
template <> struct gocore::etcd::SettingConversion<Address> {
    static std::string write(const Address &address) { return address.text(); }
    static std::string read(const std::string &text, Address &address)
    {
        return address.parse(text) ? "" : "expected host:port";
    }
};

/// As nlohmann::json, it has the members of a list of itself. Only `Json<true>` has a conversion.
template <bool converts> struct Json {
    using value_type = Json;
    using allocator_type = std::allocator<Json>;
    const Json *end() const;
    void insert(const Json *, Json);
    std::string text;
};
template <> struct gocore::etcd::SettingConversion<Json<true>> {
    static std::string write(const Json<true> &json) { return json.text; }
    static std::string read(const std::string &text, Json<true> &json) { return json.text = text, ""; }
};
static_assert(!std::is_constructible_v<etcd::ConfigValue, Json<false>>);
static_assert(std::is_constructible_v<etcd::ConfigValue, Json<true>>);

enum class Level { debug, info };
inline etcd::EnumNames<Level> setting_names(Level) { return {{"debug", Level::debug}, {"info", Level::info}}; }

struct Login {
    std::string class_ = "guest";
    std::optional<int> id;
    GOCORE_ETCD_FIELDS(class_, id)
    static void setting_options(etcd::FieldOptions<Login> &options)
    {
        options.rename(&Login::class_, "class");
        options.require(&Login::id);
    }
};
struct Account {
    Login login;
    GOCORE_ETCD_FIELDS(login)
};
struct Common {
    std::filesystem::path folder = "/var/lib";
    std::deque<Address> seeds = {Address()};
    GOCORE_ETCD_FIELDS(folder, seeds)
};
struct Pod : Common {
    std::string namespace_ = "default";
    std::string token = "not a default";
    std::set<std::string> tags;
    std::unordered_set<int> ports;
    std::unordered_map<std::string, Address> peers;
    std::vector<Account> accounts;
    GOCORE_ETCD_DERIVED_FIELDS(Common, token, namespace_, tags, ports, peers, accounts)
    static void setting_options(etcd::FieldOptions<Pod> &options)
    {
        options.rename(&Pod::namespace_, "namespace");
        options.require(&Pod::token);
        options.require(&Pod::seeds);
    }
};

struct Database {
    std::string host = "localhost";
    std::string password;
    std::chrono::seconds timeout = 30s;
    GOCORE_ETCD_FIELDS(host, password, timeout)
};
struct Shop {
    int pool = 10;
    Level level = Level::info;
    Database db;
    std::optional<Database> standby;
    std::vector<Database> replicas;
    std::map<std::string, Database> tenants;
    GOCORE_ETCD_FIELDS(pool, level, db, standby, replicas, tenants)
};

/// A manager with environment variables, whose base is a source in etcd.
template <typename T> struct Fixture {
    etcd::ConfigSource source;
    etcd::TypedConfigManager<T> manager;

    Fixture(const etcd::Client &client, const std::string &name, const char *prefix) : source(client.config_source(name))
    {
        etcd::ConfigManagerSettings options;
        options.source = &source;
        options.environment_prefix = prefix;
        manager = etcd::TypedConfigManager<T>::create(options);
    }
    bool stores(const std::string &expected) const
    {
        const std::string json = source.load().json;
        std::fprintf(stderr, "stored: %s\n", json.c_str());
        return json == expected;
    }
};

static bool says(const etcd::Error &error, const char *text)
{
    std::fprintf(stderr, "error: %s\n", error.what());
    return std::string_view(error.what()).find(text) != std::string_view::npos;
}

static void test_own_types(const etcd::Client &client)
{
    Recorder<std::string> tokens;
    const Fixture<Pod> pod(client, "own", "POD");
    const auto changes = pod.manager.on_change([&](const Pod &, const Pod &now) { tokens.add(now.token); });
    pod.source.save(R"({"folder":"/data","seeds":["s:1"],"tags":["b","a","c"],"ports":[2,1],"peers":{"east":"e:1"}})");
    etcd::Error error;
    CHECK(!pod.manager.get(error) && says(error, "is required"));
    CHECK(!pod.manager.read(error) && says(error, "token: is required"));
    const char *const flags[] = {"pod", "--token", "007"};
    CHECK(pod.manager.parse_args(3, flags).help.find("--namespace ") != std::string::npos);
    pod.manager.read();
    CHECK(tokens.nth(0) == "007" && !pod.manager.last_error());
    const auto now = pod.manager.get();
    CHECK(now->folder == "/data" && now->namespace_ == "shop" && now->seeds.at(0).text() == "s:1");
    CHECK(*now->tags.begin() == "a" && now->ports.count(1) == 1 && now->peers.at("east").text() == "e:1");

    const char *const mistakes[][3] = {
        {"peers.west", R"("no port")", "peers.west: expected host:port"},
        {"peers.west", R"("")", "peers.west: its conversion threw: no address"},
        {"folder", "null", "folder: must not be null"},
        {"seeds", "[]", "seeds: is required"},
        {"accounts", "[{}]", "accounts.0.login.id: is required"},
        {"accounts", R"([{"login":{"id":null}}])", "accounts.0.login.id: is required"},
    };
    for (const auto &[path, json, reason] : mistakes)
        CHECK(!pod.manager.set(path, etcd::ConfigValue::json(json), error) && says(error, reason));

    pod.manager.set("folder", now->folder / "x");
    pod.manager.update([](Pod &it) {
        it.namespace_ = "lab";
        it.tags.erase("a");
        it.peers["east"].parse("e:2");
        it.accounts.push_back({{"admin", 7}});
    });
    CHECK(pod.stores(R"({"accounts":[{"login":{"class":"admin","id":7}}],"folder":"/data/x","namespace":"lab",)"
                     R"("peers":{"east":"e:2"},"ports":[2,1],"seeds":["s:1"],"tags":["b","c"]})"));
}

static void test_an_update_stores_only_its_change(const etcd::Client &client)
{
    const Fixture<Shop> shop(client, "update", "SHOP");
    shop.manager.update([](Shop &it) { ++it.pool; });
    CHECK(shop.stores(R"({"pool":11})"));
    shop.manager.update([](std::string_view) {
        Shop it = etcd::ConfigSnapshot::received().get<Shop>("");
        ++it.pool;
        return etcd::ConfigValue(it).to_json();
    });
    CHECK(shop.stores(R"({"pool":12})"));

    shop.source.save(R"({"other":1,"replicas":[{"host":"a","timeout":"2m"},{"host":"c","zone":"east"}],)"
                     R"("tenants":{"north":{"owner":"sales"},"south":{"host":"s"}}})");
    std::promise<etcd::Error> ended;
    const auto change = [](auto &it) {
        it.replicas.at(0).host = "b";
        it.tenants["north"].host = "n";
        it.tenants.erase("south");
    };
    shop.manager.update_async(change, {}, [&](const etcd::Error &error) { ended.set_value(error); });
    CHECK(!ended.get_future().get());
    const std::string changed = R"({"other":1,"replicas":[{"host":"b","timeout":"2m"},{"host":"c","zone":"east"}],)"
                                R"("tenants":{"north":{"host":"n","owner":"sales"}}})";
    CHECK(shop.stores(changed));

    etcd::Error error;
    CHECK(shop.manager.update([](Shop &) {}, error));
    CHECK(!shop.manager.update([](Shop &it) { it.tenants["east"] = it.db; }, error) && says(error, "a secret"));
    CHECK(!shop.manager.update([](Shop &it) { it.pool = std::stoi("none"); }, error) && says(error, "change threw"));
    CHECK(shop.stores(changed));

    shop.manager.update([](auto json) {
        std::string text(json);
        const std::string zone = R"(,"zone":"east")";
        return text.erase(text.find(zone), zone.size());
    });
    CHECK(shop.source.load().json.find("zone") == std::string::npos);
}

static void test_an_item_without_a_name_inherits_no_unknown_field(const etcd::Client &client)
{
    const Fixture<Shop> shop(client, "ambiguous", "SHOP");
    shop.source.save(R"({"replicas":[{"host":"a","zone":"east"}]})");
    const auto replace = [](Shop &it) { it.replicas.at(0).host = "b"; };
    const auto replace_in_json = [&](std::string_view) {
        Shop it = etcd::ConfigSnapshot::received().get<Shop>("");
        replace(it);
        return etcd::ConfigValue(it).to_json();
    };
    etcd::Error error;
    CHECK(!shop.manager.update(replace, error) && says(error, "which item is which"));
    CHECK(!shop.manager.update(replace_in_json, error) && says(error, "which item is which"));
    shop.manager.set("replicas.0.host", "b");
    CHECK(shop.stores(R"({"replicas":[{"host":"b","zone":"east"}]})"));
}

static void test_concurrent_updates_lose_nothing(const etcd::Client &client)
{
    const auto count = [&] {
        const Fixture<Shop> shop(client, "concurrent", "SHOP");
        for (int n = 0; n < 5; ++n)
            shop.manager.update([](Shop &it) { ++it.pool; });
    };
    auto other = std::async(std::launch::async, count);
    count();
    other.get();
    CHECK(client.config_source("concurrent").load().json == R"({"pool":20})");
}

static void test_set_of_a_struct(const etcd::Client &client)
{
    const Fixture<Shop> shop(client, "set", "SHOP");
    shop.source.save(R"({"db":{"host":"a","pool":5},"replicas":[{"host":"r","zone":1},{"host":"s","zone":2}]})");
    shop.manager.read();
    Shop copy = *shop.manager.get();
    copy.db.host = "b";
    shop.manager.set("db", copy.db);
    copy.replicas.erase(copy.replicas.begin());
    shop.manager.set("replicas", copy.replicas);
    CHECK(shop.stores(R"({"db":{"host":"b","pool":5},)"
                      R"("replicas":[{"host":"s","password":"","timeout":"30s","zone":2}]})"));
    etcd::Error error;
    CHECK(!shop.manager.set("tenants.east", copy.db, error) && says(error, "set it by its own path"));

    shop.source.save(R"({"db":{"pool":5},"replicas":[{"host":"r","zone":1}]})");
    shop.manager.read();
    shop.manager.set("db", etcd::ConfigValue::json(R"({"host":"c"})"));
    shop.manager.set("replicas", etcd::ConfigValue::json(R"([{"host":"r"}])"));
    CHECK(shop.stores(R"({"db":{"host":"c"},"replicas":[{"host":"r"}]})"));
}

/// The manager is destroyed before its write is validated.
static void test_only_the_programs_validator_ends_with_its_manager(etcd::Config config)
{
    config.dispatch = true;
    const auto client = etcd::Client::connect(config);
    const auto source = client.config_source("destroyed");
    etcd::ConfigManagerSettings settings;
    settings.source = &source;
    using Manager = etcd::TypedConfigManager<Shop>;
    const auto is_stored = [&](const char *timeout, const Manager::Validate &validate) {
        std::optional<bool> stored;
        const auto done = [&](const etcd::Error &error) { stored = !error; };
        Manager::create(settings, validate).set_async("db.timeout", timeout, {}, done);
        while (!stored)
            client.dispatch(0, 60s);
        return *stored;
    };
    CHECK(is_stored("1s", {}));
    CHECK(!is_stored("soon", {}));
    CHECK(!is_stored("2s", [](const Shop &) { return ""; }));

    // The function of an update may use the manager's owner, which is gone too.
    std::optional<etcd::Error> result;
    const auto ended = [&](const etcd::Error &error) { result = error; };
    Manager::create(settings).update_async([](Shop &) { CHECK(false); }, {}, ended);
    while (!result)
        client.dispatch(0, 60s);
    CHECK(says(*result, "was destroyed"));
}

int main(int argc, char **argv)
{
    setenv("POD_NAMESPACE", "shop", 1);
    setenv("SHOP_LEVEL", "DEBUG", 1);
    setenv("SHOP_DB_TIMEOUT", "5m", 1);
    setenv("SHOP_DB_PASSWORD", "from-the-environment", 1);
    setenv("SHOP_STANDBY_HOST", "standby", 1);
    auto config = config_of(argv);
    config.endpoints.assign(argv + 1, argv + argc);
    const auto client = etcd::Client::connect(config);
    test_own_types(client);
    test_an_update_stores_only_its_change(client);
    test_an_item_without_a_name_inherits_no_unknown_field(client);
    test_concurrent_updates_lose_nothing(client);
    test_set_of_a_struct(client);
    test_only_the_programs_validator_ends_with_its_manager(config);
}
