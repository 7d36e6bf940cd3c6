// The program of `cargo xtask bench --failures` for etcd-cpp-apiv3. It takes the precautions that the README of that
// library shows: its own `KeepAlive` with a handler, a watch that is started again at the next revision, and the TTL of
// the token.
#include "failures.hpp"
#include "peer.hpp"

#include <atomic>
#include <memory>
#include <thread>

class Program {
public:
    explicit Program(Settings settings) : settings_(std::move(settings)), ttl_(int(settings_.ttl.count())) {}

    void connect()
    {
        const std::string url = "http://" + settings_.address;
        if (settings_.user.empty())
            client_ = std::make_unique<etcd::SyncClient>(url);
        else
            client_ = std::make_unique<etcd::SyncClient>(url, settings_.user, settings_.password, ttl_);
        if (settings_.timeout)
            client_->set_grpc_timeout(*settings_.timeout);
    }

    void lock() { lock_key_ = checked(client_->lock_with_lease(lock_name, keep_lease("lost"))).lock_key(); }

    void unlock() { checked(client_->unlock(lock_key_)); }

    void get()
    {
        const etcd::Response response = client_->get(key);
        if (response.error_code() != etcd::ERROR_KEY_NOT_FOUND)
            checked(response);
    }

    void register_instance() { checked(client_->set(service + "api-1", instance_address, keep_lease("error"))); }

    void watch()
    {
        next_revision_ = checked(client_->head()).index() + 1;
        resume_watch();
    }

    void close()
    {
        keep_alive_.reset();
        client_.reset();
    }

private:
    void resume_watch()
    {
        const auto report = [this](const etcd::Response &response) {
            if (!response.is_ok()) {
                has_watch_failed_ = true;
                emit("error", "message", response.error_message());
            }
            for (const etcd::Event &event : response.events()) {
                next_revision_ = event.kv().modified_index() + 1;
                emit("changed", "id", event.kv().key().substr(service.size()));
            }
        };
        watcher_ = std::make_unique<etcd::Watcher>(*client_, service, next_revision_, report, /*recursive=*/true);
        watcher_->Wait([this](bool is_cancelled) {
            if (is_cancelled || has_watch_failed_)
                return;
            while (!client_->head().is_ok())
                std::this_thread::sleep_for(std::chrono::seconds(1));
            resume_watch();
        });
    }

    /// Grants a lease and keeps it alive. A failed renewal causes the event.
    int64_t keep_lease(const std::string &event)
    {
        const int64_t lease = checked(client_->leasegrant(ttl_)).value().lease();
        const auto report = [event](std::exception_ptr) { emit(event); };
        keep_alive_ = std::make_unique<etcd::KeepAlive>(*client_, report, ttl_, lease);
        return lease;
    }

    const Settings settings_;
    const int ttl_;
    std::unique_ptr<etcd::SyncClient> client_;
    std::unique_ptr<etcd::KeepAlive> keep_alive_;
    std::unique_ptr<etcd::Watcher> watcher_;
    std::atomic<int64_t> next_revision_{0};
    std::atomic<bool> has_watch_failed_{false};
    std::string lock_key_;
};

int main(int argc, char **argv)
{
    run<Program>(argc, argv);
}
