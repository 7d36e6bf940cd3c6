// The benchmark process for our C++ classes.
#include "worker.hpp"

#include <gocore_etcd/client.hpp>

namespace etcd = gocore::etcd;

class Library {
public:
    Library(const std::string &endpoint, const std::string &prefix)
        : client_(etcd::Client::connect({{endpoint}, prefix}))
    {
    }

    void get(const std::string &key) { check_value(client_.kv().get(key).value().value); }
    /// The put of etcd-cpp-apiv3 always returns the previous value.
    void put(const std::string &key) { static_cast<void>(client_.kv().put_with_prev(key, value)); }
    void lock() { client_.lock("free", {lock_ttl}).unlock(); }
    /// Our locks always share a lease.
    void lock_with_lease() { lock(); }

    void watch(const std::string &prefix, int64_t revision, Changes &changes)
    {
        // What a watch of etcd-cpp-apiv3 delivers: each change, with the previous value.
        etcd::WatchOptions options;
        options.start_revision = revision;
        options.snapshot = false;
        options.lossless = true;
        options.prev_kv = true;
        watch_ = client_.kv().watch(etcd::Range::prefix(prefix), options, [&changes](const etcd::WatchUpdate &update) {
            for (size_t n = 0; n < update.size(); ++n)
                check_value(update.value(n));
            changes.add(update.size());
        });
    }

private:
    etcd::Client client_;
    etcd::Subscription watch_;
};

int main(int argc, char **argv)
{
    return run<Library>(argc, argv);
}
