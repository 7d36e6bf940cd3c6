/* Locks over the C interface. Leaderships and leases share the code for losses, releases and guarded writes
 * (writes that apply only while the lock is held). */
#include "record.h"

/* The owner of a lock and each waiter have one key below this prefix. */
#define CONTENDER_PREFIX(key) "/go-core/locks/" key "/"

static gocore_etcd_lock *acquire(gocore_etcd_client *client, const char *key)
{
    gocore_etcd_lock_options options = GOCORE_ETCD_LOCK_OPTIONS_INIT;
    gocore_etcd_lock *lock;
    /* Under memcheck on a busy machine, the first renewal can take more than ten seconds. */
    options.ttl_ms = 60000;
    EXPECT(OK, gocore_etcd_lock_acquire(client, key, &options, 20000, NULL, &lock, &err));
    CHECK(gocore_etcd_lock_is_held(lock) && gocore_etcd_lock_token(lock) > 0);
    return lock;
}

static void on_lost(void *user_data)
{
    record_call(user_data, 0, 0, NULL, NULL);
}

static gocore_etcd_subscription *subscribe_to_loss(gocore_etcd_lock *lock, struct record *lost)
{
    gocore_etcd_subscription *subscription;
    record_init(lost);
    EXPECT(OK, gocore_etcd_lock_on_lost(lock, on_lost, lost, on_free, &subscription, &err));
    return subscription;
}

static void held_and_released(gocore_etcd_client *client)
{
    static struct record record;
    gocore_etcd_put_options leased = GOCORE_ETCD_PUT_OPTIONS_INIT;
    gocore_etcd_lock *lock = acquire(client, "/c/held/"), *second = lock;
    gocore_etcd_subscription *subscription = subscribe_to_loss(lock, &record);
    int64_t revision = 0;

    CHECK(strcmp(gocore_etcd_lock_key(lock), "/go-core/locks/c/held") == 0);
    EXPECT_WITHOUT_ERROR(NOT_ACQUIRED, gocore_etcd_lock_try_acquire(client, "c/held", NULL, 0, &second, &err));
    CHECK(second == NULL);
    EXPECT(DEADLINE_EXCEEDED, gocore_etcd_lock_acquire(client, "c/held", NULL, 100, NULL, &second, &err));
    CHECK(second == NULL);
    EXPECT_WITHOUT_ERROR(DEADLINE_EXCEEDED, gocore_etcd_lock_wait_lost(lock, 50, NULL, &err));
    EXPECT(OK, gocore_etcd_lock_put(lock, "/l/guarded", 10, "1", 1, NULL, 0, &revision, &err));
    CHECK(revision > gocore_etcd_lock_token(lock));
    leased.lease = 77;
    EXPECT(NOT_FOUND, gocore_etcd_lock_put(lock, "/l/guarded", 10, "2", 1, &leased, 0, NULL, &err));

    EXPECT(OK, gocore_etcd_lock_unlock(lock, 0, &err));
    EXPECT(OK, gocore_etcd_lock_unlock(lock, 5000, &err));
    CHECK(!gocore_etcd_lock_is_held(lock) && gocore_etcd_lock_loss_reason(lock) == 0);
    EXPECT(OK, gocore_etcd_lock_wait_lost(lock, GOCORE_ETCD_WAIT_FOREVER, NULL, &err));
    revision = 7;
    EXPECT(LOST, gocore_etcd_lock_put(lock, "/l/guarded", 10, "3", 1, NULL, 0, &revision, &err));
    CHECK(revision == 0);
    /* It was not lost, so the number of on_lost calls, which wait_until_freed returns, is 0. */
    CHECK(wait_until_freed(&record) == 0);
    gocore_etcd_subscription_free(subscription);
    gocore_etcd_lock_free(lock);

    /* Freeing the handle releases the lock too. A subscription does not keep it held. */
    EXPECT(OK, gocore_etcd_lock_try_acquire(client, "c/held", NULL, 0, &lock, &err));
    subscription = subscribe_to_loss(lock, &record);
    gocore_etcd_lock_free(lock);
    CHECK(wait_until_freed(&record) == 0);
    gocore_etcd_subscription_free(subscription);
    wait_for_key_count(client, CONTENDER_PREFIX("c/held"), 0);

    /* Without blocking: as soon as the call has begun, the lock is not held, and the handle may be freed. */
    lock = acquire(client, "c/held");
    EXPECT(OK, gocore_etcd_lock_unlock_async(lock, 0, on_done, &record, on_free, &err));
    CHECK(!gocore_etcd_lock_is_held(lock));
    gocore_etcd_lock_free(lock);
    wait_for_result(&record, GOCORE_ETCD_STATUS_OK);
    CHECK(count_keys(client, CONTENDER_PREFIX("c/held")) == 0);
}

