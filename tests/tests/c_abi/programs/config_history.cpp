// The history of a configuration in C++, which also tests the C functions below it: versions are recorded, read,
// rolled back to and deleted.
#include "check.hpp"

#include <filesystem>
#include <fstream>
#include <future>

#include <unistd.h>

/// Waits for the result of a call that does not block.
template <typename T, typename Start> static T await_result(Start start)
{
    auto result = std::make_shared<std::promise<T>>();
    start([result](T value, const etcd::Error &error) {
        CHECK(!error);
        result->set_value(std::move(value));
    });
    return result->get_future().get();
}

int main(int argc, char **argv)
{
    CHECK(argc > 1);
    auto client = etcd::Client::connect(config_of(argv));
    const auto folder = std::filesystem::temp_directory_path() / ("gocore-etcd-history-" + std::to_string(getpid()));
    std::filesystem::create_directory(folder);
    std::ofstream(folder / "app.yaml") << "zip: 01234\n";
    const auto file = etcd::ConfigSource::file(folder.string(), "app");
    std::ofstream(folder / "odd.yaml") << "a: [b // c]\nc: [d // e]\n";
    const auto warnings = etcd::ConfigSource::file(folder.string(), "odd").warnings();
    CHECK(file.warnings().empty() && warnings.size() == 2);
    CHECK(warnings[0].find("comment") != std::string::npos && warnings[1].find("line 2") != std::string::npos);
    CHECK(thrown_by([&] { etcd::ConfigSource::file(folder.string(), "none").warnings(); }) == GOCORE_ETCD_STATUS_NOT_FOUND);
    CHECK(thrown_by([&] { file.history(); }) == GOCORE_ETCD_STATUS_UNSUPPORTED);

    etcd::ConfigSourceOptions recording;
    recording.history_max_versions = 4;
    CHECK(thrown_by([&] { client.config_source("history", recording); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    recording.history = true;
    const auto source = client.config_source("history", recording);
    const auto zip = [&] { return client.kv().get(client.key({"config", "history", "zip"}))->value; };
    etcd::ConfigSaveOptions options;
    options.message = "from the file";
    const auto first = source.save_from(file, options);
    CHECK(zip() == "01234");
    client.config_source("history").save(R"({"zip": 1})");
    source.save(R"({"zip": 2})");

    const auto versions = source.history();
    // by_others: written by a source that records no history.
    CHECK(versions.size() == 3 && versions[1].by_others && !versions[2].by_others);
    CHECK(versions[0].version == 1 && versions[0].revision == first && versions[0].message == "from the file");
    CHECK(versions[0].action == "save" && versions[0].size > 0);
    CHECK(std::chrono::system_clock::now() - versions[0].time < std::chrono::hours(1));
    CHECK(source.load_version(2).json == R"({"zip":1})");
    CHECK(thrown_by([&] { source.rollback(9); }) == GOCORE_ETCD_STATUS_NOT_FOUND);
    options.if_revision = first;
    CHECK(thrown_by([&] { source.rollback(1, options); }) == GOCORE_ETCD_STATUS_CONFLICT);
    {
        Recorder<std::string> applied;
        etcd::ConfigManagerSettings settings;
        settings.source = &source;
        settings.defaults = R"({"zip": ""})";
        auto manager = etcd::ConfigManager::create(settings);
        manager.start_watch();
        const auto changes =
            manager.on_change([&](std::string_view, std::string_view json) { applied.add(std::string(json)); });
        CHECK(source.rollback(1) > first && zip() == "01234");
        applied.wait_until([](const std::string &json) { return json == R"({"zip":"01234"})"; });
    }

    const auto previous = etcd::ConfigVersion::previous;
    CHECK(thrown_by([&] { source.rollback(previous); }) == GOCORE_ETCD_STATUS_CONFLICT);
    etcd::ConfigSaveOptions to_revision;
    to_revision.to_revision = versions[2].revision;
    CHECK(thrown_by([&] { source.rollback(1, to_revision); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(thrown_by([&] { source.save("{}", to_revision); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    etcd::Error refused;
    CHECK(source.rollback(previous, refused) == 0 && refused);
    CHECK(await_result<int64_t>([&](auto done) { source.rollback_async(previous, to_revision, done); }) > first);
    CHECK(zip() == "2");
    CHECK(await_result<int64_t>([&](auto done) { source.save_from_async(file, {}, done); }) > first && zip() == "01234");
    CHECK(await_result<etcd::ConfigDocument>([&](auto done) { source.load_version_async(previous, {}, done); }).json ==
          R"({"zip":2})");
    const auto kept = await_result<std::vector<etcd::ConfigVersion>>([&](auto done) { source.history_async({}, done); });
    CHECK(kept.size() == 4 && kept[0].version == 3);
    CHECK(await_result<bool>([&](auto done) {
        source.forget_history_async({}, [done](const etcd::Error &error) { done(true, error); });
    }));
    CHECK(source.history().empty() && zip() == "01234");
    source.forget_history();
    std::filesystem::remove_all(folder);
    return 0;
}
