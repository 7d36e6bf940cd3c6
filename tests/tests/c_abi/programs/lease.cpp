// Leases in C++: they and their keys exist until the lease is released, or until the program no longer renews them.
#include "check.hpp"

#include <thread>

static bool key_exists(etcd::Client &client, const char *key) { return client.kv().get(key).has_value(); }

/// The owner is notified that somebody has revoked the lease: at the next renewal, after a third of the TTL.
static void test_loss_is_reported(etcd::Client &client)
{
    auto lease = client.lease(9s);
    Counter lost;
    const auto subscription = lease.on_lost([&] {
        CHECK(!lease.is_alive() && lease.loss_reason() == etcd::LossReason::deleted);
        lost.add();
    });
    client.leases().revoke(lease.id());
    lost.wait_until(1);
}

/// Leases that the program knows by their id, and renews itself.
static void test_leases_by_id(etcd::Client &client)
{
    auto leases = client.leases();
    const int64_t id = leases.grant(60s);
    client.kv().put("/l/1", "v", {id, {}});
    CHECK(leases.renew(id) == 60s);
    const auto info = leases.time_to_live(id, true);
    CHECK(info && info->granted_ttl == 60s && info->ttl <= 60s && info->keys == std::vector<std::string>{"/l/1"});
    CHECK(leases.time_to_live(id)->keys.empty());
    leases.revoke(id);
    CHECK(!leases.time_to_live(id) && !client.kv().get("/l/1"));
    CHECK(thrown_by([&] { leases.renew(id); }) == GOCORE_ETCD_STATUS_NOT_FOUND);
    CHECK(thrown_by([&] { leases.grant(0s); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);

    Counter reported;
    int64_t granted = 0;
    leases.grant_async(60s, {}, [&](int64_t lease_id, const etcd::Error &error) {
        CHECK(!error);
        granted = lease_id;
        reported.add();
    });
    reported.wait_until(1);
    leases.renew_async(granted, {}, [&](etcd::Milliseconds ttl, const etcd::Error &error) {
        CHECK(!error && ttl == 60s);
        reported.add();
    });
    reported.wait_until(2);
    leases.time_to_live_async(granted, true, {}, [&](const std::optional<etcd::LeaseInfo> &found, const etcd::Error &) {
        CHECK(found && found->keys.empty());
        reported.add();
    });
    reported.wait_until(3);
    leases.revoke_async(granted, {}, [&](const etcd::Error &error) {
        CHECK(!error);
        reported.add();
    });
    reported.wait_until(4);
    CHECK(!leases.time_to_live(granted));
}

int main(int, char **argv)
{
    auto client = etcd::Client::connect(config_of(argv));
    test_loss_is_reported(client);
    test_leases_by_id(client);
    auto kv = client.kv();
    CHECK(thrown_by([&] { return client.lease(0s); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);

    auto lease = client.lease(10s);
    CHECK(lease.is_alive() && lease.loss_reason() == etcd::LossReason::none);
    kv.put("/cpp/lease", "here", {lease.id()});
    CHECK(!lease.wait_lost(50ms) && key_exists(client, "/cpp/lease"));
    Counter lost, released;
    const auto subscription = lease.on_lost([&] { lost.add(); });
    lease.release_async({}, [&](const etcd::Error &error) {
        CHECK(!error);
        released.add();
    });
    released.wait_until(1);
    lease.release();
    CHECK(lease.wait_lost() && !lease.is_alive() && !key_exists(client, "/cpp/lease"));

    // Destroying a lease releases it. Calls on a default-constructed lease are refused.
    {
        const auto gone = client.lease(10s);
        kv.put("/cpp/gone", "here", {gone.id()});
    }
    while (key_exists(client, "/cpp/gone"))
        std::this_thread::sleep_for(1ms);
    etcd::Lease empty;
    CHECK(empty.id() == 0 && !empty.is_alive());
    CHECK(thrown_by([&] { empty.release(); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);

    Counter granted;
    client.lease_async(10s, {}, [&](std::optional<etcd::Lease> given, const etcd::Error &error) {
        CHECK(!error && given->is_alive());
        lease = std::move(*given);
        granted.add();
    });
    granted.wait_until(1);
    client.close();
    CHECK(lease.loss_reason() == etcd::LossReason::closed && lost.count() == 0);
    return 0;
}
