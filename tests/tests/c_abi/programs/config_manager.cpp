// The configuration manager in C++: reads, writes and validates a configuration, and reports its changes to handlers.
#include "check.hpp"

#include <filesystem>
#include <fstream>
#include <future>
#include <stdexcept>
#include <thread>

#include <poll.h>
#include <unistd.h>

/// A temporary directory with the file of a manager that has the name "app".
class Directory {
public:
    Directory()
    {
        static int count = 0;
        const auto name = "gocore-etcd-" + std::to_string(getpid()) + "-" + std::to_string(++count);
        path_ = std::filesystem::temp_directory_path() / name;
        std::filesystem::create_directory(path_);
        write("{}");
    }
    ~Directory() { std::filesystem::remove_all(path_); }
    std::string path() const { return path_.string(); }
    void write(const char *text) const
    {
        std::ofstream(path_ / "new") << text;
        std::filesystem::rename(path_ / "new", path_ / "app.yaml");
    }

private:
    std::filesystem::path path_;
};

static etcd::ConfigManagerSettings settings_of(const Directory &directory)
{
    etcd::ConfigManagerSettings settings;
    settings.name = "app";
    settings.path = directory.path();
    settings.defaults = R"({"host": "a", "port": 80})";
    settings.validate = [](std::string_view json) -> std::string {
        if (json.find("\"port\":0") != std::string_view::npos)
            return "port must not be 0";
        if (json.find("\"port\":1}") != std::string_view::npos)
            throw std::runtime_error("port 1 is taken");
        return {};
    };
    return settings;
}

static void test_only_a_named_file_must_exist()
{
    etcd::ConfigManagerSettings settings;
    settings.name = "no-such-file";
    etcd::ConfigManager::create(settings).read();
    settings.path = "";
    etcd::Error error;
    CHECK(!etcd::ConfigManager::create(settings).read({}, error) && error.status() == GOCORE_ETCD_STATUS_NOT_FOUND);
}

