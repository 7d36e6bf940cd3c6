// Closing or destroying a client: one timeout covers all steps, and no handler runs afterwards. `finish ENDPOINT`
// prints `ready` and waits for a line on stdin. The test freezes etcd before it writes that line.
#include "check.hpp"

#include <memory>
#include <string>
#include <thread>

#include <poll.h>

using Clock = std::chrono::steady_clock;

/// Counts handlers that a client still has to call. They must be called and destroyed on the thread that dispatches.
struct HandlerCounts {
    std::thread::id dispatch_thread = std::this_thread::get_id();
    int called = 0, lost = 0, freed = 0;

    struct DestructionCounter {
        HandlerCounts &counts;
        explicit DestructionCounter(HandlerCounts &counts) : counts(counts) {}
        ~DestructionCounter()
        {
            CHECK(std::this_thread::get_id() == counts.dispatch_thread);
            ++counts.freed;
        }
    };

    /// Returns a handler that counts its calls and its destruction.
    template <typename... Args> auto handler()
    {
        return [this, held = std::make_unique<DestructionCounter>(*this)](Args...) {
            CHECK(std::this_thread::get_id() == dispatch_thread);
            ++called;
        };
    }
};

/// Configures a client whose handlers run on the thread that calls `Client::dispatch`.
static etcd::Config dispatch_config(char **argv)
{
    auto config = config_of(argv);
    config.dispatch = true;
    config.close_timeout = 500ms;
    return config;
}

/// The locks, subscriptions and pending calls of a client that is about to be destroyed.
struct Resources {
    etcd::Lock lock, other;
    etcd::Subscription lost, watch;

    Resources(etcd::Client &client, const std::string &name, HandlerCounts &pending)
        : lock(client.lock(name)), other(client.lock(name + "/other")),
          lost(lock.on_lost([&pending, held = std::make_unique<HandlerCounts::DestructionCounter>(pending)] {
              ++pending.lost;
          })),
          watch(client.kv().watch("/finish", pending.handler<const etcd::WatchUpdate &>()))
    {
        while (pending.called == 0)
            client.dispatch(0, 60s);
    }
    void start_async_calls(etcd::Client &client, const std::string &name, HandlerCounts &pending)
    {
        client.lock_async(name, {}, pending.handler<std::optional<etcd::Lock>, etcd::Error>());
        other.unlock_async({}, pending.handler<etcd::Error>());
        client.kv().put_async("/finish/put", "v", {}, pending.handler<int64_t, etcd::Error>());
    }
};

/// Checks that the client's destructor has destroyed all handlers, and called none.
static void check_finished(Resources &resources, const HandlerCounts &pending, int called_before)
{
    CHECK(pending.called == called_before && pending.lost == 0 && pending.freed == 5);
    etcd::Error error;
    const auto never = [](const etcd::Error &) { CHECK(false); };
    CHECK(!resources.lock.unlock_async({}, never, error) && error.status() == GOCORE_ETCD_STATUS_CLOSED);
}

static void destructor_discards_pending_handlers(char **argv)
{
    HandlerCounts pending;
    std::optional<etcd::Client> client = etcd::Client::connect(dispatch_config(argv));
    Resources resources(*client, "finish", pending);
    const int called_before = pending.called;
    resources.start_async_calls(*client, "finish", pending);
    client.reset();
    check_finished(resources, pending, called_before);
}

static void destructor_does_not_call_the_function_of_an_update(char **argv)
{
    std::optional<etcd::Client> client = etcd::Client::connect(dispatch_config(argv));
    const auto source = client->config_source("finish");
    etcd::ConfigManagerSettings settings;
    settings.source = &source;
    const auto manager = etcd::ConfigManager::create(settings);
    int calls = 0;
    manager.update_async([&](std::string_view) { return ++calls, "{}"; }, {}, [&](const etcd::Error &) { ++calls; });
    pollfd due = {client->dispatch_fd(), POLLIN, 0};
    CHECK(poll(&due, 1, 60000) == 1);
    client.reset();
    CHECK(calls == 0);
}

/// A client that is destroyed inside a handler cannot wait for that handler. The remaining handlers run on threads of
/// the library.
static void client_is_destroyed_inside_a_handler(char **argv)
{
    auto client = std::make_unique<etcd::Client>(etcd::Client::connect(dispatch_config(argv)));
    Counter remaining_handler_calls;
    const auto held = client->lock("finish/inside");
    client->lock_async("finish/inside", {},
                       [&](std::optional<etcd::Lock>, const etcd::Error &) { remaining_handler_calls.add(); });
    client->kv().get_async("/finish", {}, [&](std::optional<etcd::Entry>, const etcd::Error &) { client.reset(); });
    CHECK(client->dispatch(1, 60s) == 1 && client == nullptr);
    remaining_handler_calls.wait_until(1);
}

template <typename End> long long milliseconds(End &&end)
{
    const auto began = Clock::now();
    end();
    return std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now() - began).count();
}

int main(int, char **argv)
{
    destructor_discards_pending_handlers(argv);
    destructor_does_not_call_the_function_of_an_update(argv);
    client_is_destroyed_inside_a_handler(argv);

    std::optional<etcd::Client> closed = etcd::Client::connect(config_of(argv));
    auto config = config_of(argv);
    config.close_timeout = 500ms;
    std::optional<etcd::Client> configured = etcd::Client::connect(config);
    std::optional<etcd::Client> dispatching = etcd::Client::connect(dispatch_config(argv));
    const auto first = closed->lock("finish/1"), second = configured->lock("finish/2");
    etcd::LockOptions short_ttl;
    short_ttl.ttl = 2s;
    auto expiring = closed->lock("finish/expiring", short_ttl);
    HandlerCounts pending;
    Resources resources(*dispatching, "finish/3", pending);
    std::puts("{\"event\":\"ready\"}");
    std::fflush(stdout);
    char line[64];
    CHECK(std::fgets(line, sizeof line, stdin) != nullptr);

    // A put through a lock ends when that lock is lost. Its error says that the write may have been applied.
    etcd::Error lost;
    expiring.put("/finish/guarded", "v", {}, lost);
    CHECK(lost.status() == GOCORE_ETCD_STATUS_LOST && lost.maybe_applied());
    CHECK(expiring.loss_reason() == etcd::LossReason::expired);

    const auto by_close = milliseconds([&] {
        CHECK(thrown_by([&] { closed->close(500ms); }) == GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED);
        closed.reset();
    });
    const auto by_configuration = milliseconds([&] { configured.reset(); });
    const int called_before = pending.called;
    const auto by_dispatching = milliseconds([&] {
        resources.start_async_calls(*dispatching, "finish/3", pending);
        dispatching.reset();
    });
    check_finished(resources, pending, called_before);
    std::printf("{\"event\":\"ended\",\"close\":%lld,\"configuration\":%lld,\"dispatching\":%lld}\n", by_close,
                by_configuration, by_dispatching);
    return 0;
}
