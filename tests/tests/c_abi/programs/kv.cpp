// Keys and values in C++: reads, pages, previous values and transactions.
#include "check.hpp"

using etcd::Range;

static constexpr int64_t unknown_lease = 77;

static void keys_and_values(etcd::Client &client)
{
    auto kv = client.kv();
    const std::string bytes("a\0b", 3);
    CHECK(kv.put(bytes, bytes) > 0);
    CHECK(kv.get(bytes)->value == bytes && kv.get(bytes)->key == bytes);
    CHECK(kv.remove(bytes) == 1 && kv.remove(bytes) == 0 && !kv.get(bytes));
    const auto first_revision = kv.put("/cpp/1", "one");
    kv.put("/cpp/1", "newer");
    kv.put("/cpp/2", "two");
    CHECK(kv.get("/cpp/1", {first_revision, 5s})->value == "one");
    auto range = etcd::Range::prefix("/cpp/");
    range.limit = 1;
    const auto listing = kv.list(range);
    CHECK(listing.entries.size() == 1 && listing.entries[0].value == "newer" && listing.count == 2 && listing.more);
    range.limit = 0;
    range.order = etcd::Order::newest_created;
    range.content = etcd::Content::keys;
    const auto keys = kv.list(range, 5s);
    CHECK(keys.entries.size() == 2 && keys.entries[0].key == "/cpp/2" && keys.entries[0].value.empty());
    CHECK(kv.list(etcd::Range::between("/cpp/1", "/cpp/2")).entries.size() == 1);
    CHECK(client.key({"a/", "", "b"}) == "/go-core/a/b" && client.prefix() == "/go-core");
    CHECK(thrown_by([&] { kv.get(""); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(thrown_by([&] { kv.put("k", "v", {unknown_lease}); }) == GOCORE_ETCD_STATUS_NOT_FOUND);
    etcd::Error error;
    CHECK(!kv.get("", {}, error) && error.status() == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(!kv.get("/absent", {}, error) && !error);
}

static const std::vector<std::string> keys = {"/go-core/p/a", "/go-core/p/b", "/go-core/p/c", "/go-core/p/d"};

static std::vector<std::string> read_all_pages(etcd::Client &client, std::optional<Range> range)
{
    std::vector<std::string> found;
    while (range) {
        const etcd::Listing page = client.kv().list(*range);
        for (const auto &entry : page.entries)
            found.push_back(entry.key);
        // Later pages do not show what was written after the first one.
        client.kv().put("/go-core/p/c1", "");
        range = range->next_page(page);
    }
    client.kv().remove("/go-core/p/c1");
    return found;
}

static Range with_limit(Range range)
{
    range.limit = 3;
    return range;
}

static void pages(etcd::Client &client)
{
    const std::vector<std::string> backwards(keys.rbegin(), keys.rend());
    // below({"p"}) is the range of the keys under the client's prefix and "p": /go-core/p/.
    const std::vector<Range> ranges = {Range::prefix("/go-core/p/"), client.below({"p"}), Range::prefix(""),
                                       Range::between("/go-core/p", "/go-core/q"),
                                       Range(etcd::Scope::prefix, "/go-core/p/", {})};
    for (const Range &range : ranges) {
        CHECK(read_all_pages(client, with_limit(range)) == keys);
        CHECK(read_all_pages(client, with_limit(range).descending()) == backwards);
        CHECK(read_all_pages(client, with_limit(range).serializable()) == keys);
    }
    Range by_creation = with_limit(ranges[0]);
    by_creation.order = etcd::Order::newest_created;
    const auto page = client.kv().list(by_creation);
    CHECK(page.more && page.entries[0].key == keys[3]);
    CHECK(thrown_by([&] { by_creation.next_page(page); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(thrown_by([&] { Range::prefix("/x").next_page(page); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
}

static void a_binary_prefix_is_read_in_pages(etcd::Client &client)
{
    const auto shard = [](char number) { return "/shards/" + std::string{number, 0}; };
    for (const std::string &key : {shard(1) + "a", shard(1) + "b", shard(2) + "a"})
        client.kv().put(key, "");
    std::optional<Range> range = Range::prefix(shard(1));
    range->limit = 1;
    std::vector<std::string> found;
    while (range) {
        const auto page = client.kv().list(*range);
        found.push_back(page.entries.at(0).key);
        range = range->next_page(page);
    }
    CHECK(found == (std::vector<std::string>{shard(1) + "a", shard(1) + "b"}));
    CHECK(client.kv().remove(Range::prefix("/shards/")) == 3);
}

// A program may also set the key itself, and may use a range again for another prefix.
static void test_manual_paging(etcd::Client &client)
{
    for (Range range : {Range::prefix("/go-core/p/"), client.below({"p"}), Range::prefix("")}) {
        range.limit = 3;
        range.key = client.kv().list(range).entries.back().key + '\0';
        const auto rest = client.kv().list(range);
        CHECK(rest.entries.size() == 1 && rest.entries[0].key == keys[3]);
    }
    client.kv().put("/go-core/q/a", "");
    Range range = Range::prefix("/go-core/p/");
    range.key = "/go-core/q/";
    CHECK(client.kv().remove(range) == 1);
    range.key = "/go-core/p/a";
    range.scope = etcd::Scope::key;
    CHECK(client.kv().list(range).entries.size() == 1);
}

static void test_serializable_get(etcd::Client &client)
{
    const auto entry = client.kv().get(keys[0], etcd::GetOptions().serializable());
    CHECK(entry && entry->value == "v");
    const auto changed = client.kv().put(keys[0], "w");
    etcd::GetOptions before;
    before.revision = changed - 1;
    CHECK(client.kv().get(keys[0], before.serializable())->value == "v");
    // The two fields are independent, in whichever order they are set.
    CHECK(before.revision == changed - 1);
    before.revision = changed;
    CHECK(etcd::detail::to_c(before).serializable == 1 && client.kv().get(keys[0], before)->value == "w");
    Range range = Range(keys[0]).serializable();
    range.revision = changed - 1;
    CHECK(etcd::detail::to_c(range).serializable == 1 && client.kv().list(range).entries.at(0).value == "v");
    before.revision = -1;
    CHECK(thrown_by([&] { client.kv().get(keys[0], before); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
}

static void test_prev_kv(etcd::Client &client)
{
    auto kv = client.kv();
    CHECK(!kv.put_with_prev("/v", "one").prev_kv);
    const auto written = kv.put_with_prev("/v", "two");
    CHECK(written.revision > 0 && written.prev_kv->value == "one");
    const auto deleted = kv.remove_with_prev("/v");
    CHECK(deleted.entries.size() == 1 && deleted.entries[0].value == "two" && deleted.revision > written.revision);
    CHECK(thrown_by([&] { kv.put_with_prev("", ""); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);

    Counter reported;
    kv.put_with_prev_async("/v", "three", {}, [&](const etcd::PutResult &result, const etcd::Error &error) {
        CHECK(!error && !result.prev_kv && result.revision > deleted.revision);
        reported.add();
    });
    reported.wait_until(1);
    kv.remove_with_prev_async("/v", {}, [&](const etcd::Listing &gone, const etcd::Error &error) {
        CHECK(!error && gone.entries.size() == 1);
        reported.add();
    });
    reported.wait_until(2);
    kv.put_with_prev_async("/v", "", {unknown_lease, {}}, [&](const etcd::PutResult &result, const etcd::Error &error) {
        CHECK(error.status() == GOCORE_ETCD_STATUS_NOT_FOUND && result.revision == 0);
        reported.add();
    });
    reported.wait_until(3);
}

static void branches(etcd::Kv kv)
{
    etcd::Txn create;
    create.when(etcd::Compare::absent("/txn/a"))
        .then(etcd::Op::put("/txn/a", "first"))
        .then(etcd::Op::get("/txn/b"))
        .otherwise(etcd::Op::get("/txn/a"));
    const auto made = kv.commit(create);
    CHECK(made.succeeded && made.revision > 0 && made.results.size() == 2);
    CHECK(made.results[0].kind == GOCORE_ETCD_OP_PUT && made.results[1].kind == GOCORE_ETCD_OP_GET);
    CHECK(made.results[1].entries.empty());

    const auto refused = kv.commit(create, 5s);
    CHECK(!refused.succeeded && refused.results.size() == 1 && refused.results[0].entries[0].value == "first");
    CHECK(refused.results[0].entries[0].create_revision == made.revision);
}

static void conditions(etcd::Kv kv)
{
    using etcd::Cmp;
    using etcd::Compare;
    const auto revision = kv.put("/txn/c", "v");
    const auto holds = [&](Compare compare) { return kv.commit(etcd::Txn().when(std::move(compare))).succeeded; };
    CHECK(holds(Compare::value("/txn/c", Cmp::equal, "v")) && !holds(Compare::value("/txn/c", Cmp::equal, "w")));
    CHECK(holds(Compare::mod_revision("/txn/c", Cmp::less, revision + 1)));
    CHECK(holds(Compare::mod_revision("/txn/c", Cmp::greater, revision - 1)));
    CHECK(holds(Compare::create_revision("/txn/c", Cmp::equal, revision)));
    CHECK(holds(Compare::version("/txn/c", Cmp::equal, 1)) && holds(Compare::lease("/txn/c", Cmp::equal, 0)));
    CHECK(holds(Compare::version("/txn/c", Cmp::not_equal, 2)) && !holds(Compare::absent("/txn/c")));
    // No key below the prefix was written after this revision.
    auto unchanged = Compare::mod_revision("/txn/", Cmp::less, revision + 1);
    unchanged.end = "/txn0";
    CHECK(holds(unchanged));
    kv.put("/txn/d", "later");
    CHECK(!holds(unchanged));
    // Values that contain NUL are compared completely.
    const std::string bytes("a\0b", 3);
    kv.put("/txn/nul", bytes);
    CHECK(holds(Compare::value("/txn/nul", Cmp::equal, bytes)));
    CHECK(!holds(Compare::value("/txn/nul", Cmp::equal, "a")));
}

static void test_nested_txn(etcd::Kv kv)
{
    etcd::Txn inner;
    inner.when(etcd::Compare::absent("/txn/never")).then(etcd::Op::put("/txn/in", "1"));
    inner.otherwise(etcd::Op::get("/txn/in"));
    etcd::Txn outer;
    for (int n = 0; n < 100; ++n)
        outer.then(etcd::Op::put("/txn/many/" + std::to_string(n), "v"));
    outer.then(etcd::Op::txn(inner));
    const auto result = kv.commit(outer);
    CHECK(result.succeeded && result.results.size() == 101);
    const auto &in = result.results[100];
    CHECK(in.kind == GOCORE_ETCD_OP_TXN && in.txn.succeeded && in.txn.results.size() == 1);
}

static void test_remove_in_txn(etcd::Kv kv)
{
    kv.put("/txn/x/1", "v");
    kv.put("/txn/x/2", "v");
    const auto result = kv.commit(etcd::Txn().then(etcd::Op::remove(etcd::Range::prefix("/txn/x/"))));
    CHECK(result.results[0].deleted == 2 && kv.list(etcd::Range::prefix("/txn/x/")).count == 0);
}

static void test_guard(etcd::Client &client)
{
    auto lock = client.lock("txn");
    auto kv = client.kv();
    etcd::Txn txn;
    txn.guarded_by(lock).then(etcd::Op::put("/txn/guarded", "mine"));
    CHECK(kv.commit(txn).revision > lock.token());
    force_loss(client, lock);
    CHECK(thrown_by([&] { kv.commit(txn); }) == GOCORE_ETCD_STATUS_LOST);
    // If the transaction has an else branch, the loss of the lock is not an error, and the else branch runs.
    txn.otherwise(etcd::Op::get("/txn/guarded"));
    const auto answer = kv.commit(txn);
    CHECK(!answer.succeeded && answer.results[0].entries[0].value == "mine");
    // With another condition, it is an error again, and the guard protects an else branch that writes.
    txn.when(etcd::Compare::absent("/txn/guarded"));
    CHECK(thrown_by([&] { kv.commit(txn); }) == GOCORE_ETCD_STATUS_LOST);
    txn.otherwise(etcd::Op::put("/txn/guarded", "late"));
    CHECK(thrown_by([&] { kv.commit(txn); }) == GOCORE_ETCD_STATUS_LOST && kv.get("/txn/guarded")->value == "mine");
}

static void every_guard_must_hold(const etcd::Client &client)
{
    for (size_t released = 0; released < 4; ++released) {
        const etcd::Lock locks[] = {client.lock("txn/from"), client.lock("txn/to")};
        const etcd::Leadership leaderships[] = {client.campaign("txn/a", "me"), client.campaign("txn/b", "me")};
        etcd::Txn txn;
        txn.guarded_by(locks[0]).guarded_by(leaderships[0]).guarded_by(locks[1]).guarded_by(leaderships[1]);
        txn.then(etcd::Op::put("/txn/transfer", "done"));
        CHECK(client.kv().commit(txn).succeeded && client.kv().remove("/txn/transfer") == 1);
        released < 2 ? locks[released].unlock() : leaderships[released - 2].resign();
        CHECK(thrown_by([&] { client.kv().commit(txn); }) == GOCORE_ETCD_STATUS_LOST);
        CHECK(!client.kv().get("/txn/transfer"));
    }
}

static void a_transaction_may_outlive_its_guard(const etcd::Client &client)
{
    etcd::Txn txn;
    txn.guarded_by(client.lock("txn/gone")).then(etcd::Op::put("/txn/late", "v"));
    // The next lock may have the memory address of the first.
    const auto next = client.lock("txn/gone");
    CHECK(thrown_by([&] { client.kv().commit(txn); }) == GOCORE_ETCD_STATUS_LOST && !client.kv().get("/txn/late"));
}

static void a_prefix_may_end_with_a_zero_byte(const etcd::Kv kv)
{
    const std::string first("\1\0", 2), second("\2\0", 2);
    for (const std::string &key : {first + "a", first + "b", first + "c", second + "a"})
        kv.put("/shards/" + key, "v");
    Range range = Range::prefix("/shards/");
    range.key += first;
    CHECK(kv.list(range).count == 3 && kv.commit(etcd::Txn().then(etcd::Op::get(range))).results[0].entries.size() == 3);
    // The rest after the first page, without a limit.
    Range pages = Range::prefix(range.key);
    pages.limit = 1;
    pages = *pages.next_page(kv.list(pages));
    pages.limit = 0;
    CHECK(kv.list(pages).entries.size() == 2);
    CHECK(kv.remove(range) == 3 && kv.remove(Range::prefix("/shards/")) == 1);
}

/// An empty (moved-from or default-constructed) lock guards nothing, so nothing may be written under it.
static void an_empty_guard_is_refused(etcd::Client &client)
{
    auto kv = client.kv();
    auto moved = client.lock("txn/moved");
    const auto held = std::move(moved);
    const auto put = [](const auto &guard) {
        return etcd::Txn().guarded_by(guard).then(etcd::Op::put("/txn/unguarded", "v"));
    };
    for (const auto &txn : {put(moved), put(etcd::Leadership()), etcd::Txn().then(etcd::Op::txn(put(etcd::Lock())))}) {
        CHECK(thrown_by([&] { kv.commit(txn); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
        CHECK(thrown_by([&] { kv.commit_async(txn, {}, [](const etcd::TxnResult &, const etcd::Error &) {}); }) ==
              GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    }
    CHECK(!kv.get("/txn/unguarded"));
    CHECK(kv.commit(put(held)).succeeded);
}

static void test_invalid_txn(etcd::Kv kv)
{
    etcd::Error error;
    const auto twice = etcd::Txn().then(etcd::Op::put("/txn/k", "1")).then(etcd::Op::put("/txn/k", "2"));
    CHECK(kv.commit(twice, {}, error).results.empty() && error.status() == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(thrown_by([&] { kv.commit(etcd::Txn().when(etcd::Compare::absent(""))); }) ==
          GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(kv.commit(etcd::Txn().then(etcd::Op::put("/txn/k", "1")), {}, error).succeeded && !error);
}

int main(int, char **argv)
{
    auto client = etcd::Client::connect(config_of(argv));
    for (const auto &key : keys)
        client.kv().put(key, "v");
    pages(client);
    test_manual_paging(client);
    a_binary_prefix_is_read_in_pages(client);
    test_serializable_get(client);
    test_prev_kv(client);
    keys_and_values(client);
    branches(client.kv());
    conditions(client.kv());
    test_nested_txn(client.kv());
    test_remove_in_txn(client.kv());
    test_guard(client);
    every_guard_must_hold(client);
    a_transaction_may_outlive_its_guard(client);
    a_prefix_may_end_with_a_zero_byte(client.kv());
    an_empty_guard_is_refused(client);
    test_invalid_txn(client.kv());
    client.close();
    return 0;
}
