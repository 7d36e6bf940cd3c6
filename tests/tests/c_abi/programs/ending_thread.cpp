// Calls work on a thread that has destroyed its thread-local data. The arguments after the endpoint say where they run
// (`atexit`, `static`, `local` or `key`), and how callbacks are delivered (`dispatch` or `threads`).
#include "check.hpp"

#include <string>
#include <thread>

#include <pthread.h>

static etcd::Config config;
static etcd::Client client;

static void wait_until(Counter &counter, int count)
{
    while (config.dispatch && counter.count() < count)
        client.dispatch(0, 1s);
    counter.wait_until(count);
}

static void use_client()
{
    Counter updates, failed_changes;
    const auto watch = client.kv().watch("/a", [&](const etcd::WatchUpdate &update) {
        if (update.kind() == etcd::UpdateKind::connected)
            return;
        CHECK(updates.count() == 0 || etcd::Subscription::cancel_current());
        updates.add();
    });
    wait_until(updates, 1);
    client.kv().put("/a", "1");
    wait_until(updates, 2);
    client.lock("a").unlock();

    const auto source = client.config_source("app");
    source.save(R"({"port": 1})");
    etcd::ConfigManagerSettings settings;
    settings.source = &source;
    const auto manager = etcd::ConfigManager::create(settings);
    manager.start_watch();
    const auto on_change = manager.on_change([&](auto, auto) {
        CHECK(gocore_etcd_config_manager_fail_current_change("refused"));
        failed_changes.add();
    });
    source.save(R"({"port": 2})");
    wait_until(failed_changes, 1);
}

static void at_end()
{
    use_client();
    client = etcd::Client::connect(config);
    use_client();
    const auto outlives_client = client.kv().watch("/a", [](const etcd::WatchUpdate &) {});
    client = etcd::Client();
    std::puts("ended");
}

struct AtEnd {
    ~AtEnd() { at_end(); }
};

int main(int, char **argv)
{
    const std::string place = argv[2];
    config = config_of(argv);
    config.dispatch = argv[3] == std::string("dispatch");
    client = etcd::Client::connect(config);
    // The library has thread-local data only on a thread that has used it.
    use_client();
    if (place == "atexit")
        return std::atexit(at_end);
    if (place == "static") {
        static AtEnd last;
        return 0;
    }
    std::thread([&] {
        // Thread-local objects are destroyed in reverse order, and keys in the order of their creation.
        if (place == "local") {
            thread_local AtEnd last;
        }
        use_client();
        pthread_key_t key;
        if (place == "key")
            CHECK(pthread_key_create(&key, [](void *) { at_end(); }) == 0 && pthread_setspecific(key, &config) == 0);
    }).join();
}
