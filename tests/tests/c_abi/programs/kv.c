/* The client and its requests for keys and values, with and without blocking. */
#include "record.h"

static struct record done;

static void on_entry(void *user_data, gocore_etcd_status status, gocore_etcd_kv_entry *entry, gocore_etcd_error *err)
{
    record_result(user_data, status, 0, entry, err);
}

static void on_listing(void *user_data, gocore_etcd_status status, gocore_etcd_kv_listing *listing, gocore_etcd_error *err)
{
    record_result(user_data, status, 0, listing, err);
}

static void on_txn(void *user_data, gocore_etcd_status status, gocore_etcd_txn_result *result, gocore_etcd_error *err)
{
    record_result(user_data, status, 0, result, err);
}

static void on_revision(void *user_data, gocore_etcd_status status, int64_t revision, gocore_etcd_error *err)
{
    record_result(user_data, status, revision, NULL, err);
}

static void on_deleted(void *user_data, gocore_etcd_status status, uint64_t deleted, gocore_etcd_error *err)
{
    record_result(user_data, status, (int64_t)deleted, NULL, err);
}

static void on_put(void *user_data, gocore_etcd_status status, int64_t revision, gocore_etcd_kv_entry *prev_kv,
                   gocore_etcd_error *err)
{
    record_result(user_data, status, revision, prev_kv, err);
}

/* The last arguments of an asynchronous call whose callback records its result in `done`. */
#define RECORD_ARGS &done, on_free, &err

/* Checks the value of an entry and frees it. */
static void check_value_and_free(gocore_etcd_kv_entry *entry, const char *expected)
{
    size_t len;
    const uint8_t *value = gocore_etcd_kv_entry_value(entry, &len);
    CHECK(value != NULL && len == strlen(expected) && memcmp(value, expected, len) == 0);
    gocore_etcd_kv_entry_free(entry);
}

static void test_get_and_put(gocore_etcd_client *client)
{
    gocore_etcd_kv_entry *entry = (gocore_etcd_kv_entry *)&output_sentinel;
    gocore_etcd_get_options past = GOCORE_ETCD_GET_OPTIONS_INIT;
    gocore_etcd_put_options leased = GOCORE_ETCD_PUT_OPTIONS_INIT;
    struct call put_call;
    const uint8_t *key;
    size_t len = 7;

    EXPECT(OK, gocore_etcd_kv_get(client, "/c/a", 4, NULL, 0, &entry, &err));
    CHECK(entry == NULL);
    EXPECT(OK, gocore_etcd_kv_get_async(client, "/c/a", 4, NULL, 0, on_entry, RECORD_ARGS));
    CHECK(wait_for_result(&done, GOCORE_ETCD_STATUS_OK).object == NULL);
    past.revision = put(client, "/c/a", "one");
    EXPECT(OK, gocore_etcd_kv_get(client, "/c/a", 4, NULL, 5000, &entry, &err));
    key = gocore_etcd_kv_entry_key(entry, &len);
    CHECK(len == 4 && memcmp(key, "/c/a", len) == 0 && gocore_etcd_kv_entry_key(entry, NULL) == key);
    CHECK(gocore_etcd_kv_entry_version(entry) == 1 && gocore_etcd_kv_entry_lease(entry) == 0);
    CHECK(gocore_etcd_kv_entry_create_revision(entry) == past.revision);
    CHECK(gocore_etcd_kv_entry_mod_revision(entry) == past.revision);
    check_value_and_free(entry, "one");

    EXPECT(OK, gocore_etcd_kv_put_async(client, "/c/a", 4, "", 0, NULL, 5000, on_revision, RECORD_ARGS));
    CHECK(wait_for_result(&done, GOCORE_ETCD_STATUS_OK).number > past.revision);
    EXPECT(OK, gocore_etcd_kv_get(client, "/c/a", 4, NULL, GOCORE_ETCD_WAIT_FOREVER, &entry, &err));
    check_value_and_free(entry, "");
    past.serializable = 1;
    EXPECT(OK, gocore_etcd_kv_get_async(client, "/c/a", 4, &past, 0, on_entry, RECORD_ARGS));
    check_value_and_free(wait_for_result(&done, GOCORE_ETCD_STATUS_OK).object, "one");
    leased.lease = 77;
    EXPECT(OK, gocore_etcd_kv_put_async(client, "/c/a", 4, "no", 2, &leased, 0, on_revision, RECORD_ARGS));
    wait_for_result(&done, GOCORE_ETCD_STATUS_NOT_FOUND);

    /* Writes that return what was there before. */
    EXPECT(OK, gocore_etcd_kv_put_with_prev(client, "/c/b", 4, "two", 3, NULL, 0, NULL, &entry, &err));
    CHECK(entry == NULL);
    EXPECT(OK, gocore_etcd_kv_put_with_prev(client, "/c/b", 4, "three", 5, NULL, 0, &past.revision, &entry, &err));
    check_value_and_free(entry, "two");
    EXPECT(OK, gocore_etcd_kv_put_with_prev_async(client, "/c/b", 4, "four", 4, NULL, 0, on_put, RECORD_ARGS));
    put_call = wait_for_result(&done, GOCORE_ETCD_STATUS_OK);
    CHECK(put_call.number > past.revision);
    check_value_and_free(put_call.object, "three");
}

