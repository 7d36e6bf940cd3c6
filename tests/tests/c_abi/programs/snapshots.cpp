// The snapshots of one configuration share its memory, and keep their values after a change and without their manager.
#include "check.hpp"

#include <sys/resource.h>

static long peak_kilobytes()
{
    rusage usage{};
    CHECK(getrusage(RUSAGE_SELF, &usage) == 0);
    return usage.ru_maxrss;
}

int main(int argc, char **argv)
{
    CHECK(argc > 1);
    std::vector<etcd::ConfigSnapshot> snapshots;
    {
        const auto client = etcd::Client::connect(config_of(argv));
        const auto source = client.config_source("snapshots");
        etcd::ConfigManagerSettings settings;
        settings.source = &source;
        settings.defaults = R"({"port": 80, "text": ")" + std::string(500'000, 'x') + R"("})";
        auto manager = etcd::ConfigManager::create(settings);
        manager.read();
        snapshots.push_back(manager.snapshot());
        const long before = peak_kilobytes();
        for (int n = 0; n < 200; ++n)
            snapshots.push_back(manager.snapshot());
        // Copies would take at least 100 MB.
        CHECK(peak_kilobytes() - before < 20'000);
        manager.set("port", 81);
        CHECK(manager.snapshot().get<int>("port") == 81);
    }
    snapshots.erase(snapshots.begin(), snapshots.end() - 1);
    CHECK(snapshots.at(0).get<int>("port") == 80 && snapshots[0].get<std::string>("text").size() == 500'000);
    return 0;
}
