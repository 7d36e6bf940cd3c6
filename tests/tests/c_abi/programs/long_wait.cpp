// A destructor that waits long for a handler says so in the log, and goes on waiting.
#include "check.hpp"

int main(int, char **argv)
{
    Counter began, warnings, returned;
    const auto log = etcd::subscribe_log(etcd::LogLevel::warn, [&](const etcd::LogRecord &record) {
        const auto has = [&](const char *text) { return record.message.find(text) != std::string::npos; };
        if (has("for a callback to return") && has("kv.watch") && has("mutex"))
            warnings.add();
    });
    const auto client = etcd::Client::connect(config_of(argv));
    {
        const auto watch = client.kv().watch("/long", [&](const etcd::WatchUpdate &) {
            began.add();
            warnings.wait_until(1);
            returned.add();
        });
        began.wait_until(1);
    }
    CHECK(returned.count() == 1 && warnings.count() == 1);
}
