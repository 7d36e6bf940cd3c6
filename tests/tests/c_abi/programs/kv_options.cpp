// In C++, and through it in C: sorted and filtered ranges, previous values in transactions, the revision of a delete,
// and leases with a chosen id.
#include "check.hpp"

/// The letters of the keys, which are "/a", "/b" and so on.
static std::string letters(const std::vector<etcd::Entry> &entries)
{
    std::string found;
    for (const etcd::Entry &entry : entries)
        found += entry.key.at(1);
    return found;
}

static void sorted_and_filtered(const etcd::Kv &kv)
{
    const int64_t first = kv.put("/b", "");
    kv.put("/a", "");
    kv.put("/c", "2");
    kv.put("/b", "");
    kv.put("/b", "1");
    kv.put("/a", "3");
    const auto sorts = [&](etcd::SortBy field, const std::string &expected) {
        return letters(kv.list(etcd::Range::prefix("/").sort_by(field)).entries) == expected &&
               letters(kv.list(etcd::Range::prefix("/").sort_by_descending(field)).entries) ==
                   std::string(expected.rbegin(), expected.rend());
    };
    CHECK(sorts(etcd::SortBy::key, "abc") && sorts(etcd::SortBy::create_revision, "bac"));
    CHECK(sorts(etcd::SortBy::mod_revision, "cba") && sorts(etcd::SortBy::version, "cab"));
    CHECK(sorts(etcd::SortBy::value, "bca"));

    const auto bounded = [](int64_t etcd::Range::*bound, int64_t revision) {
        etcd::Range range = etcd::Range::prefix("/");
        range.*bound = revision;
        return range;
    };
    CHECK(letters(kv.list(bounded(&etcd::Range::min_create_revision, first + 1)).entries) == "ac");
    CHECK(letters(kv.list(bounded(&etcd::Range::min_mod_revision, first + 4)).entries) == "ab");
    CHECK(thrown_by([&] { kv.list(bounded(&etcd::Range::min_mod_revision, -1)); }) ==
          GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    // A delete or a watch that ignored a bound would cover other keys than the listing.
    for (const auto bound :
         {&etcd::Range::min_create_revision, &etcd::Range::min_mod_revision, &etcd::Range::max_mod_revision}) {
        const etcd::Range some = bounded(bound, first);
        CHECK(thrown_by([&] { kv.remove(some); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
        CHECK(thrown_by([&] { kv.commit(etcd::Txn().then(etcd::Op::remove(some))); }) ==
              GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
        CHECK(thrown_by([&] { return kv.watch(some, [](const auto &) {}); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    }
    etcd::Range range = bounded(&etcd::Range::max_mod_revision, first + 4);
    CHECK(letters(kv.commit(etcd::Txn().then(etcd::Op::get(range))).results.at(0).entries) == "bc");

    // The next page keeps the bound, which leaves out "/bb".
    kv.put("/bb", "");
    range.limit = 1;
    const etcd::Listing page = kv.list(range);
    kv.remove("/bb");
    Recorder<std::string> next;
    kv.list_async(range.next_page(page).value(), {},
                  [&](const etcd::Listing &last, const etcd::Error &) { next.add(letters(last.entries)); });
    CHECK(letters(page.entries) == "b" && next.nth(0) == "c");
    range.sort_by(etcd::SortBy::value);
    CHECK(thrown_by([&] { range.next_page(page); }) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
}

static void previous_values_and_revisions(const etcd::Kv &kv)
{
    etcd::Txn txn;
    txn.then(etcd::Op::put_with_prev("/a", "new")).then(etcd::Op::put_with_prev("/d", "new"));
    const etcd::TxnResult done = kv.commit(txn.then(etcd::Op::remove_with_prev(etcd::Range::between("/b", "/d"))));
    const auto &results = done.results;
    CHECK(results.at(0).kind == GOCORE_ETCD_OP_PUT_WITH_PREV && results[0].entries.at(0).value == "3");
    CHECK(results.at(1).kind == GOCORE_ETCD_OP_PUT_WITH_PREV && results[1].entries.empty());
    CHECK(results.at(2).kind == GOCORE_ETCD_OP_DELETE_WITH_PREV && results[2].deleted == 2);
    CHECK(letters(results[2].entries) == "bc" && results[2].entries[1].value == "2");

    const etcd::Listing deleted = kv.remove_with_revision("/a");
    CHECK(deleted.count == 1 && deleted.revision == done.revision + 1 && deleted.entries.empty());
    Recorder<bool> finished;
    kv.remove_with_revision_async("/d", {}, [&](const etcd::Listing &last, const etcd::Error &) {
        finished.add(last.count == 1 && last.revision == done.revision + 2 && last.entries.empty());
    });
    CHECK(finished.nth(0));
}

static void chosen_ids(const etcd::Leases &leases)
{
    leases.grant_with_id(7, 60s);
    etcd::Error error;
    CHECK(!leases.grant_with_id(7, 90s, error) && error.status() == GOCORE_ETCD_STATUS_ALREADY_EXISTS);
    CHECK(leases.time_to_live(7).value().granted_ttl == 60s);
    Recorder<bool> granted;
    leases.grant_with_id_async(8, 60s, {}, [&](const etcd::Error &failure) { granted.add(!failure); });
    CHECK(granted.nth(0) && leases.list() == (std::vector<int64_t>{7, 8}));
}

int main(int argc, char **argv)
{
    CHECK(argc > 1);
    const auto client = etcd::Client::connect(config_of(argv));
    sorted_and_filtered(client.kv());
    previous_values_and_revisions(client.kv());
    chosen_ids(client.leases());
    return 0;
}
