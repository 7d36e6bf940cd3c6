// The C++ classes: they release what they own, and every call has an overload that throws and one that does not.
#include "check.hpp"

#include <atomic>
#include <stdexcept>
#include <thread>
#include <type_traits>

template <typename T> constexpr bool moves_only()
{
    return std::is_nothrow_move_constructible_v<T> && !std::is_copy_constructible_v<T> && !std::is_copy_assignable_v<T>;
}
static_assert(moves_only<etcd::Client>() && moves_only<etcd::Lock>() && moves_only<etcd::Subscription>());

/// A string that contains NUL is refused, because for C it would end there.
static void test_strings_with_nul(etcd::Client &client)
{
    const std::string with_nul("job\0s", 5);
    etcd::Error error;
    CHECK(!client.lock(with_nul, {}, error).has_value() && error.status() == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(std::string(error.what()).find("key: ") != std::string::npos);
    CHECK(thrown_by([&] { return client.try_lock(with_nul); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(thrown_by([&] { client.key({with_nul}); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    etcd::Error refused;
    const auto invalid_range = client.below({with_nul}, refused);
    CHECK(refused && thrown_by([&] { client.kv().remove(invalid_range); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);

    // The keys below user/1 do not include those below user/10.
    for (const char *number : {"1", "10"})
        client.kv().put(client.key({"user", number, "name"}), number);
    client.kv().put(client.key({"user", "1"}), "itself");
    CHECK(client.kv().list(client.below({"user", "1", ""})).entries.at(0).value == "1");
    CHECK(client.kv().remove(client.below({"user", "1"})) == 1 && client.kv().remove(client.below({"user"})) == 2);
    etcd::Config config;
    config.endpoints = {"127.0.0.1:1"};
    config.password = with_nul;
    CHECK(!etcd::Client::connect(config, error));
    CHECK(std::string(error.what()).find("config.password: ") != std::string::npos);
    CHECK(!client.set_password("new", error) && error.status() == GOCORE_ETCD_STATUS_UNAUTHENTICATED);

    config.username = "app";
    config.password.clear();
    config.lazy = true;
    config.metric_labels = {{"cluster", "east"}};
    const auto labelled = etcd::Client::connect(config);
    CHECK(labelled.metrics().find("gocore_etcd_connected{cluster=\"east\"} 0\n") != std::string::npos);
    CHECK(labelled.set_password("new", error) && !error);
    config.password_file = "/";
    CHECK(!etcd::Client::connect(config, error));
    CHECK(std::string(error.what()).find("password_file: is not a file") != std::string::npos);
}

static void test_locks(etcd::Client &client)
{
    {
        const auto reported = client.lock("reported");
        CHECK(client.status_json().find("\"state\":\"held\"") != std::string::npos);
        CHECK(client.metrics().find("gocore_etcd_held{kind=\"lock\"} 1\n") != std::string::npos);
    }
    etcd::LockOptions options;
    options.ttl = 60s;
    options.timeout = 100ms;
    {
        auto lock = client.lock("cpp");
        CHECK(lock.is_held() && lock.token() > 0 && lock.key() == "/go-core/locks/cpp");
        CHECK(!client.try_lock("cpp").has_value());
        CHECK(thrown_by([&] { return client.lock("cpp", options); }) == GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED);
        etcd::Error error;
        CHECK(!lock.wait_lost(10ms, nullptr, error) && !error);
        CHECK(lock.put("/cpp/guarded", "v") > lock.token());
    }
    // The destructor has released the previous lock in the background.
    options.timeout = 20s;
    auto lock = client.lock("cpp", options);
    Counter calls;
    const auto counting_subscription = lock.on_lost([&, moves_only = std::make_unique<int>(1)] { calls.add(); });
    const auto throwing_subscription = lock.on_lost([&] {
        calls.add();
        throw std::runtime_error("what a handler throws goes no further");
    });
    auto moved = std::move(lock);
    CHECK(!lock.is_held() && lock.key().empty() && moved.is_held());
    CHECK(thrown_by([&] { lock.unlock(); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(moved.loss_reason() == etcd::LossReason::none);
    force_loss(client, moved);
    CHECK(moved.loss_reason() == etcd::LossReason::deleted);
    calls.wait_until(2);
    CHECK(thrown_by([&] { moved.put("/cpp/guarded", "v"); }) == GOCORE_ETCD_STATUS_LOST);
}

static void test_subscription_destructor_waits(etcd::Client &client)
{
    auto lock = client.lock("cpp/wait");
    Counter began;
    std::atomic<bool> ended{false};
    const auto captured = std::make_shared<int>(7);
    {
        const auto subscription = lock.on_lost([&, captured] {
            began.add();
            std::this_thread::sleep_for(300ms);
            ended = true;
        });
        force_loss(client, lock);
        began.wait_until(1);
    }
    CHECK(ended && captured.use_count() == 1);

    // Inside its own handler, destroying a subscription does not wait for the handler.
    lock = client.lock("cpp/wait");
    auto own = std::make_shared<etcd::Subscription>();
    Counter done;
    *own = lock.on_lost([&, own] {
        *own = etcd::Subscription();
        done.add();
    });
    force_loss(client, lock);
    done.wait_until(1);
}

/// If a handler of the log throws, it still gets the next record.
static void test_log_handler_that_throws(char **argv)
{
    Counter received;
    const auto subscription = etcd::subscribe_log(etcd::LogLevel::info, [&](const etcd::LogRecord &record) {
        CHECK(record.level <= etcd::LogLevel::info && record.target.substr(0, 11) == "gocore_etcd");
        if (record.message.substr(0, 9) == "connected")
            received.add();
        throw 7;
    });
    etcd::Client::connect(config_of(argv)).close();
    received.wait_until(1);
    etcd::Client::connect(config_of(argv)).close();
    received.wait_until(2);
}

static void test_cancel(etcd::Client &client)
{
    const auto held = client.lock("cpp/cancel");
    etcd::CancelToken token;
    etcd::LockOptions options;
    options.cancel = &token;
    std::thread canceller([&] {
        std::this_thread::sleep_for(100ms);
        token.cancel();
    });
    CHECK(thrown_by([&] { return client.lock("cpp/cancel", options); }) == GOCORE_ETCD_STATUS_CANCELLED);
    canceller.join();
}

static void a_moved_from_error_keeps_its_message()
{
    const std::string message = "a message of the program's own, on the heap";
    etcd::Error error(GOCORE_ETCD_STATUS_UNAVAILABLE, message);
    CHECK(etcd::Error(std::move(error)).what() == message);
    CHECK(error.what() == message);
    etcd::Error() = std::move(error);
    CHECK(error.what() == message);
}

static void test_an_error_copies_its_message()
{
    char text[] = "sealed";
    const etcd::Error error(GOCORE_ETCD_STATUS_PERMISSION_DENIED, text);
    text[0] = '?';
    CHECK(error.what() == std::string("sealed"));
}

int main(int, char **argv)
{
    test_an_error_copies_its_message();
    a_moved_from_error_keeps_its_message();
    etcd::Config without_endpoints;
    CHECK(thrown_by([&] { return etcd::Client::connect(without_endpoints); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    auto client = etcd::Client::connect(config_of(argv));
    CHECK(etcd::version() == gocore_etcd_version());
    test_strings_with_nul(client);
    test_log_handler_that_throws(argv);
    test_locks(client);
    test_subscription_destructor_waits(client);
    test_cancel(client);
    client = etcd::Client::connect(config_of(argv));
    client.close();
    CHECK(thrown_by([&] { client.kv().get("k"); }) == GOCORE_ETCD_STATUS_CLOSED);
    return 0;
}
