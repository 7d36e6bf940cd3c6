// The writes of one key keep the order of their calls, and other keys stay concurrent. `write_order ENDPOINT` tests the
// order. With `PROXY slow`, `closing` or `held` after that, the test delays or holds back etcd's responses.
#include "check.hpp"

#include <atomic>
#include <future>
#include <thread>

/// Without the order, a third of the rounds or more go wrong.
constexpr int rounds = 20;

/// Counts calls in flight, all of which must succeed.
struct Calls {
    const etcd::Client &client;
    int open = 0;

    auto next()
    {
        ++open;
        return [this](const auto &...results) {
            const etcd::Error &error = std::get<sizeof...(results) - 1>(std::tie(results...));
            if (error)
                std::fprintf(stderr, "%s\n", error.what());
            CHECK(!error);
            --open;
        };
    }
    void wait()
    {
        while (open > 0)
            CHECK(client.dispatch(0, 60s) > 0);
    }
};

static std::string value_of(const etcd::Client &client, const std::string &key)
{
    const auto entry = client.kv().get(key);
    return entry ? entry->value : "missing";
}

static etcd::Txn put_in_txn(const std::string &key, const std::string &value)
{
    return etcd::Txn().then(etcd::Op::put(key, value));
}

static void test_every_kind_of_write(const etcd::Client &client)
{
    const auto kv = client.kv();
    const auto lock = client.lock("kinds");
    for (int round = 0; round < rounds; ++round) {
        Calls calls{client};
        kv.put_async("/kinds/a", "1", {}, calls.next());
        kv.remove_async(etcd::Range::prefix("/kinds/"), {}, calls.next());
        kv.put_if_absent_async("/kinds/a", "2", {}, calls.next());
        const auto if_it_is_2 = etcd::Compare::value("/kinds/a", etcd::Cmp::equal, "2");
        kv.commit_async(put_in_txn("/kinds/b", "1").when(if_it_is_2), {}, calls.next());
        lock.put_async("/kinds/b", "2", {}, calls.next());
        kv.remove_with_prev_async("/kinds/b", {}, calls.next());
        kv.put_with_prev_async("/kinds/b", "3", {}, calls.next());
        const auto last = kv.put_with_prev("/kinds/b", "4");
        CHECK(last.prev_kv && last.prev_kv->value == "3" && last.prev_kv->version == 1);
        calls.wait();
        CHECK(value_of(client, "/kinds/a") == "2" && value_of(client, "/kinds/b") == "4");
    }
    Calls calls{client};
    for (int n = 0; n < rounds; ++n)
        kv.put_async("/published", "starting", {}, calls.next());
    const auto publication = kv.publish("/published", "ready", {60s});
    CHECK(kv.get("/published")->version == rounds + 1 && value_of(client, "/published") == "ready");
    calls.wait();
}

/// The second write is not even sent when the release is called.
template <typename Owner> static void write_twice(Calls &calls, const Owner &owner)
{
    owner.put_async("/guarded", "first", {}, calls.next());
    calls.client.kv().commit_async(put_in_txn("/guarded", "second").guarded_by(owner), {}, calls.next());
}

static void test_a_release_follows_the_guarded_writes(const etcd::Client &client)
{
    Calls calls{client};
    const auto lock = client.lock("async");
    write_twice(calls, lock);
    lock.unlock_async({}, calls.next());

    const auto leadership = client.campaign("blocking", "me");
    write_twice(calls, leadership);
    leadership.resign();

    write_twice(calls, client.lock("destroyed"));

    const auto late = client.lock("late", {1h});
    write_twice(calls, late);
    etcd::Error ignored;
    late.unlock(-1s, ignored);

    etcd::OnceOptions hourly;
    hourly.every = 1h;
    const auto run = client.once("job", hourly);
    write_twice(calls, run->lock());
    run->finish_async({}, calls.next());
    run->fail_async("the first result counts", {}, calls.next());

    const auto candidacy = client.candidacy("candidacy", "me", {}, [](const auto &, const auto &) {});
    while (!candidacy.is_leader())
        client.dispatch(0, 60s);
    write_twice(calls, *candidacy.leadership());
    candidacy.resign_async({}, calls.next());

    calls.wait();
    CHECK(!lock.is_held() && !leadership.is_leader() && !candidacy.is_leader());
    CHECK(client.jobs().at(0).state == etcd::JobState::succeeded);
    for (const char *name : {"destroyed", "late"})
        CHECK(client.lock(name, {30s, 60s}).is_held());
}

