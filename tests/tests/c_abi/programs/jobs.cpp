// Shared locks, contenders (who holds or waits for a lock or a leadership) and jobs (run once per due time).
// The C++ classes call each of their C functions.

#include "check.hpp"

#include <future>
#include <unistd.h>

static void test_semaphore_and_readers(const etcd::Client &client)
{
    etcd::LockOptions limit_two, reader, invalid;
    limit_two.limit = 2;
    reader.shared = true;
    invalid.limit = -1;
    const auto first = client.lock("shared", limit_two), second = client.lock("shared", limit_two);
    CHECK(!client.try_lock("shared", limit_two).has_value() && !client.try_lock("shared").has_value());
    const auto third = client.try_lock("shared", reader);
    etcd::Error error;
    CHECK(!client.lock("shared", invalid, error).has_value());
    CHECK(std::string(error.what()).find("limit") != std::string::npos);

    const auto all = client.contenders("shared");
    CHECK(third && all.size() == 3 && all[1].token == second.token() && all[1].limit == 2 && all[2].limit == 0);
    CHECK(all[0].holds && all[0].shared && !all[0].is_candidate && all[0].pid == getpid() && all[0].lease != 0);
    CHECK(!all[0].program.empty() && all[0].since > etcd::WallTime());

    const auto leadership = client.campaign("led", "me");
    std::promise<std::vector<etcd::Contender>> listed;
    client.contenders_async("led", {}, [&](auto found, const etcd::Error &) { listed.set_value(std::move(found)); });
    const auto candidates = listed.get_future().get();
    CHECK(candidates.size() == 1 && candidates[0].is_candidate && candidates[0].identity == "me");
}

static void test_jobs(const etcd::Client &client)
{
    etcd::OnceOptions options;
    etcd::Error error;
    CHECK(!client.once("job", options, error).has_value() && error.status() == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    const etcd::WallTime due(std::chrono::milliseconds(1234567));
    options.due = due;
    {
        const auto held = client.lock("held");
        auto impatient = options;
        impatient.timeout = std::chrono::seconds(2);
        CHECK(!client.once("held", impatient, error).has_value() && !error);
    }
    const auto run = client.once("job", options);
    CHECK(run && run->due() == due && run->attempt() == 1 && run->lock().is_held());
    CHECK(client.jobs().at(0).state == etcd::JobState::running);
    run->fail("no disk");
    CHECK(!run->lock().is_held() && !client.once("job", options, error).has_value() && !error);
    const auto job = client.jobs().at(0);
    CHECK(job.name == "job" && job.state == etcd::JobState::failed && job.reason == "no disk" && job.due == due);
    CHECK(job.token == run->lock().token() && job.pid == getpid() && job.attempt == 1 && job.started > due);

    options.retry = true;
    std::promise<std::optional<etcd::JobRun>> started;
    client.once_async("job", options, [&](auto again, const etcd::Error &) { started.set_value(std::move(again)); });
    const auto again = started.get_future().get();
    CHECK(again && again->attempt() == 2);
    std::promise<bool> finished, skipped, succeeded;
    again->finish_async({}, [&](const etcd::Error &failure) { finished.set_value(!failure); });
    CHECK(finished.get_future().get());
    client.once_async("job", options, [&](auto none, const etcd::Error &why) { skipped.set_value(!none && !why); });
    client.jobs_async({}, [&](auto all, const etcd::Error &) {
        succeeded.set_value(all.size() == 1 && all[0].state == etcd::JobState::succeeded);
    });
    CHECK(skipped.get_future().get() && succeeded.get_future().get());
}

int main(int argc, char **argv)
{
    CHECK(argc > 1);
    auto config = config_of(argv);
    config.prefix = "/jobs-cpp";
    const auto client = etcd::Client::connect(config);
    test_semaphore_and_readers(client);
    test_jobs(client);
    return 0;
}
