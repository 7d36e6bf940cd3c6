// When run_as_leader campaigns again, see election.hpp.
// The arguments are the endpoint, and a user with a password. The user gets its permission after the event "denied".
#include "check.hpp"

#include <memory>

static void ignore_stop(int64_t) {}

static void test_a_denial_is_logged_and_retried(const etcd::Client &client)
{
    Recorder<bool> denials;
    Counter runs;
    const auto log = etcd::subscribe_log(etcd::LogLevel::warn, [&](const etcd::LogRecord &record) {
        const auto has = [&](const char *text) { return record.message.find(text) != std::string::npos; };
        if (has("campaigning failed; trying again") && has("permission denied"))
            denials.add(true);
    });
    const auto work = [&](const etcd::Leadership &) {
        runs.add();
        return etcd::Run::done;
    };
    const auto run = client.run_as_leader("denied", "me", {}, work, ignore_stop);
    denials.nth(0);
    std::puts(R"({"event": "denied"})");
    std::fflush(stdout);
    runs.wait_until(1);
}

static void test_work_that_asks_to_run_again_pauses(const etcd::Client &client)
{
    Recorder<std::chrono::steady_clock::time_point> starts;
    const auto work = [&](const etcd::Leadership &) {
        starts.add(std::chrono::steady_clock::now());
        return etcd::Run::again;
    };
    const auto run = client.run_as_leader("again", "me", {}, work, ignore_stop);
    // The pauses are 50, 100, 200 and 400 ms, with jitter.
    CHECK(starts.nth(4) - starts.nth(0) >= 600ms);
}

static void test_done_after_a_loss_does_not_count(const etcd::Client &client)
{
    Counter runs, ended;
    std::shared_ptr<Counter> counts_when_freed(&ended, [](Counter *counter) { counter->add(); });
    auto work = [&, owned = std::move(counts_when_freed)](const etcd::Leadership &leadership) {
        runs.add();
        if (runs.count() < 3)
            client.kv().remove(etcd::Range::prefix(std::string(leadership.key()) + "/"));
        // The second loss is found only by resigning.
        if (runs.count() == 1)
            CHECK(leadership.wait_lost(60s));
        return etcd::Run::done;
    };
    const auto run = client.run_as_leader("lost", "me", {}, std::move(work), ignore_stop);
    ended.wait_until(1);
    CHECK(runs.count() == 3);
}

int main(int, char **argv)
{
    auto config = config_of(argv);
    config.username = argv[2];
    config.password = argv[3];
    const auto client = etcd::Client::connect(config);
    test_a_denial_is_logged_and_retried(client);
    test_work_that_asks_to_run_again_pauses(client);
    test_done_after_a_loss_does_not_count(client);
    return 0;
}
