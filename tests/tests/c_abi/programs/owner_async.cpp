// The writes of an owner without blocking keep their guards, their order and "maybe applied". One thread dispatches.
#include "check.hpp"

#include <functional>

/// Receives the result of one call.
struct Outcome {
    const etcd::Client &client;
    std::optional<etcd::Error> error = {};
    int64_t revision = 0;
    std::optional<etcd::Leader> leader = {};

    void operator()(etcd::Error result) { error = result; }
    void operator()(int64_t written, etcd::Error result) { revision = written, error = result; }
    void operator()(std::optional<etcd::Leader> found, etcd::Error result) { leader = found, error = result; }

    gocore_etcd_status wait()
    {
        while (!error)
            CHECK(client.dispatch(1, 60s) == 1);
        return error->status();
    }
};

template <typename Owner> static void test_put_is_guarded(const etcd::Client &client, const Owner &owner)
{
    const auto lease = client.lease(600s);
    Outcome written{client}, refused{client};
    owner.put_async("/guarded", "held", {lease.id()}, std::ref(written));
    CHECK(written.wait() == GOCORE_ETCD_STATUS_OK);
    const auto entry = client.kv().get("/guarded");
    CHECK(entry->mod_revision == written.revision && entry->lease == lease.id());

    CHECK(client.kv().remove(etcd::Range::prefix(std::string(owner.key()) + "/")) == 1);
    owner.put_async("/guarded", "lost", {}, std::ref(refused));
    CHECK(refused.wait() == GOCORE_ETCD_STATUS_LOST && client.kv().get("/guarded")->value == "held");
    CHECK(thrown_by([&] { owner.put_async("", "", {}, std::ref(refused)); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
}

static void test_a_freed_lock_is_released_after_its_write(const etcd::Client &client)
{
    Outcome written{client};
    client.lock("freed").put_async("/freed", "", {}, std::ref(written));
    CHECK(written.wait() == GOCORE_ETCD_STATUS_OK && client.lock("freed").token() > written.revision);
}

static void test_proclamations(const etcd::Client &client)
{
    Outcome nobody{client}, found{client}, late{client};
    client.leader_async("proclaim", {}, std::ref(nobody));
    CHECK(nobody.wait() == GOCORE_ETCD_STATUS_OK && !nobody.leader);

    const auto leadership = client.campaign("proclaim", "me");
    std::vector<Outcome> proclaimed(10, Outcome{client});
    for (size_t n = 0; n < proclaimed.size(); ++n)
        leadership.proclaim_async(std::to_string(n), {}, std::ref(proclaimed[n]));
    for (auto &each : proclaimed)
        CHECK(each.wait() == GOCORE_ETCD_STATUS_OK);
    client.leader_async("proclaim", {}, std::ref(found));
    CHECK(found.wait() == GOCORE_ETCD_STATUS_OK);
    CHECK(found.leader->identity() == "9" && found.leader->token() == leadership.token());

    CHECK(thrown_by([&] { leadership.proclaim_async("", {}, std::ref(late)); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(thrown_by([&] { client.leader_async("", {}, std::ref(late)); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    leadership.resign();
    leadership.proclaim_async("late", {}, std::ref(late));
    CHECK(late.wait() == GOCORE_ETCD_STATUS_LOST);
}

static void test_frozen_etcd(const etcd::Client &client)
{
    const auto lock = client.lock("frozen", {600s});
    const auto leadership = client.campaign("frozen", "me", {600s});
    std::puts(R"({"event": "prepared"})");
    std::fflush(stdout);
    CHECK(std::getchar() != EOF);

    Outcome lock_put{client}, leader_put{client}, proclaimed{client}, queued{client}, read{client};
    lock.put_async("/frozen/lock", "", {0, 2s}, std::ref(lock_put));
    lock.put_async("/frozen/lock", "", {0, 1ms}, std::ref(queued));
    leadership.put_async("/frozen/leadership", "", {0, 2s}, std::ref(leader_put));
    leadership.proclaim_async("new", 2s, std::ref(proclaimed));
    client.leader_async("frozen", 2s, std::ref(read));
    for (Outcome *each : {&lock_put, &queued, &leader_put, &proclaimed, &read}) {
        CHECK(each->wait() == GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED || each->wait() == GOCORE_ETCD_STATUS_UNAVAILABLE);
        CHECK(each->error->maybe_applied() == (each != &read && each != &queued));
    }
    std::puts(R"({"event": "timed out"})");
    std::fflush(stdout);
}

/// With a second argument, the test freezes etcd.
int main(int argc, char **argv)
{
    auto config = config_of(argv);
    config.dispatch = true;
    const auto client = etcd::Client::connect(config);
    test_put_is_guarded(client, client.lock("guarded"));
    test_put_is_guarded(client, client.campaign("guarded", "me"));
    test_a_freed_lock_is_released_after_its_write(client);
    test_proclamations(client);
    if (argc > 2)
        test_frozen_etcd(client);
    return 0;
}