static void test_read_and_write()
{
    const Directory directory;
    auto manager = etcd::ConfigManager::create(settings_of(directory));
    CHECK(manager.get() == R"({"host":"a","port":80})");
    manager.read();
    manager.update([](std::string_view) { return R"({"host": "b", "port": 81})"; }, 20s);
    CHECK(manager.get() == R"({"host":"b","port":81})");
    CHECK(!manager.last_error());
    for (const auto &[port, why] : {std::pair{"0", "port must not be 0"}, std::pair{"1", "port 1 is taken"}}) {
        etcd::Error error;
        const std::string json = std::string(R"({"host": "b", "port": )") + port + "}";
        CHECK(!manager.update([&](std::string_view) { return json; }, {}, error));
        CHECK(error.status() == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
        CHECK(std::string(error.what()).find(why) != std::string::npos);
        CHECK(!manager.last_error());
    }
    const auto moved = std::move(manager);
    CHECK(moved.get() == R"({"host":"b","port":81})" && manager.get().empty());
    CHECK(thrown_by([&] { manager.read(); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);

    auto wrong = settings_of(directory);
    wrong.defaults = "[";
    CHECK(thrown_by([&] { return etcd::ConfigManager::create(wrong); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    wrong.defaults = std::string("{}\0", 3);
    CHECK(thrown_by([&] { return etcd::ConfigManager::create(wrong); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    // It must not fall back to the file.
    const etcd::ConfigSource empty;
    wrong = settings_of(directory);
    wrong.source = &empty;
    CHECK(thrown_by([&] { return etcd::ConfigManager::create(wrong); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
}

static void test_watch(etcd::Client &client)
{
    const Directory directory;
    Recorder<std::string> old_configs, new_configs, error_messages;
    const auto contains = [](std::string_view part) {
        return [=](const std::string &text) { return text.find(part) != std::string::npos; };
    };
    auto overlay = client.config_source("cpp/overlay", {/* allow_nested_name */ true});
    auto settings = settings_of(directory);
    settings.overlays = {&overlay};
    auto manager = etcd::ConfigManager::create(settings);
    const auto changes = manager.on_change([&](std::string_view old_json, std::string_view new_json) {
        old_configs.add(std::string(old_json));
        new_configs.add(std::string(new_json));
    });
    const auto errors = manager.on_error([&](const etcd::Error &error) { error_messages.add(error.what()); });
    manager.start_watch();
    directory.write("port: 81\n");
    new_configs.wait_until(contains(R"({"host":"a","port":81})"));
    old_configs.wait_until(contains(R"({"host":"a","port":80})"));
    overlay.save(R"({"host": "c"})");
    new_configs.wait_until(contains(R"({"host":"c","port":81})"));
    overlay.save(R"({"port": 1})");
    error_messages.wait_until(contains("port 1 is taken"));
    CHECK(manager.last_error() && manager.get() == R"({"host":"c","port":81})");
    manager.stop_watch();
    manager.reset();
    CHECK(manager.get() == R"({"host":"a","port":80})");
}

static void test_start_with_last_accepted(char **argv)
{
    const Directory directory;
    etcd::Config config = config_of(argv);
    config.cache_dir = directory.path();
    for (const char *stored : {R"({"port": 81})", R"({"port": 1})"}) {
        const auto client = etcd::Client::connect(config);
        const auto source = client.config_source("last-accepted");
        source.save(stored);
        auto settings = settings_of(directory);
        settings.path.reset();
        settings.source = &source;
        settings.start_with_last_accepted = true;
        const auto manager = etcd::ConfigManager::create(settings);
        manager.read();
        CHECK(manager.get() == R"({"host":"a","port":81})");
    }
}

/// Waits until the only report about "reported" contains `text`, and returns it.
static std::string report_with(const etcd::Client &client, std::string_view text)
{
    const std::string prefix = std::string(client.prefix()) + "/.gocore-status/reported/";
    for (const auto end = std::chrono::steady_clock::now() + 20s;; std::this_thread::sleep_for(10ms)) {
        const auto reports = client.kv().list(etcd::Range::prefix(prefix)).entries;
        if (reports.size() == 1 && reports[0].value.find(text) != std::string_view::npos)
            return std::string(reports[0].value);
        CHECK(std::chrono::steady_clock::now() < end);
    }
}

static void test_reports(const etcd::Client &client)
{
    const Directory directory;
    const auto source = client.config_source("reported");
    auto settings = settings_of(directory);
    settings.path.reset();
    settings.source = &source;
    settings.report = true;
    source.save(R"({"port": 0})");
    const auto manager = etcd::ConfigManager::create(settings);
    CHECK(thrown_by([&] { manager.start_watch(); }) == GOCORE_ETCD_STATUS_MALFORMED);
    report_with(client, R"("state":"refused","refused":["port"],"stopped":true)");

    source.save(R"({"port": 81})");
    manager.start_watch();
    const std::string applied = report_with(client, R"("state":"applied"})");
    std::promise<void> started, proceed;
    const auto changes = manager.on_change([&](std::string_view, std::string_view) {
        started.set_value();
        proceed.get_future().wait();
        throw std::runtime_error("cannot listen");
    });
    source.save(R"({"port": 82})");
    started.get_future().wait();
    source.load();
    CHECK(report_with(client, "") == applied);
    proceed.set_value();
    report_with(client, R"("state":"failed","failed":["port"]})");
    manager.reset();

    settings.report = false;
    settings.report_reasons = true;
    const auto telling = etcd::ConfigManager::create(settings);
    telling.start_watch();
    source.save(R"({"port": 1})");
    report_with(client, R"("reason":"port 1 is taken")");
}

static void a_read_saves_the_defaults_only_if_the_program_asks()
{
    const Directory directory;
    std::filesystem::remove(directory.path() + "/app.yaml");
    auto settings = settings_of(directory);
    etcd::Error error;
    CHECK(!etcd::ConfigManager::create(settings).read({}, error));
    CHECK(std::filesystem::is_empty(directory.path()));
    settings.save_defaults = true;
    etcd::ConfigManager::create(settings).read();
    CHECK(std::filesystem::exists(directory.path() + "/app.yaml"));
}

static void test_update()
{
    const Directory directory;
    auto settings = settings_of(directory);
    setenv("GOCORE_ETCD_TEST_PORT", "82", 1);
    auto manager = etcd::ConfigManager::create(settings, "GOCORE_ETCD_TEST");
    // The age is how long a newer configuration may have existed. It is empty before the first read.
    CHECK(!manager.age());
    manager.read();
    unsetenv("GOCORE_ETCD_TEST_PORT");
    CHECK(manager.get() == R"({"host":"a","port":82})" && manager.age());
    CHECK(manager.origins() == R"({"host":"default","port":"GOCORE_ETCD_TEST_PORT"})");
    std::string seen;
    manager.update([&](std::string_view json) {
        seen = json;
        return R"({"host": "b", "port": 80})";
    });
    CHECK(seen == R"({"host":"a","port":80})" && manager.get() == R"({"host":"b","port":80})");
    manager.update([](std::string_view) { return ""; });
    CHECK(manager.get() == R"({"host":"b","port":80})");
}

static std::string throwing_update(std::string_view) { throw std::out_of_range("the update failed"); }

static void an_update_fails_if_its_function_throws()
{
    const Directory directory;
    const auto manager = etcd::ConfigManager::create(settings_of(directory));
    const auto is_update_error = [](const etcd::Error &error) {
        return error.status() == GOCORE_ETCD_STATUS_INVALID_ARGUMENT &&
               std::string_view(error.what()).find("the update failed") != std::string_view::npos;
    };
    try {
        manager.update(throwing_update);
        CHECK(false);
    } catch (const std::out_of_range &) {
    }
    etcd::Error error;
    CHECK(!manager.update(throwing_update, error) && is_update_error(error));
    Recorder<etcd::Error> results;
    manager.update_async(throwing_update, {}, [&](const etcd::Error &result) { results.add(result); });
    CHECK(is_update_error(results.nth(0)));
    const auto with_nul = [](std::string_view) { return R"({"host": "b", "port": 80})" + std::string(1, '\0'); };
    CHECK(!manager.update(with_nul, error) && manager.get() == R"({"host":"a","port":80})");
    const auto with_failed_call = [&](std::string_view) {
        const auto too_long = [](std::string_view) { return R"({"host": "a", "port": 123456789012345678901234567891})"; };
        CHECK(!manager.update(too_long, error));
        CHECK(error.status() == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
        return std::string(R"({"host": "b", "port": 80})");
    };
    CHECK(manager.update(with_failed_call, error) && !error && manager.get() == R"({"host":"b","port":80})");
}

static void another_spelling_of_a_number_is_a_change()
{
    const Directory directory;
    const auto manager = etcd::ConfigManager::create(settings_of(directory));
    directory.write("version: 1.1");
    manager.read();
    Recorder<std::string> versions;
    const auto changes =
        manager.on_change([&](auto, auto) { versions.add(manager.snapshot().get<std::string>("version")); });
    directory.write("version: 1.10");
    manager.read();
    CHECK(versions.nth(0) == "1.10");
}

struct Switches {
    std::optional<bool> verify = true;
    int port = 80;
    GOCORE_ETCD_FIELDS(verify, port)
};

static void a_struct_decides_where_null_is_allowed()
{
    const Directory directory;
    etcd::ConfigManagerSettings settings;
    settings.name = "app";
    settings.path = directory.path();
    const auto manager = etcd::TypedConfigManager<Switches>::create(settings);
    directory.write("verify: null");
    manager.read();
    CHECK(!manager.get()->verify);
    directory.write("port:");
    etcd::Error error;
    CHECK(!manager.read(error));
    CHECK(std::string_view(error.what()).find("(write a value, or remove the key)") != std::string_view::npos);
}

static void an_override_for_a_string_stays_as_it_was_written()
{
    etcd::ConfigManagerSettings settings;
    settings.name = "overridden";
    settings.defaults = R"({"version": "", "ratio": 0.5})";
    settings.overrides = R"({"version": 1.10, "ratio": 1.10})";
    const auto manager = etcd::ConfigManager::create(settings);
    manager.read();
    CHECK(manager.get() == R"({"ratio":1.1,"version":"1.10"})");
}

static void test_async_calls()
{
    const Directory directory;
    Counter done;
    const auto succeeds = [&](const etcd::Error &error) {
        CHECK(!error);
        done.add();
    };
    auto manager = etcd::ConfigManager::create(settings_of(directory));
    manager.read_async({}, succeeds);
    done.wait_until(1);
    manager.set_async("port", 81, {}, succeeds);
    done.wait_until(2);
    CHECK(manager.get() == R"({"host":"a","port":81})");
    manager.start_watch_async({}, succeeds);
    done.wait_until(3);
    manager.update_async([](std::string_view) { return R"({"host": "c", "port": 82})"; }, {}, succeeds);
    done.wait_until(4);
    CHECK(manager.get() == R"({"host":"c","port":82})");
    etcd::Error error;
    CHECK(!manager.set_async("port", etcd::ConfigValue::json("{"), {}, [](const etcd::Error &) { std::abort(); }, error) && error);
}

/// Destroying a manager waits for its running validator, which may use local variables until then.
static void destroyed_while_it_validates()
{
    const Directory directory;
    Counter validations, returned;
    auto settings = settings_of(directory);
    settings.validate = [&](std::string_view) -> std::string {
        validations.add();
        if (validations.count() == 2) {
            std::this_thread::sleep_for(100ms);
            returned.add();
        }
        return {};
    };
    {
        auto manager = etcd::ConfigManager::create(settings);
        manager.start_watch();
        directory.write("port: 81\n");
        validations.wait_until(2);
    }
    CHECK(returned.count() == 1);
}

/// A validator does not begin after its manager was destroyed, although a call is still in flight.
static void destroyed_before_it_validates(char **argv)
{
    auto config = config_of(argv);
    config.dispatch = true; // callbacks run only inside client.dispatch()
    auto client = etcd::Client::connect(config);
    const auto source = client.config_source("cpp/destroyed", {/* allow_nested_name */ true});
    const auto captured = std::make_shared<int>();
    etcd::ConfigManagerSettings settings;
    settings.source = &source;
    settings.validate = [captured](std::string_view) -> std::string { std::abort(); };
    bool failed = false;
    {
        auto manager = etcd::ConfigManager::create(settings);
        settings = {};
        manager.read_async({}, [&](const etcd::Error &error) { failed = static_cast<bool>(error); });
        // Wait until the call of the validator is queued for dispatch().
        pollfd ready = {client.dispatch_fd(), POLLIN, 0};
        CHECK(poll(&ready, 1, 60000) == 1);
    }
    CHECK(captured.use_count() == 1);
    while (!failed)
        client.dispatch(0, 60s);
    client.close();
}

static void one_value_is_set_repaired_and_removed()
{
    const Directory directory;
    directory.write("port: 0");
    auto manager = etcd::ConfigManager::create(settings_of(directory));
    CHECK(thrown_by([&] { manager.read(); }) == GOCORE_ETCD_STATUS_MALFORMED);
    manager.set("port", 81);
    manager.set("host", "b\"\n");
    CHECK(manager.get() == R"({"host":"b\"\n","port":81})");
    etcd::Error error;
    CHECK(!manager.set("port", 0, error) && error.status() == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(!manager.set("port", etcd::ConfigValue::json("1, \"a\": 2"), error));
    CHECK(!manager.unset("port", {"a file has no history"}, error));
    CHECK(thrown_by([&] { manager.unset("prot"); }) == GOCORE_ETCD_STATUS_NOT_FOUND);

    std::promise<bool> was_set, was_unset;
    manager.set_async("a.wait", 1500ms, {}, [&](const etcd::Error &result) { was_set.set_value(!result); });
    manager.unset_async("host", {}, [&](const etcd::Error &result) { was_unset.set_value(!result); });
    CHECK(was_set.get_future().get() && was_unset.get_future().get());
    manager.set("a.flags", std::vector<bool>{true, false});
    manager.set("a.ratios", std::vector<std::optional<double>>{0.1, 2, std::nullopt});
    CHECK(manager.get() ==
          R"({"a":{"flags":[true,false],"ratios":[0.1,2.0,null],"wait":"1500ms"},"host":"a","port":81})");
    manager.set("version", etcd::ConfigValue::json("1.10"));
    CHECK(manager.snapshot().get<std::string>("version") == "1.10");
}

int main(int argc, char **argv)
{
    CHECK(argc > 1);
    test_only_a_named_file_must_exist();
    test_read_and_write();
    test_start_with_last_accepted(argv);
    a_read_saves_the_defaults_only_if_the_program_asks();
    test_update();
    one_value_is_set_repaired_and_removed();
    an_update_fails_if_its_function_throws();
    another_spelling_of_a_number_is_a_change();
    a_struct_decides_where_null_is_allowed();
    an_override_for_a_string_stays_as_it_was_written();
    test_async_calls();
    destroyed_while_it_validates();
    destroyed_before_it_validates(argv);
    auto client = etcd::Client::connect(config_of(argv));
    test_watch(client);
    test_reports(client);
    client.close();
    return 0;
}
