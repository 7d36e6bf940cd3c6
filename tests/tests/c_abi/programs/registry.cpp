// Registering services in C++: descriptors are values, registrations can only be moved, and handlers get each change of
// state.
#include "check.hpp"

#include <atomic>
#include <memory>
#include <stdexcept>
#include <thread>
#include <type_traits>
#include <vector>

static_assert(std::is_nothrow_move_constructible_v<etcd::Registration>);
static_assert(!std::is_copy_constructible_v<etcd::Registration> && !std::is_copy_assignable_v<etcd::Registration>);

static std::string stored_value(etcd::Client &client, const etcd::Registration &registration)
{
    const auto entry = client.kv().get(std::string(registration.key()));
    return entry ? entry->value : "";
}

static void test_register_update_deregister(etcd::Client &client)
{
    const etcd::Descriptor billing{"cpp/billing", "one", "10.0.0.5:80", {{"zone", "a"}, {"version", "2"}}};
    auto registration = client.register_service(billing);
    CHECK(registration.key() == "/go-core/services/cpp/billing/one" && registration.lease_id() != 0);
    CHECK(registration.info() == billing && registration.state() == etcd::RegistrationState::registered);

    etcd::DescriptorUpdate address;
    address.address = "10.0.0.6:80";
    registration.update(address);
    CHECK(registration.info().address == "10.0.0.6:80" && registration.info().metadata == billing.metadata);
    etcd::DescriptorUpdate no_metadata;
    no_metadata.metadata.emplace();
    registration.update(no_metadata, 5s);
    CHECK(registration.info().address == "10.0.0.6:80" && registration.info().metadata.empty());
    CHECK(stored_value(client, registration) == R"({"id":"one","name":"cpp/billing","address":"10.0.0.6:80"})");

    auto moved = std::move(registration);
    CHECK(registration.key().empty() && registration.info() == etcd::Descriptor() && moved.info().id == "one");
    CHECK(thrown_by([&] { registration.deregister(); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    moved.deregister();
    moved.deregister();
    CHECK(stored_value(client, moved).empty() && moved.state() == etcd::RegistrationState::deregistered);
    CHECK(thrown_by([&] { moved.update(address); }) == GOCORE_ETCD_STATUS_CLOSED);
}

static void test_conflict(char **argv, etcd::Client &client)
{
    auto other = etcd::Client::connect(config_of(argv));
    const etcd::Descriptor billing{"cpp/billing", "same", "10.0.0.5:80"};
    etcd::RegisterOptions exclusive;
    exclusive.exclusive = true;
    Recorder<etcd::RegistrationState> seen;
    const auto until = [&](etcd::RegistrationState wanted) { seen.wait_until([&](auto state) { return state == wanted; }); };
    auto first = client.register_service(billing, exclusive);
    const auto subscription = first.on_state([&](etcd::RegistrationState state) { seen.add(state); });
    until(etcd::RegistrationState::registered);
    CHECK(thrown_by([&] { return other.register_service(billing, exclusive); }) == GOCORE_ETCD_STATUS_ALREADY_EXISTS);
    const auto second = other.register_service(billing);
    until(etcd::RegistrationState::conflict);
    CHECK(!stored_value(client, second).empty());
}

static void test_async_calls(etcd::Client &client)
{
    Counter done, freed;
    std::optional<etcd::Registration> registration;
    const auto counted = [&](auto handler) {
        std::shared_ptr<void> free_guard(nullptr, [&](void *) { freed.add(); });
        return [handler, &done, free_guard = std::move(free_guard)](auto &&...reported) {
            handler(std::forward<decltype(reported)>(reported)...);
            done.add();
        };
    };
    const auto registered = [&](std::optional<etcd::Registration> result, const etcd::Error &error) {
        CHECK(result && !error);
        registration = std::move(result);
    };
    client.register_service_async({"cpp/billing", "async", "10.0.0.5:80"}, {}, counted(registered));
    freed.wait_until(1);
    etcd::DescriptorUpdate update;
    update.address = "10.0.0.6:80";
    registration->update_async(update, {}, counted([](const etcd::Error &error) { CHECK(!error); }));
    freed.wait_until(2);
    CHECK(registration->info().address == "10.0.0.6:80");
    registration->pause_async({}, counted([](const etcd::Error &error) { CHECK(!error); }));
    freed.wait_until(3);
    CHECK(registration->state() == etcd::RegistrationState::paused && stored_value(client, *registration).empty());
    registration->resume_async({}, counted([](const etcd::Error &error) { CHECK(!error); }));
    freed.wait_until(4);
    registration->pause();
    CHECK(stored_value(client, *registration).empty());
    registration->resume();
    CHECK(!stored_value(client, *registration).empty());
    registration->deregister_async({}, counted([](const etcd::Error &error) { CHECK(!error); }));
    freed.wait_until(5);
    done.wait_until(5);

    // An invalid argument is refused by the call itself, and the handler is not called.
    const std::string nul("a\0b", 3);
    etcd::Error error;
    CHECK(!client.register_service_async({"cpp", nul, "10.0.0.5:80"}, {}, counted(registered), error));
    CHECK(error.status() == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(std::string(error.what()).find("id: ") != std::string::npos);
    update.metadata = {{"key", nul}};
    CHECK(!registration->update_async(update, {}, counted([](const etcd::Error &) {}), error) && error);
    freed.wait_until(7);
    done.wait_until(5);
}

static void test_health_check(etcd::Client &client)
{
    Recorder<std::string> log;
    const auto logging = etcd::subscribe_log(etcd::LogLevel::warn, [&](const etcd::LogRecord &record) {
        if (std::string(record.message).find("health check") != std::string::npos)
            log.add(std::string(record.message));
    });
    std::atomic<bool> is_up{false};
    auto alive = std::make_shared<int>();
    const std::weak_ptr<int> closure_lifetime = alive;
    etcd::HealthCheck health;
    health.check = [&is_up, alive = std::move(alive)] { return is_up ? true : throw std::runtime_error("no database"); };
    health.interval = 10ms;
    health.timeout = 60s;
    {
        // The options are the TTL (0 for the default) and the timeout.
        const auto registration = client.register_service({"cpp/checked", "one", "10.0.0.5:80"}, {0s, 60s}, health);
        health.check = nullptr;
        CHECK(registration.state() == etcd::RegistrationState::paused && stored_value(client, registration).empty());
        CHECK(log.nth(0).find("the check threw: no database") != std::string::npos);
        Recorder<etcd::RegistrationState> seen;
        const auto states = registration.on_state([&](etcd::RegistrationState state) { seen.add(state); });
        is_up = true;
        seen.wait_until([](auto state) { return state == etcd::RegistrationState::registered; });
    }
    CHECK(closure_lifetime.expired());

    Recorder<etcd::RegistrationState> first;
    client.register_service_async({"cpp/checked", "two", "10.0.0.5:80"}, {0s, 60s}, {[] { return false; }},
                                  [&](auto registration, const etcd::Error &) { first.add(registration->state()); });
    CHECK(first.nth(0) == etcd::RegistrationState::paused);
}

static void test_invalid_descriptors(etcd::Client &client)
{
    const std::string nul("a\0b", 3);
    const etcd::Descriptor wrong[] = {
        {nul, "one", "a"}, {"cpp", nul, "a"}, {"cpp", "one", nul}, {"cpp", "one", "a", {{"zone", nul}}},
        {"", "one", "a"},  {"cpp", "a/b", "a"}, {"cpp", "one", ""},
    };
    for (const auto &descriptor : wrong) {
        etcd::Error error;
        CHECK(!client.register_service(descriptor, {}, error).has_value());
        CHECK(error.status() == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    }
}

static void test_destructor_deregisters_while_a_check_hangs(etcd::Client &client)
{
    Counter hanging, released;
    std::atomic<bool> hangs{false};
    etcd::HealthCheck health{[&] {
        if (hangs) {
            hanging.add();
            released.wait_until(1);
        }
        return true;
    }};
    health.interval = 10ms;
    health.timeout = 600s;
    std::optional registration = client.register_service({"cpp/hanging", "one", "10.0.0.5:80"}, {0s, 60s}, health);
    const std::string key(registration->key());
    hangs = true;
    hanging.wait_until(1);
    std::thread destructor([&] { registration.reset(); });
    while (client.kv().get(key))
        std::this_thread::sleep_for(10ms);
    released.add();
    destructor.join();
}

/// Nobody dispatches during the call.
static void test_the_first_check_needs_no_dispatching(char **argv)
{
    auto config = config_of(argv);
    config.dispatch = true;
    const auto client = etcd::Client::connect(config);
    int checks = 0;
    bool passes = true;
    const etcd::HealthCheck health{[&] { return ++checks, passes; }, 10ms, 60s};
    const etcd::Descriptor instance{"cpp/dispatched", "one", "10.0.0.5:80"};
    const auto registration = client.register_service(instance, {}, health);
    CHECK(checks == 1 && registration.state() == etcd::RegistrationState::registered);
    etcd::RegisterOptions exclusive;
    exclusive.exclusive = true;
    CHECK(thrown_by([&] { return client.register_service(instance, exclusive, health); }) ==
          GOCORE_ETCD_STATUS_ALREADY_EXISTS);
    passes = false;
    while (registration.state() != etcd::RegistrationState::paused)
        client.dispatch(0, 10ms);
}

int main(int argc, char **argv)
{
    test_the_first_check_needs_no_dispatching(argv);
    CHECK(argc > 1);
    auto client = etcd::Client::connect(config_of(argv));
    test_register_update_deregister(client);
    test_conflict(argv, client);
    test_async_calls(client);
    test_health_check(client);
    test_destructor_deregisters_while_a_check_hangs(client);
    test_invalid_descriptors(client);
    client.close();
    return 0;
}
