// Lets every memory allocation of the C++ header fail. The call returns an Error, a noexcept function throws nothing,
// and nothing is lost or done twice.
#include "check.hpp"

#include <atomic>
#include <cstdlib>
#include <new>

/// The number of this thread's allocations that succeed before one fails. If it is negative, none fails.
static thread_local int fails_at = -1;
/// The number of allocations of all threads.
static std::atomic<int> allocations;

// Not inlined, because gcc would warn that malloc and delete do not match.
[[gnu::noinline]] void *operator new(std::size_t size)
{
    ++allocations;
    if (fails_at >= 0 && fails_at-- == 0)
        throw std::bad_alloc();
    if (void *memory = std::malloc(size == 0 ? 1 : size))
        return memory;
    throw std::bad_alloc();
}
[[gnu::noinline]] void operator delete(void *memory) noexcept { std::free(memory); }
[[gnu::noinline]] void operator delete(void *memory, std::size_t) noexcept { std::free(memory); }
// AddressSanitizer's operators for arrays would not call those above.
[[gnu::noinline]] void *operator new[](std::size_t size) { return operator new(size); }
[[gnu::noinline]] void operator delete[](void *memory) noexcept { std::free(memory); }
[[gnu::noinline]] void operator delete[](void *memory, std::size_t) noexcept { std::free(memory); }

/// Repeats the call and lets its first allocation fail, then its second, and so on until none fails. Returns the number
/// of its allocations. Create its arguments before, so that their allocations are not counted.
template <typename Call> int fail_each_alloc(Call &&call)
{
    for (int nth = 0;; ++nth) {
        etcd::Error error;
        fails_at = nth;
        call(error);
        const bool allocation_failed = fails_at < 0;
        fails_at = -1;
        if (!allocation_failed) {
            CHECK(!error);
            return nth;
        }
        CHECK(error.status() == GOCORE_ETCD_STATUS_RESOURCE_EXHAUSTED && error.what()[0] != 0);
    }
}

/// Longer than the strings that need no allocation.
static const std::string long_text(100, 'x');

static void test_connect(const etcd::Config &config, std::optional<etcd::Client> &client)
{
    CHECK(fail_each_alloc([&](etcd::Error &error) { client = etcd::Client::connect(config, error); }) > 0);
}

static void test_read(etcd::Client &client)
{
    auto kv = client.kv();
    for (int n = 0; n < 3; ++n)
        kv.put("/memory/" + std::to_string(n) + long_text, long_text);
    const auto key = "/memory/0" + long_text;
    const auto prefix = etcd::Range::prefix("/memory/");
    CHECK(fail_each_alloc([&](etcd::Error &error) {
              const auto entry = kv.get(key, {}, error);
              CHECK(!entry || entry->value == long_text);
          }) == 2);
    CHECK(fail_each_alloc([&](etcd::Error &error) {
              const auto listing = kv.list(prefix, {}, error);
              CHECK(listing.entries.size() == (error ? 0 : 3));
          }) >= 6);
    const std::vector<std::string> parts = {long_text, long_text};
    CHECK(fail_each_alloc([&](etcd::Error &error) { client.key(parts, error); }) > 0);
    CHECK(fail_each_alloc([&](etcd::Error &error) { client.below(parts, error); }) > 0);
}

static void test_commit(etcd::Client &client)
{
    auto kv = client.kv();
    const auto txn = etcd::Txn()
                          .when(etcd::Compare::absent("/memory/none"))
                          .then(etcd::Op::put("/memory/" + long_text, long_text))
                          .then(etcd::Op::get("/memory/0" + long_text))
                          .then(etcd::Op::txn(etcd::Txn().then(etcd::Op::get("/memory/1" + long_text))));
    int errors_before_commit = 0, errors_after_commit = 0;
    fail_each_alloc([&](etcd::Error &error) {
        const auto version = [&] {
            const int saved_fails_at = std::exchange(fails_at, -1);
            const auto entry = kv.get("/memory/" + long_text);
            fails_at = saved_fails_at;
            return entry ? entry->version : 0;
        };
        const auto old = version();
        const auto result = kv.commit(txn, {}, error);
        CHECK(result.succeeded == !error);
        // The error must say correctly whether the transaction may have been applied.
        const bool was_applied = version() != old;
        CHECK(was_applied == (!error || error.maybe_applied()));
        (was_applied ? errors_after_commit : errors_before_commit) += error ? 1 : 0;
    });
    CHECK(errors_before_commit > 0 && errors_after_commit > 0);
}

/// All subscriptions are made in the same way, and so are all calls that do not block.
static void test_handlers(etcd::Client &client)
{
    Counter calls;
    etcd::Subscription subscription;
    auto lock = client.lock("memory");
    CHECK(fail_each_alloc([&](etcd::Error &error) {
              subscription = lock.on_lost([&] { calls.add(); }, error);
          }) == 1);
    force_loss(client, lock);
    calls.wait_until(1);
    CHECK(fail_each_alloc([&](etcd::Error &error) {
              const etcd::LockOptions options;
              client.lock_async("m", options, [&](std::optional<etcd::Lock>, etcd::Error) { calls.add(); }, error);
          }) == 1);
    calls.wait_until(2);
}

static void test_election(etcd::Client &client)
{
    Counter worked;
    const etcd::ElectionOptions options;
    etcd::Subscription subscription;
    std::optional<etcd::Candidacy> candidacy;
    CHECK(fail_each_alloc([&](etcd::Error &error) {
              candidacy = client.candidacy(
                  "memory/2", long_text, options, [](const etcd::CandidacyState &, const etcd::Error &) {}, error);
              CHECK(candidacy.has_value() == !error);
          }) == 1);
    CHECK(fail_each_alloc([&](etcd::Error &error) {
              subscription = client.run_as_leader(
                  "memory/3", "works", options,
                  [&](const etcd::Leadership &) {
                      worked.add();
                      return etcd::Run::done;
                  },
                  [](int64_t) {}, error);
          }) == 1);
    worked.wait_until(1);
    const auto leadership = client.campaign("memory/4", long_text);
    CHECK(fail_each_alloc([&](etcd::Error &error) { leadership.identity(error); }) == 1);
}

