// Watching keys: feature flags that are always up to date.
//
//   c++ -std=c++17 watch.cpp -lgocore_etcd -o watch && ./watch [ENDPOINT]...       (default: 127.0.0.1:2379)
//
// Then put and delete keys below /go-core/flags/, and stop, restart or compact etcd. It ends at the end of its input
// (Ctrl-D).

#include <gocore_etcd.hpp>

#include <iostream>
#include <limits>

namespace etcd = gocore::etcd;

/// Runs on a thread of the library, one update at a time.
static void show(const etcd::WatchUpdate &update)
{
    switch (update.kind()) {
    case etcd::UpdateKind::snapshot:
        // All current flags: at the beginning, and again if changes may have been missed. They replace the old ones.
        std::cout << update.size() << " flags:\n";
        break;
    case etcd::UpdateKind::connected:
        std::cout << (update.connected() ? "up to date\n" : "etcd is unavailable: changes will come later\n");
        break;
    case etcd::UpdateKind::problem:
        // The watch continues.
        std::cerr << update.problem().what() << "\n";
        break;
    case etcd::UpdateKind::changes:
        break;
    }
    for (const auto &item : update) {
        if (item.value)
            std::cout << item.key << " = " << *item.value << "\n";
        else
            std::cout << item.key << " is gone\n";
    }
    std::cout.flush();
}

int main(int argc, char **argv)
try {
    etcd::Config config;
    config.endpoints.assign(argv + 1, argv + argc);
    if (config.endpoints.empty())
        config.endpoints.push_back("127.0.0.1:2379");
    auto client = etcd::Client::connect(config);
    const auto subscription = client.kv().watch(client.below({"flags"}), show);
    std::cin.ignore(std::numeric_limits<std::streamsize>::max());
    client.close();
    return 0;
} catch (const etcd::Error &error) {
    std::cerr << error.what() << "\n";
    return 1;
}
