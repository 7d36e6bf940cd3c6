/* The rules for callbacks that the header's introduction lists. The library keeps them in one place for all kinds of
 * subscriptions, and in one place for all calls that do not block. So the tests use watches as subscriptions, because a
 * put causes an event, and acquisitions of a lock as such calls, because they can wait. */
#include "record.h"

/* The user_data of a watch. */
struct watcher {
    /* First, so that `on_free` can treat the watcher as a record. */
    struct record record;
    /* Called first by the callback, if it is not NULL. */
    void (*act)(struct watcher *);
    gocore_etcd_client *client;
    gocore_etcd_subscription *subscription;
    /* 1 while the callback runs. */
    int in_callback;
};

static struct watcher one, two;

/* Records snapshots and changes. */
static void on_update(void *user_data, const gocore_etcd_kv_update *update)
{
    struct watcher *watcher = user_data;
    if (gocore_etcd_kv_update_kind(update) == GOCORE_ETCD_UPDATE_CONNECTED)
        return;
    CHECK(__atomic_fetch_add(&watcher->in_callback, 1, __ATOMIC_SEQ_CST) == 0);
    if (watcher->act != NULL)
        watcher->act(watcher);
    __atomic_fetch_sub(&watcher->in_callback, 1, __ATOMIC_SEQ_CST);
    record_call(&watcher->record, gocore_etcd_kv_update_kind(update), 0, NULL, NULL);
}

/* Starts a watch, which calls back at once with a snapshot. */
static void watch(struct watcher *watcher, gocore_etcd_client *client, const char *key, void (*act)(struct watcher *))
{
    record_init(&watcher->record);
    watcher->act = act;
    watcher->client = client;
    watcher->in_callback = 0;
    watcher->subscription = NULL;
    EXPECT(OK, gocore_etcd_kv_watch(client, key, strlen(key), NULL, on_update, watcher, on_free,
                                    &watcher->subscription, &err));
}

static void wait_until_in_callback(struct watcher *watcher)
{
    while (!__atomic_load_n(&watcher->in_callback, __ATOMIC_SEQ_CST))
        usleep(1000);
}

/* Returns the subscription and clears the field, so that only one thread frees it. */
static gocore_etcd_subscription *take_subscription(struct watcher *watcher)
{
    return __atomic_exchange_n(&watcher->subscription, NULL, __ATOMIC_SEQ_CST);
}

/* Uses 4 MiB of stack, in frames that valgrind does not take for another stack. */
static int use_stack(int frames)
{
    volatile char frame[64 * 1024];
    frame[0] = (char)frames;
    return frames == 0 ? 0 : frame[0] - (char)frames + use_stack(frames - 1);
}

static void frees_its_subscription(struct watcher *watcher)
{
    /* The subscription was written before the first callback. */
    CHECK(watcher->subscription != NULL);
    gocore_etcd_subscription_free(take_subscription(watcher));
}

static void cancels_its_subscription(struct watcher *watcher)
{
    (void)watcher;
    CHECK(gocore_etcd_subscription_cancel_current() && gocore_etcd_subscription_cancel_current());
}

/* At the first change, after both have received their snapshots. */
static void frees_the_other_subscription(struct watcher *watcher)
{
    if (watcher->record.called > 0)
        gocore_etcd_subscription_free(take_subscription(watcher == &one ? &two : &one));
}

/* Everything is allowed inside a callback, except waiting for callbacks. */
static void uses_stack_and_blocking_calls(struct watcher *watcher)
{
    gocore_etcd_lock *lock;
    CHECK(use_stack(64) == 0);
    EXPECT(OK, gocore_etcd_lock_acquire(watcher->client, "cb/inside", NULL, 20000, NULL, &lock, &err));
    EXPECT(OK, gocore_etcd_lock_unlock(lock, 0, &err));
    gocore_etcd_lock_free(lock);
    EXPECT(WRONG_CONTEXT, gocore_etcd_subscription_cancel_wait(watcher->subscription, 1000, &err));
}

