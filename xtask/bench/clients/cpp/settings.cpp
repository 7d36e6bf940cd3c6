// The benchmark process for TypedConfigManager. For each line `snapshot MS`, it reads a setting with `get` for MS
// milliseconds, and answers as snapshot.c does, with the average time of each 10,000 calls.
#include <gocore_etcd.hpp>

#include <cstdio>
#include <thread>

struct Settings {
    std::string host = "localhost";
    uint16_t port = 8080;
    GOCORE_ETCD_FIELDS(host, port)
};

int main()
{
    using Clock = std::chrono::steady_clock;
    constexpr int calls_per_batch = 10000;
    // The standard library omits atomic instructions until a program has started a thread.
    std::thread([] {}).join();
    const auto manager = gocore::etcd::TypedConfigManager<Settings>::create({});
    long long milliseconds = 0;
    while (std::scanf(" snapshot %lld", &milliseconds) == 1) {
        const auto until = Clock::now() + std::chrono::milliseconds(milliseconds);
        char separator = '[';
        do {
            const auto start = Clock::now();
            for (int n = 0; n < calls_per_batch; ++n) {
                if (manager.get()->port != 8080)
                    return 1;
            }
            const std::chrono::nanoseconds taken = Clock::now() - start;
            std::printf("%c%lld", separator, static_cast<long long>(taken.count() / calls_per_batch));
            separator = ',';
        } while (Clock::now() < until);
        std::puts("]");
        std::fflush(stdout);
    }
}
