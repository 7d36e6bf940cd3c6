// A daemon with an hourly job, which runs on one of its hosts. A deployment lets the run in progress finish.
//
//   c++ -std=c++17 schedule.cpp -lgocore_etcd -o schedule && ./schedule [ENDPOINT]       (default: 127.0.0.1:2379)
//   gocore-etcd jobs --run report
//
// Press Ctrl-C during the run: the program ends after it.

#include <gocore_etcd.hpp>

#include <csignal>
#include <iostream>

namespace etcd = gocore::etcd;
using namespace std::chrono_literals;

/// The work, on a thread of the library. Its wait stands for a step that takes time. An exception is a failure.
static void write_report(const etcd::JobRun &run)
{
    for (int part = 1; part <= 3 && !run.wait_stop(300ms); ++part)
        std::cout << "part " << part << " of 3" << std::endl;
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
    config.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:2379"};
    const auto client = etcd::Client::connect(config);

    etcd::JobSchedule hourly;
    hourly.cron = "@hourly";
    hourly.time_limit = 10min;
    const auto job = client.run_on_schedule("report", hourly, write_report);
    int signal;
    sigwait(&stop_signals, &signal);

    // Before `job` is destroyed, which would interrupt the run. Kubernetes allows 30 s for the shutdown.
    std::cout << (client.stop_jobs(20s) ? "stopped\n" : "a run was interrupted\n");
    return 0;
} catch (const etcd::Error &error) {
    std::cerr << error.what() << "\n";
    return 1;
}
