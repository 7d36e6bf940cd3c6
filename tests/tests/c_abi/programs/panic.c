/* Simulates a bug: the library panics once, at the place that the second argument and GOCORE_ETCD_TEST_PANIC name. Only
 * debug builds read this variable. The call fails with INTERNAL and sets its outputs as documented, or the callback
 * gets the error. The process continues, and the next call works. */
#include "record.h"

static struct record record;

static void on_lock(void *user_data, gocore_etcd_status status, gocore_etcd_lock *lock, gocore_etcd_error *err)
{
    CHECK(err == NULL || strstr(gocore_etcd_error_message(err), "asked for by a test") != NULL);
    record_result(user_data, status, 0, lock, err);
}

static void on_lost(void *user_data)
{
    record_call(user_data, 0, 0, NULL, NULL);
}

static void test_panic_in_get(gocore_etcd_client *client)
{
    gocore_etcd_kv_entry *entry = NULL;
    gocore_etcd_error *err;
    CHECK(gocore_etcd_kv_get(client, "k", 1, NULL, 0, &entry, &err) == GOCORE_ETCD_STATUS_INTERNAL);
    CHECK(entry == NULL && strstr(gocore_etcd_error_message(err), "asked for by a test") != NULL);
    CHECK(!gocore_etcd_error_retryable(err));
    gocore_etcd_error_free(err);
}

static void test_panic_in_connect(char **argv)
{
    gocore_etcd_client_config config = GOCORE_ETCD_CLIENT_CONFIG_INIT;
    gocore_etcd_client *client = NULL;
    config.endpoints = (const char *const *)(argv + 1);
    config.endpoints_len = 1;
    EXPECT(INTERNAL, gocore_etcd_client_connect(&config, &client, &err));
    CHECK(client == NULL);
}

/* The callback still runs exactly once, and gets the error. */
static void test_panic_in_lock_acquire(gocore_etcd_client *client)
{
    EXPECT(OK, gocore_etcd_lock_acquire_async(client, "panic", NULL, GOCORE_ETCD_WAIT_FOREVER, NULL, on_lock, &record,
                                              on_free, &err));
    wait_for_result(&record, GOCORE_ETCD_STATUS_INTERNAL);
    EXPECT(OK, gocore_etcd_lock_acquire_async(client, "panic", NULL, 20000, NULL, on_lock, &record, on_free, &err));
    gocore_etcd_lock_free(wait_for_result(&record, GOCORE_ETCD_STATUS_OK).object);
}

/* The subscription ends: user_data is freed, and cancel_wait returns. wait_until_freed returns the number of
 * callback calls. */
static void test_panic_in_subscription(gocore_etcd_client *client)
{
    gocore_etcd_subscription *subscription, *next;
    gocore_etcd_lock *lock;
    EXPECT(OK, gocore_etcd_lock_acquire(client, "panic", NULL, GOCORE_ETCD_WAIT_FOREVER, NULL, &lock, &err));
    EXPECT(OK, gocore_etcd_lock_on_lost(lock, on_lost, &record, on_free, &subscription, &err));
    CHECK(delete_prefix(client, "/go-core/locks/panic/") == 1 && wait_until_freed(&record) == 0);
    EXPECT(OK, gocore_etcd_subscription_cancel_wait(subscription, 10000, &err));
    EXPECT(OK, gocore_etcd_lock_on_lost(lock, on_lost, &record, on_free, &next, &err));
    CHECK(wait_until_freed(&record) == 1);
    gocore_etcd_subscription_free(subscription);
    gocore_etcd_subscription_free(next);
    gocore_etcd_lock_free(lock);
}

int main(int argc, char **argv)
{
    gocore_etcd_client *client;
    gocore_etcd_kv_entry *entry;

    CHECK(argc == 3);
    record_init(&record);
    if (strcmp(argv[2], "client.connect@entry") == 0)
        test_panic_in_connect(argv);
    client = connect_to(argv);
    if (strncmp(argv[2], "kv.get@", 7) == 0)
        test_panic_in_get(client);
    else if (strncmp(argv[2], "lock.", 5) == 0)
        test_panic_in_lock_acquire(client);
    else if (strcmp(argv[2], "subscription@callback") == 0)
        test_panic_in_subscription(client);
    put(client, "k", "v");
    EXPECT(OK, gocore_etcd_kv_get(client, "k", 1, NULL, 0, &entry, &err));
    gocore_etcd_kv_entry_free(entry);
    close_and_free(client);
    return 0;
}