static void test_the_end_of_a_lease_follows_its_transactions(const etcd::Client &client)
{
    Calls calls{client};
    const auto finish_under = [&](int64_t lease) {
        for (const char *state : {"starting", "running", "saving"})
            client.kv().put_async("/worker", state, {}, calls.next());
        const auto txn = put_in_txn("/result", std::to_string(lease)).then(etcd::Op::put("/worker", "done", lease));
        client.kv().commit_async(txn, {}, calls.next());
        return lease;
    };
    const auto released = client.lease(1h), released_later = client.lease(1h);
    finish_under(released.id());
    released.release();
    CHECK(value_of(client, "/result") == std::to_string(released.id()) && value_of(client, "/worker") == "missing");
    finish_under(released_later.id());
    released_later.release_async({}, calls.next());
    client.leases().revoke(finish_under(client.leases().grant(1h)));
    const int64_t destroyed = finish_under(client.lease(1h).id());
    calls.wait();
    while (client.leases().time_to_live(destroyed))
        std::this_thread::yield();
}

static void test_the_end_of_a_leaders_work_follows_its_writes(char **argv)
{
    Recorder<std::string> errors;
    const auto client = etcd::Client::connect(config_of(argv));
    const auto work = [&](const etcd::Leadership &leadership) {
        const auto record = [&](int64_t, const etcd::Error &error) { errors.add(error ? error.what() : ""); };
        for (int n = 1; n <= rounds; ++n)
            leadership.put_async("/led", std::to_string(n), {}, record);
        return etcd::Run::done;
    };
    const auto run = client.run_as_leader("work", "me", {}, work, [](int64_t) {});
    for (int n = 0; n < rounds; ++n)
        CHECK(errors.nth(n).empty());
    CHECK(value_of(client, "/led") == std::to_string(rounds));
}

static void test_closing_finishes_the_queue_and_the_result_behind_it(char **argv, const etcd::Client &observer)
{
    const auto client = etcd::Client::connect(config_of(argv));
    etcd::OnceOptions hourly;
    hourly.every = 1h;
    const auto run = client.once("last", hourly);
    for (const char *state : {"1", "2", "3"})
        run->lock().put_async("/last", state, {}, [](auto, auto) {});
    run->finish_async({}, [](auto) {});
    client.close();
    CHECK(value_of(observer, "/last") == "3" && observer.jobs().at(1).state == etcd::JobState::succeeded);
}

static void test_sources_and_managers(const etcd::Client &client)
{
    const auto source = client.config_source("ordered");
    etcd::ConfigManagerSettings settings;
    settings.source = &source;
    settings.validate = [](std::string_view) { return std::string(); };
    const auto manager = etcd::ConfigManager::create(settings);
    Calls calls{client};
    for (int n = 1; n <= rounds; ++n)
        source.save_async(R"({"n": )" + std::to_string(n) + "}", {}, calls.next());
    // Another handle of the same source.
    const int64_t revision = client.config_source("ordered").save(R"({"n": 0})");
    calls.wait();
    CHECK(source.load().revision == revision);

    manager.read();
    for (int n = 1; n <= rounds; ++n) {
        manager.set_async("n", n, {}, calls.next());
        const auto check = [n](std::string_view json) {
            CHECK(json == R"({"n":)" + std::to_string(n) + "}");
            return std::string();
        };
        manager.update_async(check, {}, calls.next());
    }
    calls.wait();
    // It must not wait for a validator that only this thread can dispatch.
    manager.unset_async("n", {}, calls.next());
    manager.set("other", 1);
    calls.wait();
}