static void test_inside_a_callback(gocore_etcd_client *client)
{
    watch(&one, client, "/cb/own", frees_its_subscription);
    CHECK(wait_until_freed(&one.record) == 1);
    watch(&one, client, "/cb/own", cancels_its_subscription);
    CHECK(wait_until_freed(&one.record) == 1 && !gocore_etcd_subscription_cancel_current());
    gocore_etcd_subscription_free(one.subscription);

    watch(&one, client, "/cb/everything", uses_stack_and_blocking_calls);
    wait_for_calls(&one.record, 1);
    end_subscription(one.subscription, &one.record);

    /* Neither waits for the other. One may end the other before that has called back. */
    watch(&one, client, "/cb/each", frees_the_other_subscription);
    watch(&two, client, "/cb/each", frees_the_other_subscription);
    wait_for_calls(&one.record, 1);
    wait_for_calls(&two.record, 1);
    put(client, "/cb/each", "");
    while (!__atomic_load_n(&one.record.freed, __ATOMIC_SEQ_CST) && !__atomic_load_n(&two.record.freed, __ATOMIC_SEQ_CST))
        usleep(1000);
    gocore_etcd_subscription_free(take_subscription(&one));
    gocore_etcd_subscription_free(take_subscription(&two));
    CHECK(wait_until_freed(&one.record) + wait_until_freed(&two.record) > 2);
}

static void on_free_waiting(void *user_data)
{
    struct watcher *watcher = user_data;
    EXPECT(WRONG_CONTEXT, gocore_etcd_subscription_cancel_wait(watcher->subscription, 0, &err));
    on_free(user_data);
}

/* Waiting for callbacks is not allowed inside `user_free` either, on whatever thread that runs. */
static void test_inside_user_free(gocore_etcd_client *client)
{
    int uses_cancel_wait;
    for (uses_cancel_wait = 0; uses_cancel_wait < 2; uses_cancel_wait++) {
        record_init(&one.record);
        one.act = NULL;
        EXPECT(OK, gocore_etcd_kv_watch(client, "/cb", 3, NULL, on_update, &one, on_free_waiting, &one.subscription, &err));
        wait_for_calls(&one.record, 1);
        if (uses_cancel_wait)
            EXPECT(OK, gocore_etcd_subscription_cancel_wait(one.subscription, 0, &err));
        else
            gocore_etcd_subscription_cancel(one.subscription);
        CHECK(wait_until_freed(&one.record) == 1);
        gocore_etcd_subscription_free(one.subscription);
    }
}

static int unblocked;

static void blocks(struct watcher *watcher)
{
    (void)watcher;
    while (!__atomic_load_n(&unblocked, __ATOMIC_SEQ_CST))
        usleep(1000);
}

/* A slow callback delays its own subscription only. `cancel` does not wait for it, and `cancel_wait` does. */
static void test_slow_callback(gocore_etcd_client *client)
{
    watch(&one, client, "/cb/slow", blocks);
    wait_until_in_callback(&one);
    watch(&two, client, "/cb/slow", NULL);
    wait_for_calls(&two.record, 1);
    put(client, "/cb/slow", "");
    wait_for_calls(&two.record, 2);
    end_subscription(two.subscription, &two.record);
    gocore_etcd_subscription_cancel(one.subscription);
    EXPECT(DEADLINE_EXCEEDED, gocore_etcd_subscription_cancel_wait(one.subscription, 1, &err));
    CHECK(one.record.called == 0 && one.record.freed == 0);
    __atomic_store_n(&unblocked, 1, __ATOMIC_SEQ_CST);
    end_subscription(one.subscription, &one.record);
    CHECK(one.record.called == 1);
}

static int stop_writing, events;

