// The C++ classes in a program that is compiled without exceptions: the calls take an Error.
#include "check.hpp"

int main(int, char **argv)
{
    etcd::Error error;
    auto client = etcd::Client::connect({}, error);
    CHECK(!client && error.status() == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    client = etcd::Client::connect(config_of(argv), error);
    CHECK(client && !error);

    auto kv = client->kv();
    CHECK(kv.put("/plain", "v", {}, error) > 0 && !error);
    CHECK(kv.get("/plain", {}, error)->value == "v" && kv.list(etcd::Range::prefix("/pl"), {}, error).count == 1);
    CHECK(kv.commit(etcd::Txn().then(etcd::Op::remove("/plain")), {}, error).succeeded && !error);
    CHECK(client->key({"a", "b"}, error) == "/go-core/a/b");

    Counter updates;
    auto watch = kv.watch("/plain", [&](const etcd::WatchUpdate &update) {
        if (update.kind() != etcd::UpdateKind::connected)
            updates.add();
    }, error);
    CHECK(!error);
    updates.wait_until(1);
    CHECK(kv.put("/plain", "w", {}, error) > 0);
    updates.wait_until(2);

    auto lock = client->lock("plain", {}, error);
    CHECK(lock && lock->is_held());
    CHECK(!client->try_lock("plain", {}, error).has_value() && !error);
    Counter lost, taken;
    const auto subscription = lock->on_lost([&] { lost.add(); }, error);
    force_loss(*client, *lock);
    lost.wait_until(1);
    CHECK(client->lock_async(
        "plain", {}, [&](std::optional<etcd::Lock> next, etcd::Error why) {
            CHECK(next && !why);
            taken.add();
        },
        error));
    taken.wait_until(1);
    CHECK(!lock->unlock({}, error) && error.status() == GOCORE_ETCD_STATUS_LOST);

    const auto leadership = client->campaign("plain", "plain", {}, error);
    CHECK(leadership && !error && leadership->identity(error) == "plain");
    CHECK(leadership->proclaim("plainer", {}, error) && client->leader("plain", {}, error)->identity() == "plainer");
    CHECK(!client->campaign("plain", " ", {}, error).has_value());
    CHECK(error.status() == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    Counter worked;
    const auto run = client->run_as_leader(
        "plain/work", "plain", {},
        [&](const etcd::Leadership &own) {
            CHECK(!own.stop_requested() && !own.wait_stop(1ms));
            worked.add();
            return etcd::Run::done;
        },
        error);
    worked.wait_until(1);
    CHECK(leadership->resign({}, error) && !error);

    auto registration = client->register_service({"plain", "one", "here"}, {}, error);
    CHECK(registration && !error && registration->info(error).address == "here");
    CHECK(!client->register_service({"plain", "one", " "}, {}, error).has_value() && error);
    CHECK(client->discover("plain", {}, error).instances.size() == 1 && !error);
    const auto view = client->service_view("plain", error);
    CHECK(view && view->wait_synced(1, {}, nullptr, error) && view->pick(error)->id == "one");
    CHECK(registration->deregister({}, error) && !error);

    auto source = client->config_source("noexcept-absent", {}, error);
    CHECK(source && source->load({}, error).json.empty() && error.status() == GOCORE_ETCD_STATUS_NOT_FOUND);
    source = client->config_source("plain", {}, error);
    CHECK(source->save("{\"a\":1}", {}, error) > 0 && source->load({}, error).json == "{\"a\":1}" && !error);
    CHECK(source->save("[", {}, error) == 0 && error.status() == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    etcd::ConfigManagerSettings settings;
    settings.source = &*source;
    settings.validate = [](std::string_view json) { return json == "{\"a\":2}" ? "2" : ""; };
    auto manager = etcd::ConfigManager::create(settings, error);
    CHECK(manager && manager->read({}, error) && manager->get(error) == "{\"a\":1}" && !error);
    CHECK(!manager->set("a", 2, error) && error.status() == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(client->close({}, error) && !error);
    return 0;
}
