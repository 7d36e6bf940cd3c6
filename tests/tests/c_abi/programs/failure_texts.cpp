// No text of a failure is refused. Without a log, it is printed on one line, which programs.rs checks.
#include "check.hpp"

#include <stdexcept>

static const char *const TEXT = "caf\xe9 \xc3\xa9\xf0\x9f\x98\x80\r\n\t\x1b[31m\xc2\x9b\x9b\xe2\x80\xae%s";

static bool names_failure(std::string_view message)
{
    return message.find("caf\xef\xbf\xbd \xc3\xa9") != std::string_view::npos;
}

static void test_handler(const etcd::Client &client)
{
    Recorder<etcd::UpdateKind> kinds;
    const auto watch = client.kv().watch("/failure-texts", [&](const etcd::WatchUpdate &update) {
        kinds.add(update.kind());
        if (update.kind() == etcd::UpdateKind::snapshot)
            throw std::runtime_error(TEXT);
    });
    CHECK(kinds.nth(0) == etcd::UpdateKind::snapshot);
    CHECK(kinds.nth(1) == etcd::UpdateKind::connected);
}

static void test_validator_and_change_handler(const etcd::Client &client)
{
    const auto source = client.config_source("failure-texts");
    etcd::ConfigManagerSettings settings;
    settings.source = &source;
    settings.defaults = R"({"pool": 1})";
    settings.validate = [](std::string_view json) { return json.find('0') == json.npos ? "" : TEXT; };
    auto manager = etcd::ConfigManager::create(settings);
    manager.start_watch();
    Recorder<std::string> errors;
    const auto on_error = manager.on_error([&](const etcd::Error &error) { errors.add(error.what()); });
    const auto on_change = manager.on_change([](std::string_view, std::string_view json) {
        throw std::runtime_error(json.find('2') == json.npos ? std::string(10000, '\n') : TEXT);
    });
    source.save(R"({"pool": 0})");
    CHECK(names_failure(errors.nth(0)));
    source.save(R"({"pool": 2})");
    CHECK(names_failure(errors.nth(1)));
    source.save(R"({"pool": 3})");
    errors.nth(2);
}

static void test_job(const etcd::Client &client)
{
    etcd::OnceOptions options;
    options.due = etcd::WallTime(1234s);
    client.once("failure-texts", options)->fail(std::string(TEXT) + '\0' + "more");
    const auto job = client.jobs().at(0);
    CHECK(job.state == etcd::JobState::failed && names_failure(job.reason));
}

int main(int, char **argv)
{
    const auto client = etcd::Client::connect(config_of(argv));
    test_handler(client);
    test_validator_and_change_handler(client);
    test_job(client);
    return 0;
}
