// Service discovery: a client that always knows the instances of a service.
//
//   c++ -std=c++17 discovery.cpp -lgocore_etcd -o discovery && ./discovery [ENDPOINT]...      (default: 127.0.0.1:2379)
//
// Start and stop instances with the example `registry`. This program ends when the last instance is gone.
// A real program goes on: the list can be briefly empty after an outage.

#include <gocore_etcd.hpp>

#include <future>
#include <iostream>
#include <utility>

namespace etcd = gocore::etcd;

static const char *name(etcd::ServiceEventKind kind)
{
    switch (kind) {
    case etcd::ServiceEventKind::added:
        return "Added";
    case etcd::ServiceEventKind::modified:
        return "Modified";
    default:
        return "Removed";
    }
}

int main(int argc, char **argv)
try {
    etcd::Config config;
    config.endpoints.assign(argv + 1, argv + argc);
    if (config.endpoints.empty())
        config.endpoints.push_back("127.0.0.1:2379");
    auto client = etcd::Client::connect(config);

    // A live list of the instances. Reading it sends no request.
    const auto view = client.service_view("billing");
    std::cout << "waiting for an instance" << std::endl;
    view.wait_synced(1); // until it has at least one instance
    if (const auto instance = view.pick())
        std::cout << "a request would go to " << instance->address << std::endl;

    // The same list as a stream of events. The first events are the current instances. The handler runs on a
    // thread of the library.
    int instances = 0;
    bool is_over = false;
    std::promise<void> none_left;
    const auto subscription = client.watch_service("billing", [&](const etcd::ServiceEvent &event) {
        if (event.problem) {
            std::cerr << event.problem.what() << std::endl; // the watch continues
            return;
        }
        std::cout << name(event.kind) << " " << event.info.id << " at " << event.info.address << std::endl;
        instances += event.kind == etcd::ServiceEventKind::added;
        instances -= event.kind == etcd::ServiceEventKind::removed;
        if (instances == 0 && !std::exchange(is_over, true))
            none_left.set_value();
    });
    none_left.get_future().wait();
    client.close();
    return 0;
} catch (const etcd::Error &error) {
    std::cerr << error.what() << "\n";
    return 1;
}