static void test_a_queued_set_does_not_undo_a_later_one(const etcd::Client &client)
{
    const auto source = client.config_source("overtaken");
    etcd::ConfigManagerSettings settings;
    settings.source = &source;
    // No queued write can save before this thread dispatches its validator.
    settings.validate = [](std::string_view) { return std::string(); };
    const auto manager = etcd::ConfigManager::create(settings);
    Calls calls{client};
    int conflicts = 0;
    const auto count = [&](const etcd::Error &error) { conflicts += error.status() == GOCORE_ETCD_STATUS_CONFLICT; };
    manager.set_async("mode", "draining", {}, count);
    manager.set_async("mode", "stopped", {}, calls.next());
    manager.unset_async("mode", {}, count);
    manager.set_async("other", 1, {}, calls.next());
    manager.set("mode", "stopped");
    calls.wait();
    CHECK(conflicts == 2 && source.load().json == R"({"mode":"stopped","other":1})");
    manager.set_async("mode", "serving", {}, calls.next());
    calls.wait();
}

/// Its saves wait until the gate opens.
struct GatedSource : etcd::CustomSource {
    std::promise<void> gate;
    std::shared_future<void> opened = gate.get_future();
    Recorder<std::string> saved;

    std::string load(etcd::Error &) override { return "{}"; }
    void save(std::string_view json, etcd::Error &) override { opened.wait(), saved.add(std::string(json)); }
};

static void test_a_write_that_times_out_while_it_waits_is_not_sent()
{
    const auto gated = std::make_shared<GatedSource>();
    const auto source = etcd::ConfigSource::custom(gated);
    source.save_async(R"({"n":1})", {}, [](auto, auto) {});
    etcd::ConfigSaveOptions brief;
    brief.timeout = 50ms;
    etcd::Error error;
    source.save(R"({"n":2})", brief, error);
    CHECK(error.status() == GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED && !error.maybe_applied());
    gated->gate.set_value();
    source.save(R"({"n":3})");
    CHECK(gated->saved.nth(0) == R"({"n":1})" && gated->saved.nth(1) == R"({"n":3})");
}

/// It cannot be reached, which a load finds out only when the gate opens.
struct UnreachableSource : GatedSource {
    std::atomic<int> loads{0};

    std::string load(etcd::Error &error) override
    {
        ++loads;
        opened.wait();
        error = etcd::Error(GOCORE_ETCD_STATUS_UNAVAILABLE, "no answer");
        return "";
    }
};

static void test_the_writes_of_a_manager_fail_together_in_an_outage()
{
    const auto unreachable = std::make_shared<UnreachableSource>();
    const auto source = etcd::ConfigSource::custom(unreachable);
    etcd::ConfigManagerSettings settings;
    settings.source = &source;
    Recorder<bool> failures;
    const auto manager = etcd::ConfigManager::create(settings);
    for (int n = 0; n < rounds; ++n)
        manager.set_async("n", n, {}, [&](const etcd::Error &error) { failures.add(bool(error)); });
    unreachable->gate.set_value();
    for (int n = 0; n < rounds; ++n)
        CHECK(failures.nth(n));
    // The second write may have been called after the first was sent.
    CHECK(unreachable->loads <= 2);
}

static void meet_the_test(const char *event)
{
    std::printf("{\"event\": \"%s\"}\n", event);
    std::fflush(stdout);
    char line[64];
    CHECK(std::fgets(line, sizeof line, stdin) != nullptr);
}

/// Each write takes at least 200 ms, so the queue outlasts the request timeout.
static void test_a_long_queue_is_no_error_and_a_backlog_is_named(const etcd::Config &config)
{
    Counter warnings;
    const auto log = etcd::subscribe_log(etcd::LogLevel::warn, [&](const etcd::LogRecord &record) {
        if (record.message.find("the writes of a key are more than") != std::string_view::npos)
            warnings.add();
    });
    const auto client = etcd::Client::connect(config);
    meet_the_test("connected");
    Calls calls{client};
    for (int n = 0; n < 30; ++n)
        client.kv().put_async("/progress", std::to_string(n), {}, calls.next());
    while (calls.open > 2)
        client.dispatch(1, 60s);
    CHECK(warnings.count() == 0);
    for (int n = 0; n < 100; ++n)
        client.kv().put_async("/progress", "late", {}, [](auto, auto) {});
    warnings.wait_until(1);
    etcd::Error error;
    client.kv().put("/progress", "done", {0, 2s}, error);
    CHECK(std::string_view(error.what()).find("still queued behind") != std::string_view::npos);
    calls.wait();
    CHECK(warnings.count() == 1);
}

