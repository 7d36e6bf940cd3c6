// Discovery in C++: results are values, and handlers get every change.
#include "check.hpp"

#include <algorithm>
#include <memory>
#include <stdexcept>
#include <type_traits>
#include <vector>

static_assert(std::is_nothrow_move_constructible_v<etcd::ServiceView>);
static_assert(!std::is_copy_constructible_v<etcd::ServiceView> && std::is_copy_constructible_v<etcd::ServiceEvent>);

static void test_discover(etcd::Client &client)
{
    const etcd::Descriptor one{"cpp/shop", "one", "10.0.0.5:80", {{"zone", "a"}}}, two{"cpp/shop", "two", "10.0.0.6:80"};
    const auto second = client.register_service(two), first = client.register_service(one);
    const auto cart = client.register_service({"cpp/shop/cart", "three", "10.0.0.7:80"});
    client.kv().put("/go-core/services/cpp/shop/broken", "no JSON");

    const auto instances = client.discover("cpp/shop");
    CHECK((instances.instances == std::vector<etcd::Descriptor>{one, two}) && instances.revision > 0);
    CHECK(instances.problems.size() == 1 && instances.problems[0].key == "/go-core/services/cpp/shop/broken");
    CHECK(instances.problems[0].error.status() == GOCORE_ETCD_STATUS_MALFORMED);
    CHECK(client.discover("cpp/nobody").instances.empty());
    CHECK(thrown_by([&] { client.discover(" "); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(thrown_by([&] { client.discover(std::string("a\0b", 3)); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    const auto names = client.services();
    CHECK(std::count(names.begin(), names.end(), "cpp/shop") == 1);

    Recorder<etcd::Instances> async_instances;
    Recorder<std::vector<std::string>> async_names;
    client.discover_async("cpp/shop", {}, [&](etcd::Instances reported, const etcd::Error &error) {
        CHECK(!error);
        async_instances.add(std::move(reported));
    });
    CHECK(async_instances.nth(0).instances == instances.instances && async_instances.nth(0).problems.size() == 1);
    client.services_async({}, [&](std::vector<std::string> reported, const etcd::Error &) {
        async_names.add(std::move(reported));
    });
    CHECK(async_names.nth(0) == names);
    client.kv().remove("/go-core/services/cpp/shop/broken");
}

static void test_watch(etcd::Client &client)
{
    Recorder<etcd::ServiceEvent> events;
    Recorder<size_t> counts;
    const auto view = client.service_view("cpp/watched");
    view.wait_synced();
    CHECK(!view.pick() && view.instances().empty() && view.revision() > 0);
    etcd::Error error;
    CHECK(!view.wait_synced(1, 50ms, nullptr, error) && error.status() == GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED);
    const auto changes = view.on_change([&](const std::vector<etcd::Descriptor> &instances, const etcd::Error &problem) {
        CHECK(!problem);
        counts.add(instances.size());
    });
    const auto watch = client.watch_service("cpp/watched", [&](const etcd::ServiceEvent &event) { events.add(event); });
    CHECK(counts.nth(0) == 0);

    auto one = client.register_service({"cpp/watched", "one", "10.0.0.5:80"});
    CHECK(events.nth(0).kind == etcd::ServiceEventKind::added && events.nth(0).info == one.info());
    view.wait_synced(1, 20s);
    // age() is how long changes may have been missing from the view.
    CHECK(view.pick()->id == "one" && view.age() == 0s && counts.nth(1) == 1);
    etcd::DescriptorUpdate update;
    update.address = "10.0.0.6:80";
    one.update(update);
    const auto modified = events.nth(1);
    CHECK(modified.kind == etcd::ServiceEventKind::modified && modified.previous->address == "10.0.0.5:80");
    CHECK(modified.info.address == "10.0.0.6:80" && modified.revision > events.nth(0).revision && !modified.problem);
    one.deregister();
    CHECK(events.nth(2).kind == etcd::ServiceEventKind::removed && !events.nth(2).previous);
    CHECK(counts.nth(3) == 0);
    CHECK(thrown_by([&] { return client.service_view("/"); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
}

static void test_pick(etcd::Client &client)
{
    const auto one = client.register_service({"cpp/picked", "one", "10.0.0.5:80", {{"zone", "a"}, {"weight", "0"}}});
    const auto two = client.register_service({"cpp/picked", "two", "10.0.0.6:80", {{"zone", "b"}}});
    const auto view = client.service_view("cpp/picked");
    view.wait_synced(2, 20s);
    const auto ids = [&](const etcd::PickOptions &options) {
        return view.pick_with(options)->id + " " + view.pick_with(options)->id;
    };
    etcd::PickOptions options;
    CHECK(ids(options) == "one two" || ids(options) == "two one");
    options.metadata = {{"zone", "a"}};
    CHECK(ids(options) == "one one");
    options.metadata = {{"zone", "c"}};
    CHECK(!view.pick_with(options));
    options.metadata.clear();
    options.filter = [](const etcd::Descriptor &instance) { return instance.address == "10.0.0.6:80"; };
    CHECK(ids(options) == "two two");
    options.filter = [](const etcd::Descriptor &) -> bool { throw std::runtime_error("it cannot decide"); };
    CHECK(!view.pick_with(options));
    options.filter = nullptr;
    options.weighted = true;
    CHECK(ids(options) == "two two");
    options.key = "customer-17"; // the same key picks the same instance
    CHECK(ids(options) == "two two");
    options.key = std::string("a\0b", 3);
    CHECK(thrown_by([&] { view.pick_with(options); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);

    etcd::ViewOptions keeping;
    keeping.keep_last = 60s; // how long the view still shows the last instances when etcd has none left
    CHECK(!client.service_view("cpp/picked", keeping).keeps_last());

    view.report_failure(two.info());
    CHECK(view.pick()->id == "one" && view.pick()->id == "one");
    view.report_success(two.info());
    CHECK(view.pick()->id != view.pick()->id);

    const etcd::Metadata preferred = {{"zone", "b"}};
    // call() picks an instance for a request whose result is then reported.
    const auto older = view.call({}, preferred), failing = view.call({}, preferred);
    CHECK(older->instance() == two.info() && failing->instance() == two.info());
    failing->failed();
    older->succeeded();
    CHECK(view.pick_with({}, preferred)->id == "one" && view.call()->instance().id == "one");
    view.call({preferred})->succeeded();
    CHECK(view.pick_with({}, preferred)->id == "two" && !view.call({{{"zone", "c"}}}));
}

/// A filter and a handler get each instance in the memory of another, of which nothing may remain.
static void test_reused_memory(etcd::Client &client)
{
    using List = std::vector<etcd::Descriptor>;
    const etcd::Metadata kinds[] = {{{"b", "1"}, {"d", "2"}}, {{"a", "3"}, {"d", ""}, {"\xc3\xa4", "4"}},
                                    {{"c", "5"}, {"\xc3\xa4", "6"}}, {}, {{"", "7"}, {"e", std::string(50, '8')}},
                                    {{"a", "9"}}};
    const auto view = client.service_view("cpp/reused");
    Recorder<List> by_reference, by_value, changed;
    const etcd::Subscription subscriptions[] = {
        view.on_change([&](const List &list, const etcd::Error &) { by_reference.add(list); }),
        view.on_change([&](List list, const etcd::Error &) { by_value.add(std::move(list)); }),
        view.on_change([&](auto &&list, const etcd::Error &) {
            changed.add(list);
            list.insert(list.begin(), {"other", "other", "other", {{"b", "other"}}});
        })};
    List expected;
    const auto check = [&] {
        for (auto *lists : {&by_reference, &by_value, &changed})
            lists->wait_until([&](const List &list) { return list == expected; });
        List filtered;
        etcd::PickOptions options;
        options.filter = [&](const etcd::Descriptor &instance) {
            filtered.push_back(instance);
            return false;
        };
        CHECK(!view.pick_with(options) && filtered == expected && view.instances() == expected);
    };
    // Each instance comes and goes at the front, which moves all others.
    std::vector<etcd::Registration> registrations;
    for (const auto &metadata : kinds) {
        expected.insert(expected.begin(), {"cpp/reused", std::to_string(9 - expected.size()), "h:1", metadata});
        registrations.push_back(client.register_service(expected.front()));
        check();
    }
    for (; !registrations.empty(); registrations.pop_back()) {
        registrations.back().deregister();
        expected.erase(expected.begin());
        check();
    }
}

int main(int argc, char **argv)
{
    CHECK(argc > 1);
    auto client = etcd::Client::connect(config_of(argv));
    test_discover(client);
    test_watch(client);
    test_pick(client);
    test_reused_memory(client);
    client.close();
    return 0;
}
