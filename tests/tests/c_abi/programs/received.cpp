// Callbacks read the values that the program reads, although their JSON has 668 for `01234`.
#include "check.hpp"

#include <cstring>
#include <filesystem>
#include <fstream>

using etcd::ConfigSnapshot;

static std::string directory;

static void write_part(const char *part)
{
    std::ofstream(directory + "/config.yaml") << "part: " << part << "\n";
}

static std::string part_of(const ConfigSnapshot &snapshot)
{
    return snapshot.get<std::string>("part");
}

static etcd::ConfigManager manager_with_validator(std::string &validated)
{
    etcd::ConfigManagerSettings settings;
    settings.path = directory;
    settings.validate = [&validated](std::string_view) {
        CHECK(gocore_etcd_config_snapshot_received_old() == nullptr);
        validated = part_of(ConfigSnapshot::received());
        return "";
    };
    return etcd::ConfigManager::create(settings);
}

static void test_validators_and_updates()
{
    std::string validated;
    ConfigSnapshot kept;
    Counter done;
    const auto manager = manager_with_validator(validated);
    const auto keep = [&](std::string_view) {
        kept = ConfigSnapshot::received();
        return std::string();
    };
    for (const char *part : {"01234", "NO", "1.10"}) {
        write_part(part);
        manager.read();
        manager.update(keep);
        CHECK(validated == part && part_of(kept) == part && part_of(manager.snapshot()) == part);
    }
    write_part("0x1F");
    manager.update_async(keep, {}, [&](const etcd::Error &) { done.add(); });
    done.wait_until(1);
    CHECK(validated == "0x1F" && part_of(kept) == "0x1F");
    CHECK(gocore_etcd_config_snapshot_received() == nullptr);
}

static void test_a_validator_inside_a_change_handler()
{
    std::string validated;
    Counter was_read;
    Recorder<std::string> changes;
    const auto manager = manager_with_validator(validated);
    write_part("01");
    manager.read();
    const auto subscription = manager.on_change([&](std::string_view, std::string_view) {
        etcd::Subscription::cancel_current();
        was_read.wait_until(1);
        write_part("03");
        manager.read();
        changes.add(part_of(ConfigSnapshot::received_old()) + " to " + part_of(ConfigSnapshot::received()));
    });
    write_part("02");
    manager.read();
    was_read.add();
    CHECK(changes.nth(0) == "01 to 02" && validated == "03");
}

// The thread's own variables have been destroyed by then.
static void test_a_validator_at_exit()
{
    std::string validated;
    write_part("007");
    manager_with_validator(validated).read();
    std::filesystem::remove_all(directory);
    if (validated != "007")
        std::abort();
}

static void test_an_empty_value_is_an_empty_string(const etcd::Client &client)
{
    gocore_etcd_kv_entry *entry;
    client.kv().put("/empty", "");
    CHECK(gocore_etcd_kv_get(client.get(), "/empty", 6, nullptr, 0, &entry, nullptr) == GOCORE_ETCD_STATUS_OK);
    CHECK(std::strlen(reinterpret_cast<const char *>(gocore_etcd_kv_entry_value(entry, nullptr))) == 0);
    gocore_etcd_kv_entry_free(entry);
}

int main(int, char **argv)
{
    directory = (std::filesystem::temp_directory_path() / "received-XXXXXX").string();
    CHECK(mkdtemp(directory.data()) != nullptr);
    test_validators_and_updates();
    test_a_validator_inside_a_change_handler();
    test_an_empty_value_is_an_empty_string(etcd::Client::connect(config_of(argv)));
    std::atexit(test_a_validator_at_exit);
    return 0;
}