/// Each write takes at least 20 ms, so closing has no time for the whole queue.
static void test_closing_with_a_backlog(etcd::Config config, const etcd::Client &direct)
{
    config.dispatch = false;
    const auto puts = etcd::Client::connect(config), transactions = etcd::Client::connect(config);
    meet_the_test("connected");
    std::atomic<int> unsent{0};
    const auto count = [&](auto, const etcd::Error &error) { unsent += error && !error.maybe_applied(); };
    for (int n = 1; n <= 300; ++n)
        transactions.kv().commit_async(put_in_txn("/counted", std::to_string(n)), {}, count);
    etcd::Error error;
    transactions.close(error);
    std::fprintf(stderr, "%d were not sent; %s\n", unsent.load(), error.what());
    CHECK(error.status() == GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED);
    CHECK(std::string_view(error.what()).find(std::to_string(unsent) + " writes were not sent") != std::string_view::npos);
    transactions.close();

    for (int n = 1; n <= 300; ++n)
        puts.kv().put_async("/newest", std::to_string(n), {}, [](auto, auto) {});
    puts.close();
    CHECK(value_of(direct, "/newest") == "300");
}

/// The revoke deletes all that these transactions write, so it overtakes them.
static void test_a_lease_does_not_wait_for_its_own_keys(const etcd::Config &config)
{
    const auto client = etcd::Client::connect(config);
    const auto lease = client.lease(1h);
    bool is_refused = false;
    for (int n = 0; n < 300; ++n) {
        const auto txn = etcd::Txn().then(etcd::Op::put("/presence", std::to_string(n), lease.id()));
        client.kv().commit_async(txn, {}, [&](auto, const etcd::Error &error) { is_refused |= bool(error); });
    }
    lease.release();
    while (!is_refused)
        CHECK(client.dispatch(0, 30s) > 0);
}

/// No response arrives, so a write reaches etcd only if it waits for no other.
static void test_other_keys_are_concurrent(const etcd::Client &client, const etcd::Client &direct)
{
    const auto lock = client.lock("held", {1h});
    meet_the_test("connected");
    const auto ignore = [](auto, auto) {};
    const auto if_missing = etcd::Compare::absent("/held/condition");
    client.kv().put_async("/held/0", "", {0, etcd::wait_forever}, ignore);
    lock.put_async("/held/1", "", {0, etcd::wait_forever}, ignore);
    for (const char *key : {"/held/2", "/held/3"})
        client.kv().commit_async(put_in_txn(key, "").when(if_missing).guarded_by(lock), etcd::wait_forever, ignore);
    direct.kv().view(etcd::Range::prefix("/held/")).wait_synced(4, 60s);
    meet_the_test("applied");
}

int main(int argc, char **argv)
{
    auto config = config_of(argv);
    config.dispatch = true;
    const auto client = etcd::Client::connect(config);
    if (argc == 2) {
        test_every_kind_of_write(client);
        test_a_release_follows_the_guarded_writes(client);
        test_the_end_of_a_leaders_work_follows_its_writes(argv);
        test_closing_finishes_the_queue_and_the_result_behind_it(argv, client);
        test_the_end_of_a_lease_follows_its_transactions(client);
        test_sources_and_managers(client);
        test_a_queued_set_does_not_undo_a_later_one(client);
        test_a_write_that_times_out_while_it_waits_is_not_sent();
        test_the_writes_of_a_manager_fail_together_in_an_outage();
        return 0;
    }
    config.endpoints = {argv[2]};
    config.request_timeout = 5s;
    if (argv[3] == std::string("slow"))
        test_a_long_queue_is_no_error_and_a_backlog_is_named(config);
    else if (argv[3] == std::string("held"))
        test_other_keys_are_concurrent(etcd::Client::connect(config), client);
    else {
        test_closing_with_a_backlog(config, client);
        test_a_lease_does_not_wait_for_its_own_keys(config);
    }
    return 0;
}