static void test_delete(gocore_etcd_client *client)
{
    gocore_etcd_range_options by_prefix = GOCORE_ETCD_RANGE_OPTIONS_INIT;
    gocore_etcd_kv_listing *listing;
    uint64_t deleted = 7;
    by_prefix.scope = GOCORE_ETCD_SCOPE_PREFIX;
    EXPECT(OK, gocore_etcd_kv_delete(client, "/c/a", 4, NULL, 0, &deleted, &err));
    CHECK(deleted == 1);
    /* The error and the optional outputs may be NULL. */
    CHECK(gocore_etcd_kv_delete(client, "/c/a", 4, NULL, 0, NULL, NULL) == GOCORE_ETCD_STATUS_OK);
    CHECK(gocore_etcd_kv_delete(client, "", 0, NULL, 0, NULL, NULL) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    EXPECT(OK, gocore_etcd_kv_delete_with_prev(client, "/c/", 3, &by_prefix, 0, &listing, &err));
    CHECK(gocore_etcd_kv_listing_len(listing) == 1 && gocore_etcd_kv_listing_revision(listing) > 0);
    gocore_etcd_kv_listing_free(listing);
    EXPECT(OK, gocore_etcd_kv_delete_with_prev_async(client, "/c/", 3, &by_prefix, 0, on_listing, RECORD_ARGS));
    listing = wait_for_result(&done, GOCORE_ETCD_STATUS_OK).object;
    CHECK(gocore_etcd_kv_listing_len(listing) == 0);
    gocore_etcd_kv_listing_free(listing);
    put(client, "/c/a", "");
    EXPECT(OK, gocore_etcd_kv_delete_async(client, "/c/", 3, &by_prefix, 0, on_deleted, RECORD_ARGS));
    CHECK(wait_for_result(&done, GOCORE_ETCD_STATUS_OK).number == 1);
}

static void test_transactions(gocore_etcd_client *client)
{
    gocore_etcd_txn txn = GOCORE_ETCD_TXN_INIT, inner = GOCORE_ETCD_TXN_INIT;
    gocore_etcd_range_options all = GOCORE_ETCD_RANGE_OPTIONS_INIT;
    gocore_etcd_compare compare;
    gocore_etcd_op then_ops[3], inner_op, else_op;
    gocore_etcd_txn_result *result;
    const gocore_etcd_kv_entry *entry;
    int n;

    memset(&compare, 0, sizeof compare);
    memset(then_ops, 0, sizeof then_ops);
    memset(&inner_op, 0, sizeof inner_op);
    memset(&else_op, 0, sizeof else_op);
    compare.key = then_ops[0].key = "/c/t/a";
    compare.key_len = then_ops[0].key_len = 6;
    then_ops[0].kind = GOCORE_ETCD_OP_PUT;
    then_ops[0].value = "first";
    then_ops[0].value_len = 5;
    then_ops[1].kind = GOCORE_ETCD_OP_DELETE;
    then_ops[1].key = "/c/r";
    then_ops[1].key_len = 4;
    inner_op.kind = GOCORE_ETCD_OP_PUT;
    inner_op.key = "/c/t/b";
    inner_op.key_len = 6;
    inner.then_ops = &inner_op;
    inner.then_ops_len = 1;
    then_ops[2].kind = GOCORE_ETCD_OP_TXN;
    then_ops[2].txn = &inner;
    all.scope = GOCORE_ETCD_SCOPE_PREFIX;
    else_op.kind = GOCORE_ETCD_OP_GET;
    else_op.key = "/c/t/";
    else_op.key_len = 5;
    else_op.range = &all;
    txn.compares = &compare;
    txn.compares_len = 1;
    txn.then_ops = then_ops;
    txn.then_ops_len = 3;
    txn.else_ops = &else_op;
    txn.else_ops_len = 1;

    put(client, "/c/r", "");
    EXPECT(OK, gocore_etcd_kv_txn(client, &txn, 0, &result, &err));
    CHECK(gocore_etcd_txn_result_succeeded(result) && gocore_etcd_txn_result_len(result) == 3);
    CHECK(gocore_etcd_txn_result_kind(result, 0) == GOCORE_ETCD_OP_PUT);
    CHECK(gocore_etcd_txn_result_deleted(result, 1) == 1);
    CHECK(gocore_etcd_txn_result_succeeded(gocore_etcd_txn_result_txn(result, 2)));
    CHECK(gocore_etcd_txn_result_kind(result, 3) == 0 && gocore_etcd_txn_result_entry(result, 0, 0) == NULL);
    gocore_etcd_txn_result_free(result);

    /* Now the key exists, so the other branch follows. */
    EXPECT(OK, gocore_etcd_kv_txn_async(client, &txn, 0, on_txn, RECORD_ARGS));
    result = wait_for_result(&done, GOCORE_ETCD_STATUS_OK).object;
    CHECK(!gocore_etcd_txn_result_succeeded(result) && gocore_etcd_txn_result_entries_len(result, 0) == 2);
    entry = gocore_etcd_txn_result_entry(result, 0, 0);
    CHECK(memcmp(gocore_etcd_kv_entry_value(entry, NULL), "first", 5) == 0);
    CHECK(gocore_etcd_txn_result_revision(result) >= gocore_etcd_kv_entry_mod_revision(entry));
    gocore_etcd_txn_result_free(result);

    compare.target = GOCORE_ETCD_TARGET_VALUE;
    compare.value = "first";
    compare.value_len = 5;
    for (n = 0; n < 2; n++) {
        compare.compare = n == 0 ? GOCORE_ETCD_COMPARE_EQUAL : GOCORE_ETCD_COMPARE_NOT_EQUAL;
        txn.then_ops_len = 1;
        EXPECT(OK, gocore_etcd_kv_txn(client, &txn, 0, &result, &err));
        CHECK(gocore_etcd_txn_result_succeeded(result) == (n == 0));
        gocore_etcd_txn_result_free(result);
    }

    /* A transaction that contains itself is refused and does not cause an endless recursion. */
    inner_op.kind = GOCORE_ETCD_OP_TXN;
    inner_op.txn = &inner;
    REFUSED("txn", gocore_etcd_kv_txn(client, &inner, 0, &result, &err));
    CHECK(result == NULL);
}

static void test_versions_and_key_building(gocore_etcd_client *client)
{
    const char *parts[] = {"/a/", "", "b"};
    char *key;
    CHECK(strchr(gocore_etcd_version(), '.') != NULL);
    CHECK(strcmp(gocore_etcd_client_prefix(client), "/go-core") == 0);
    EXPECT(OK, gocore_etcd_client_key(client, parts, 3, &key, &err));
    CHECK(strcmp(key, "/go-core/a/b") == 0);
    gocore_etcd_string_free(key);
    EXPECT(OK, gocore_etcd_client_below(client, parts, 3, &key, &err));
    CHECK(strcmp(key, "/go-core/a/b/") == 0);
    gocore_etcd_string_free(key);
    EXPECT(OK, gocore_etcd_client_below(client, NULL, 0, &key, &err));
    CHECK(strcmp(key, "/go-core/") == 0);
    gocore_etcd_string_free(key);
}

int main(int argc, char **argv)
{
    gocore_etcd_client *client;
    gocore_etcd_kv_entry *entry;
    CHECK(argc > 1);
    client = connect_to(argv);
    record_init(&done);
    test_versions_and_key_building(client);
    test_get_and_put(client);
    test_delete(client);
    test_transactions(client);
    EXPECT(OK, gocore_etcd_client_close(client, 0, &err));
    EXPECT(OK, gocore_etcd_client_close(client, 1000, &err));
    EXPECT(CLOSED, gocore_etcd_kv_get(client, "k", 1, NULL, 0, &entry, &err));
    CHECK(entry == NULL);
    gocore_etcd_client_free(client);
    return 0;
}
