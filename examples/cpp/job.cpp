// An hourly job for a program that runs on many hosts. At most three jobs of any kind export at the same time.
//
//   c++ -std=c++17 job.cpp -lgocore_etcd -o job && ./job [ENDPOINT]       (default: 127.0.0.1:2379)
//
// Run it again: within the same hour, it does nothing.

#include <gocore_etcd.hpp>

#include <chrono>
#include <iostream>

namespace etcd = gocore::etcd;

int main(int argc, char **argv)
try {
    etcd::Config config;
    config.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:2379"};
    auto client = etcd::Client::connect(config);

    etcd::OnceOptions hourly;
    hourly.every = std::chrono::hours(1);
    const auto run = client.once("export-cpp", hourly);
    if (!run) {
        std::cout << "this hour's export was started before\n";
        return 0;
    }
    etcd::LockOptions three_holders;
    three_holders.limit = 3;
    const auto permit = client.lock("exports", three_holders);
    std::cout << "exporting\n";
    run->lock().put(client.key({"exports", "last"}), "done"); // refused by etcd if the run has lost its lock
    run->finish(); // after an exception, the run counts as interrupted
    std::cout << "finished\n";
    return 0;
} catch (const etcd::Error &error) {
    std::cerr << error.what() << "\n";
    return 1;
}
