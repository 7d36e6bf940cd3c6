// Assertions for test programs in C++. If one fails, it prints its file and line and ends the program.
#ifndef CHECK_HPP
#define CHECK_HPP

#include <gocore_etcd.hpp>

#include <chrono>
#include <condition_variable>
#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <vector>

using namespace std::chrono_literals;
namespace etcd = gocore::etcd;

#define CHECK(holds)                                                                                                   \
    do {                                                                                                               \
        if (!(holds)) {                                                                                                \
            std::fprintf(stderr, "%s:%d: does not hold: %s\n", __FILE__, __LINE__, #holds);                            \
            std::exit(1);                                                                                              \
        }                                                                                                              \
    } while (0)

/// The configuration for the endpoint in the program's first argument.
inline etcd::Config config_of(char **argv)
{
    etcd::Config config;
    config.endpoints = {argv[1]};
    // Under valgrind's memcheck, everything takes fifty times as long.
    config.dial_timeout = 60s;
    if (std::getenv("UNDER_MEMCHECK") != nullptr)
        config.request_timeout = 60s;
    return config;
}

/// A counter. Threads can wait until it reaches a number.
class Counter {
public:
    void add()
    {
        const std::lock_guard<std::mutex> held(mutex_);
        ++count_;
        changed_.notify_all();
    }
    int count()
    {
        const std::lock_guard<std::mutex> held(mutex_);
        return count_;
    }
    void wait_until(int count)
    {
        std::unique_lock<std::mutex> held(mutex_);
        CHECK(changed_.wait_for(held, 60s, [&] { return count_ >= count; }));
        CHECK(count_ == count);
    }

private:
    std::mutex mutex_;
    std::condition_variable changed_;
    int count_ = 0;
};

/// The values that a handler received, in order.
template <typename T> class Recorder {
public:
    void add(T value)
    {
        const std::lock_guard<std::mutex> held(mutex_);
        all_.push_back(std::move(value));
        changed_.notify_all();
    }
    /// Waits for the value with this number, from 0.
    T nth(size_t number)
    {
        std::unique_lock<std::mutex> held(mutex_);
        CHECK(changed_.wait_for(held, 60s, [&] { return all_.size() > number; }));
        return all_[number];
    }
    /// Waits until the last value is as wanted, and returns it. Earlier ones may be skipped.
    template <typename Wanted> T wait_until(Wanted wanted)
    {
        std::unique_lock<std::mutex> held(mutex_);
        CHECK(changed_.wait_for(held, 60s, [&] { return !all_.empty() && wanted(all_.back()); }));
        return all_.back();
    }

private:
    std::mutex mutex_;
    std::condition_variable changed_;
    std::vector<T> all_;
};

/// Deletes the lock owner's key, which causes the loss of the lock.
inline void force_loss(etcd::Client &client, etcd::Lock &lock)
{
    etcd::Error error;
    const auto deleted = client.kv().remove(etcd::Range::prefix(std::string(lock.key()) + "/"), {}, error);
    CHECK(deleted == 1 && lock.wait_lost(20s, nullptr, error));
}

#if GOCORE_ETCD_HAS_EXCEPTIONS
template <typename Call> gocore_etcd_status thrown_by(Call call)
{
    try {
        static_cast<void>(call());
    } catch (const etcd::Error &error) {
        CHECK(error && error.what()[0] != 0);
        return error.status();
    }
    return GOCORE_ETCD_STATUS_OK;
}
#endif

#endif
