/* A program with a poll loop: its callbacks run only on the thread that dispatches. */
#include "record.h"

#include <poll.h>
#include <time.h>

static void on_update(void *user_data, const gocore_etcd_kv_update *update)
{
    if (gocore_etcd_kv_update_kind(update) != GOCORE_ETCD_UPDATE_CONNECTED)
        record_call(user_data, gocore_etcd_kv_update_kind(update), 0, NULL, NULL);
}

static gocore_etcd_subscription *watch(gocore_etcd_client *client, struct record *record)
{
    gocore_etcd_subscription *subscription;
    record_init(record);
    EXPECT(OK, gocore_etcd_kv_watch(client, "/loop", 5, NULL, on_update, record, on_free, &subscription, &err));
    return subscription;
}

static void on_lock(void *user_data, gocore_etcd_status status, gocore_etcd_lock *lock, gocore_etcd_error *err)
{
    record_result(user_data, status, 0, lock, err);
}

static void wait_for_pending_callbacks(gocore_etcd_client *client)
{
    struct pollfd readable = {gocore_etcd_client_dispatch_fd(client), POLLIN, 0};
    CHECK(poll(&readable, 1, 60000) == 1);
}

/* Waits until callbacks are pending, and runs at most `max` of them (0: all). */
static void dispatch(gocore_etcd_client *client, size_t max)
{
    size_t count = 0;
    wait_for_pending_callbacks(client);
    EXPECT(OK, gocore_etcd_client_dispatch(client, max, 0, &count, &err));
    CHECK(count > 0 && (max == 0 || count <= max));
}

static void test_poll_loop(gocore_etcd_client *client, gocore_etcd_client *other)
{
    static struct record locked, one, two;
    gocore_etcd_subscription *first, *second;
    gocore_etcd_lock *lock;
    size_t count = 7;
    int n;

    EXPECT(OK, gocore_etcd_client_dispatch(client, 0, 0, &count, &err));
    CHECK(count == 0);
    record_init(&locked);
    EXPECT(OK, gocore_etcd_lock_acquire_async(client, "loop", NULL, GOCORE_ETCD_WAIT_FOREVER, NULL, on_lock, &locked,
                                              on_free, &err));
    dispatch(client, 1);
    CHECK(pthread_equal(locked.calls[0].thread, pthread_self()));
    lock = wait_for_result(&locked, GOCORE_ETCD_STATUS_OK).object;
    gocore_etcd_lock_free(lock);

    first = watch(client, &one);
    second = watch(client, &two);
    while (one.called < 1 || two.called < 1)
        dispatch(client, 1);
    for (n = 0; n < 30; n++)
        put(other, "/loop", "");
    while (one.called < 31 || two.called < 31)
        dispatch(client, 0);
    CHECK(pthread_equal(one.calls[30].thread, pthread_self()) && pthread_equal(two.calls[30].thread, pthread_self()));

    /* Nobody dispatches at this moment, so `gocore_etcd_subscription_cancel_wait` ends the subscription on this
     * thread. */
    end_subscription(second, &two);
    /* A change is pending when the client is closed. It is dropped, and only user_free is left to dispatch. */
    put(other, "/loop", "");
    wait_for_pending_callbacks(client);
    EXPECT(OK, gocore_etcd_client_close(client, 0, &err));
    while (one.freed == 0)
        EXPECT(OK, gocore_etcd_client_dispatch(client, 0, 10000, &count, &err));
    CHECK(one.called == 31);
    gocore_etcd_subscription_free(first);
}

/* Counts the updates of each kind. */
struct updates {
    size_t all, changes;
};

static void count_update(void *user_data, const gocore_etcd_kv_update *update)
{
    struct updates *updates = user_data;
    updates->all++;
    updates->changes += gocore_etcd_kv_update_kind(update) == GOCORE_ETCD_UPDATE_CHANGES;
}

static void test_each_event_counts_once(char **argv)
{
    gocore_etcd_client *client = connect_with(argv, GOCORE_ETCD_CALLBACKS_DISPATCH);
    gocore_etcd_subscription *subscription;
    struct updates ran = {0, 0};
    size_t count, counted = 0, written;

    EXPECT(OK, gocore_etcd_kv_watch(client, "/count", 6, NULL, count_update, &ran, NULL, &subscription, &err));
    for (written = 0; written < 5; written++) {
        while (ran.all == 0 || ran.changes < written) {
            EXPECT(OK, gocore_etcd_client_dispatch(client, 1, 60000, &count, &err));
            CHECK(count == 1);
            counted++;
        }
        EXPECT(OK, gocore_etcd_client_dispatch(client, 1, 0, &count, &err));
        counted += count;
        CHECK(counted == ran.all);
        put(client, "/count", "");
    }
    gocore_etcd_subscription_free(subscription);
    EXPECT(OK, gocore_etcd_client_finish(client, 0, &err));
    gocore_etcd_client_free(client);
}

/* Closing waits up to a second for the runtime, which cannot end before the watch's last callback. Of several tries, one
 * takes less unless each waits for that. */
static void test_close_does_not_wait_for_the_next_dispatch(char **argv)
{
    static struct record record;
    long long took_ms = 1000;
    for (int tries = 0; tries < 10 && took_ms >= 1000; tries++) {
        struct timespec began, ended;
        gocore_etcd_client *client = connect_with(argv, GOCORE_ETCD_CALLBACKS_DISPATCH);
        gocore_etcd_subscription *subscription = watch(client, &record);
        dispatch(client, 0);
        clock_gettime(CLOCK_MONOTONIC, &began);
        EXPECT(OK, gocore_etcd_client_close(client, 0, &err));
        clock_gettime(CLOCK_MONOTONIC, &ended);
        took_ms = (ended.tv_sec - began.tv_sec) * 1000LL + (ended.tv_nsec - began.tv_nsec) / 1000000;
        gocore_etcd_subscription_free(subscription);
        EXPECT(OK, gocore_etcd_client_finish(client, 0, &err));
        gocore_etcd_client_free(client);
    }
    CHECK(took_ms < 1000);
}

int main(int argc, char **argv)
{
    gocore_etcd_client *client, *threaded;
    gocore_etcd_subscription *subscription;
    static struct record record;
    size_t count = 7;

    CHECK(argc > 1);
    test_close_does_not_wait_for_the_next_dispatch(argv);
    test_each_event_counts_once(argv);
    threaded = connect_to(argv);
    EXPECT(WRONG_CONTEXT, gocore_etcd_client_dispatch(threaded, 0, 0, &count, &err));
    CHECK(count == 0 && gocore_etcd_client_dispatch_fd(threaded) == -1);
    client = connect_with(argv, GOCORE_ETCD_CALLBACKS_DISPATCH);
    test_poll_loop(client, threaded);
    gocore_etcd_client_free(client);

    /* After the client's handle was freed, nobody dispatches. The remaining callbacks run on threads of the library. */
    client = connect_with(argv, GOCORE_ETCD_CALLBACKS_DISPATCH);
    subscription = watch(client, &record);
    gocore_etcd_client_free(client);
    wait_for_calls(&record, 1);
    gocore_etcd_subscription_free(subscription);
    CHECK(wait_until_freed(&record) == 1);
    close_and_free(threaded);
    return 0;
}
