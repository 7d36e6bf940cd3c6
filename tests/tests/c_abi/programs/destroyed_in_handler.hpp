// The `main` for the Backend of docs/c-and-cpp.md: another handler destroys it while its own handler runs.
#include "check.hpp"

#include <thread>

int main(int, char **argv)
{
    const auto client = etcd::Client::connect(config_of(argv));
    for (int round = 0; round < 20; ++round) {
        Counter destroyed;
        auto backend = std::make_unique<Backend>(client);
        const std::weak_ptr<Backend::State> observed = backend->state;
        {
            // From its next update on, the backend's handler waits for this mutex.
            const auto state = backend->state;
            const std::lock_guard<std::mutex> held(state->mutex);
            client.kv().put("/weight", "1");
            const auto other = client.kv().watch("/other", [&](const etcd::WatchUpdate &) {
                etcd::Subscription::cancel_current();
                backend.reset();
                destroyed.add();
            });
            destroyed.wait_until(1);
        }
        while (!observed.expired())
            std::this_thread::sleep_for(1ms);
    }
}
