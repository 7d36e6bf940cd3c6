// What the C++ processes of `cargo xtask bench --cpp-peer` share: `worker ENDPOINT PREFIX`. They read one command per
// line from the standard input, and answer each with a JSON array of durations in nanoseconds, on one line.
//
//   get N | put N | lock N | lock_with_lease N     repeats the operation N times; answers how long each call took
//   gets N                                         the same for get, on 32 threads with a key each
//   watch REVISION                                 starts to watch PREFIX/events/ at this revision
//   events N                                       waits for N more changes; answers how long that took
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <iostream>
#include <mutex>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

inline constexpr std::chrono::seconds lock_ttl{60};
inline constexpr size_t concurrent_gets = 32;
/// The same as `VALUE` in src/work.rs.
inline const std::string value = "a value of thirty-two characters";

using Durations = std::vector<std::chrono::nanoseconds>;

/// Makes each program read what it has received.
inline void check_value(std::string_view received)
{
    if (received != value)
        throw std::runtime_error("a wrong value was received");
}

/// Counts the changes that a watch has reported.
class Changes {
public:
    void add(size_t count)
    {
        const std::lock_guard<std::mutex> held(mutex_);
        seen_ += count;
        // Wake the waiting thread only once, at the end, because wake-ups are not to be measured.
        if (seen_ >= wanted_)
            arrived_.notify_one();
    }

    /// Returns after `count` more changes than at its last return.
    void wait(size_t count)
    {
        std::unique_lock<std::mutex> held(mutex_);
        wanted_ += count;
        arrived_.wait(held, [this] { return seen_ >= wanted_; });
    }

private:
    std::mutex mutex_;
    std::condition_variable arrived_;
    size_t seen_ = 0, wanted_ = 0;
};

template <typename Operation> Durations time_each(size_t count, Operation operation)
{
    Durations took(count);
    for (auto &duration : took) {
        const auto start = std::chrono::steady_clock::now();
        operation();
        duration = std::chrono::steady_clock::now() - start;
    }
    return took;
}

template <typename Library> class Worker {
public:
    Worker(const std::string &endpoint, const std::string &prefix) : library_(endpoint, prefix), prefix_(prefix)
    {
        for (size_t n = 0; n < concurrent_gets; ++n)
            library_.put(keys_.emplace_back(prefix + "/keys/" + std::to_string(n)));
    }

    Durations measure(const std::string &command, size_t number)
    {
        if (command == "get")
            return time_each(number, [this] { library_.get(keys_[0]); });
        if (command == "put")
            return time_each(number, [this] { library_.put(keys_[0]); });
        if (command == "lock")
            return time_each(number, [this] { library_.lock(); });
        if (command == "lock_with_lease")
            return time_each(number, [this] { library_.lock_with_lease(); });
        if (command == "gets")
            return get_concurrently(number);
        if (command == "watch")
            return time_each(1, [&] { library_.watch(prefix_ + "/events/", int64_t(number), changes_); });
        if (command == "events")
            return time_each(1, [&] { changes_.wait(number); });
        throw std::invalid_argument("no such command: " + command);
    }

private:
    Durations get_concurrently(size_t count)
    {
        std::vector<Durations> by_thread(concurrent_gets);
        std::vector<std::thread> threads;
        for (size_t n = 0; n < concurrent_gets; ++n)
            threads.emplace_back([&, n] {
                by_thread[n] = time_each(count / concurrent_gets, [&] { library_.get(keys_[n]); });
            });
        Durations all;
        for (size_t n = 0; n < concurrent_gets; ++n) {
            threads[n].join();
            all.insert(all.end(), by_thread[n].begin(), by_thread[n].end());
        }
        return all;
    }

    Changes changes_;
    Library library_;
    const std::string prefix_;
    std::vector<std::string> keys_;
};

/// An error ends the process, and the C++ runtime prints it.
template <typename Library> int run(int argc, char **argv)
{
    if (argc != 3)
        return 2;
    Worker<Library> worker(argv[1], argv[2]);
    std::string command;
    for (size_t number; std::cin >> command >> number;) {
        std::string list;
        for (const auto duration : worker.measure(command, number))
            list += (list.empty() ? "" : ",") + std::to_string(duration.count());
        std::cout << '[' << list << ']' << std::endl;
    }
    return 0;
}
