// A destructor that waits long for a handler says so in the log, and goes on waiting. Work without a `stop` function is
// then told that it has lost. The tests run at once, because each takes 10 s.
#include "check.hpp"

#include <thread>

static Counter watch_warnings, told_warnings, untold_warnings;

static void test_a_handler_is_awaited(const etcd::Client &client)
{
    Counter began, returned;
    {
        const auto watch = client.kv().watch("/long", [&](const etcd::WatchUpdate &) {
            began.add();
            watch_warnings.wait_until(1);
            returned.add();
        });
        began.wait_until(1);
    }
    CHECK(returned.count() == 1 && watch_warnings.count() == 1);
}

static void test_a_leader_without_stop_is_told_and_keeps_its_key(const etcd::Client &client)
{
    Counter began, lost, returned;
    {
        const auto run = client.run_as_leader("deaf", "me", {}, [&](const etcd::Leadership &leadership) {
            const auto on_lost = leadership.on_lost([&] { lost.add(); });
            began.add();
            CHECK(leadership.wait_lost() && !leadership.is_leader() && leadership.remaining() == 0s);
            CHECK(leadership.loss_reason() == etcd::LossReason::closed);
            lost.wait_until(1);
            CHECK(client.leader("deaf") && leadership.put("/checkpoint", "") > 0);
            returned.add();
            return etcd::Run::again;
        });
        began.wait_until(1);
    }
    CHECK(returned.count() == 1);
}

static void test_a_job_without_stop_is_told(const etcd::Client &client)
{
    Counter began;
    const auto job = client.run_on_schedule("deaf", {24h * 365}, [&](const etcd::JobRun &run) {
        began.add();
        while (run.lock().is_held())
            std::this_thread::sleep_for(10ms);
    });
    client.request_run("deaf");
    began.wait_until(1);
}

static void test_a_leader_with_stop_may_take_its_time(const etcd::Client &client)
{
    Counter began, returned;
    {
        const auto work = [&](const etcd::Leadership &leadership) {
            began.add();
            untold_warnings.wait_until(1);
            CHECK(leadership.is_leader() && !leadership.wait_lost(50ms));
            returned.add();
            return etcd::Run::done;
        };
        const auto run = client.run_as_leader("slow", "me", {}, work, [](int64_t) {});
        began.wait_until(1);
    }
    CHECK(returned.count() == 1);
}

int main(int, char **argv)
{
    const auto log = etcd::subscribe_log(etcd::LogLevel::warn, [](const etcd::LogRecord &record) {
        const auto has = [&](const char *text) { return record.message.find(text) != std::string::npos; };
        if (has("for a callback to return") && has("mutex"))
            (has("kv.watch") ? watch_warnings : untold_warnings).add();
        if (has("for a callback to return") && has("wait_stop"))
            told_warnings.add();
    });
    const auto client = etcd::Client::connect(config_of(argv));
    std::vector<std::thread> threads;
    for (const auto test : {test_a_handler_is_awaited, test_a_leader_without_stop_is_told_and_keeps_its_key,
                            test_a_job_without_stop_is_told, test_a_leader_with_stop_may_take_its_time})
        threads.emplace_back([&client, test] { test(client); });
    for (auto &thread : threads)
        thread.join();
    told_warnings.wait_until(2);
    return 0;
}
