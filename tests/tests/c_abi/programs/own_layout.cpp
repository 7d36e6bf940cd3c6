// Keys whose names the user chooses: publish, view, put_if_absent and wait_for. The C++ classes call each of their C
// functions.
#include "check.hpp"

using State = etcd::RegistrationState;

static void test_publish(const etcd::Client &client)
{
    const auto kv = client.kv();
    const std::string key("/own/workers/\xff\0", 15);
    const auto worker = kv.publish(key, "idle", {60s, 60s});
    CHECK(worker.key() == key && worker.state() == State::registered && kv.get(key)->lease == worker.lease_id());
    // The options are the TTL, the timeout and `exclusive`, which refuses a key that exists.
    CHECK(thrown_by([&] { return kv.publish(key, "other", {0s, 60s, true}); }) == GOCORE_ETCD_STATUS_ALREADY_EXISTS);
    Recorder<State> states;
    const auto subscription = worker.on_state([&](State state) { states.add(state); });
    worker.update("busy");
    kv.remove(key);
    CHECK(kv.wait_for(key, 60s).value == "busy");
    worker.pause();
    states.wait_until([](State state) { return state == State::paused; });
    CHECK(!kv.get(key));
    worker.resume();
    worker.unpublish();
    CHECK(!kv.get(key) && thrown_by([&] { worker.update("late"); }) == GOCORE_ETCD_STATUS_CLOSED);

    Counter done;
    std::optional<etcd::Publication> publication;
    const auto count = [&](const etcd::Error &error) {
        CHECK(!error);
        done.add();
    };
    kv.publish_async(key, "a", {}, [&](std::optional<etcd::Publication> made, const etcd::Error &error) {
        publication = std::move(made);
        count(error);
    });
    done.wait_until(1);
    publication->pause_async({}, count);
    publication->update_async("b", {}, count);
    publication->resume_async({}, count);
    done.wait_until(4);
    CHECK(kv.get(key)->value == "b");
    publication->unpublish_async({}, count);
    done.wait_until(5);
    CHECK(!kv.get(key));
}

static void test_view(const etcd::Client &client)
{
    const auto kv = client.kv();
    kv.put("/own/view/1", "a");
    const auto view = kv.view(etcd::Range::prefix("/own/view/"));
    view.wait_synced(1, 60s);
    Recorder<int64_t> revisions;
    const auto changes = view.on_change([&](int64_t revision, const etcd::Error &) { revisions.add(revision); });
    CHECK(revisions.nth(0) == view.revision() && view.get("/own/view/1")->value == "a" && !view.get("/own/view/2"));
    const int64_t revision = kv.put("/own/view/2", "b");
    // age() is how long changes may have been missing from the view.
    CHECK(revisions.nth(1) == revision && view.size() == 2 && view.age() == 0s);
    CHECK(view.list().entries.at(1).value == "b" && view.list().revision == revision);
    etcd::Error error;
    CHECK(!view.wait_synced(3, 10ms, error) && error.status() == GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED);
}

static void test_the_getters_of_a_new_view_wait(const etcd::Client &client)
{
    client.kv().put("/own/new", "a");
    const auto registration = client.register_service({"new", "one", "new.test:80"});
    const auto keys = [&] { return client.kv().view(etcd::Range::prefix("/own/new")); };
    CHECK(keys().get("/own/new") && keys().size() == 1 && keys().list().entries.size() == 1);
    const auto service = [&] { return client.service_view("new"); };
    CHECK(service().instances().size() == 1 && service().pick() && service().call());
}

static void test_put_if_absent_and_wait_for(const etcd::Client &client)
{
    const auto kv = client.kv();
    CHECK(thrown_by([&] { return kv.wait_for("/own/ready", 10ms); }) == GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED);
    Recorder<int64_t> awaited, created;
    kv.wait_for_async("/own/ready", {}, nullptr, [&](auto entry, const etcd::Error &) { awaited.add(entry->mod_revision); });
    CHECK(kv.put_if_absent("/own/ready", "first") == awaited.nth(0));
    kv.put_if_absent_async("/own/ready", "second", {}, [&](int64_t at, const etcd::Error &error) { created.add(error ? -1 : at); });
    CHECK(created.nth(0) == 0 && kv.wait_for("/own/ready").value == "first");
    for (int n = 0; n < 20; n++)
        CHECK(kv.wait_for("/own/ready", 0s).value == "first");
    etcd::CancelToken cancel;
    cancel.cancel();
    CHECK(thrown_by([&] { return kv.wait_for("/own/never", {}, &cancel); }) == GOCORE_ETCD_STATUS_CANCELLED);
}

int main(int argc, char **argv)
{
    CHECK(argc > 1);
    auto client = etcd::Client::connect(config_of(argv));
    test_publish(client);
    test_view(client);
    test_the_getters_of_a_new_view_wait(client);
    test_put_if_absent_and_wait_for(client);
    const auto lock = client.lock("own", {60s});
    const auto leadership = client.campaign("own", "me", {60s});
    // remaining() is how long it stays held if etcd confirms no further renewal.
    CHECK(lock.remaining() > 0s && lock.remaining() < 60s && leadership.remaining() > 0s);
    client.close();
    CHECK(lock.remaining() == 0s && leadership.remaining() == 0s);
    return 0;
}
