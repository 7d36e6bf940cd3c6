// The C++ agent, a process that tests control through its standard input: like agent.c, with the classes of
// gocore_etcd.hpp. tests/src/bin/agent/main.rs describes the protocol.
#include <gocore_etcd.hpp>

#include "elect.hpp"
#include "serve.hpp"

class Agent {
public:
    explicit Agent(const etcd::Config &config)
        : client_(etcd::Client::connect(config)), elections_(client_), services_(client_)
    {
    }

    void execute(const std::string &command, const std::string &line)
    {
        const auto key = string_field(line, "key");
        etcd::LockOptions options;
        options.ttl = etcd::Milliseconds(number_field(line.c_str(), "ttl_ms"));
        options.shared = number_field(line.c_str(), "shared") == 1;
        if (command == "lock") {
            emit(R"({"event":"waiting","key":)", json_quoted(key.c_str()), "}");
            emit_acquired(client_.lock(key, options));
        } else if (command == "is_held") {
            emit(R"({"event":"held","held":)", lock_.is_held() ? "true" : "false", R"(,"at_ns":)", boottime_ns(), "}");
        } else if (command == "put") {
            put(key, string_field(line, "value"));
        } else if (command == "unlock") {
            if (lock_.get() != nullptr)
                std::exchange(lock_, etcd::Lock()).unlock();
            emit(R"({"event":"unlocked","at_ns":)", boottime_ns(), "}");
        } else if (command == "count") {
            const auto turns = number_field(line.c_str(), "turns");
            for (long long n = 0; n < turns; ++n)
                increment_counter(key, options, string_field(line, "counter"));
            emit(R"({"event":"counted","turns":)", turns, "}");
        } else if (command == "close") {
            client_.close();
            emit(R"({"event":"closed"})");
        } else if (!elections_.execute(command, line) && !services_.execute(command, line)) {
            emit(R"({"event":"failed","do":)", json_quoted(command.c_str()),
                 R"(,"kind":"Unknown","message":"no such command"})");
        }
    }

private:
    /// Writes a key, guarded by the lock. Lock::put would refuse locally after a loss. Here etcd must decide.
    void put(const std::string &key, const std::string &value)
    {
        const auto plan = etcd::Txn().guarded_by(lock_).then(etcd::Op::put(key, value));
        emit(R"({"event":"written","revision":)", client_.kv().commit(plan).revision, "}");
    }

    /// Reads the counter, adds one and writes it back, without a guard. The sum is correct only if the lock excludes
    /// other processes.
    void increment_counter(const std::string &key, const etcd::LockOptions &options, const std::string &counter)
    {
        auto lock = client_.lock(key, options);
        const auto before = client_.kv().get(counter);
        client_.kv().put(counter, std::to_string(before ? std::stoll(before->value) + 1 : 1));
        etcd::Error error;
        // The write was applied. If the lock was lost too early, another process may have overwritten it, and the sum
        // is wrong.
        if (!lock.unlock({}, error) && error.status() != GOCORE_ETCD_STATUS_LOST)
            throw error;
    }

    void emit_acquired(etcd::Lock lock)
    {
        emit(R"({"event":"acquired","key":")", lock.key(), R"(","token":)", lock.token(), R"(,"at_ns":)", boottime_ns(), "}");
        loss_subscription_ = lock.on_lost([] { emit(R"({"event":"lost","at_ns":)", boottime_ns(), "}"); });
        lock_ = std::move(lock);
    }

    etcd::Client client_;
    Elections elections_;
    Services services_;
    etcd::Lock lock_;
    etcd::Subscription loss_subscription_;
};

int main(int argc, char **argv)
{
    std::string command = "connect";
    try {
        etcd::Config config;
        config.prefix = argc > 1 ? argv[1] : "";
        config.dial_timeout = std::chrono::seconds(15);
        config.endpoints.assign(argv + (argc > 2 ? 2 : argc), argv + argc);
        const char *cache_dir = std::getenv("GOCORE_ETCD_AGENT_CACHE");
        config.lazy = cache_dir != nullptr;
        config.cache_dir = cache_dir == nullptr ? "" : cache_dir;
        Agent agent(config);
        emit(R"({"event":"connected"})");
        for (std::string line; command != "close" && std::getline(std::cin, line);) {
            command = string_field(line, "do");
            try {
                agent.execute(command, line);
            } catch (const etcd::Error &error) {
                emit_failure(command, error);
            }
        }
    } catch (const etcd::Error &error) {
        emit_failure(command, error);
        return 1;
    }
    return 0;
}
