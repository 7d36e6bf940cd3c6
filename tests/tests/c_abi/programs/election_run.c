/* Tests gocore_etcd_election_run. Such a "run" campaigns in the background, and starts and stops its "work" (the
 * callback on_start) with each leadership. */
#include "electing.h"

/* The user_data of a run. Several threads use the numbers, so they are read and written atomically. */
struct work {
    int started, stopped, in_on_start, in_on_stop, freed;
    int64_t token, stopped_token;
    /* Set by the test: the work returns `return_value`. */
    int unblocked;
    int32_t return_value;
    /* Set by the test: the work does not return when it is stopped. */
    int ignores_stop;
    /* Called by the work, if it is not NULL. */
    void (*action)(struct work *, gocore_etcd_leadership *);
    gocore_etcd_client *client;
    gocore_etcd_subscription *subscription, *other_run;
};

#define GET(number) __atomic_load_n(&(number), __ATOMIC_SEQ_CST)
#define SET(number, value) __atomic_store_n(&(number), value, __ATOMIC_SEQ_CST)
#define ADD(number, value) __atomic_fetch_add(&(number), value, __ATOMIC_SEQ_CST)

/* Waits until a number has this value. It must not become larger. */
static void wait_for_value(const int *number, int value)
{
    int n;
    for (n = 0; GET(*number) < value; n++) {
        CHECK(n < 60000);
        usleep(1000);
    }
    CHECK(GET(*number) == value);
}

static int32_t on_start(void *user_data, gocore_etcd_leadership *leadership)
{
    struct work *work = user_data;
    int64_t token = gocore_etcd_leadership_token(leadership);
    CHECK(ADD(work->in_on_start, 1) == 0 && GET(work->in_on_stop) == 0 && GET(work->freed) == 0);
    CHECK(token > GET(work->token));
    SET(work->token, token);
    ADD(work->started, 1);
    if (work->action != NULL)
        work->action(work, leadership);
    while (!__atomic_exchange_n(&work->unblocked, 0, __ATOMIC_SEQ_CST) &&
           (GET(work->ignores_stop) || GET(work->stopped_token) < token))
        usleep(1000);
    ADD(work->in_on_start, -1);
    return work->return_value;
}

static void on_stop(void *user_data, int64_t token)
{
    struct work *work = user_data;
    CHECK(ADD(work->in_on_stop, 1) == 0 && GET(work->freed) == 0);
    CHECK(token >= GET(work->token) && token > GET(work->stopped_token));
    ADD(work->stopped, 1);
    SET(work->stopped_token, token);
    /* Slow, so that the checks fail if the library does not wait until this has returned. */
    usleep(20000);
    ADD(work->in_on_stop, -1);
}

static void on_work_free(void *user_data)
{
    struct work *work = user_data;
    CHECK(GET(work->in_on_start) == 0 && GET(work->in_on_stop) == 0);
    ADD(work->freed, 1);
}

static void run(gocore_etcd_client *client, const char *key, struct work *work)
{
    EXPECT(OK, gocore_etcd_election_run(client, key, "works", NULL, on_start, on_stop, work, on_work_free,
                                        &work->subscription, &err));
}

static void unblock(struct work *work, int32_t return_value)
{
    work->return_value = return_value;
    SET(work->unblocked, 1);
}

static void end_run(struct work *work)
{
    EXPECT(OK, gocore_etcd_subscription_cancel_wait(work->subscription, 0, &err));
    CHECK(GET(work->freed) == 1);
    gocore_etcd_subscription_free(work->subscription);
}

