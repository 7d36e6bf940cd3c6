// A program that is linked from an object file with exceptions and one without. Each must use its own copies of the
// header's inline functions, whichever the linker sees first. This file is compiled to both; PLAIN selects the one
// without.
#include "check.hpp"

#include <functional>

/// Both object files use this type. Without precautions, the linker would merge the functions that the header
/// instantiates for it.
using Handler = std::function<void()>;

bool run_without_exceptions(char **argv);

/// Loses a lock and waits until `handler` was called, which counts in `calls`.
static void lose_lock(etcd::Client &client, const Handler &handler, Counter &calls)
{
    etcd::Error error;
    auto lock = client.lock("mixed", {}, error);
    CHECK(lock && !error);
    const auto subscription = lock->on_lost(handler, error);
    CHECK(!error);
    force_loss(client, *lock);
    // Destroying a subscription waits for a running handler, but prevents one that has not started.
    calls.wait_until(1);
    CHECK(gocore_etcd_client_prefix(client.get()) != nullptr);
}

#ifdef PLAIN
static_assert(!GOCORE_ETCD_HAS_EXCEPTIONS);

bool run_without_exceptions(char **argv)
{
    etcd::Error error;
    auto client = etcd::Client::connect(config_of(argv), error);
    CHECK(client && !error);
    Counter calls;
    const Handler handler = [&] { calls.add(); };
    lose_lock(*client, handler, calls);
    return client->close({}, error);
}
#else
static_assert(GOCORE_ETCD_HAS_EXCEPTIONS);

int main(int, char **argv)
{
    CHECK(run_without_exceptions(argv));
    auto client = etcd::Client::connect(config_of(argv));
    Counter calls;
    const Handler handler = [&] {
        calls.add();
        throw 7;
    };
    lose_lock(client, handler, calls);
    client.close();
    return 0;
}
#endif
