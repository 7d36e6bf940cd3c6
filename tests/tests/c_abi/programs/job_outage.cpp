// The result of a job waits for as long as the caller says. The test makes etcd unavailable when this prints an event.

#include "check.hpp"

#include <future>
#include <iostream>

/// Tells the test, and waits for its answer.
static void step(const char *event)
{
    std::string answer;
    std::cout << "{\"event\": \"" << event << "\"}" << std::endl;
    CHECK(std::getline(std::cin, answer));
}

int main(int argc, char **argv)
{
    CHECK(argc > 1);
    auto config = config_of(argv);
    config.request_timeout = 3s;
    const auto client = etcd::Client::connect(config);
    etcd::OnceOptions options;
    options.every = 1h;
    options.ttl = 10min;
    const auto first = client.once("a", options), second = client.once("b", options);
    CHECK(first && second);
    step("started");

    auto finished = std::async(std::launch::async, [&] { first->finish(etcd::wait_forever); });
    std::promise<etcd::Error> cut_short, failed;
    second->fail_async("no disk", 5min, [&](const etcd::Error &error) { failed.set_value(error); });
    second->finish_async(5s, [&](const etcd::Error &error) { cut_short.set_value(error); });
    const auto error = cut_short.get_future().get();
    CHECK(error.status() == GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED && error.maybe_applied());
    CHECK(std::string(error.what()).find(argv[1]) != std::string::npos);
    step("outlasted");

    finished.get();
    CHECK(!failed.get_future().get());
    const auto jobs = client.jobs();
    CHECK(jobs.at(0).state == etcd::JobState::succeeded && jobs.at(1).reason == "no disk");
    return 0;
}
