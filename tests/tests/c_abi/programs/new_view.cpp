// The getters of views that cannot load: etcd is frozen once this program has said so.
#include "check.hpp"

/// Returns how long the getters have taken to fail.
static std::chrono::steady_clock::duration expect_failures(const etcd::Client &client)
{
    const auto began = std::chrono::steady_clock::now();
    const auto keys = client.kv().view(etcd::Range::prefix("/new/"));
    const auto service = client.service_view("new");
    CHECK(thrown_by([&] { return keys.get("/new/k"); }) == GOCORE_ETCD_STATUS_UNAVAILABLE);
    CHECK(thrown_by([&] { return keys.list(); }) == GOCORE_ETCD_STATUS_UNAVAILABLE && keys.size() == 0);
    etcd::Error error;
    CHECK(service.instances(error).empty() && error.status() == GOCORE_ETCD_STATUS_UNAVAILABLE && error.retryable());
    CHECK(!service.pick() && !service.call());
    return std::chrono::steady_clock::now() - began;
}

int main(int argc, char **argv)
{
    CHECK(argc > 1);
    etcd::Config config = config_of(argv);
    config.request_timeout = 600s;
    const auto blocking = etcd::Client::connect(config);
    config.dispatch = true;
    const auto dispatching = etcd::Client::connect(config);
    std::puts(R"({"event": "connected"})");
    std::fflush(stdout);
    std::getchar();
    // A getter that waited would take 2 s to give up on a silent etcd.
    CHECK(expect_failures(dispatching) < 2s);
    CHECK(expect_failures(blocking) >= 500ms);
    std::puts(R"({"event": "failed"})");
    std::fflush(stdout);
    return 0;
}
