// Jobs on a schedule, and the calls that stop and steer them. steering.c and stopping.c test the rules of those.

#include "check.hpp"

#include <algorithm>
#include <atomic>
#include <stdexcept>
#include <thread>

// A period that does not end during the test.
static const auto LONG = std::chrono::hours(24 * 365);

/// A schedule whose latest due time the job has missed.
static etcd::JobSchedule missed(const etcd::Client &client, const std::string &name)
{
    etcd::OnceOptions long_ago;
    long_ago.due = etcd::WallTime(LONG);
    client.once(name, long_ago)->finish();
    etcd::JobSchedule schedule;
    schedule.every = LONG;
    return schedule;
}

/// Waits until a run of the schedule has this state.
static etcd::Job until_state(const etcd::Client &client, const std::string &name, etcd::JobState state)
{
    for (int round = 0;; round++) {
        for (const auto &job : client.jobs())
            if (job.name == name && job.state == state && job.due != etcd::WallTime(LONG))
                return job;
        CHECK(round < 6000);
        std::this_thread::sleep_for(10ms);
    }
}

static void never_stops(int64_t) { CHECK(false); }

static void test_a_wrong_schedule_is_refused(const etcd::Client &client)
{
    const auto refusal = [&](const etcd::JobSchedule &schedule) {
        etcd::Error error;
        const auto none = client.run_on_schedule("wrong", schedule, [](const etcd::JobRun &) {}, never_stops, error);
        CHECK(error.status() == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
        return std::string(error.what());
    };
    CHECK(refusal({}).find("either every_ms or cron") != std::string::npos);
    CHECK(refusal({1h, "@daily"}).find("either every_ms or cron") != std::string::npos);
    CHECK(refusal({1h, "", "Europe/Berlin"}).find("needs cron") != std::string::npos);
    CHECK(refusal({{}, "0 24 * * *"}).find("wrong hour") != std::string::npos);
    CHECK(refusal({{}, "@daily", "Europe/Berlim"}).find("Europe/Berlim") != std::string::npos);
    CHECK(refusal({1h, "", "", 1, {}, -1s}).find("time_limit") != std::string::npos);
    CHECK(refusal({{}, std::string("@daily\0x", 8)}).find("NUL") != std::string::npos);
}

static void test_the_outcome_is_recorded(const etcd::Client &client)
{
    const auto write = [](const etcd::JobRun &run) {
        run.lock().put_async("/schedule-cpp/written", "", {}, [](int64_t, const etcd::Error &error) { CHECK(!error); });
    };
    const auto writing = client.run_on_schedule("writes", missed(client, "writes"), write, never_stops);
    until_state(client, "writes", etcd::JobState::succeeded);
    CHECK(client.kv().get("/schedule-cpp/written").has_value());

    const auto fail = [](const etcd::JobRun &) { throw std::runtime_error("no disk"); };
    const auto throwing = client.run_on_schedule("throws", missed(client, "throws"), fail, never_stops);
    CHECK(until_state(client, "throws", etcd::JobState::failed).reason == "no disk");

    const auto record = [](const etcd::JobRun &run) { run.fail("no paper"); };
    const auto recording = client.run_on_schedule("records", missed(client, "records"), record, [](int64_t) {});
    CHECK(until_state(client, "records", etcd::JobState::failed).reason == "no paper");
}

static void test_a_failed_run_is_repeated_with_attempts(const etcd::Client &client)
{
    Recorder<int64_t> attempts;
    etcd::JobSchedule schedule;
    schedule.every = std::getenv("UNDER_MEMCHECK") != nullptr ? 5s : 1s;
    schedule.attempts = 2;
    const auto fail = [&](const etcd::JobRun &run) {
        attempts.add(run.attempt());
        throw 7;
    };
    const auto job = client.run_on_schedule("repeats", schedule, fail, [](int64_t) {});
    size_t start = 0;
    while (attempts.nth(start) != 2)
        start++;
    CHECK(attempts.nth(start + 1) == 1);
}

/// `end(host, subscription)` makes the library stop the work, which then returns as if it had succeeded.
template <typename End>
static void test_stopped_work_is_interrupted(const etcd::Config &config, const std::string &name, End end)
{
    const auto observer = etcd::Client::connect(config);
    auto host = etcd::Client::connect(config);
    Recorder<int64_t> started, stopped;
    const auto work = [&](const etcd::JobRun &run) {
        started.add(run.lock().token());
        CHECK(stopped.nth(0) == run.lock().token());
    };
    auto job = host.run_on_schedule(name, missed(host, name), work, [&](int64_t token) { stopped.add(token); });
    const int64_t token = started.nth(0);
    end(host, job);
    CHECK(stopped.nth(0) == token && until_state(observer, name, etcd::JobState::interrupted).token == token);
}

static void test_work_that_has_returned_succeeds_if_the_client_closes_during_its_writes(const etcd::Config &config)
{
    const size_t puts = 30;
    Recorder<bool> stored;
    Recorder<size_t> stored_at_return;
    std::atomic<size_t> count{0};
    auto host = etcd::Client::connect(config);
    const auto note = [&](int64_t, const etcd::Error &error) {
        count++;
        stored.add(!error);
    };
    const auto work = [&](const etcd::JobRun &run) {
        for (size_t put = 0; put < puts; put++)
            run.lock().put_async("/schedule-cpp/queued", "", {}, note);
        stored_at_return.add(count.load());
    };
    const auto job = host.run_on_schedule("queues", missed(host, "queues"), work, [](int64_t) {});
    CHECK(stored.nth(std::min(stored_at_return.nth(0) + 15, puts - 1)));
    host.close();
    CHECK(stored.nth(puts - 1));
    until_state(etcd::Client::connect(config), "queues", etcd::JobState::succeeded);
}

static void test_a_job_is_steered_and_listed(etcd::Config config)
{
    config.prefix = "/steering-cpp";
    const auto client = etcd::Client::connect(config);
    etcd::Error error;
    CHECK(!client.request_run("steered", error) && error.status() == GOCORE_ETCD_STATUS_NOT_FOUND);
    CHECK(client.run_job(std::string("a\0", 2), error).name.empty() && error);
    CHECK(thrown_by([&] { client.pause_job("steered"); }) == GOCORE_ETCD_STATUS_NOT_FOUND);
    CHECK(!client.reset_job("steered", error) && !error && client.job_status(error).empty());

    Counter runs;
    const auto job = client.run_on_schedule("steered", {LONG}, [&](const etcd::JobRun &) { runs.add(); }, error);
    CHECK(client.run_job("steered").state == etcd::JobState::succeeded && runs.count() == 1);
    client.pause_job("steered");
    auto status = client.job_status().at(0);
    CHECK(status.name == "steered" && status.is_paused && !status.next_due && !status.is_requested);
    CHECK(status.schedule.find("every") == 0 && status.runs.size() == 1 && status.runs[0].attempt == 1);
    client.resume_job("steered");
    for (int round = 0; (status = client.job_status().at(0)).hosts.empty(); round++) {
        CHECK(round < 6000);
        std::this_thread::sleep_for(10ms);
    }
    CHECK(status.hosts[0] == status.runs[0].host && status.next_due > status.runs[0].due && status.problem.empty());

    Recorder<bool> results;
    const auto done = [&](const etcd::Error &failure) { results.add(!failure); };
    const auto is_true = [&](bool result, const etcd::Error &) { results.add(result); };
    client.pause_job_async("steered", {}, done);
    client.run_job_async("steered", {}, [&](etcd::Job run, const etcd::Error &) { results.add(run.attempt == 2); });
    CHECK(results.nth(0) && results.nth(1));
    client.job_status_async({}, [&](auto all, const etcd::Error &) { results.add(all.at(0).is_paused); });
    CHECK(results.nth(2));
    client.resume_job_async("steered", {}, done);
    client.request_run_async("steered", {}, done);
    runs.wait_until(3);
    client.stop_jobs_async(etcd::wait_forever, is_true);
    CHECK(results.nth(3) && results.nth(4) && results.nth(5) && !client.job_status().at(0).is_paused);
    client.reset_job_async("steered", {}, is_true);
    CHECK(results.nth(6) && client.job_status().empty());
}

static void test_work_without_stop_sees_its_time_limit_and_the_end_of_a_stop(const etcd::Config &config)
{
    const auto host = etcd::Client::connect(config);
    Counter began, told;
    const auto work = [&](const etcd::JobRun &run) {
        began.add();
        CHECK(run.wait_stop() && run.stop_requested() && run.lock().loss_reason() == etcd::LossReason::stopped);
        told.add();
    };
    etcd::JobSchedule limited{LONG};
    limited.time_limit = std::getenv("UNDER_MEMCHECK") != nullptr ? 5s : 1s;
    const auto first = host.run_on_schedule("limited", limited, work);
    CHECK(host.run_job("limited").reason.find("time limit") != std::string::npos);
    told.wait_until(1);

    const auto second = host.run_on_schedule("unlimited", {LONG}, work);
    host.request_run("unlimited");
    began.wait_until(2);
    // In C, -1 would wait for ever.
    CHECK(!host.stop_jobs(-1ms));
    until_state(host, "unlimited", etcd::JobState::interrupted);
}

int main(int argc, char **argv)
{
    CHECK(argc > 1);
    auto config = config_of(argv);
    config.prefix = "/schedule-cpp";
    const auto client = etcd::Client::connect(config);
    test_a_wrong_schedule_is_refused(client);
    test_the_outcome_is_recorded(client);
    test_a_failed_run_is_repeated_with_attempts(client);
    test_a_job_is_steered_and_listed(config);
    test_work_without_stop_sees_its_time_limit_and_the_end_of_a_stop(config);
    test_work_that_has_returned_succeeds_if_the_client_closes_during_its_writes(config);
    test_stopped_work_is_interrupted(config, "closed", [](etcd::Client &host, auto &) { host.close(); });
    test_stopped_work_is_interrupted(config, "cancelled", [](auto &, etcd::Subscription &job) { job.cancel(); });
    test_stopped_work_is_interrupted(config, "lost", [](etcd::Client &host, auto &) {
        host.kv().remove(etcd::Range::prefix("/schedule-cpp/locks/lost/"));
    });
    return 0;
}
