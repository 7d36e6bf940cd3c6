/* After a fork, the parent's handles fail with WRONG_CONTEXT in the child, and freeing them releases nothing. New
 * clients work there. The parent is not affected. The program forks while other threads are inside the library, in the
 * work of gocore_etcd_election_run, and in a callback that it dispatches. */
#include "record.h"

#include <poll.h>
#include <signal.h>
#include <sys/wait.h>

static char **arguments;
static gocore_etcd_client *client;
static gocore_etcd_lock *lock;
static gocore_etcd_leadership *leadership;
static gocore_etcd_candidacy *candidacy;
static gocore_etcd_registration *registration;
static gocore_etcd_config_source *source, *file_source;
static gocore_etcd_config_manager *manager;
static gocore_etcd_subscription *watch, *election_run;
static gocore_etcd_cancel_token *token;
static int stop_putting, freed, updates;

static void count_free(void *user_data)
{
    (void)user_data;
    __atomic_fetch_add(&freed, 1, __ATOMIC_SEQ_CST);
}

static void on_update(void *user_data, const gocore_etcd_kv_update *update)
{
    (void)user_data;
    (void)update;
    __atomic_fetch_add(&updates, 1, __ATOMIC_SEQ_CST);
}

/* Waits until `on_update` was called again. */
static void until_updated(int before)
{
    while (__atomic_load_n(&updates, __ATOMIC_SEQ_CST) == before)
        usleep(1000);
}

static void in_the_child(void)
{
    const int freed_before = freed, updates_before = updates;
    gocore_etcd_kv_entry *entry;
    gocore_etcd_lock *other = (gocore_etcd_lock *)&output_sentinel;
    gocore_etcd_client *child_client;
    gocore_etcd_subscription *child_watch;
    char *json;

    EXPECT(WRONG_CONTEXT, gocore_etcd_kv_get(client, "/fork", 5, NULL, 0, &entry, &err));
    EXPECT(WRONG_CONTEXT, gocore_etcd_lock_acquire(client, "f2", NULL, GOCORE_ETCD_WAIT_FOREVER, NULL, &other, &err));
    CHECK(other == NULL);
    EXPECT(WRONG_CONTEXT, gocore_etcd_lock_unlock(lock, 0, &err));
    EXPECT(WRONG_CONTEXT, gocore_etcd_lock_wait_lost(lock, GOCORE_ETCD_WAIT_FOREVER, NULL, &err));
    CHECK(!gocore_etcd_lock_is_held(lock) && gocore_etcd_lock_token(lock) > 0);
    EXPECT(WRONG_CONTEXT, gocore_etcd_leadership_proclaim(leadership, "child", 0, &err));
    CHECK(!gocore_etcd_leadership_is_leader(leadership) && gocore_etcd_leadership_token(leadership) > 0);
    EXPECT(WRONG_CONTEXT, gocore_etcd_candidacy_resign(candidacy, 0, &err));
    CHECK(gocore_etcd_candidacy_state(candidacy) == 0 && gocore_etcd_candidacy_leadership(candidacy) == NULL);
    EXPECT(WRONG_CONTEXT, gocore_etcd_registration_deregister(registration, 0, &err));
    CHECK(gocore_etcd_registration_state(registration) == 0 && gocore_etcd_registration_info(registration) == NULL);
    CHECK(strcmp(gocore_etcd_registration_key(registration), "/go-core/services/f/parent") == 0);
    EXPECT(WRONG_CONTEXT, gocore_etcd_config_source_load(source, 0, &json, NULL, &err));
    EXPECT(WRONG_CONTEXT, gocore_etcd_config_source_save(file_source, "{}", NULL, 0, NULL, &err));
    EXPECT(WRONG_CONTEXT, gocore_etcd_config_manager_read(manager, 0, &err));
    CHECK(gocore_etcd_config_manager_get(manager) == NULL && gocore_etcd_config_manager_last_error(manager) == NULL);
    EXPECT(WRONG_CONTEXT, gocore_etcd_client_close(client, 0, &err));
    EXPECT(WRONG_CONTEXT, gocore_etcd_subscription_cancel_wait(watch, 0, &err));
    gocore_etcd_cancel_token_cancel(token);
    gocore_etcd_cancel_token_free(token);
    gocore_etcd_subscription_free(watch);
    gocore_etcd_subscription_free(election_run);
    gocore_etcd_config_manager_reset(manager);
    gocore_etcd_config_manager_free(manager);
    gocore_etcd_config_source_free(source);
    gocore_etcd_config_source_free(file_source);
    gocore_etcd_registration_free(registration);
    gocore_etcd_candidacy_free(candidacy);
    gocore_etcd_leadership_free(leadership);
    gocore_etcd_lock_free(lock);
    gocore_etcd_client_free(client);
    CHECK(freed == freed_before);

    /* A new file source needs no client. */
    EXPECT(OK, gocore_etcd_config_source_open_file("/nowhere", "forked", &file_source, &err));
    EXPECT(NOT_FOUND, gocore_etcd_config_source_load(file_source, 20000, &json, NULL, &err));
    gocore_etcd_config_source_free(file_source);
    /* A new client has its own callbacks, whatever the parent's threads were doing during the fork. */
    child_client = connect_to(arguments);
    EXPECT_WITHOUT_ERROR(NOT_ACQUIRED, gocore_etcd_lock_try_acquire(child_client, "f", NULL, 0, &other, &err));
    EXPECT(OK, gocore_etcd_kv_watch(child_client, "/fork", 5, NULL, on_update, NULL, NULL, &child_watch, &err));
    until_updated(updates_before);
    gocore_etcd_subscription_free(child_watch);
    close_and_free(child_client);
}