static double monotonic_seconds(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void works_whenever_it_leads(gocore_etcd_client *client)
{
    static struct work work;
    gocore_etcd_leadership *other;
    double returned;

    /* When the work returns RUN_AGAIN, the run resigns, campaigns again and starts the work again. Before that, there
     * is a pause of 50 ms ±10 %, because the work was short. */
    run(client, "c/work", &work);
    wait_for_value(&work.started, 1);
    returned = monotonic_seconds();
    unblock(&work, GOCORE_ETCD_RUN_AGAIN);
    wait_for_value(&work.started, 2);
    CHECK(monotonic_seconds() - returned >= 0.045 && GET(work.stopped) == 0);

    /* When the leadership is lost, the work is stopped. Until it has returned, the run does not campaign. */
    SET(work.ignores_stop, 1);
    delete_leader_key(client, CONTENDER_PREFIX("c/work"));
    wait_for_value(&work.stopped, 1);
    other = campaign(client, "c/work", "other");
    usleep(200000);
    CHECK(count_keys(client, CONTENDER_PREFIX("c/work")) == 1);
    unblock(&work, GOCORE_ETCD_RUN_AGAIN);
    wait_for_key_count(client, CONTENDER_PREFIX("c/work"), 2);
    CHECK(GET(work.started) == 2);
    gocore_etcd_leadership_free(other);
    wait_for_value(&work.started, 3);

    /* When the work returns RUN_DONE, the run resigns and ends. */
    unblock(&work, GOCORE_ETCD_RUN_DONE);
    wait_for_value(&work.freed, 1);
    CHECK(GET(work.stopped) == 1 && GET(work.started) == 3 && count_keys(client, CONTENDER_PREFIX("c/work")) == 0);
    gocore_etcd_subscription_free(work.subscription);
}

static void test_end_of_run(char **argv, gocore_etcd_client *client)
{
    static struct work cancelled, waiting, freed, closed;
    gocore_etcd_client *own_client = connect_to(argv);

    /* Cancelling a run stops the work and waits for it. If the run still waits for the leadership, its work never
     * starts. */
    run(client, "c/end", &cancelled);
    wait_for_value(&cancelled.started, 1);
    run(client, "c/end", &waiting);
    wait_for_key_count(client, CONTENDER_PREFIX("c/end"), 2);
    end_run(&waiting);
    CHECK(GET(waiting.started) == 0 && GET(waiting.stopped) == 0);
    end_run(&cancelled);
    CHECK(GET(cancelled.started) == 1 && GET(cancelled.stopped) == 1);
    wait_for_key_count(client, CONTENDER_PREFIX("c/end"), 0);

    /* If a run is freed, it keeps the leadership until the work has returned. */
    freed.ignores_stop = 1;
    run(client, "c/end", &freed);
    wait_for_value(&freed.started, 1);
    gocore_etcd_subscription_free(freed.subscription);
    wait_for_value(&freed.stopped, 1);
    CHECK(count_keys(client, CONTENDER_PREFIX("c/end")) == 1 && GET(freed.freed) == 0);
    unblock(&freed, GOCORE_ETCD_RUN_AGAIN);
    wait_for_value(&freed.freed, 1);
    wait_for_key_count(client, CONTENDER_PREFIX("c/end"), 0);

    /* Closing the client stops the work and waits for it. */
    run(own_client, "c/end", &closed);
    wait_for_value(&closed.started, 1);
    EXPECT(OK, gocore_etcd_client_close(own_client, 0, &err));
    CHECK(GET(closed.stopped) == 1 && GET(closed.freed) == 1 && count_keys(client, CONTENDER_PREFIX("c/end")) == 0);
    gocore_etcd_client_free(own_client);
    gocore_etcd_subscription_free(closed.subscription);
}

static void frees_its_run(struct work *work, gocore_etcd_leadership *leadership)
{
    CHECK(gocore_etcd_leadership_is_leader(leadership));
    EXPECT(WRONG_CONTEXT, gocore_etcd_subscription_cancel_wait(work->subscription, 1000, &err));
    gocore_etcd_subscription_free(work->subscription);
}

static void resigns(struct work *work, gocore_etcd_leadership *leadership)
{
    EXPECT(OK, gocore_etcd_leadership_put(leadership, "/e/work", 7, "1", 1, NULL, 0, NULL, &err));
    EXPECT(OK, gocore_etcd_leadership_resign(leadership, 0, &err));
    /* Work that resigns is not stopped. */
    usleep(200000);
    CHECK(GET(work->stopped) == 0);
    unblock(work, GOCORE_ETCD_RUN_DONE);
}

static void on_update(void *user_data, const gocore_etcd_kv_update *update)
{
    (void)user_data;
    (void)update;
}

/* The work may wait for the end of other subscriptions, but not of other runs, which could be waiting for this one.
 * Closing the client inside the work does not wait for the work. */
static void closes_its_client(struct work *work, gocore_etcd_leadership *leadership)
{
    static struct record record;
    gocore_etcd_subscription *watch;
    record_init(&record);
    EXPECT(OK, gocore_etcd_kv_watch(work->client, "k", 1, NULL, on_update, &record, on_free, &watch, &err));
    end_subscription(watch, &record);
    EXPECT(WRONG_CONTEXT, gocore_etcd_subscription_cancel_wait(work->other_run, 0, &err));
    EXPECT(OK, gocore_etcd_client_close(work->client, 0, &err));
    CHECK(!gocore_etcd_leadership_is_leader(leadership));
}

static void test_calls_from_inside_the_work(char **argv, gocore_etcd_client *client)
{
    static struct work frees, resigning, closing, other;

    frees.action = frees_its_run;
    run(client, "c/inside", &frees);
    wait_for_value(&frees.freed, 1);
    CHECK(GET(frees.started) == 1 && GET(frees.stopped) == 1);

    resigning.action = resigns;
    run(client, "c/inside", &resigning);
    wait_for_value(&resigning.freed, 1);
    CHECK(GET(resigning.started) == 1 && GET(resigning.stopped) == 0);
    gocore_etcd_subscription_free(resigning.subscription);

    run(client, "c/other", &other);
    closing.action = closes_its_client;
    closing.client = connect_to(argv);
    closing.other_run = other.subscription;
    run(closing.client, "c/close", &closing);
    wait_for_value(&closing.freed, 1);
    CHECK(GET(closing.started) == 1 && GET(closing.stopped) == 1);
    gocore_etcd_subscription_free(closing.subscription);
    gocore_etcd_client_free(closing.client);
    end_run(&other);
}

/* Cancels runs at different moments. At most one call of the work runs at a time, and each is stopped at most once. */
static void cancelled_at_any_moment(gocore_etcd_client *client)
{
    static struct work works[15];
    int n;
    for (n = 0; n < 15; n++) {
        run(client, "c/torn", &works[n]);
        if (n % 3 != 0)
            wait_for_value(&works[n].started, 1);
        if (n % 3 == 1)
            unblock(&works[n], GOCORE_ETCD_RUN_AGAIN);
        end_run(&works[n]);
        CHECK(GET(works[n].stopped) <= GET(works[n].started));
    }
    wait_for_key_count(client, CONTENDER_PREFIX("c/torn"), 0);
}

int main(int argc, char **argv)
{
    gocore_etcd_client *client;
    CHECK(argc > 1);
    client = connect_to(argv);
    works_whenever_it_leads(client);
    test_end_of_run(argv, client);
    test_calls_from_inside_the_work(argv, client);
    cancelled_at_any_moment(client);
    close_and_free(client);
    return 0;
}
