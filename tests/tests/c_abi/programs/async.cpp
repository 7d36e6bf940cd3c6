// Calls that do not block in C++: however they end, the handler is called exactly once, with the result or an error. In
// the second half, the program's only thread runs the handlers, by calling `dispatch`.
#include "check.hpp"

#include <functional>
#include <memory>
#include <stdexcept>
#include <thread>

/// Owned by a handler. Counts in `destroyed` when the handler is destroyed.
struct DestructionCounter {
    explicit DestructionCounter(Counter &destroyed) : destroyed(destroyed) {}
    ~DestructionCounter() { destroyed.add(); }
    Counter &destroyed;
};

struct LockResult {
    Counter calls, destroyed;
    std::optional<etcd::Lock> lock;
    etcd::Error error;

    /// Returns a handler that can only be moved and that reports its destruction.
    auto handler()
    {
        return [this, held = std::make_unique<DestructionCounter>(destroyed)](std::optional<etcd::Lock> taken,
                                                                              etcd::Error why) {
            lock = std::move(taken);
            error = why;
            calls.add();
        };
    }
    void wait_until_called_and_destroyed()
    {
        calls.wait_until(1);
        destroyed.wait_until(1);
        CHECK(lock.has_value() != static_cast<bool>(error));
    }
};

static void test_each_outcome(etcd::Client &client)
{
    LockResult first, expired, cancelled, waiter;
    etcd::LockOptions options;
    client.lock_async("async", options, first.handler());
    first.wait_until_called_and_destroyed();
    CHECK(first.lock->is_held() && first.lock->key() == "/go-core/locks/async");

    options.timeout = 100ms;
    client.lock_async("async", options, expired.handler());
    expired.wait_until_called_and_destroyed();
    CHECK(expired.error.status() == GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED);

    options.timeout = {};
    {
        etcd::CancelToken token;
        options.cancel = &token;
        client.lock_async("async", options, cancelled.handler());
        token.cancel();
        options.cancel = nullptr;
    }
    cancelled.wait_until_called_and_destroyed();
    CHECK(cancelled.error.status() == GOCORE_ETCD_STATUS_CANCELLED);

    // A handler may be a std::function, and the caller may keep a copy.
    const std::function<void(std::optional<etcd::Lock>, etcd::Error)> copied =
        [&](std::optional<etcd::Lock> lock, etcd::Error error) {
            waiter.lock = std::move(lock);
            waiter.error = error;
            waiter.calls.add();
        };
    client.lock_async("async", {}, copied);
    first.lock->unlock();
    waiter.calls.wait_until(1);
    CHECK(waiter.lock->is_held() && waiter.lock->token() > first.lock->token());
    waiter.lock->unlock();
}