static void guarded_transaction(gocore_etcd_client *client)
{
    gocore_etcd_lock *lock = acquire(client, "c/guard");
    gocore_etcd_txn txn = GOCORE_ETCD_TXN_INIT;
    gocore_etcd_txn_result *result;
    char *key = gocore_etcd_lock_guard_key(lock);
    const gocore_etcd_compare without_token = {.target = GOCORE_ETCD_TARGET_GUARD, .key = key, .key_len = strlen(key)};
    const gocore_etcd_compare is_absent = {.key = "/c/guarded", .key_len = 10};
    const gocore_etcd_op overwrite = {.kind = GOCORE_ETCD_OP_PUT, .key = "/c/guarded", .key_len = 10};

    txn.compares = &without_token;
    txn.compares_len = 1;
    EXPECT(INVALID_ARGUMENT, gocore_etcd_kv_txn(client, &txn, 0, &result, &err));
    gocore_etcd_string_free(key);
    txn.compares_len = 0;
    txn.guard = lock;
    EXPECT(OK, gocore_etcd_kv_txn(client, &txn, 0, &result, &err));
    CHECK(gocore_etcd_txn_result_succeeded(result));
    gocore_etcd_txn_result_free(result);
    EXPECT(OK, gocore_etcd_lock_unlock(lock, 0, &err));
    EXPECT(LOST, gocore_etcd_kv_txn(client, &txn, 0, &result, &err));
    CHECK(result == NULL);

    /* With another condition, the guard protects an else branch that writes. */
    txn.compares = &is_absent;
    txn.compares_len = 1;
    txn.else_ops = &overwrite;
    txn.else_ops_len = 1;
    EXPECT(LOST, gocore_etcd_kv_txn(client, &txn, 0, &result, &err));
    CHECK(count_keys(client, "/c/guarded") == 0);
    gocore_etcd_lock_free(lock);
}

/* If somebody deletes the owner's key, the lock is lost at once, and every function reports that. */
static void test_key_deleted(gocore_etcd_client *client)
{
    static struct record record, late, cancelled;
    gocore_etcd_lock *lock = acquire(client, "c/taken");
    gocore_etcd_subscription *first = subscribe_to_loss(lock, &record);
    gocore_etcd_subscription *second = subscribe_to_loss(lock, &cancelled);

    gocore_etcd_subscription_cancel(second);
    CHECK(wait_until_freed(&cancelled) == 0);
    gocore_etcd_subscription_free(second);
    /* The library watches a lock's own key only after the lock was held for 20 ms. */
    EXPECT_WITHOUT_ERROR(DEADLINE_EXCEEDED, gocore_etcd_lock_wait_lost(lock, 300, NULL, &err));
    CHECK(gocore_etcd_lock_loss_reason(lock) == 0 && delete_prefix(client, CONTENDER_PREFIX("c/taken")) == 1);
    EXPECT(OK, gocore_etcd_lock_wait_lost(lock, 20000, NULL, &err));
    CHECK(!gocore_etcd_lock_is_held(lock) && gocore_etcd_lock_loss_reason(lock) == GOCORE_ETCD_LOSS_DELETED);
    EXPECT(LOST, gocore_etcd_lock_put(lock, "/l/guarded", 10, "1", 1, NULL, 0, NULL, &err));
    EXPECT(LOST, gocore_etcd_lock_unlock(lock, 0, &err));
    CHECK(wait_until_freed(&record) == 1);
    /* After the loss, the callback runs at once. */
    second = subscribe_to_loss(lock, &late);
    CHECK(wait_until_freed(&late) == 1);
    gocore_etcd_subscription_free(first);
    gocore_etcd_subscription_free(second);
    gocore_etcd_lock_free(lock);
}

struct waiter {
    gocore_etcd_client *client;
    gocore_etcd_cancel_token *token;
    gocore_etcd_lock *lock;
    int has_started;
};

static void *wait_until_cancelled(void *argument)
{
    struct waiter *waiter = argument;
    gocore_etcd_lock *lock;
    EXPECT(CANCELLED, gocore_etcd_lock_acquire(waiter->client, "c/cancel", NULL, GOCORE_ETCD_WAIT_FOREVER,
                                               waiter->token, &lock, &err));
    CHECK(lock == NULL);
    return NULL;
}

