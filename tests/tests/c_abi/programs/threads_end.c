/* When the last client was closed, no thread of the library is left, so that valgrind finds none at the end. */
#include "check.h"

#include <dirent.h>

/* How many threads this process has. */
static int thread_count(void)
{
    DIR *tasks = opendir("/proc/self/task");
    int count = 0;

    CHECK(tasks != NULL);
    for (struct dirent *task = readdir(tasks); task != NULL; task = readdir(tasks))
        count += task->d_name[0] != '.';
    closedir(tasks);
    return count;
}

/* Whether only the main thread is left. The system may list a thread for a moment after it was joined. */
static int only_main_thread_left(void)
{
    int tries = 100;

    while (thread_count() > 1 && tries-- > 0)
        usleep(10000);
    return thread_count() == 1;
}

static void on_update(void *user_data, const gocore_etcd_kv_update *update)
{
    (void)user_data, (void)update;
}

static void on_put(void *user_data, gocore_etcd_status status, int64_t revision, gocore_etcd_error *error)
{
    (void)user_data, (void)status, (void)revision;
    gocore_etcd_error_free(error);
}

static int32_t work(void *user_data, gocore_etcd_leadership *leadership)
{
    (void)user_data, (void)leadership;
    return GOCORE_ETCD_RUN_DONE;
}

static void stop(void *user_data, int64_t token)
{
    (void)user_data, (void)token;
}

static gocore_etcd_client *connect_with_callback_mode(char **argv, int32_t callbacks)
{
    gocore_etcd_client_config config = GOCORE_ETCD_CLIENT_CONFIG_INIT;
    gocore_etcd_client *client;
    char name[64];
    const char *endpoints[] = {name};

    /* A host name is looked up on a thread of its own. */
    snprintf(name, sizeof name, "localhost:%s", strrchr(argv[1], ':') + 1);
    config.endpoints = endpoints;
    config.endpoints_len = 1;
    config.callbacks = callbacks;
    config.dial_timeout_ms = 60000;
    EXPECT(OK, gocore_etcd_client_connect(&config, &client, &err));
    return client;
}

static void test_close_ends_threads(char **argv, int32_t callbacks)
{
    gocore_etcd_client *client = connect_with_callback_mode(argv, callbacks), *other = connect_to(argv);
    gocore_etcd_subscription *watch, *run;

    /* A run has a thread of its own, which must not last as long as its subscription. */
    EXPECT(OK, gocore_etcd_election_run(client, "ends", "me", NULL, work, stop, NULL, NULL, &run, &err));
    EXPECT(OK, gocore_etcd_kv_watch(client, "/ends", 5, NULL, on_update, NULL, NULL, &watch, &err));
    EXPECT(OK, gocore_etcd_kv_put_async(client, "/ends", 5, "", 0, NULL, 0, on_put, NULL, NULL, &err));
    EXPECT(OK, gocore_etcd_kv_put(client, "/ends", 5, "", 0, NULL, 0, NULL, &err));
    EXPECT(OK, gocore_etcd_client_close(other, 0, &err));
    CHECK(thread_count() > 1);
    /* finish closes the client and, in dispatch mode, runs its remaining callbacks. */
    EXPECT(OK, gocore_etcd_client_finish(client, 0, &err));
    CHECK(only_main_thread_left());
    /* Calls still answer, and closing again leaves no thread either. */
    EXPECT(CLOSED, gocore_etcd_kv_put(client, "/ends", 5, "", 0, NULL, 0, NULL, &err));
    EXPECT(OK, gocore_etcd_client_close(client, 0, &err));
    CHECK(only_main_thread_left());
    gocore_etcd_subscription_free(watch);
    gocore_etcd_subscription_free(run);
    gocore_etcd_client_free(client);
    gocore_etcd_client_free(other);
}

int main(int argc, char **argv)
{
    CHECK(argc > 1);
    for (int round = 0; round < 5; ++round) {
        test_close_ends_threads(argv, GOCORE_ETCD_CALLBACKS_THREADS);
        test_close_ends_threads(argv, GOCORE_ETCD_CALLBACKS_DISPATCH);
    }
    return 0;
}
