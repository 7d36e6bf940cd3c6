// Timeouts, as durations and as points in time, also if they have already passed.
#include "check.hpp"
#include "unreachable.h"

#include <atomic>
#include <cmath>
#include <functional>
#include <thread>

using Clock = std::chrono::steady_clock;

static_assert(std::is_convertible_v<std::chrono::seconds, etcd::Timeout>);
static_assert(std::is_convertible_v<Clock::time_point, etcd::Timeout>);

// Arithmetic would be meaningless for a point in time, and for the default.
static_assert(!std::is_convertible_v<etcd::Timeout, std::chrono::milliseconds>);

static_assert(etcd::Duration(std::chrono::duration<double>(0.1)) == 100ms);
static_assert(etcd::Duration(std::chrono::duration<int, std::ratio<1, 3>>(1)) == 334ms && etcd::Duration(1ns) == 1ms);
static_assert(etcd::Duration(std::chrono::hours::max()) == std::chrono::milliseconds::max());

/// `for_wait` and `for_request` are the `timeout_ms` for C, where 0 is a single try and -1 is no timeout.
static bool is(etcd::Timeout timeout, int64_t milliseconds)
{
    return timeout.for_wait() == milliseconds && timeout.for_request() == milliseconds;
}

static void test_rounding()
{
    CHECK(is(1ns, 1) && is(1001us, 2) && is(1e-9s, 1) && is(2.5s, 2500) && is(etcd::Duration(2s), 2000));
    CHECK(etcd::Timeout().for_request() == 0 && etcd::Timeout().for_wait() == GOCORE_ETCD_WAIT_FOREVER);
    CHECK(is(etcd::wait_forever, GOCORE_ETCD_WAIT_FOREVER) && is(0ms, 0) && is(0.0s, 0));
    CHECK(is(-1ns, 1) && is(-0.9ms, 1) && is(-1ms, 1) && is(Clock::now(), 1));
}

template <typename... Durations> static void test_max_is_no_timeout()
{
    for (const etcd::Timeout timeout : {etcd::Timeout(Durations::max())...})
        CHECK(timeout.for_wait() == -1 && timeout.for_request() == -1);
}

/// Every field and argument for a time takes every type of duration.
static void test_any_duration(char **argv)
{
    etcd::Config config = config_of(argv);
    config.dial_timeout = config.request_timeout = config.keep_alive_timeout = std::chrono::hours::max();
    config.close_timeout = std::chrono::nanoseconds::max();
    const auto client = etcd::Client::connect(config);
    const auto lock = client.lock("any", {29.5s, std::chrono::hours::max()});
    CHECK(lock.remaining() > 0s && lock.remaining() <= 30s && !lock.wait_lost(0.001s) && !lock.wait_lost(1ns));
    CHECK(!lock.wait_lost(Clock::now() + 0.001s) && !lock.wait_lost(std::chrono::duration<double>(std::nan(""))));
    const int64_t lease = client.leases().grant(1.5min, 60.5s);
    CHECK(client.leases().time_to_live(lease)->granted_ttl == 90s);
    CHECK(thrown_by([&] { return client.lease(std::chrono::hours::max()); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
}

/// Timeouts that do not fit into C's range, into milliseconds or into a difference of points in time.
static void test_huge_timeouts()
{
    CHECK(is(Clock::time_point::max(), GOCORE_ETCD_WAIT_FOREVER) && is(366 * 24h, GOCORE_ETCD_WAIT_FOREVER));
    CHECK(is(std::chrono::hours::min(), 1) && is(Clock::time_point::min(), 1));
}

/// Converts to every type, as the values of some JSON libraries do.
struct AnyValue {
    template <typename T> operator T() const { return T(3s); }
};

static void test_classes_that_convert_to_times()
{
    std::atomic<std::chrono::milliseconds> shared{2s};
    etcd::LockOptions options{shared};
    CHECK(options.ttl == 2s);
    const AnyValue any;
    CHECK((options.ttl = any) == 3s && (options.timeout = any).for_wait() == 3000);
    const etcd::Duration ttl{size_t{4000} + options.shared};
    CHECK((options.ttl = std::cref(ttl)) == 4s && (options.ttl = shared) == 2s);
    std::atomic<etcd::Duration> ours{ttl};
    CHECK((options.ttl = ours) == 4s && etcd::LockOptions{ours}.ttl == 4s && etcd::Duration(ours) == 4s);

    const std::atomic<Clock::time_point> deadline{Clock::now() + 1h};
    const etcd::Timeout timeout(deadline);
    options.timeout = std::cref(timeout);
    const etcd::Milliseconds left(options.timeout.for_wait());
    CHECK(left > 50min && left <= 1h);
}

/// With a timeout of zero, a call does not wait for other owners, but acquires what is free.
static void test_single_try(etcd::Client &client)
{
    const etcd::Timeout timeout = 0ms;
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

static void test_a_time_that_has_run_out_does_not_wait_for_etcd(const etcd::Timeout &timeout)
{
    etcd::Config config;
    config.endpoints = {unreachable_endpoint("")};
    config.lazy = true;
    // A call that waited for this would outlast the test.
    config.request_timeout = 1h;
    const auto client = etcd::Client::connect(config);
    const auto gives_up = [](auto call) {
        const gocore_etcd_status status = thrown_by(call);
        return status == GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED || status == GOCORE_ETCD_STATUS_UNAVAILABLE;
    };
    CHECK(gives_up([&] { return client.kv().get("/late", {0, timeout}); }));
    CHECK(gives_up([&] { return client.kv().put("/late", "v", {0, timeout}); }));
    CHECK(gives_up([&] { return client.kv().wait_for("/late", timeout); }));
    CHECK(gives_up([&] { return client.discover("late", timeout); }));
    CHECK(gives_up([&] { return client.lock("late", {30s, timeout}); }));
    CHECK(gives_up([&] { return client.try_campaign("late", "me", {30s, timeout}); }));
}

static void test_a_late_release_takes_effect(const etcd::Client &client)
{
    const auto lock = client.lock("late", {1h});
    etcd::Error ignored;
    lock.unlock(-1s, ignored);
    CHECK(!lock.is_held() && client.lock("late", {30s, 60s}).is_held());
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

/// A call that waits for other owners has no timeout by default.
static void test_no_timeout(etcd::Client &client)
{
    for (const auto timeout : {etcd::Timeout(), etcd::Timeout(etcd::wait_forever)}) {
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
    test_rounding();
    test_classes_that_convert_to_times();
    test_huge_timeouts();
    using namespace std::chrono;
    test_max_is_no_timeout<nanoseconds, milliseconds, hours, duration<float>, duration<int32_t>, duration<uint64_t>>();
    test_max_is_no_timeout<duration<int32_t, std::nano>, duration<int32_t, std::milli>, duration<uint32_t, std::micro>>();
    test_any_duration(argv);
    test_single_try(client);
    test_a_time_that_has_run_out_does_not_wait_for_etcd(-1ns);
    test_a_time_that_has_run_out_does_not_wait_for_etcd(Clock::now());
    test_a_late_release_takes_effect(client);
    test_future_deadline(client);
    test_no_timeout(client);
    // Zero waits for the release as usual.
    const auto held = client.lock("closing");
    client.close(0s);
    return 0;
}
