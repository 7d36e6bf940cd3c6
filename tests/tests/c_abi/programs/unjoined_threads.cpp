// Correct programs in which closing a client cannot join the library's threads. ThreadSanitizer must not report a
// "thread leak". The second argument selects one.
#include "check.hpp"

#include <filesystem>
#include <fstream>
#include <thread>

/// Whether a thread runs whose name begins with this.
static bool has_thread(const std::string &name)
{
    for (const auto &task : std::filesystem::directory_iterator("/proc/self/task")) {
        std::string found;
        std::ifstream(task.path() / "comm") >> found;
        if (found.rfind(name, 0) == 0)
            return true;
    }
    return false;
}

static void log_outlives_client(char **argv)
{
    const auto log = etcd::subscribe_log(etcd::LogLevel::info, [](const etcd::LogRecord &) {});
    etcd::Client::connect(config_of(argv)).kv().put("/unjoined", "");
}

static void close_times_out(char **argv)
{
    Counter started, may_return;
    auto client = etcd::Client::connect(config_of(argv));
    const auto watch = client.kv().watch("/unjoined", [&](const etcd::WatchUpdate &) {
        started.add();
        may_return.wait_until(1);
    });
    started.wait_until(1);
    etcd::Error error;
    CHECK(!client.close(50ms, error) && error.status() == GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED);
    may_return.add();
}

static void client_is_only_freed(char **argv)
{
    gocore_etcd_client_config config = GOCORE_ETCD_CLIENT_CONFIG_INIT;
    config.endpoints = argv + 1;
    config.endpoints_len = 1;
    config.dial_timeout_ms = 60000;
    gocore_etcd_client *client = nullptr;
    CHECK(gocore_etcd_client_connect(&config, &client, nullptr) == GOCORE_ETCD_STATUS_OK);
    gocore_etcd_client_free(client);
}

int main(int argc, char **argv)
{
    CHECK(argc == 3);
    const std::string how = argv[2];
    (how == "log" ? log_outlives_client : how == "timeout" ? close_times_out : client_is_only_freed)(argv);
    // Only a thread that has exited is reported.
    const auto deadline = std::chrono::steady_clock::now() + 60s;
    while (has_thread("gocore-etcd")) {
        CHECK(std::chrono::steady_clock::now() < deadline);
        std::this_thread::sleep_for(10ms);
    }
}
