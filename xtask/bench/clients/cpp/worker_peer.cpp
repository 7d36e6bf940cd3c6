// The benchmark process for etcd-cpp-apiv3, with its blocking client.
#include "peer.hpp"
#include "worker.hpp"

#include <memory>

class Library {
public:
    Library(const std::string &endpoint, const std::string &prefix)
        : client_("http://" + endpoint), lease_(client_, ttl), lock_name_(prefix + "/locks/free")
    {
    }

    void get(const std::string &key) { check_value(checked(client_.get(key)).value().as_string()); }
    void put(const std::string &key) { checked(client_.put(key, value)); }
    /// Grants and revokes a lease each time.
    void lock() { unlock(client_.lock(lock_name_, ttl)); }
    void lock_with_lease() { unlock(client_.lock_with_lease(lock_name_, lease_.Lease())); }

    void watch(const std::string &prefix, int64_t revision, Changes &changes)
    {
        const auto count = [&changes](const etcd::Response &response) {
            for (const etcd::Event &event : checked(response).events())
                check_value(event.kv().as_string());
            changes.add(response.events().size());
        };
        watcher_ = std::make_unique<etcd::Watcher>(client_, prefix, revision, count, /*recursive=*/true);
    }

private:
    static constexpr int ttl = lock_ttl.count();

    void unlock(const etcd::Response &locked) { checked(client_.unlock(checked(locked).lock_key())); }

    etcd::SyncClient client_;
    etcd::KeepAlive lease_;
    const std::string lock_name_;
    std::unique_ptr<etcd::Watcher> watcher_;
};

int main(int argc, char **argv)
{
    return run<Library>(argc, argv);
}
