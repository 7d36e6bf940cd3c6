// The cluster in C++, and through it in C: members, revision, compaction, leases, raw calls, and filters of a watch.
#include "check.hpp"

static void members(const etcd::Client &client)
{
    const auto members = client.cluster().members();
    CHECK(members.size() == 1 && members[0].id != 0 && !members[0].name.empty() && !members[0].is_learner);
    CHECK(members[0].client_urls.size() == 1 && members[0].peer_urls.size() == 1);
    CHECK(members[0].client_urls != members[0].peer_urls);
    const auto status = client.cluster().status().at(0);
    CHECK(status.member.id == members[0].id && !status.error && status.is_leader && status.leader == members[0].id);
    CHECK(status.version.rfind("3.", 0) == 0 && status.revision > 0 && status.alarms.empty());
    CHECK(status.raft_term > 0 && status.raft_index > status.raft_term);
    CHECK(status.db_size >= status.db_size_in_use && status.db_size_in_use > 0);
}

static void watch_filters_and_compaction(const etcd::Client &client)
{
    const auto first = client.kv().put("/c/a", "v");
    client.kv().remove("/c/a");
    client.kv().put("/c/b", "v");
    for (const bool no_put : {true, false}) {
        etcd::WatchOptions options;
        options.start_revision = first + (no_put ? 0 : 1);
        options.no_put = no_put;
        options.no_delete = !no_put;
        Recorder<std::string> keys;
        const auto watch = client.kv().watch(etcd::Range::prefix("/c/"), options, [&](const etcd::WatchUpdate &update) {
            for (size_t n = 0; n < update.size(); ++n)
                keys.add(std::string(update.key(n)) + (update.change(n) == etcd::ChangeKind::remove ? "-" : "+"));
        });
        CHECK(keys.nth(0) == (no_put ? "/c/a-" : "/c/b+"));
    }
    CHECK(client.cluster().revision() == first + 2);
    client.cluster().compact(first + 2);
    etcd::Range old("/c/a");
    old.revision = first;
    CHECK(thrown_by([&] { client.kv().list(old); }) == GOCORE_ETCD_STATUS_COMPACTED);
    etcd::Error error;
    CHECK(!client.cluster().compact(0, error) && error.status() == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
}

static void raw_calls(const etcd::Client &client)
{
    using namespace std::string_literals;
    client.raw_call("/etcdserverpb.KV/Put", "\x0a\x02/r\x12\x03x\0y"s);
    CHECK(client.raw_call("/etcdserverpb.KV/Range", "\x0a\x02/r").find("x\0y"s) != std::string::npos);
    for (const auto &method : {"Range"s, "/etcdserverpb.Maintenance/Status\0x"s})
        CHECK(thrown_by([&] { client.raw_call(method, ""); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
}

static void without_blocking(const etcd::Client &client)
{
    const int64_t lease = client.leases().grant(60s);
    CHECK(client.leases().list() == std::vector<int64_t>{lease});
    Recorder<bool> results;
    const auto has_one = [&](const auto &all, const etcd::Error &error) { results.add(!error && all.size() == 1); };
    client.leases().list_async({}, has_one);
    client.cluster().members_async({}, has_one);
    client.cluster().status_async({}, has_one);
    client.cluster().revision_async({}, [&](int64_t revision, const etcd::Error &) { results.add(revision > 1); });
    client.cluster().compact_async(1, {}, [&](const etcd::Error &error) { results.add(!error); });
    client.raw_call_async("/etcdserverpb.Maintenance/Status", "", {},
                          [&](const std::string &response, const etcd::Error &) { results.add(!response.empty()); });
    for (size_t n = 0; n < 6; ++n)
        CHECK(results.nth(n));
}

int main(int argc, char **argv)
{
    CHECK(argc > 1);
    const auto client = etcd::Client::connect(config_of(argv));
    members(client);
    watch_filters_and_compaction(client);
    raw_calls(client);
    without_blocking(client);
    return 0;
}
