// Watches in C++: a handler may keep the updates. Destroying the subscription ends the watch and waits for the handler.
#include "check.hpp"

#include <atomic>
#include <map>
#include <stdexcept>
#include <thread>
#include <vector>

/// Applies the updates of a watch to a copy of the keys, and keeps the updates.
class Replica {
public:
    void operator()(const etcd::WatchUpdate &update)
    {
        const std::lock_guard<std::mutex> held(mutex_);
        if (update.kind() == etcd::UpdateKind::connected)
            return;
        CHECK(update.revision() > (updates_.empty() ? 0 : updates_.back().revision()));
        if (update.kind() == etcd::UpdateKind::snapshot)
            keys_.clear();
        for (size_t n = 0; n < update.size(); ++n) {
            if (update.change(n) == etcd::ChangeKind::remove)
                keys_.erase(std::string(update.key(n)));
            else
                keys_[std::string(update.key(n))] = std::string(update.value(n));
        }
        updates_.push_back(update);
        changed_.notify_all();
    }
    std::vector<etcd::WatchUpdate> wait_for_updates(size_t updates)
    {
        std::unique_lock<std::mutex> held(mutex_);
        CHECK(changed_.wait_for(held, 60s, [&] { return updates_.size() >= updates; }));
        return updates_;
    }
    std::map<std::string, std::string> keys()
    {
        const std::lock_guard<std::mutex> held(mutex_);
        return keys_;
    }

private:
    std::mutex mutex_;
    std::condition_variable changed_;
    std::map<std::string, std::string> keys_;
    std::vector<etcd::WatchUpdate> updates_;
};

