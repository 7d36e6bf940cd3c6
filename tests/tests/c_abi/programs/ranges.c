/* Reading ranges of keys: what is read, in which order, and in pages. */
#include "record.h"

static const char *const keys[] = {"/r/a", "/r/b", "/r/c", "/r/d", "/r/e"};

#define KEY_COUNT (sizeof keys / sizeof keys[0])

/* Checks that the entry has this key. */
static void check_key(const gocore_etcd_kv_listing *page, size_t index, const char *expected)
{
    size_t len;
    const uint8_t *key = gocore_etcd_kv_entry_key(gocore_etcd_kv_listing_entry(page, index), &len);
    CHECK(len == strlen(expected) && memcmp(key, expected, len) == 0);
}

static gocore_etcd_range_options prefix_options(uint32_t limit)
{
    gocore_etcd_range_options options = GOCORE_ETCD_RANGE_OPTIONS_INIT;
    options.scope = GOCORE_ETCD_SCOPE_PREFIX;
    options.limit = limit;
    return options;
}

static gocore_etcd_kv_listing *list(gocore_etcd_client *client, const char *key, size_t len,
                                    const gocore_etcd_range_options *options)
{
    gocore_etcd_kv_listing *page;
    EXPECT(OK, gocore_etcd_kv_list(client, key, len, options, 0, &page, &err));
    return page;
}

static void test_keys_only_in_creation_order(gocore_etcd_client *client)
{
    gocore_etcd_range_options options = prefix_options(2);
    gocore_etcd_kv_listing *listing, *none = (gocore_etcd_kv_listing *)&output_sentinel;
    size_t len = 7;
    options.order = GOCORE_ETCD_ORDER_OLDEST_CREATED;
    options.content = GOCORE_ETCD_CONTENT_KEYS;
    listing = list(client, "/r/", 3, &options);
    CHECK(gocore_etcd_kv_listing_len(listing) == 2 && gocore_etcd_kv_listing_count(listing) == KEY_COUNT);
    CHECK(gocore_etcd_kv_listing_more(listing) && gocore_etcd_kv_listing_revision(listing) > 0);
    /* The last one was written first. */
    check_key(listing, 0, keys[KEY_COUNT - 1]);
    gocore_etcd_kv_entry_value(gocore_etcd_kv_listing_entry(listing, 0), &len);
    CHECK(len == 0 && gocore_etcd_kv_listing_entry(listing, 2) == NULL);
    /* Only an order by key has a next page. */
    REFUSED("order", gocore_etcd_kv_next_page(client, listing, 0, &none, &err));
    CHECK(none == NULL);
    gocore_etcd_kv_listing_free(listing);
}

static void test_pagination(gocore_etcd_client *client)
{
    int descending;
    for (descending = 0; descending <= 1; descending++) {
        gocore_etcd_range_options options = prefix_options(2);
        gocore_etcd_kv_listing *page, *next;
        size_t n, read = 0;
        options.order = descending ? GOCORE_ETCD_ORDER_KEY_DESCENDING : GOCORE_ETCD_ORDER_KEY;
        options.serializable = descending;
        for (page = list(client, "/r/", 3, &options); page != NULL; page = next) {
            for (n = 0; n < gocore_etcd_kv_listing_len(page); n++, read++)
                check_key(page, n, keys[descending ? KEY_COUNT - 1 - read : read]);
            EXPECT(OK, gocore_etcd_kv_next_page(client, page, 0, &next, &err));
            gocore_etcd_kv_listing_free(page);
        }
        CHECK(read == KEY_COUNT);
    }
}

static void on_page(void *user_data, gocore_etcd_status status, gocore_etcd_kv_listing *page, gocore_etcd_error *err)
{
    record_result(user_data, status, 0, page, err);
}

static void test_async_pagination(gocore_etcd_client *client)
{
    gocore_etcd_range_options options = prefix_options(4);
    static struct record done;
    gocore_etcd_kv_listing *page;
    record_init(&done);
    EXPECT(OK, gocore_etcd_kv_list_async(client, "/r/", 3, &options, 0, on_page, &done, on_free, &err));
    page = wait_for_result(&done, GOCORE_ETCD_STATUS_OK).object;
    /* The page may be freed while the next one is read. */
    EXPECT(OK, gocore_etcd_kv_next_page_async(client, page, 0, on_page, &done, on_free, &err));
    gocore_etcd_kv_listing_free(page);
    page = wait_for_result(&done, GOCORE_ETCD_STATUS_OK).object;
    CHECK(gocore_etcd_kv_listing_len(page) == 1);
    check_key(page, 0, keys[4]);
    EXPECT(OK, gocore_etcd_kv_next_page_async(client, page, 0, on_page, &done, on_free, &err));
    CHECK(wait_for_result(&done, GOCORE_ETCD_STATUS_OK).object == NULL);
    gocore_etcd_kv_listing_free(page);
}

