// Leader election: of several processes, only the leader writes a report. Each process also observes who leads.
//
//   c++ -std=c++17 election.cpp -lgocore_etcd -o election && ./election [ENDPOINT]...       (default: 127.0.0.1:2379)
//
// Run it in two terminals: the second process waits until the first has finished. If you kill the first with SIGKILL,
// the second leads after the TTL has passed. Both show who leads.
#include <gocore_etcd.hpp>

#include <cstdio>
#include <future>

namespace etcd = gocore::etcd;

/// The work. It takes one second, or less if it must stop.
static etcd::Run write_report(const etcd::Leadership &leadership, const std::string &key)
{
    std::printf("leading with fencing token %lld\n", static_cast<long long>(leadership.token()));
    if (leadership.wait_stop(std::chrono::seconds(1))) {
        std::puts("asked to stop");
        return etcd::Run::again; // run_as_leader campaigns again
    }
    // etcd refuses this write if another client leads by the time it arrives. Then this throws, and run_as_leader
    // campaigns again.
    const auto revision = leadership.put(key, "all is well");
    std::printf("the report was written at revision %lld\n", static_cast<long long>(revision));
    return etcd::Run::done;
}

static void run(etcd::Client &client)
{
    const auto observing = client.observe("reporter", [](const std::optional<etcd::Leader> &leader, const etcd::Error &problem) {
        if (problem)
            std::printf("cannot read the leader: %s\n", problem.what());
        else if (!leader)
            std::puts("nobody leads");
        else
            std::printf("%s leads with token %lld\n", std::string(leader->identity()).c_str(),
                        static_cast<long long>(leader->token()));
    });
    etcd::ElectionOptions options;
    options.ttl = std::chrono::seconds(10);
    std::promise<void> written;
    const auto running = client.run_as_leader("reporter", "an example", options, [&](const etcd::Leadership &leadership) {
        const auto next = write_report(leadership, client.key({"reports", "last"}));
        if (next == etcd::Run::done)
            written.set_value();
        return next;
    });
    written.get_future().wait();
    // Both subscriptions end here, first that of the work. Each destructor waits for its handler.
}

int main(int argc, char **argv)
{
    try {
        etcd::Config config;
        config.endpoints.assign(argv + 1, argv + argc);
        if (config.endpoints.empty())
            config.endpoints = {"127.0.0.1:2379"};
        auto client = etcd::Client::connect(config);
        run(client);
        // run_as_leader has ended, so the leadership was released.
        client.close();
        std::puts("resigned");
        return 0;
    } catch (const etcd::Error &error) {
        std::fprintf(stderr, "%s\n", error.what());
        return 1;
    }
}