/* If a client is freed while a call waits, the call continues and can still be cancelled. Then it leaves the queue. */
static void client_freed_during_a_call(char **argv, gocore_etcd_client *other)
{
    gocore_etcd_lock *lock = acquire(other, "c/cancel");
    struct waiter waiter;
    pthread_t thread;
    waiter.client = connect_to(argv);
    waiter.token = gocore_etcd_cancel_token_new();
    CHECK(pthread_create(&thread, NULL, wait_until_cancelled, &waiter) == 0);
    wait_for_key_count(other, CONTENDER_PREFIX("c/cancel"), 2);
    gocore_etcd_client_free(waiter.client);
    usleep(100000);
    CHECK(count_keys(other, CONTENDER_PREFIX("c/cancel")) == 2 && !gocore_etcd_cancel_token_is_cancelled(waiter.token));
    gocore_etcd_cancel_token_cancel(waiter.token);
    pthread_join(thread, NULL);
    wait_for_key_count(other, CONTENDER_PREFIX("c/cancel"), 1);
    /* With a token that is already cancelled, a call returns at once. */
    CHECK(gocore_etcd_cancel_token_is_cancelled(waiter.token));
    EXPECT(CANCELLED, gocore_etcd_lock_wait_lost(lock, GOCORE_ETCD_WAIT_FOREVER, waiter.token, &err));
    gocore_etcd_cancel_token_free(waiter.token);
    gocore_etcd_lock_free(lock);
}

static void *wait_for_loss(void *argument)
{
    struct waiter *waiter = argument;
    __atomic_store_n(&waiter->has_started, 1, __ATOMIC_RELEASE);
    EXPECT(OK, gocore_etcd_lock_wait_lost(waiter->lock, GOCORE_ETCD_WAIT_FOREVER, NULL, &err));
    return NULL;
}

/* If a lock is freed while another thread waits for its loss, that call returns OK, and the lock is released. */
static void lock_freed_during_a_call(gocore_etcd_client *client)
{
    struct waiter waiter;
    pthread_t thread;
    waiter.lock = acquire(client, "c/freed");
    waiter.has_started = 0;
    CHECK(pthread_create(&thread, NULL, wait_for_loss, &waiter) == 0);
    while (!__atomic_load_n(&waiter.has_started, __ATOMIC_ACQUIRE))
        usleep(1000);
    /* Give the thread time to enter the call. */
    usleep(200000);
    gocore_etcd_lock_free(waiter.lock);
    pthread_join(thread, NULL);
    wait_for_key_count(client, CONTENDER_PREFIX("c/freed"), 0);
}

/* Closing a client releases its locks. Freeing its handle does not, because locks keep their client alive. */
static void test_close(char **argv, gocore_etcd_client *other)
{
    gocore_etcd_client *client = connect_to(argv);
    gocore_etcd_lock *lock = acquire(client, "c/closed");
    EXPECT(OK, gocore_etcd_client_close(client, 0, &err));
    CHECK(!gocore_etcd_lock_is_held(lock) && gocore_etcd_lock_loss_reason(lock) == GOCORE_ETCD_LOSS_CLOSED);
    EXPECT(CLOSED, gocore_etcd_lock_put(lock, "/l/guarded", 10, "1", 1, NULL, 0, NULL, &err));
    CHECK(count_keys(other, CONTENDER_PREFIX("c/closed")) == 0);
    gocore_etcd_client_free(client);
    gocore_etcd_lock_free(lock);

    client = connect_to(argv);
    lock = acquire(client, "c/kept");
    gocore_etcd_client_free(client);
    usleep(100000);
    EXPECT(OK, gocore_etcd_lock_put(lock, "/l/guarded", 10, "1", 1, NULL, 0, NULL, &err));
    gocore_etcd_lock_free(lock);
    wait_for_key_count(other, CONTENDER_PREFIX("c/kept"), 0);
}

static void test_the_lock_of_a_run_is_held_until_both_handles_are_freed(gocore_etcd_client *client)
{
    gocore_etcd_once_options options = GOCORE_ETCD_ONCE_OPTIONS_INIT;
    gocore_etcd_run *run;
    gocore_etcd_lock *lock;

    options.due_ms = 1234567;
    options.ttl_ms = 600000; /* longer than the wait below, so that only a release ends it */
    EXPECT(OK, gocore_etcd_job_once(client, "c/run", &options, 0, &run, &err));
    lock = gocore_etcd_run_lock(run);
    gocore_etcd_run_free(run);
    /* Nothing happens, also not in the background. */
    EXPECT_WITHOUT_ERROR(DEADLINE_EXCEEDED, gocore_etcd_lock_wait_lost(lock, 200, NULL, &err));
    EXPECT(OK, gocore_etcd_lock_put(lock, "/l/guarded", 10, "1", 1, NULL, 0, NULL, &err));
    CHECK(count_keys(client, CONTENDER_PREFIX("c/run")) == 1);
    gocore_etcd_lock_free(lock);
    wait_for_key_count(client, CONTENDER_PREFIX("c/run"), 0);
}

int main(int argc, char **argv)
{
    gocore_etcd_client *client;
    CHECK(argc > 1);
    client = connect_to(argv);
    held_and_released(client);
    guarded_transaction(client);
    test_key_deleted(client);
    client_freed_during_a_call(argv, client);
    lock_freed_during_a_call(client);
    test_the_lock_of_a_run_is_held_until_both_handles_are_freed(client);
    test_close(argv, client);
    close_and_free(client);
    return 0;
}
