/* Watches over the C interface: the updates that they report. The rules for callbacks are tested in callbacks.c. */
#include "record.h"

static struct record record;

/* Keeps a clone of each snapshot and of each list of changes. */
static void on_update(void *user_data, const gocore_etcd_kv_update *update)
{
    if (gocore_etcd_kv_update_kind(update) == GOCORE_ETCD_UPDATE_CONNECTED)
        CHECK(gocore_etcd_kv_update_revision(update) == 0 && gocore_etcd_kv_update_len(update) == 0);
    else
        record_call(user_data, gocore_etcd_kv_update_kind(update), gocore_etcd_kv_update_revision(update),
                    gocore_etcd_kv_update_clone(update), NULL);
}

static gocore_etcd_subscription *watch(gocore_etcd_client *client, const char *key, const gocore_etcd_range_options *options)
{
    gocore_etcd_subscription *subscription;
    record_init(&record);
    EXPECT(OK, gocore_etcd_kv_watch(client, key, strlen(key), options, on_update, &record, on_free, &subscription, &err));
    return subscription;
}

/* Ends the watch and frees the clones. */
static void end_watch(gocore_etcd_subscription *subscription)
{
    int n;
    end_subscription(subscription, &record);
    for (n = 0; n < record.called; n++)
        gocore_etcd_kv_update_free(record.calls[n].object);
}

static void check_key(const gocore_etcd_kv_entry *entry, const char *expected)
{
    size_t len;
    const uint8_t *key = gocore_etcd_kv_entry_key(entry, &len);
    CHECK(len == strlen(expected) && memcmp(key, expected, len) == 0);
}

/* First a snapshot, then every change. A clone of an update stays valid after its client was freed. */
static void test_snapshot_put_and_delete(char **argv)
{
    gocore_etcd_client *client = connect_to(argv);
    gocore_etcd_range_options prefix = GOCORE_ETCD_RANGE_OPTIONS_INIT;
    gocore_etcd_subscription *subscription;
    const gocore_etcd_kv_update *snapshot, *change, *deletion;
    const uint8_t *deleted;
    int64_t revision;
    size_t len;

    prefix.scope = GOCORE_ETCD_SCOPE_PREFIX;
    put(client, "/w/kind/2", "two");
    put(client, "/w/kind/1", "one");
    subscription = watch(client, "/w/kind/", &prefix);
    wait_for_calls(&record, 1);
    put(client, "/w/king", "");
    revision = put(client, "/w/kind/3", "v");
    delete_prefix(client, "/w/kind/");
    wait_for_calls(&record, 3);
    gocore_etcd_subscription_cancel(subscription);
    close_and_free(client);

    snapshot = record.calls[0].object;
    CHECK(record.calls[0].state == GOCORE_ETCD_UPDATE_SNAPSHOT && record.calls[0].number < revision);
    CHECK(gocore_etcd_kv_update_len(snapshot) == 2 && gocore_etcd_kv_update_change(snapshot, 0) == 0);
    check_key(gocore_etcd_kv_update_entry(snapshot, 0), "/w/kind/1");
    CHECK(gocore_etcd_kv_update_entry(snapshot, 2) == NULL && !gocore_etcd_kv_update_connected(snapshot));

    change = record.calls[1].object;
    CHECK(record.calls[1].state == GOCORE_ETCD_UPDATE_CHANGES && record.calls[1].number == revision);
    CHECK(gocore_etcd_kv_update_len(change) == 1 && !gocore_etcd_kv_update_coalesced(change));
    CHECK(gocore_etcd_kv_update_change(change, 0) == GOCORE_ETCD_CHANGE_PUT);
    check_key(gocore_etcd_kv_update_entry(change, 0), "/w/kind/3");
    CHECK(gocore_etcd_kv_update_deleted(change, 0, &len) == NULL && len == 0);

    deletion = record.calls[2].object;
    CHECK(gocore_etcd_kv_update_len(deletion) == 3 && record.calls[2].number == revision + 1);
    CHECK(gocore_etcd_kv_update_change(deletion, 0) == GOCORE_ETCD_CHANGE_DELETE);
    CHECK(gocore_etcd_kv_update_entry(deletion, 0) == NULL);
    deleted = gocore_etcd_kv_update_deleted(deletion, 0, &len);
    CHECK(len == 9 && memcmp(deleted, "/w/kind/", 8) == 0 && gocore_etcd_kv_update_deleted(deletion, 0, NULL) == deleted);
    CHECK(gocore_etcd_kv_update_change(deletion, 3) == 0 && gocore_etcd_kv_update_deleted(deletion, 3, &len) == NULL);
    end_watch(subscription);
}