/// Descriptors of service instances contain strings, which are copied in both directions.
static void test_registry(etcd::Client &client)
{
    const etcd::Descriptor billing{"memory", long_text, long_text, {{"a", long_text}, {"b", long_text}}};
    std::optional<etcd::Registration> registration;
    CHECK(fail_each_alloc([&](etcd::Error &error) {
              registration = client.register_service(billing, {}, error);
              CHECK(registration.has_value() == !error);
          }) >= 1);
    CHECK(fail_each_alloc([&](etcd::Error &error) {
              const auto info = registration->info(error);
              CHECK(error ? info == etcd::Descriptor() : info == billing);
          }) >= 6);
    etcd::DescriptorUpdate update;
    update.metadata = billing.metadata;
    update.metadata->erase("a");
    CHECK(fail_each_alloc([&](etcd::Error &error) { CHECK(registration->update(update, {}, error) == !error); }) >= 1);
    Counter done;
    const auto count = [&](const etcd::Error &) { done.add(); };
    CHECK(fail_each_alloc([&](etcd::Error &error) { registration->update_async(update, {}, count, error); }) >= 2);
    done.wait_until(1);
    CHECK(fail_each_alloc([&](etcd::Error &error) {
              const auto on_done = [&](std::optional<etcd::Registration>, const etcd::Error &) { done.add(); };
              client.register_service_async(billing, {}, on_done, error);
          }) >= 2);
    done.wait_until(2);
}

/// The instances that are found are copied.
static void test_discovery(etcd::Client &client)
{
    const etcd::Descriptor billing{"memory/found", long_text, long_text, {{"a", long_text}}};
    const auto registration = client.register_service(billing);
    CHECK(fail_each_alloc([&](etcd::Error &error) {
              const auto found = client.discover("memory/found", {}, error);
              CHECK(found.instances.size() == (error ? 0 : 1));
          }) >= 5);
    CHECK(fail_each_alloc([&](etcd::Error &error) { CHECK(client.services({}, error).empty() == bool(error)); }) >= 1);
    const auto view = client.service_view("memory/found");
    view.wait_synced(1);
    CHECK(fail_each_alloc([&](etcd::Error &error) { CHECK(view.instances(error).empty() == bool(error)); }) >= 5);
    CHECK(fail_each_alloc([&](etcd::Error &error) { CHECK(view.pick(error).has_value() == !error); }) >= 4);
}

/// Configuration documents are strings, which are copied.
/// A filter and a handler that takes a reference cost no allocation for each instance.
static void test_view_allocations(etcd::Client &client)
{
    constexpr int count = 30;
    std::vector<etcd::Registration> registrations;
    for (int n = 0; n < count; ++n)
        registrations.push_back(
            client.register_service({"memory/many", std::to_string(10 + n), long_text, {{"zone", long_text}}}));
    const auto view = client.service_view("memory/many");
    view.wait_synced(count);
    etcd::PickOptions options;
    options.filter = [](const etcd::Descriptor &) { return false; };
    const int before_pick = allocations;
    CHECK(!view.pick_with(options) && allocations - before_pick < count);

    Recorder<int> totals;
    const auto changes =
        view.on_change([&](const std::vector<etcd::Descriptor> &, const etcd::Error &) { totals.add(allocations); });
    const int at_first_list = totals.nth(0);
    registrations.back().deregister();
    CHECK(totals.nth(1) - at_first_list < count);
}

static void test_configuration(etcd::Client &client)
{
    const std::string json = "{\"a\":\"" + long_text + "\"}";
    auto source = client.config_source("memory");
    source.save(json);
    CHECK(fail_each_alloc([&](etcd::Error &error) {
              const auto document = source.load({}, error);
              CHECK(error ? document.json.empty() : document.json == json);
          }) == 1);
    etcd::ConfigManagerSettings settings;
    settings.source = &source;
    settings.overlays = {&source};
    settings.defaults = json;
    settings.validate = [copied = long_text](std::string_view) { return copied.substr(copied.size()); };
    std::optional<etcd::ConfigManager> manager;
    CHECK(fail_each_alloc([&](etcd::Error &error) {
              manager = etcd::ConfigManager::create(settings, error);
              CHECK(manager.has_value() == !error);
          }) >= 3);
    CHECK(fail_each_alloc([&](etcd::Error &error) {
              const auto active = manager->get(error);
              CHECK(error ? active.empty() : active == json);
          }) == 1);
}

/// If there is no memory for an error's message, the error has its status and a short text.
static void test_error_message(etcd::Client &client)
{
    etcd::Error error;
    fails_at = 0;
    client.kv().put("", "v", {}, error);
    CHECK(fails_at < 0 && error.status() == GOCORE_ETCD_STATUS_INVALID_ARGUMENT && !error.maybe_applied());
    CHECK(std::string(error.what()) == "invalid argument");
    client.kv().put("", "v", {}, error);
    CHECK(std::string(error.what()).find("key") != std::string::npos);
}

int main(int, char **argv)
{
    std::optional<etcd::Client> client;
    test_connect(config_of(argv), client);
    test_read(*client);
    test_commit(*client);
    test_handlers(*client);
    test_election(*client);
    test_registry(*client);
    test_discovery(*client);
    test_view_allocations(*client);
    test_configuration(*client);
    test_error_message(*client);
    client->close();
    return 0;
}
