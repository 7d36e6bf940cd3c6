// A registration that fails waits for its health check, which may use objects of the caller, but not for ever.
#include "check.hpp"
#include "unreachable.h"

#include <thread>

static void fail_to_register(const etcd::Client &client, const etcd::HealthCheck &health)
{
    etcd::RegisterOptions options;
    options.timeout = 1s;
    etcd::Error error;
    CHECK(!client.register_service({"shop", "1", "shop.example:80"}, options, health, error).has_value() && error);
}

static void waits_for_a_slow_check(const etcd::Client &client)
{
    Counter begun, ended;
    etcd::HealthCheck health;
    health.timeout = 60s;
    health.check = [&] {
        begun.add();
        // Longer than the call, and than the second that the C function waits.
        std::this_thread::sleep_for(4s);
        ended.add();
        return true;
    };
    // On a busy machine, the call may fail before its check begins.
    while (begun.count() == 0)
        fail_to_register(client, health);
    CHECK(ended.count() == 1);
}

static void gives_up_on_a_check_that_waits_for_the_caller(const etcd::Client &client)
{
    const auto returned = std::make_shared<Counter>();
    etcd::HealthCheck health;
    health.interval = 200ms;
    health.check = [returned] {
        returned->wait_until(1);
        return true;
    };
    fail_to_register(client, health);
    returned->add();
}

int main(int, char **)
{
    etcd::Config config;
    config.endpoints = {unreachable_endpoint("")};
    config.lazy = true;
    const auto client = etcd::Client::connect(config);
    waits_for_a_slow_check(client);
    gives_up_on_a_check_that_waits_for_the_caller(client);
    return 0;
}