static std::vector<etcd::WatchUpdate> collect_updates(char **argv)
{
    auto client = etcd::Client::connect(config_of(argv));
    auto kv = client.kv();
    Replica replica;
    kv.put("/pp/a", "one");
    const auto subscription = kv.watch(etcd::Range::prefix("/pp/"), [&](const etcd::WatchUpdate &update) {
        replica(update);
        throw std::runtime_error("what a handler throws goes no further, and the watch goes on");
    });
    replica.wait_for_updates(1);
    const auto put = kv.put("/pp/b", "two");
    kv.remove("/pp/a");
    const auto updates = replica.wait_for_updates(3);
    CHECK((replica.keys() == std::map<std::string, std::string>{{"/pp/b", "two"}}));
    CHECK(updates[1].revision() == put && updates[1].entry(0).version == 1 && !updates[1].coalesced());
    CHECK(thrown_by([&] { return kv.watch("", [](const etcd::WatchUpdate &) {}); }) ==
          GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    client.close();
    CHECK(thrown_by([&] { return kv.watch("k", [](const etcd::WatchUpdate &) {}); }) == GOCORE_ETCD_STATUS_CLOSED);
    return updates;
}

/// Copies outlive the handler, the watch and the client.
static void test_copies(std::vector<etcd::WatchUpdate> updates)
{
    auto copy = updates[0];
    CHECK(copy.kind() == etcd::UpdateKind::snapshot && copy.size() == 1 && copy.change(0) == etcd::ChangeKind::none);
    CHECK(copy.key(0) == "/pp/a" && copy.value(0) == "one" && copy.entry(0).key == "/pp/a" && copy.key(1).empty());
    copy = std::move(updates[2]);
    CHECK(copy.kind() == etcd::UpdateKind::changes && copy.change(0) == etcd::ChangeKind::remove);
    CHECK(copy.key(0) == "/pp/a" && copy.value(0).empty() && copy.entry(0).key.empty() && !copy.connected());
    CHECK(!copy.problem());
    CHECK(updates[2].size() == 0 && updates[2].key(0).empty() && updates[2].revision() == 0);
}

static void test_start_revision(etcd::Client &client)
{
    auto kv = client.kv();
    const auto first = kv.put("/pp/from", "one");
    kv.put("/pp/from", "two");
    etcd::WatchOptions options;
    options.start_revision = first + 1;
    options.prev_kv = true;
    Replica replica;
    const auto subscription = kv.watch("/pp/from", options, [&](const etcd::WatchUpdate &update) { replica(update); });
    const auto update = replica.wait_for_updates(1).front();
    CHECK(update.kind() == etcd::UpdateKind::changes && update.value(0) == "two" && update.prev_kv(0)->value == "one");
    CHECK(!update.prev_kv(1));
}

static void test_lossless_and_from_now(etcd::Client &client)
{
    auto kv = client.kv();
    const auto first = kv.put("/pp/now", "before");
    etcd::WatchOptions options;
    options.lossless = true;
    options.snapshot = false;
    Replica replica;
    const auto from_now = kv.watch("/pp/now", options, [&](const etcd::WatchUpdate &update) { replica(update); });
    const auto after = kv.put("/pp/now", "after");
    const auto update = replica.wait_for_updates(1).front();
    CHECK(update.kind() == etcd::UpdateKind::changes && update.revision() == after);

    client.cluster().compact(after);
    options.start_revision = first;
    Recorder<etcd::Error> problems;
    const auto compacted = kv.watch("/pp/now", options, [&](const etcd::WatchUpdate &update) {
        if (update.kind() != etcd::UpdateKind::connected)
            problems.add(update.problem());
    });
    CHECK(problems.nth(0).status() == GOCORE_ETCD_STATUS_COMPACTED && problems.nth(0).compact_revision() == after);

    Recorder<etcd::ServiceEvent> events;
    const auto instance = client.register_service({"lossless", "one", "10.0.0.5:80"});
    const auto service = client.watch_service_lossless("lossless", [&](const auto &event) { events.add(event); });
    CHECK(events.nth(0).info == instance.info());
}

/// Starts subscriptions whose handlers cancel them. `start(handler)` subscribes, `change()` causes another call. A
/// second subscription of the same kind shows when the change has arrived.
template <typename Start, typename Change> void check_self_cancel(Start start, Change change)
{
    for (int round = 0; round < 5; ++round) {
        Counter ended, others;
        std::atomic<int> calls{0};
        const etcd::Subscription watch = start([&](const auto &...) {
            ++calls;
            CHECK(etcd::Subscription::cancel_current() && etcd::Subscription::cancel_current());
            ended.add();
        });
        ended.wait_until(1);
        std::atomic<int> seen{0};
        const etcd::Subscription other = start([&](const auto &...) { ++seen; });
        while (seen == 0)
            std::this_thread::yield();
        for (const int before = seen; seen == before; std::this_thread::yield())
            change();
        CHECK(calls == 1 && !watch.is_current());
    }
}

/// A handler can cancel its subscription, even before the program has stored it. The handler never runs again.
static void handlers_end_their_subscriptions(etcd::Client &client)
{
    int changes = 0;
    const auto put = [&](const std::string &key) { client.kv().put(key, std::to_string(++changes)); };

    CHECK(!etcd::Subscription::cancel_current());
    check_self_cancel([&](auto handler) { return client.kv().watch("/cancel/key", handler); },
                      [&] { put("/cancel/key"); });

    const auto instance = client.register_service({"cancel", "one", "10.0.0.5:80"});
    const auto change_service = [&] { client.register_service({"cancel", "two", "10.0.0.6:80"}).deregister(); };
    check_self_cancel([&](auto handler) { return client.watch_service("cancel", handler); }, change_service);
    const auto view = client.service_view("cancel");
    check_self_cancel([&](auto handler) { return view.on_change(handler); }, change_service);

    const auto change_leader = [&] { client.campaign("cancel", std::to_string(++changes)).resign(); };
    check_self_cancel([&](auto handler) { return client.observe("cancel", handler); }, change_leader);

    auto source = client.config_source("cancel");
    const auto save = [&] { source.save("{\"changes\": " + std::to_string(++changes) + "}"); };
    save();
    check_self_cancel([&](auto handler) { return source.watch(handler); }, save);
}

static void test_one_loop_serves_snapshots_and_changes(const etcd::Client &client)
{
    const auto kv = client.kv();
    kv.put("/items/a", "1"), kv.put("/items/b", "2");
    Recorder<std::string> items;
    const auto watch = kv.watch(etcd::Range::prefix("/items/"), [&](const etcd::WatchUpdate &update) {
        for (const auto &item : update) {
            CHECK(item.key == update.key(item.index));
            items.add(std::string(item.key).append("=").append(item.value.value_or("deleted")));
        }
    });
    CHECK(items.nth(0) == "/items/a=1" && items.nth(1) == "/items/b=2");
    kv.remove("/items/a"), kv.put("/items/b", "");
    CHECK(items.nth(2) == "/items/a=deleted" && items.nth(3) == "/items/b=");
}

int main(int, char **argv)
{
    test_copies(collect_updates(argv));
    auto client = etcd::Client::connect(config_of(argv));
    test_one_loop_serves_snapshots_and_changes(client);
    test_start_revision(client);
    test_lossless_and_from_now(client);
    handlers_end_their_subscriptions(client);
    client.close();
    return 0;
}
