// The program of `cargo xtask bench --failures` for our C++ classes.
#include "failures.hpp"

#include <gocore_etcd/client.hpp>

namespace etcd = gocore::etcd;

class Program {
public:
    explicit Program(Settings settings) : settings_(std::move(settings)) {}

    void connect()
    {
        etcd::Config config;
        config.endpoints = {settings_.address};
        config.username = settings_.user;
        config.password = settings_.password;
        client_ = etcd::Client::connect(config);
    }

    void lock()
    {
        etcd::LockOptions options;
        options.ttl = settings_.ttl;
        lock_ = client_.lock(lock_name, options);
        subscription_ = lock_.on_lost([] { emit("lost"); });
    }

    void unlock() { lock_.unlock(settings_.timeout ? etcd::Timeout(*settings_.timeout) : etcd::Timeout()); }

    void get() { (void)client_.kv().get(key); }

    void register_instance()
    {
        etcd::RegisterOptions options;
        options.ttl = settings_.ttl;
        registration_ = client_.register_service({"api", "api-1", instance_address}, options);
    }

    void watch()
    {
        subscription_ = client_.kv().watch(etcd::Range::prefix(service), [](const etcd::WatchUpdate &update) {
            for (size_t n = 0; n < update.size(); ++n)
                emit("changed", "id", std::string(update.key(n).substr(service.size())));
        });
    }

    void close() { client_.close(); }

private:
    const Settings settings_;
    etcd::Client client_;
    etcd::Lock lock_;
    etcd::Registration registration_;
    etcd::Subscription subscription_;
};

int main(int argc, char **argv)
{
    run<Program>(argc, argv);
}
