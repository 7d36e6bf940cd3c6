// What ThreadSanitizer must not report: handlers, unsubscribing, locks and calls establish happens-before. With a
// second argument there is a race in the program, which it must report.
#include "check.hpp"

#include <atomic>
#include <thread>

/// The second thread is already inside its call when the first one writes.
static void test_a_destructor_releases(const etcd::Client &client)
{
    int total = 0;
    std::optional<etcd::Lock> lock = client.lock("races/destructor");
    std::thread waiter([&] {
        const auto next = client.lock("races/destructor");
        ++total;
    });
    while (client.contenders("races/destructor").size() < 2)
        std::this_thread::sleep_for(1ms);
    ++total;
    lock.reset();
    waiter.join();
}

/// `stop` reads its captures after the work has seen that it must end. Another thread then destroys them.
static void test_stopped_work(const etcd::Client &client)
{
    Counter started;
    std::atomic<bool> stopped{false};
    const auto work = [&](const etcd::Leadership &) {
        started.add();
        while (!stopped)
            std::this_thread::sleep_for(10ms);
        return etcd::Run::done;
    };
    const auto stop = [&stopped, name = std::string("reports")](int64_t) {
        stopped = true;
        CHECK(name == "reports");
    };
    const auto run = client.run_as_leader("races", "me", {}, work, stop);
    started.wait_until(1);
}

/// A handler that ended before the call returned would be ordered by that call. The relaxed flag keeps it from ending
/// that early, and orders nothing itself.
static void race_with_a_handler(const etcd::Client &client)
{
    int total = 0;
    std::atomic<bool> has_written{false};
    Counter handled;
    client.kv().put_async("/races", "", {}, [&](int64_t, const etcd::Error &) {
        while (!has_written.load(std::memory_order_relaxed))
            std::this_thread::sleep_for(1ms);
        ++total;
        handled.add();
    });
    ++total;
    has_written.store(true, std::memory_order_relaxed);
    handled.wait_until(1);
}

int main(int argc, char **argv)
{
    auto client = etcd::Client::connect(config_of(argv));
    if (argc > 2)
        race_with_a_handler(client);

    // Only the lock keeps the threads apart.
    int acquisitions = 0;
    const auto lock_and_count = [&] {
        for (int round = 0; round < 10; ++round) {
            auto lock = client.lock("races");
            ++acquisitions;
            lock.unlock();
        }
    };
    std::thread first(lock_and_count), second(lock_and_count);
    first.join(), second.join();
    CHECK(acquisitions == 20);
    test_a_destructor_releases(client);
    test_stopped_work(client);

    // What was written before a call is visible in the handler, and what the handler wrote is visible after
    // unsubscribing.
    std::string text = "before";
    int calls = 0;
    {
        Counter seen;
        const auto watch = client.kv().watch("/races", [&](const etcd::WatchUpdate &) {
            CHECK(text == "before");
            ++calls;
            seen.add();
        });
        client.kv().put("/races", "");
        for (int round = 0; round < 50 && seen.count() < 2; ++round)
            std::this_thread::sleep_for(10ms);
    }
    text = "after";
    CHECK(calls > 0);

    bool is_complete = false;
    client.kv().put_async("/races", "", {}, [&](int64_t, const etcd::Error &) { is_complete = true; });
    client.close();
    CHECK(is_complete);
}
