// Service registration: a server that other programs can find.
//
//   c++ -std=c++17 registry.cpp -lgocore_etcd -o registry && ./registry [ENDPOINT]...       (default: 127.0.0.1:2379)
//
// It serves until it receives SIGTERM, which is how containers are stopped, or Ctrl-C. If you delete its key or revoke
// its lease in the meantime, it registers again.

#include <gocore_etcd.hpp>

#include <chrono>
#include <csignal>
#include <iostream>
#include <unistd.h>

namespace etcd = gocore::etcd;

/// Runs on a thread of the library, one state at a time.
static void print_state(etcd::RegistrationState state)
{
    switch (state) {
    case etcd::RegistrationState::registered:
        std::cout << "others can find it" << std::endl;
        break;
    case etcd::RegistrationState::conflict:
        std::cout << "another process has registered the same id" << std::endl;
        kill(getpid(), SIGTERM); // ends this process
        break;
    default:
        std::cout << "not for now" << std::endl;
    }
}

int main(int argc, char **argv)
try {
    // Blocked signals do not end the program. sigwait receives them.
    sigset_t stop_signals;
    sigemptyset(&stop_signals);
    sigaddset(&stop_signals, SIGTERM);
    sigaddset(&stop_signals, SIGINT);
    sigprocmask(SIG_BLOCK, &stop_signals, nullptr);

    etcd::Config config;
    config.endpoints.assign(argv + 1, argv + argc);
    if (config.endpoints.empty())
        config.endpoints.push_back("127.0.0.1:2379");
    auto client = etcd::Client::connect(config);
    {
        auto registration = client.register_service({"billing", "billing-1", "10.0.0.5:8080", {{"version", "1.4.2"}}});
        std::cout << "registered as " << registration.key() << std::endl;
        const auto subscription = registration.on_state(print_state);
        int signal;
        sigwait(&stop_signals, &signal); // the program serves until then
    }
    // This also deregisters. With the timeout, the program exits in time while etcd is unavailable: 10 s after SIGTERM,
    // containers are killed. Other clients then see the instance until its TTL expires.
    etcd::Error error;
    if (client.close(std::chrono::seconds(4), error))
        std::cout << "deregistered\n";
    else
        std::cerr << error.what() << "\n";
    return 0;
} catch (const etcd::Error &error) {
    std::cerr << error.what() << "\n";
    return 1;
}
