// If a validator fails to read a value, the refusal names the source of that value.
#include "check.hpp"

int main(int, char **argv)
{
    const auto client = etcd::Client::connect(config_of(argv));
    const auto source = client.config_source("shop");
    source.save(R"({"db": {"timeout": "1d"}})");
    etcd::ConfigManagerSettings settings;
    settings.source = &source;
    settings.validate = [](std::string_view) {
        static_cast<void>(etcd::ConfigSnapshot::received().get<std::chrono::seconds>("db.timeout"));
        return std::string();
    };
    etcd::Error error;
    CHECK(!etcd::ConfigManager::create(settings).read({}, error));
    CHECK(std::string(error.what()).find("; db.timeout is set in /go-core/config/shop ") != std::string::npos);
    return 0;
}