/* Ends a child that hangs. */
static void set_child_timeout(void)
{
    alarm(60);
}

static void expect_child_success(pid_t child)
{
    int status;
    CHECK(child > 0 && waitpid(child, &status, 0) == child);
    CHECK(WIFEXITED(status) && WEXITSTATUS(status) == 0);
}

static void fork_once(void)
{
    pid_t child = fork();
    if (child == 0) {
        set_child_timeout();
        in_the_child();
        exit(0);
    }
    expect_child_success(child);
}

/* The work is `on_start`, which gocore_etcd_election_run calls in the leader.
 * 0: the work waits; 1: it may fork; 2: it has forked. */
static int work_phase;
static int on_stop_calls;

/* The work forks. In the second child, it even returns to the library. */
static int32_t on_start(void *user_data, gocore_etcd_leadership *work_leadership)
{
    pid_t child;
    (void)user_data;
    /* The handles that the child uses are all there when the test has begun. */
    while (!__atomic_load_n(&work_phase, __ATOMIC_SEQ_CST))
        usleep(1000);
    fork_once();
    child = fork();
    if (child == 0) {
        set_child_timeout();
        return GOCORE_ETCD_RUN_AGAIN;
    }
    /* This thread was the only one of the child, so the child ends with it. */
    expect_child_success(child);
    CHECK(gocore_etcd_leadership_is_leader(work_leadership));
    __atomic_store_n(&work_phase, 2, __ATOMIC_SEQ_CST);
    while (!__atomic_load_n(&on_stop_calls, __ATOMIC_SEQ_CST))
        usleep(1000);
    return GOCORE_ETCD_RUN_AGAIN;
}

static void on_stop(void *user_data, int64_t stopped_token)
{
    (void)user_data;
    (void)stopped_token;
    fork_once();
    __atomic_fetch_add(&on_stop_calls, 1, __ATOMIC_SEQ_CST);
}

static void hold_one_of_each(void)
{
    gocore_etcd_descriptor instance = GOCORE_ETCD_DESCRIPTOR_INIT;
    gocore_etcd_config_manager_settings settings = GOCORE_ETCD_CONFIG_MANAGER_SETTINGS_INIT;
    token = gocore_etcd_cancel_token_new();
    EXPECT(OK, gocore_etcd_lock_acquire(client, "f", NULL, 20000, NULL, &lock, &err));
    EXPECT(OK, gocore_etcd_election_campaign(client, "f", "parent", NULL, 20000, NULL, &leadership, &err));
    EXPECT(OK, gocore_etcd_election_candidacy(client, "f2", "parent", NULL, NULL, NULL, count_free, &candidacy, &err));
    instance.name = "f";
    instance.id = "parent";
    instance.address = "here";
    EXPECT(OK, gocore_etcd_registry_register(client, &instance, NULL, 0, &registration, &err));
    EXPECT(OK, gocore_etcd_config_source_open(client, "fork", NULL, &source, &err));
    EXPECT(OK, gocore_etcd_config_source_open_file("/nowhere", "fork", &file_source, &err));
    settings.source = source;
    EXPECT(OK, gocore_etcd_config_manager_new(&settings, NULL, NULL, count_free, &manager, &err));
    EXPECT(OK, gocore_etcd_config_manager_start_watch(manager, 0, &err));
    EXPECT(OK, gocore_etcd_kv_watch(client, "/fork", 5, NULL, on_update, NULL, count_free, &watch, &err));
    EXPECT(OK, gocore_etcd_election_run(client, "f3", "parent", NULL, on_start, on_stop, NULL, count_free,
                                        &election_run, &err));
}

static void *put_until_stopped(void *argument)
{
    (void)argument;
    while (!__atomic_load_n(&stop_putting, __ATOMIC_SEQ_CST)) {
        put(client, "/fork", "");
        gocore_etcd_cancel_token_is_cancelled(token);
    }
    return NULL;
}

static int callbacks_run, dispatch_frees;

static void count_dispatch_free(void *user_data)
{
    (void)user_data;
    dispatch_frees++;
}

static void on_acquired_fork(void *user_data, gocore_etcd_status status, gocore_etcd_lock *acquired,
                             gocore_etcd_error *problem)
{
    pid_t *child = user_data;
    CHECK(status == GOCORE_ETCD_STATUS_OK && problem == NULL);
    callbacks_run++;
    *child = fork();
    if (*child == 0)
        set_child_timeout();
    gocore_etcd_lock_free(acquired);
}