/* With a start revision, a watch begins without a snapshot. With prev_kv, each change contains the previous entry. */
static void test_start_revision(gocore_etcd_client *client)
{
    gocore_etcd_range_options options = GOCORE_ETCD_RANGE_OPTIONS_INIT;
    gocore_etcd_subscription *subscription;
    int64_t created = put(client, "/w/from/2", "1"), changed = put(client, "/w/from/2", "2");
    int n;

    options.scope = GOCORE_ETCD_SCOPE_BETWEEN;
    options.end = "/w/from/3";
    options.end_len = 9;
    options.start_revision = created;
    options.prev_kv = 1;
    subscription = watch(client, "/w/from/1", &options);
    wait_for_calls(&record, 2);
    put(client, "/w/from/3", "");
    delete_prefix(client, "/w/from/2");
    wait_for_calls(&record, 3);
    for (n = 0; n < 3; n++) {
        const gocore_etcd_kv_entry *previous = gocore_etcd_kv_update_prev_kv(record.calls[n].object, 0);
        CHECK(record.calls[n].state == GOCORE_ETCD_UPDATE_CHANGES);
        CHECK(gocore_etcd_kv_entry_mod_revision(previous) == (n == 0 ? 0 : n == 1 ? created : changed));
    }
    CHECK(gocore_etcd_kv_update_prev_kv(record.calls[2].object, 1) == NULL);
    end_watch(subscription);
}

static int blocked, unblocked;
static int64_t newest_revision;

/* Notes the newest revision. */
static void on_update_quickly(void *user_data, const gocore_etcd_kv_update *update)
{
    (void)user_data;
    if (gocore_etcd_kv_update_kind(update) != GOCORE_ETCD_UPDATE_CONNECTED)
        __atomic_store_n(&newest_revision, gocore_etcd_kv_update_revision(update), __ATOMIC_SEQ_CST);
}

/* Blocks at the first change. */
static void on_update_slowly(void *user_data, const gocore_etcd_kv_update *update)
{
    if (gocore_etcd_kv_update_kind(update) == GOCORE_ETCD_UPDATE_CHANGES)
        __atomic_store_n(&blocked, 1, __ATOMIC_SEQ_CST);
    while (__atomic_load_n(&blocked, __ATOMIC_SEQ_CST) && !__atomic_load_n(&unblocked, __ATOMIC_SEQ_CST))
        usleep(1000);
    on_update(user_data, update);
}

/* Writes a hundred keys, of which the first has the number `first`, in one revision. */
static int64_t put_hundred(gocore_etcd_client *client, int first)
{
    gocore_etcd_txn txn = GOCORE_ETCD_TXN_INIT;
    gocore_etcd_txn_result *result;
    gocore_etcd_op ops[100];
    char keys[100][64];
    int64_t revision;
    int n;
    memset(ops, 0, sizeof ops);
    for (n = 0; n < 100; n++) {
        ops[n].kind = GOCORE_ETCD_OP_PUT;
        ops[n].key = keys[n];
        ops[n].key_len = (size_t)snprintf(keys[n], sizeof keys[n], "/w/slow/%05d", first + n);
    }
    txn.then_ops = ops;
    txn.then_ops_len = 100;
    EXPECT(OK, gocore_etcd_kv_txn(client, &txn, 60000, &result, &err));
    revision = gocore_etcd_txn_result_revision(result);
    gocore_etcd_txn_result_free(result);
    return revision;
}

/* The library keeps at most 4,096 changes for a slow callback. Then it reports only the newest change of each key, or
 * if these are too many, a snapshot. */
static void test_slow_callback(gocore_etcd_client *client, int key_count)
{
    gocore_etcd_range_options prefix = GOCORE_ETCD_RANGE_OPTIONS_INIT;
    gocore_etcd_subscription *subscription, *quick;
    int64_t revision = 0;
    int n, coalesced = 0, snapshots = 0;

    prefix.scope = GOCORE_ETCD_SCOPE_PREFIX;
    blocked = unblocked = 0;
    record_init(&record);
    EXPECT(OK, gocore_etcd_kv_watch(client, "/w/slow/", 8, &prefix, on_update_slowly, &record, on_free,
                                    &subscription, &err));
    EXPECT(OK, gocore_etcd_kv_watch(client, "/w/slow/", 8, &prefix, on_update_quickly, NULL, NULL, &quick, &err));
    wait_for_calls(&record, 1);
    put(client, "/w/slow/begin", "");
    while (!__atomic_load_n(&blocked, __ATOMIC_SEQ_CST))
        usleep(1000);
    for (n = 0; n < 60; n++)
        revision = put_hundred(client, n * 100 % key_count);
    /* etcd sends both watches the same changes, so now the slow one has them too. */
    while (__atomic_load_n(&newest_revision, __ATOMIC_SEQ_CST) < revision)
        usleep(1000);
    EXPECT(OK, gocore_etcd_subscription_cancel_wait(quick, 0, &err));
    gocore_etcd_subscription_free(quick);
    /* A callback counts as slow after a second. */
    sleep(1);
    __atomic_store_n(&unblocked, 1, __ATOMIC_SEQ_CST);
    while (record.calls[record.called - 1].number < revision)
        usleep(1000);
    for (n = 0; n < record.called; n++) {
        coalesced += gocore_etcd_kv_update_coalesced(record.calls[n].object);
        snapshots += record.calls[n].state == GOCORE_ETCD_UPDATE_SNAPSHOT;
    }
    CHECK(key_count == 100 ? coalesced > 0 && snapshots == 1 : snapshots == 2);
    end_watch(subscription);
}

int main(int argc, char **argv)
{
    gocore_etcd_client *client;
    CHECK(argc > 1);
    test_snapshot_put_and_delete(argv);
    client = connect_to(argv);
    test_start_revision(client);
    test_slow_callback(client, 100);
    test_slow_callback(client, 6000);
    close_and_free(client);
    return 0;
}
