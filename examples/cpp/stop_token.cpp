// The work of a leader gets a std::stop_token, for code that already takes one.
//
//   c++ -std=c++20 stop_token.cpp -lgocore_etcd -o stop_token && ./stop_token [ENDPOINT]     (default: 127.0.0.1:2379)

#include <gocore_etcd.hpp>

#include <atomic>
#include <condition_variable>
#include <iostream>
#include <memory>
#include <mutex>
#include <stop_token>
#include <utility>

namespace etcd = gocore::etcd;

// One source for each fencing token, because `stop` can come before the work has asked for its own.
class StopSources {
public:
    std::stop_source of(int64_t token)
    {
        const std::lock_guard held(mutex_);
        if (std::exchange(token_, token) != token)
            source_ = {};
        return source_;
    }

private:
    std::mutex mutex_;
    int64_t token_ = 0;
    std::stop_source source_;
};

static etcd::Subscription lead(const etcd::Client &client, void (*work)(std::stop_token))
{
    const auto sources = std::make_shared<StopSources>();
    const auto start = [sources, work](const etcd::Leadership &leadership) {
        work(sources->of(leadership.token()).get_token());
        return etcd::Run::again;
    };
    const auto stop = [sources](int64_t token) { sources->of(token).request_stop(); };
    return client.run_as_leader("consumer", "an example", /* options */ {}, start, stop);
}

static std::atomic<bool> has_begun;

// Waits for a queue that stays empty.
static void consume(std::stop_token stop)
{
    has_begun = true;
    has_begun.notify_one();
    std::mutex mutex;
    std::unique_lock held(mutex);
    std::condition_variable_any().wait(held, stop, [] { return false; });
    std::cout << "the work has stopped\n";
}

int main(int argc, char **argv)
try {
    etcd::Config config;
    config.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:2379"};
    const auto client = etcd::Client::connect(config);
    const auto running = lead(client, consume);
    has_begun.wait(false);
    return 0; // the destructor of `running` stops the work, and waits for it
} catch (const etcd::Error &error) {
    std::cerr << error.what() << "\n";
    return 1;
}