static void on_acquired(void *user_data, gocore_etcd_status status, gocore_etcd_lock *acquired,
                        gocore_etcd_error *problem)
{
    (void)user_data;
    CHECK(status == GOCORE_ETCD_STATUS_OK && problem == NULL);
    callbacks_run++;
    gocore_etcd_lock_free(acquired);
}

/* A dispatched callback forks. In the child, nothing more is dispatched, and no user_data is freed, because it belongs
 * to the parent. The parent's queue and descriptor are not affected. */
static void test_fork_in_dispatched_callback(void)
{
    gocore_etcd_client *dispatching = connect_with(arguments, GOCORE_ETCD_CALLBACKS_DISPATCH);
    struct pollfd readable = {gocore_etcd_client_dispatch_fd(dispatching), POLLIN, 0};
    gocore_etcd_lock *after;
    pid_t child = -1;
    size_t count;

    EXPECT(OK, gocore_etcd_lock_acquire_async(dispatching, "fd/0", NULL, GOCORE_ETCD_WAIT_FOREVER, NULL,
                                              on_acquired_fork, &child,
                                              count_dispatch_free, &err));
    CHECK(poll(&readable, 1, 30000) == 1);
    EXPECT(OK, gocore_etcd_lock_acquire_async(dispatching, "fd/1", NULL, GOCORE_ETCD_WAIT_FOREVER, NULL, on_acquired,
                                              NULL, NULL, &err));
    /* When this call returns, the previous response has most likely arrived too, so that two callbacks are due. */
    EXPECT(OK, gocore_etcd_lock_acquire(dispatching, "fd/after", NULL, 20000, NULL, &after, &err));
    gocore_etcd_lock_free(after);
    EXPECT(OK, gocore_etcd_client_dispatch(dispatching, 0, 0, &count, &err));
    if (child == 0)
        exit(callbacks_run == 1 && count == 1 && dispatch_frees == 0 ? 0 : 1);
    expect_child_success(child);
    CHECK(dispatch_frees == 1);
    while (callbacks_run < 2)
        EXPECT(OK, gocore_etcd_client_dispatch(dispatching, 0, 20000, &count, &err));
    CHECK(poll(&readable, 1, 0) == 0);
    EXPECT(OK, gocore_etcd_lock_acquire_async(dispatching, "fd/1", NULL, GOCORE_ETCD_WAIT_FOREVER, NULL, on_acquired,
                                              NULL, NULL, &err));
    CHECK(poll(&readable, 1, 30000) == 1);
    EXPECT(OK, gocore_etcd_client_dispatch(dispatching, 0, 0, &count, &err));
    CHECK(count == 1 && callbacks_run == 3);
    close_and_free(dispatching);
}

int main(int argc, char **argv)
{
    pthread_t threads[3];
    int n;

    CHECK(argc > 1);
    arguments = argv;
    test_fork_in_dispatched_callback();
    client = connect_to(argv);
    hold_one_of_each();
    for (n = 0; n < 3; n++)
        CHECK(pthread_create(&threads[n], NULL, put_until_stopped, NULL) == 0);
    for (n = 0; n < 10; n++) {
        usleep(3000);
        fork_once();
    }
    __atomic_store_n(&work_phase, 1, __ATOMIC_SEQ_CST);
    while (__atomic_load_n(&work_phase, __ATOMIC_SEQ_CST) == 1)
        usleep(1000);
    EXPECT(OK, gocore_etcd_subscription_cancel_wait(election_run, 0, &err));
    CHECK(on_stop_calls == 1 && freed == 1);
    __atomic_store_n(&stop_putting, 1, __ATOMIC_SEQ_CST);
    for (n = 0; n < 3; n++)
        pthread_join(threads[n], NULL);

    /* Everything of the parent is as it was. */
    CHECK(gocore_etcd_lock_is_held(lock) && gocore_etcd_leadership_is_leader(leadership));
    CHECK(gocore_etcd_candidacy_is_leader(candidacy) && !gocore_etcd_cancel_token_is_cancelled(token));
    CHECK(count_keys(client, gocore_etcd_registration_key(registration)) == 1);
    n = __atomic_load_n(&updates, __ATOMIC_SEQ_CST);
    EXPECT(OK, gocore_etcd_lock_put(lock, "/fork", 5, "v", 1, NULL, 0, NULL, &err));
    until_updated(n);
    EXPECT(OK, gocore_etcd_client_close(client, 0, &err));
    gocore_etcd_cancel_token_free(token);
    gocore_etcd_subscription_free(watch);
    gocore_etcd_subscription_free(election_run);
    gocore_etcd_config_manager_free(manager);
    gocore_etcd_config_source_free(source);
    gocore_etcd_config_source_free(file_source);
    gocore_etcd_registration_free(registration);
    gocore_etcd_candidacy_free(candidacy);
    gocore_etcd_leadership_free(leadership);
    gocore_etcd_lock_free(lock);
    gocore_etcd_client_free(client);
    while (__atomic_load_n(&freed, __ATOMIC_SEQ_CST) < 4)
        usleep(1000);
    return 0;
}
