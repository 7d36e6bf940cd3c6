// Each way of closing finishes writes and keeps a leadership while its work runs, and the log names mistakes that look right.
// The C++ classes only call the C functions.

#include "check.hpp"

#include <filesystem>
#include <fstream>
#include <thread>

#include <sys/socket.h>

enum class Way { close, close_async, destructor };

static void test_closing_waits(etcd::Config config, const etcd::Client &other, Way way, bool dispatch)
{
    config.dispatch = dispatch;
    Counter started, stopped, checked;
    std::optional<etcd::Client> client = etcd::Client::connect(config);
    const auto work = [&](const etcd::Leadership &leadership) {
        started.add();
        stopped.wait_until(1);
        CHECK(leadership.wait_lost(60s));
        std::this_thread::sleep_for(100ms); // nothing happens
        CHECK(other.leader("closing"));
        checked.add();
        return etcd::Run::done;
    };
    const auto run = client->run_as_leader("closing", "me", {}, work, [&](int64_t) { stopped.add(); });
    started.wait_until(1);
    if (way == Way::close)
        client->close();
    if (way == Way::close_async)
        client->close_async({}, [](const etcd::Error &) {});
    client.reset();
    CHECK(checked.count() == 1 && !other.leader("closing"));
}

static void test_closing_finishes_writes(etcd::Config config, const etcd::Client &other, Way way, bool dispatch)
{
    config.dispatch = dispatch;
    Counter stored;
    std::optional<etcd::Client> client = etcd::Client::connect(config);
    const auto count = [&](int64_t, const etcd::Error &error) {
        CHECK(!error);
        stored.add();
    };
    const auto lock = client->lock("writes");
    // The second write of each key waits for the first.
    for (const char *state : {"stopping", "stopped"})
        for (int number = 0; number < 25; ++number) {
            client->kv().put_async(other.key({"last", std::to_string(number)}), state, {}, count);
            lock.put_async(other.key({"last", "guarded", std::to_string(number)}), state, {}, count);
        }
    if (way == Way::close)
        client->close();
    if (way == Way::close_async)
        client->close_async({}, [](const etcd::Error &) {});
    client.reset();
    // The destructor runs no handler that the program dispatches.
    CHECK(dispatch || stored.count() == 100);
    CHECK(other.kv().get(other.key({"last", "24"}))->value == "stopped");
    CHECK(other.kv().get(other.key({"last", "guarded", "24"}))->value == "stopped");
    other.kv().put(other.key({"last", "24"}), "running");
    other.kv().put(other.key({"last", "guarded", "24"}), "running");
}

static void test_work_that_closes(const etcd::Client &client, const etcd::Client &other)
{
    Counter closed;
    const auto work = [&](const etcd::Leadership &) {
        client.close();
        CHECK(!other.leader("own"));
        closed.add();
        return etcd::Run::done;
    };
    const auto run = client.run_as_leader("own", "me", {}, work, [](int64_t) {});
    closed.wait_until(1);
}

static void test_work_that_outlasts_the_wait(const etcd::Client &client, const etcd::Client &other)
{
    Counter started, lost, closed;
    const auto work = [&](const etcd::Leadership &leadership) {
        const auto on_lost = leadership.on_lost([&] { lost.add(); });
        started.add();
        CHECK(leadership.wait_lost(60s));
        lost.wait_until(1);
        return etcd::Run::done;
    };
    const auto run = client.run_as_leader("slow", "me", {}, work, [](int64_t) {});
    started.wait_until(1);
    client.close_async(60s, [&](const etcd::Error &) { closed.add(); });
    closed.wait_until(1);
    CHECK(lost.count() == 1 && other.leader("slow"));
}

static int tcp_sockets()
{
    int count = 0;
    for (int descriptor = 3; descriptor < 100; ++descriptor) {
        sockaddr_storage address;
        socklen_t size = sizeof address;
        if (getsockname(descriptor, reinterpret_cast<sockaddr *>(&address), &size) == 0 && address.ss_family == AF_INET)
            ++count;
    }
    return count;
}

// The log's subscription keeps the library's threads running, so it is not their end that closes the sockets.
static void test_close_ends_the_connections(const etcd::Config &config)
{
    const int before = tcp_sockets();
    for (int round = 0; round < 10; ++round) {
        const auto client = etcd::Client::connect(config);
        const auto lock = client.lock("sockets");
        CHECK(tcp_sockets() > before);
        client.close();
        CHECK(tcp_sockets() == before);
    }
}

static void pass_over_files()
{
    etcd::ConfigManagerSettings settings;
    std::string directory = (std::filesystem::temp_directory_path() / "settings-XXXXXX").string();
    CHECK(mkdtemp(directory.data()) != nullptr);
    settings.path = directory;
    settings.defaults = R"({"port": 1})";
    std::ofstream(directory + "/config.yaml") << "port: 1";
    std::ofstream(directory + "/config.yml") << "port: 2";
    etcd::ConfigManager::create(settings).read();
    std::filesystem::remove_all(directory);
}

int main(int, char **argv)
{
    Recorder<std::string> warnings;
    const auto log = etcd::subscribe_log(etcd::LogLevel::warn, [&](const etcd::LogRecord &record) {
        for (const char *text : {"work still runs", "is not read", "gets no instance"})
            if (record.message.find(text) != std::string::npos)
                warnings.add(std::string(record.message));
    });
    auto config = config_of(argv);
    test_close_ends_the_connections(config);
    const auto other = etcd::Client::connect(config);
    for (const Way way : {Way::close, Way::close_async, Way::destructor})
        for (const bool dispatch : {false, true}) {
            test_closing_waits(config, other, way, dispatch);
            test_closing_finishes_writes(config, other, way, dispatch);
        }
    test_work_that_closes(etcd::Client::connect(config), other);
    test_work_that_outlasts_the_wait(etcd::Client::connect(config), other);
    CHECK(warnings.nth(0).find("/elections/slow") != std::string::npos);

    pass_over_files();
    CHECK(warnings.nth(1).find("config.yml") != std::string::npos);

    // This etcd has no TLS, so the view never loads.
    config.endpoints = {"https://" + config.endpoints[0].substr(config.endpoints[0].rfind('/') + 1)};
    config.lazy = true;
    CHECK(!etcd::Client::connect(config).service_view("billing").call());
    CHECK(warnings.nth(2).find("because the view") != std::string::npos);
    return 0;
}
