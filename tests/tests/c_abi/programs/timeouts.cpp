// Timeouts, as durations and as points in time, also if they have already passed.
#include "check.hpp"

#include <thread>

using Clock = std::chrono::steady_clock;

static_assert(std::is_convertible_v<std::chrono::seconds, etcd::Timeout>);
static_assert(std::is_convertible_v<Clock::time_point, etcd::Timeout>);
static_assert(!std::is_convertible_v<std::chrono::nanoseconds, etcd::Timeout>, "rounded, it could become no timeout");

/// Timeouts that do not fit into milliseconds or into a difference of points in time. A single try is a call whose
/// timeout has already passed.
static void test_huge_timeouts()
{
    static_assert(etcd::Timeout(std::chrono::hours::max()) == std::chrono::milliseconds::max());
    // `for_wait` is the `timeout_ms` that is passed to C functions that wait, such as for a lock.
    CHECK(etcd::Timeout(Clock::time_point::max()).for_wait() == etcd::wait_forever.count());
    for (const etcd::Timeout timeout : {etcd::Timeout(std::chrono::hours::min()), etcd::Timeout(Clock::time_point::min())})
        CHECK(timeout.is_single_try());
}

/// The fields of options are still durations, as in earlier versions.
static void test_fields_are_durations()
{
    etcd::LockOptions options;
    options.timeout = 2s;
    options.timeout += 500ms;
    const std::chrono::milliseconds length = options.timeout;
    CHECK(length == 2500ms && options.timeout.count() == 2500 && options.timeout > 1s);
    options.timeout = {};
    CHECK(options.timeout == 0ms && etcd::LockOptions().timeout == 0ms);
}

/// With a timeout that has passed, a call does not wait for other owners, but acquires what is free.
static void test_past_deadline(etcd::Client &client, const etcd::Timeout &timeout)
{
    auto held = client.lock("limits");
    const auto leadership = client.campaign("limits", "first");
    const auto began = Clock::now();
    etcd::LockOptions lock;
    lock.timeout = timeout;
    etcd::ElectionOptions candidate;
    candidate.timeout = timeout;
    CHECK(thrown_by([&] { return client.lock("limits", lock); }) == GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED);
    CHECK(thrown_by([&] { return client.campaign("limits", "second", candidate); }) ==
          GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED);
    Counter reported;
    client.lock_async("limits", lock, [&](std::optional<etcd::Lock>, const etcd::Error &error) {
        CHECK(error.status() == GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED && error.retryable());
        reported.add();
    });
    reported.wait_until(1);
    CHECK(!held.wait_lost(timeout) && !leadership.wait_lost(timeout));
    // Requests are still sent and have the time that they need.
    CHECK(client.kv().put("/limits", "v", {0, timeout}) > 0 && client.kv().get("/limits", {0, timeout})->value == "v");
    CHECK(client.kv().list("/limits", timeout).count == 1);
    held.unlock(timeout);
    leadership.resign(timeout);
    CHECK(held.wait_lost(timeout));
    CHECK(client.lock("limits", lock).is_held() && client.campaign("limits", "second", candidate).is_leader());
    // No call has waited until a lease expired, which takes 30 s for a lock.
    CHECK(Clock::now() - began < 25s);
}

/// A call waits until a point in time in the future, no matter when the options were created.
static void test_future_deadline(etcd::Client &client)
{
    const auto held = client.lock("limits/later");
    etcd::LockOptions options;
    const auto until = Clock::now() + 300ms;
    options.timeout = until;
    for (int n = 0; n < 2; ++n) {
        CHECK(thrown_by([&] { return client.lock("limits/later", options); }) == GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED);
        CHECK(Clock::now() >= until);
    }
}

/// 0 and -1 ms mean no timeout for calls that wait for other owners.
static void test_no_timeout(etcd::Client &client)
{
    for (const auto timeout : {0ms, etcd::wait_forever}) {
        auto held = client.lock("limits/none");
        etcd::LockOptions options;
        options.timeout = timeout;
        Counter taken;
        client.lock_async("limits/none", options, [&](std::optional<etcd::Lock> lock, const etcd::Error &) {
            CHECK(lock && lock->is_held());
            taken.add();
        });
        std::this_thread::sleep_for(100ms);
        CHECK(taken.count() == 0);
        held.unlock();
        taken.wait_until(1);
    }
}

int main(int, char **argv)
{
    auto client = etcd::Client::connect(config_of(argv));
    test_fields_are_durations();
    test_huge_timeouts();
    test_past_deadline(client, Clock::now());
    test_past_deadline(client, -2ms);
    test_past_deadline(client, -1h);
    test_future_deadline(client);
    test_no_timeout(client);
    client.close(Clock::now() + 60s);
    return 0;
}