static void *writes(void *client)
{
    while (!__atomic_load_n(&stop_writing, __ATOMIC_SEQ_CST))
        put(client, "/cb/race", "");
    return NULL;
}

/* Counts the events. There are too many for a record. */
static void on_event(void *user_data, const gocore_etcd_kv_update *update)
{
    struct record *record = user_data;
    (void)update;
    CHECK(__atomic_load_n(&record->freed, __ATOMIC_SEQ_CST) == 0);
    __atomic_fetch_add(&events, 1, __ATOMIC_SEQ_CST);
}

/* When `cancel_wait` has returned, no callback runs any more, although events arrive all the time. */
static void test_cancel_in_flight(gocore_etcd_client *client)
{
    gocore_etcd_subscription *subscription;
    static struct record record;
    pthread_t writer;
    int n, before;
    CHECK(pthread_create(&writer, NULL, writes, client) == 0);
    for (n = 0; n < 20; n++) {
        record_init(&record);
        events = 0;
        EXPECT(OK, gocore_etcd_kv_watch(client, "/cb/race", 8, NULL, on_event, &record, on_free, &subscription, &err));
        while (__atomic_load_n(&events, __ATOMIC_SEQ_CST) < n)
            usleep(100);
        EXPECT(OK, gocore_etcd_subscription_cancel_wait(subscription, 0, &err));
        before = events;
        CHECK(record.freed == 1);
        EXPECT(OK, gocore_etcd_subscription_cancel_wait(subscription, 0, &err));
        put(client, "/cb/race", "");
        gocore_etcd_subscription_free(subscription);
        CHECK(events == before && record.freed == 1);
    }
    __atomic_store_n(&stop_writing, 1, __ATOMIC_SEQ_CST);
    pthread_join(writer, NULL);
}

static void on_lock(void *user_data, gocore_etcd_status status, gocore_etcd_lock *lock, gocore_etcd_error *err)
{
    record_result(user_data, status, 0, lock, err);
}

/* Records the calls of `on_lock`. */
static struct record answer;

#define ACQUIRE(client, key, timeout_ms, token)                                                                        \
    gocore_etcd_lock_acquire_async(client, key, NULL, timeout_ms, token, on_lock, &answer, on_free, &err)

/* However a call that does not block ends, its callback runs once and then user_free. */
static void test_async_calls(char **argv, gocore_etcd_client *client)
{
    gocore_etcd_cancel_token *token = gocore_etcd_cancel_token_new();
    gocore_etcd_client *closing_client = connect_to(argv);
    gocore_etcd_lock *lock;

    record_init(&answer);
    EXPECT(OK, ACQUIRE(client, "cb/a", GOCORE_ETCD_WAIT_FOREVER, NULL));
    lock = wait_for_result(&answer, GOCORE_ETCD_STATUS_OK).object;
    CHECK(gocore_etcd_lock_is_held(lock));
    EXPECT(OK, ACQUIRE(client, "cb/a", 100, NULL));
    CHECK(strstr(wait_for_result(&answer, GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED).text, "cb/a") != NULL);
    EXPECT(OK, ACQUIRE(client, "cb/a", GOCORE_ETCD_WAIT_FOREVER, token));
    gocore_etcd_cancel_token_cancel(token);
    gocore_etcd_cancel_token_free(token);
    wait_for_result(&answer, GOCORE_ETCD_STATUS_CANCELLED);

    /* A refused call has freed user_data when it returns. That includes refused names. */
    REFUSED("key", ACQUIRE(client, NULL, GOCORE_ETCD_WAIT_FOREVER, NULL));
    check_not_started(&answer);
    REFUSED("key", ACQUIRE(client, " / ", GOCORE_ETCD_WAIT_FOREVER, NULL));
    check_not_started(&answer);
    REFUSED("subscription", gocore_etcd_kv_watch(client, "k", 1, NULL, on_update, &answer, on_free, NULL, &err));
    check_not_started(&answer);

    /* Closing the client ends the call, and no other begins. */
    EXPECT(OK, ACQUIRE(closing_client, "cb/a", GOCORE_ETCD_WAIT_FOREVER, NULL));
    EXPECT(OK, gocore_etcd_client_close(closing_client, 0, &err));
    CHECK(answer.freed == 1);
    wait_for_result(&answer, GOCORE_ETCD_STATUS_CLOSED);
    EXPECT(CLOSED, ACQUIRE(closing_client, "cb/a", GOCORE_ETCD_WAIT_FOREVER, NULL));
    check_not_started(&answer);
    gocore_etcd_client_free(closing_client);
    gocore_etcd_lock_free(lock);
}

