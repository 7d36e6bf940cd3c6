// One side of a comparison of src/sizes.rs, which describes the arguments and the protocol.
#include <gocore_etcd.hpp>

#include <chrono>
#include <ctime>
#include <functional>
#include <iostream>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

namespace etcd = gocore::etcd;

using Call = std::function<void()>;

class Operations {
public:
    Operations(const std::string &endpoint, const std::string &folder, const std::string &size)
        : client_(etcd::Client::connect({{endpoint}})), folder_(folder), name_("size-" + size), size_(std::stoul(size))
    {
    }

    /// Prepares the operation, and returns the call that is measured.
    Call prepare(const std::string &operation)
    {
        if (operation == "hit")
            return look_up("tenants.tenant7.port");
        if (operation == "miss")
            return look_up("tenants.nobody.port");
        view_ = client_.service_view(name_);
        view_->wait_synced(size_);
        if (operation == "instances")
            return [this] { found_ += view_->instances().size(); };
        if (operation == "copy_vector")
            return [this, kept = view_->instances()] { found_ += std::vector<etcd::Descriptor>(kept).size(); };
        if (operation == "on_change")
            subscription_ = view_->on_change([](const std::vector<etcd::Descriptor> &, const etcd::Error &) {});
        else if (operation != "view")
            throw std::invalid_argument("no such operation: " + operation);
        return [] {};
    }

private:
    Call look_up(const std::string &path)
    {
        etcd::ConfigManagerSettings settings;
        settings.name = name_;
        settings.path = folder_;
        settings.defaults = "{}";
        auto manager = etcd::ConfigManager::create(settings);
        manager.read();
        snapshot_ = manager.snapshot();
        return [this, path] { found_ += snapshot_->get<std::optional<int>>(path).has_value(); };
    }

    etcd::Client client_;
    const std::string folder_, name_;
    const size_t size_;
    std::optional<etcd::ConfigSnapshot> snapshot_;
    std::optional<etcd::ServiceView> view_;
    etcd::Subscription subscription_;
    /// Uses each result, so that the compiler keeps the call.
    size_t found_ = 0;
};

/// The processor time of one call in nanoseconds. Reads the clock rarely, because that takes time too.
static long long time_per_call(const Call &call, std::chrono::milliseconds duration)
{
    const auto start = std::clock();
    const auto until = std::chrono::steady_clock::now() + duration;
    long long calls = 0;
    do {
        const long long batch = calls / 4 + 1;
        for (long long n = 0; n < batch; ++n)
            call();
        calls += batch;
    } while (std::chrono::steady_clock::now() < until);
    return (std::clock() - start) * (1'000'000'000 / CLOCKS_PER_SEC) / calls;
}

/// An error ends the process, and the C++ runtime prints it.
int main(int argc, char **argv)
{
    if (argc != 5)
        return 2;
    Operations operations(argv[1], argv[2], argv[4]);
    std::cout << "[]" << std::endl;
    Call call;
    std::string command;
    for (long long number; std::cin >> command >> number;) {
        if (command == "prepare") {
            call = operations.prepare(argv[3]);
            std::cout << "[]" << std::endl;
        } else {
            std::cout << '[' << time_per_call(call, std::chrono::milliseconds(number)) << ']' << std::endl;
        }
    }
    return 0;
}