/* A range may begin at any key, and end before another one. */
static void test_range_bounds(gocore_etcd_client *client)
{
    gocore_etcd_range_options options = prefix_options(0);
    gocore_etcd_kv_listing *page;
    uint64_t deleted;
    put(client, "/r0", ""); /* right after all keys that begin with "/r/" */
    options.prefix_len = 3; /* from the key on, while keys begin with its first 3 bytes */
    page = list(client, "/r/c\0", 5, &options);
    CHECK(gocore_etcd_kv_listing_len(page) == 2);
    check_key(page, 0, keys[3]);
    gocore_etcd_kv_listing_free(page);
    options.prefix_len = -1; /* all keys from the key on */
    options.limit = 2; /* there may be keys of other programs */
    page = list(client, "/r/e", 4, &options);
    CHECK(gocore_etcd_kv_listing_len(page) == 2);
    check_key(page, 1, "/r0");
    gocore_etcd_kv_listing_free(page);

    options = prefix_options(0);
    options.scope = GOCORE_ETCD_SCOPE_BETWEEN;
    REFUSED("options.end", gocore_etcd_kv_delete(client, "/r/a", 4, &options, 0, &deleted, &err));
    options.end = "/r/c";
    options.end_len = 4;
    EXPECT(OK, gocore_etcd_kv_delete(client, "/r/a", 4, &options, 0, &deleted, &err));
    CHECK(deleted == 2);
}

/* Options that contradict each other or the call. Each is valid alone. */
static void test_invalid_options(gocore_etcd_client *client)
{
    gocore_etcd_range_options options = prefix_options(0);
    gocore_etcd_kv_listing *page;
    options.prefix_len = 5;
    REFUSED("options.prefix_len", gocore_etcd_kv_list(client, "/r/e", 4, &options, 0, &page, &err));
    options.prefix_len = 1;
    options.scope = GOCORE_ETCD_SCOPE_KEY;
    REFUSED("options.prefix_len", gocore_etcd_kv_list(client, "/r/e", 4, &options, 0, &page, &err));
    options = prefix_options(0);
    options.end = "z";
    options.end_len = 1;
    REFUSED("options.end", gocore_etcd_kv_list(client, "/r", 2, &options, 0, &page, &err));
    options.scope = GOCORE_ETCD_SCOPE_BETWEEN;
    REFUSED("end", gocore_etcd_kv_list(client, "zz", 2, &options, 0, &page, &err));
    options = prefix_options(0);
    options.start_revision = 1;
    REFUSED("options.start_revision", gocore_etcd_kv_list(client, "/r", 2, &options, 0, &page, &err));
    options = prefix_options(1);
    REFUSED("options.limit", gocore_etcd_kv_delete(client, "/r", 2, &options, 0, NULL, &err));
    options = prefix_options(0);
    options.prev_kv = 1;
    REFUSED("options.prev_kv", gocore_etcd_kv_delete(client, "/r", 2, &options, 0, NULL, &err));
    options = prefix_options(0);
    options.content = GOCORE_ETCD_CONTENT_KEYS;
    REFUSED("options.content", gocore_etcd_kv_delete(client, "/r", 2, &options, 0, NULL, &err));
    options = prefix_options(0);
    options.serializable = 1;
    REFUSED("options.serializable", gocore_etcd_kv_delete(client, "/r", 2, &options, 0, NULL, &err));
}

int main(int argc, char **argv)
{
    gocore_etcd_client *client;
    size_t n;
    CHECK(argc > 1);
    client = connect_to(argv);
    for (n = KEY_COUNT; n > 0; n--)
        put(client, keys[n - 1], "v");
    test_keys_only_in_creation_order(client);
    test_pagination(client);
    test_async_pagination(client);
    test_range_bounds(client);
    test_invalid_options(client);
    close_and_free(client);
    return 0;
}