/// A refused call has destroyed the handler when it returns, and never calls it.
static void test_refused(etcd::Client &client)
{
    LockResult seen;
    etcd::LockOptions options;
    etcd::Error error;
    options.ttl = -1s;
    CHECK(!client.lock_async("k", options, seen.handler(), error));
    CHECK(error.status() == GOCORE_ETCD_STATUS_INVALID_ARGUMENT && seen.destroyed.count() == 1);
    CHECK(thrown_by([&] { client.lock_async("k", options, seen.handler()); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(thrown_by([&] { client.lock_async(std::string("a\0b", 3), {}, seen.handler()); }) ==
          GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(thrown_by([&] { client.lock_async(" / ", {}, seen.handler()); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    etcd::Client empty;
    CHECK(thrown_by([&] { empty.lock_async("k", {}, seen.handler()); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(seen.destroyed.count() == 5 && seen.calls.count() == 0);
}

static void throw_in_handler(etcd::Client &client, const char *what)
{
    Counter calls;
    client.lock_async("async/throws", {}, [&](std::optional<etcd::Lock> lock, etcd::Error) {
        CHECK(lock->is_held());
        calls.add();
        throw std::runtime_error(what);
    });
    calls.wait_until(1);
    etcd::LockOptions options;
    options.timeout = 30s;
    client.lock("async/throws", options).unlock();
}

/// An exception of a handler is logged. If the log has no subscriber, it is printed on stderr, which programs.rs
/// checks. The lock that the handler was given is released.
static void test_throws(etcd::Client &client)
{
    throw_in_handler(client, "thrown unlogged");
    Counter logged, thrown;
    {
        const auto error_subscription = etcd::subscribe_log(etcd::LogLevel::error, [&](const etcd::LogRecord &record) {
            if (record.level == etcd::LogLevel::error && record.message == "a handler threw: thrown and logged")
                logged.add();
        });
        throw_in_handler(client, "thrown and logged");
        logged.wait_until(1);
        // If a handler of the log throws, it is not called for its own exception.
        const auto throwing = etcd::subscribe_log(etcd::LogLevel::error, [&](const etcd::LogRecord &) {
            thrown.add();
            throw 7;
        });
        throw_in_handler(client, "thrown and logged");
        logged.wait_until(2);
        thrown.wait_until(1);
    }
    CHECK(logged.count() == 2 && thrown.count() == 1);
    throw_in_handler(client, "thrown unlogged again");
}

/// Dispatches until a given number of calls have ended. Their handlers increment `ended`.
struct DispatchLoop {
    etcd::Client &client;
    int ended = 0;

    void wait_until(int count)
    {
        while (ended < count)
            CHECK(client.dispatch(0, 60s) > 0);
        CHECK(ended == count);
    }
};

static void test_keys_and_values(etcd::Client &client)
{
    DispatchLoop loop{client};
    auto kv = client.kv();
    int64_t first = 0;
    // A handler may start the next request. It may be a type that can only be moved.
    kv.put_async("/loop/1", "one", {}, [&, held = std::make_unique<int>(1)](int64_t revision, const etcd::Error &error) {
        CHECK(!error && revision > 0);
        first = revision;
        kv.put_async("/loop/1", "two", {}, [&](int64_t next, const etcd::Error &) {
            CHECK(next > first);
            ++loop.ended;
        });
    });
    loop.wait_until(1);
    kv.get_async("/loop/1", {}, [&](std::optional<etcd::Entry> entry, const etcd::Error &error) {
        CHECK(!error && entry->value == "two" && ++loop.ended);
    });
    kv.get_async("/loop/1", {first, 5s}, [&](std::optional<etcd::Entry> entry, const etcd::Error &error) {
        CHECK(!error && entry->value == "one" && ++loop.ended);
    });
    kv.get_async("/loop/absent", {}, [&](std::optional<etcd::Entry> entry, const etcd::Error &error) {
        CHECK(!error && !entry && ++loop.ended);
    });
    kv.list_async(etcd::Range::prefix("/loop/"), {}, [&](const etcd::Listing &listing, const etcd::Error &error) {
        CHECK(!error && listing.entries.size() == 1 && ++loop.ended);
    });
    loop.wait_until(5);
    const auto plan = etcd::Txn().when(etcd::Compare::absent("/loop/2")).then(etcd::Op::put("/loop/2", "two"));
    kv.commit_async(plan, {}, [&](const etcd::TxnResult &result, const etcd::Error &error) {
        CHECK(!error && result.succeeded && result.results.size() == 1 && ++loop.ended);
    });
    loop.wait_until(6);
    kv.remove_async(etcd::Range::prefix("/loop/"), {}, [&](uint64_t deleted, const etcd::Error &error) {
        CHECK(!error && deleted == 2 && ++loop.ended);
    });
    loop.wait_until(7);
    // The handler gets errors of the server. Invalid arguments are refused by the call itself.
    constexpr int64_t unknown_lease = 77;
    kv.put_async("/loop/1", "", {unknown_lease}, [&](int64_t revision, const etcd::Error &error) {
        CHECK(revision == 0 && error.status() == GOCORE_ETCD_STATUS_NOT_FOUND && ++loop.ended);
    });
    loop.wait_until(8);
    const auto never = [](const auto &, const etcd::Error &) { CHECK(false); };
    CHECK(thrown_by([&] { kv.get_async("", {}, never); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(thrown_by([&] { kv.list_async("", {}, never); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(thrown_by([&] { kv.put_async("", "", {}, never); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(thrown_by([&] { kv.remove_async("", {}, never); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    const auto wrong = etcd::Txn().then(etcd::Op::put("", ""));
    CHECK(thrown_by([&] { kv.commit_async(wrong, {}, never); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(client.dispatch() == 0);
}

/// Acquires and releases a lock and a leadership, then closes the client, without ever blocking the loop.
static void test_lock_and_leadership(etcd::Client &client)
{
    DispatchLoop loop{client};
    const auto ended = [&](const etcd::Error &error) { CHECK(!error && ++loop.ended); };
    std::optional<etcd::Lock> lock;
    client.lock_async("loop", {}, [&](std::optional<etcd::Lock> taken, const etcd::Error &) {
        lock = std::move(taken);
        lock->unlock_async({}, ended);
    });
    loop.wait_until(1);
    CHECK(!lock->is_held());
    std::optional<etcd::Leadership> leadership;
    client.campaign_async("loop", "me", {}, [&](std::optional<etcd::Leadership> taken, const etcd::Error &) {
        leadership = std::move(taken);
        leadership->resign_async({}, ended);
    });
    loop.wait_until(2);
    CHECK(!leadership->is_leader());
    auto candidacy = client.candidacy("loop", "me", {}, [](const etcd::CandidacyState &, const etcd::Error &) {});
    candidacy.resign_async({}, ended);
    loop.wait_until(3);
    client.close_async({}, ended);
    loop.wait_until(4);
    CHECK(thrown_by([&] { client.kv().get("k"); }) == GOCORE_ETCD_STATUS_CLOSED);
}

int main(int, char **argv)
{
    auto client = etcd::Client::connect(config_of(argv));
    test_each_outcome(client);
    test_refused(client);
    test_throws(client);
    client.close();

    auto config = config_of(argv);
    config.dispatch = true;
    auto dispatch_client = etcd::Client::connect(config);
    test_keys_and_values(dispatch_client);
    test_lock_and_leadership(dispatch_client);
    return 0;
}