/* Returns from the first change only after closing has begun. */
static void waits_for_closing(struct watcher *watcher)
{
    if (watcher->record.called == 0)
        return;
    while (gocore_etcd_kv_put(watcher->client, "/cb/open", 8, "", 0, NULL, 0, NULL, NULL) != GOCORE_ETCD_STATUS_CLOSED)
        usleep(1000);
}

/* Closing inside a callback waits for etcd, but not for this callback. */
static void closes(struct watcher *watcher)
{
    EXPECT(OK, gocore_etcd_client_close(watcher->client, 0, &err));
}

/* Closing the client ends its subscriptions and waits for the running callbacks. No callback begins once it has
 * started, although changes are waiting. */
static void test_close(char **argv, gocore_etcd_client *other)
{
    gocore_etcd_client *client = connect_to(argv);
    int n;
    watch(&one, client, "/cb/close", waits_for_closing);
    watch(&two, client, "/cb/idle", NULL);
    wait_for_calls(&one.record, 1);
    wait_for_calls(&two.record, 1);
    for (n = 0; n < 20; n++)
        put(other, "/cb/close", "");
    wait_until_in_callback(&one);
    EXPECT(OK, gocore_etcd_client_close(client, 0, &err));
    CHECK(one.record.freed == 1 && two.record.freed == 1 && one.record.called == 2);
    gocore_etcd_subscription_free(one.subscription);
    gocore_etcd_subscription_free(two.subscription);
    gocore_etcd_client_free(client);

    client = connect_to(argv);
    watch(&one, client, "/cb/close", closes);
    CHECK(wait_until_freed(&one.record) == 1);
    EXPECT(CLOSED, gocore_etcd_kv_put(client, "k", 1, "v", 1, NULL, 0, NULL, &err));
    gocore_etcd_subscription_free(one.subscription);
    gocore_etcd_client_free(client);
}

static void on_state(void *user_data, int32_t state)
{
    record_call(user_data, state, 0, NULL, NULL);
}

/* Closing deregisters, so it causes an event itself. No callback begins for that one either. */
static void test_close_with_a_registration(char **argv)
{
    static struct record states;
    gocore_etcd_client *client = connect_to(argv);
    gocore_etcd_descriptor instance = GOCORE_ETCD_DESCRIPTOR_INIT;
    gocore_etcd_registration *registration;
    gocore_etcd_subscription *subscription;
    int n;
    instance.name = instance.id = instance.address = "closing";
    record_init(&states);
    EXPECT(OK, gocore_etcd_registry_register(client, &instance, NULL, 0, &registration, &err));
    EXPECT(OK, gocore_etcd_registration_on_state(registration, on_state, &states, on_free, &subscription, &err));
    wait_for_state(&states, GOCORE_ETCD_REGISTRATION_REGISTERED);
    EXPECT(OK, gocore_etcd_client_close(client, 0, &err));
    CHECK(states.freed == 1 && gocore_etcd_registration_state(registration) == GOCORE_ETCD_REGISTRATION_DEREGISTERED);
    for (n = 0; n < states.called; n++)
        CHECK(states.calls[n].state != GOCORE_ETCD_REGISTRATION_DEREGISTERED);
    gocore_etcd_subscription_free(subscription);
    gocore_etcd_registration_free(registration);
    gocore_etcd_client_free(client);
}

