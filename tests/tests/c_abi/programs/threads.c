/* Application threads that wait in the library may run its I/O. Tests that this works with small stacks and with
 * threads that are cancelled. */
#include "check.h"

#include <pthread.h>
#include <stdatomic.h>

static const char LOCK[] = "threads";
static const char CONTENDER_PREFIX[] = "/go-core/locks/threads/";

/* After this many requests, a thread that is the only one waiting runs the library's I/O itself. */
#define WARM_UP_REQUESTS 50

static void send_get_requests(gocore_etcd_client *client)
{
    int i;
    for (i = 0; i < WARM_UP_REQUESTS; i++) {
        gocore_etcd_kv_entry *entry;
        EXPECT(OK, gocore_etcd_kv_get(client, "/c/threads", 10, NULL, 0, &entry, &err));
        CHECK(entry == NULL);
    }
}

static void *on_a_small_stack(void *client)
{
    gocore_etcd_lock *lock;
    send_get_requests(client);
    EXPECT(OK, gocore_etcd_lock_acquire(client, LOCK, NULL, GOCORE_ETCD_WAIT_FOREVER, NULL, &lock, &err));
    send_get_requests(client);
    EXPECT(OK, gocore_etcd_lock_unlock(lock, 0, &err));
    gocore_etcd_lock_free(lock);
    return NULL;
}

/* A thread whose stack is too small for the library's I/O can wait like any other thread. */
static void test_small_stacks(gocore_etcd_client *client)
{
    pthread_attr_t attributes;
    pthread_t thread;
    CHECK(pthread_attr_init(&attributes) == 0 && pthread_attr_setstacksize(&attributes, 256 * 1024) == 0);
    CHECK(pthread_create(&thread, &attributes, on_a_small_stack, client) == 0);
    CHECK(pthread_join(thread, NULL) == 0 && pthread_attr_destroy(&attributes) == 0);
}

static atomic_int started;
static atomic_int returned;
static gocore_etcd_cancel_token *cancel_token;

static void *waits_for_the_lock(void *client)
{
    gocore_etcd_lock *lock;
    send_get_requests(client);
    atomic_store(&started, 1);
    EXPECT(CANCELLED, gocore_etcd_lock_acquire(client, LOCK, NULL, GOCORE_ETCD_WAIT_FOREVER, cancel_token, &lock,
                                               &err));
    CHECK(lock == NULL);
    atomic_store(&returned, 1);
    pthread_testcancel();
    return NULL;
}

/* A thread that is cancelled inside a call ends after the call. Other threads are not affected, and nothing is left in
 * etcd. */
static void test_cancelled_threads(gocore_etcd_client *client)
{
    gocore_etcd_lock *held;
    pthread_t thread;
    void *thread_result;
    EXPECT(OK, gocore_etcd_lock_acquire(client, LOCK, NULL, GOCORE_ETCD_WAIT_FOREVER, NULL, &held, &err));
    cancel_token = gocore_etcd_cancel_token_new();
    CHECK(pthread_create(&thread, NULL, waits_for_the_lock, client) == 0);
    /* Let the thread be alone in the library for a while, so that it runs the library's I/O, in system calls that are
     * cancellation points. */
    while (!atomic_load(&started))
        usleep(1000);
    usleep(20000);
    while (count_keys(client, CONTENDER_PREFIX) < 2)
        usleep(1000);
    CHECK(pthread_cancel(thread) == 0);
    /* If the thread had ended inside the call, nobody would run the I/O, and these requests would hang. */
    send_get_requests(client);
    gocore_etcd_cancel_token_cancel(cancel_token);
    CHECK(pthread_join(thread, &thread_result) == 0);
    CHECK(thread_result == PTHREAD_CANCELED && atomic_load(&returned));
    while (count_keys(client, CONTENDER_PREFIX) > 1)
        usleep(1000);
    send_get_requests(client);
    EXPECT(OK, gocore_etcd_lock_unlock(held, 0, &err));
    gocore_etcd_lock_free(held);
    gocore_etcd_cancel_token_free(cancel_token);
}

int main(int argc, char **argv)
{
    gocore_etcd_client *client;
    CHECK(argc == 2);
    client = connect_to(argv);
    send_get_requests(client);
    test_small_stacks(client);
    test_cancelled_threads(client);
    close_and_free(client);
    return 0;
}