static void on_lock_slowly(void *user_data, gocore_etcd_status status, gocore_etcd_lock *lock, gocore_etcd_error *err)
{
    usleep(200000);
    on_lock(user_data, status, lock, err);
}

static void on_closed(void *user_data, gocore_etcd_status status, gocore_etcd_error *err)
{
    CHECK(answer.freed == 1);
    on_done(user_data, status, err);
}

/* Closing without blocking: its callback runs last, so it can free what the other callbacks use. */
static void test_close_async(char **argv, gocore_etcd_client *other)
{
    gocore_etcd_client *client = connect_to(argv);
    static struct record done;
    gocore_etcd_lock *lock;
    record_init(&done);
    EXPECT(OK, gocore_etcd_lock_acquire(other, "cb/close", NULL, GOCORE_ETCD_WAIT_FOREVER, NULL, &lock, &err));
    EXPECT(OK, gocore_etcd_lock_acquire_async(client, "cb/close", NULL, GOCORE_ETCD_WAIT_FOREVER, NULL,
                                              on_lock_slowly, &answer, on_free, &err));
    EXPECT(OK, gocore_etcd_client_close_async(client, 0, on_closed, &done, on_free, &err));
    wait_for_result(&done, GOCORE_ETCD_STATUS_OK);
    wait_for_result(&answer, GOCORE_ETCD_STATUS_CLOSED);
    gocore_etcd_client_free(client);
    gocore_etcd_lock_free(lock);
}

/* Subscriptions and calls keep their client alive. */
static void test_client_freed_first(char **argv, gocore_etcd_client *other)
{
    gocore_etcd_client *client = connect_to(argv);
    watch(&one, client, "/cb/alone", NULL);
    EXPECT(OK, ACQUIRE(client, "cb/alone", GOCORE_ETCD_WAIT_FOREVER, NULL));
    gocore_etcd_client_free(client);
    gocore_etcd_lock_free(wait_for_result(&answer, GOCORE_ETCD_STATUS_OK).object);
    wait_for_calls(&one.record, 1);
    put(other, "/cb/alone", "");
    wait_for_calls(&one.record, 2);
    gocore_etcd_subscription_free(one.subscription);
    CHECK(wait_until_freed(&one.record) == 2);
}

static void on_log(void *user_data, const gocore_etcd_log_record *log)
{
    struct record *record = user_data;
    CHECK(gocore_etcd_log_record_level(log) <= GOCORE_ETCD_LOG_INFO);
    CHECK(strncmp(gocore_etcd_log_record_target(log), "gocore_etcd", 11) == 0);
    CHECK(gocore_etcd_log_record_dropped(log) == 0);
    if (strstr(gocore_etcd_log_record_message(log), "connected prefix=") != NULL)
        record_call(record, 0, 0, NULL, NULL);
}

static void test_log(char **argv)
{
    static struct record record;
    gocore_etcd_subscription *subscription;
    record_init(&record);
    EXPECT(OK, gocore_etcd_log_subscribe(GOCORE_ETCD_LOG_INFO, on_log, &record, on_free, &subscription, &err));
    close_and_free(connect_to(argv));
    wait_for_calls(&record, 1);
    end_subscription(subscription, &record);
}

int main(int argc, char **argv)
{
    gocore_etcd_client *client;
    CHECK(argc > 1);
    test_log(argv);
    client = connect_to(argv);
    test_inside_a_callback(client);
    test_inside_user_free(client);
    test_slow_callback(client);
    test_cancel_in_flight(client);
    test_async_calls(argv, client);
    test_close(argv, client);
    test_close_with_a_registration(argv);
    test_close_async(argv, client);
    test_client_freed_first(argv, client);
    close_and_free(client);
    return 0;
}
