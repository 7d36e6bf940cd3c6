/* Work without a `stop` function sees each reason to stop on its handle, and a stop of all jobs lets runs finish. */
#include "scheduling.h"

enum { BEGAN = 1, TOLD };

/* Each call lets one work go on. */
static struct record gate;
static gocore_etcd_client *other;

static void open_gate(void)
{
    record_call(&gate, 0, 0, NULL, NULL);
    on_free(&gate);
}

static void pass_gate(void)
{
    CHECK(wait_until_freed(&gate) == 1);
}

static bool is_locked(const char *name)
{
    char prefix[64];
    snprintf(prefix, sizeof prefix, "/go-core/locks/%s/", name);
    return count_keys(other, prefix) == 1;
}

/* Waits until it must stop, records the reason of the loss, and returns at the gate as if it had succeeded. */
static const char *work_until_told(void *user_data, gocore_etcd_run *run)
{
    gocore_etcd_lock *lock = gocore_etcd_run_lock(run);
    record_call(user_data, BEGAN, 0, NULL, NULL);
    CHECK(gocore_etcd_run_wait_stop(run, GOCORE_ETCD_WAIT_FOREVER) && gocore_etcd_run_wait_stop(run, 0));
    record_call(user_data, TOLD, gocore_etcd_lock_loss_reason(lock), NULL, NULL);
    gocore_etcd_lock_free(lock);
    pass_gate();
    return NULL;
}

static const char *work_until_gate(void *user_data, gocore_etcd_run *run)
{
    /* A deadline that has passed is no reason to stop. */
    CHECK(!gocore_etcd_run_wait_stop(run, 0) && !gocore_etcd_run_wait_stop(run, -5) && !gocore_etcd_run_wait_stop(run, 1));
    record_call(user_data, BEGAN, 0, NULL, NULL);
    pass_gate();
    CHECK(!gocore_etcd_run_wait_stop(run, 0));
    return NULL;
}

static gocore_etcd_subscription *begin_run(gocore_etcd_client *host, const char *name, gocore_etcd_job_callback work,
                                           struct record *record)
{
    gocore_etcd_subscription *job = schedule_job(host, name, 0, work, record);
    EXPECT(OK, gocore_etcd_job_request_run(host, name, 0, &err));
    wait_for_state(record, BEGAN);
    return job;
}

static void test_a_stop_lets_the_run_finish_and_starts_no_other(gocore_etcd_client *host)
{
    static struct record work, stopped;
    gocore_etcd_subscription *job = begin_run(host, "drained", work_until_gate, &work);
    gocore_etcd_once_options hourly = GOCORE_ETCD_ONCE_OPTIONS_INIT;
    gocore_etcd_run *run;

    EXPECT(OK, gocore_etcd_job_request_run(host, "drained", 0, &err));
    record_init(&stopped);
    EXPECT(OK, gocore_etcd_jobs_stop_async(host, GOCORE_ETCD_WAIT_FOREVER, on_bool, &stopped, on_free, &err));
    hourly.every_ms = 3600000;
    EXPECT_WITHOUT_ERROR(NOT_ACQUIRED, gocore_etcd_job_once(host, "late", &hourly, 0, &run, &err));
    open_gate();
    CHECK(wait_for_result(&stopped, GOCORE_ETCD_STATUS_OK).number == 1);
    CHECK(wait_until_freed(&work) == 1);
    wait_for_run(other, "drained", GOCORE_ETCD_JOB_SUCCEEDED);
    gocore_etcd_subscription_free(job);
    close_and_free(host);
}

static void test_a_run_that_outlasts_the_stop_is_interrupted_and_keeps_its_lock(gocore_etcd_client *host)
{
    static struct record work;
    gocore_etcd_subscription *job = begin_run(host, "outlasts", work_until_told, &work);
    bool have_ended = true;

    EXPECT(OK, gocore_etcd_jobs_stop(host, 20, &have_ended, &err));
    CHECK(!have_ended && wait_for_state(&work, TOLD).number == GOCORE_ETCD_LOSS_STOPPED && is_locked("outlasts"));
    open_gate();
    wait_for_run(other, "outlasts", GOCORE_ETCD_JOB_INTERRUPTED);
    end_subscription(job, &work);
    close_and_free(host);
}

static void test_a_run_fails_at_its_time_limit_and_keeps_its_lock(gocore_etcd_client *host)
{
    static struct record work;
    const int64_t limit_ms = getenv("UNDER_MEMCHECK") != NULL ? 5000 : 1000;
    gocore_etcd_subscription *job = schedule_job(host, "limited", limit_ms, work_until_told, &work);

    EXPECT(OK, gocore_etcd_job_request_run(host, "limited", 0, &err));
    CHECK(wait_for_state(&work, TOLD).number == GOCORE_ETCD_LOSS_STOPPED);
    wait_for_run(other, "limited", GOCORE_ETCD_JOB_FAILED);
    CHECK(is_locked("limited"));
    open_gate();
    wait_for_key_count(other, "/go-core/locks/limited/", 0);
    wait_for_run(other, "limited", GOCORE_ETCD_JOB_FAILED);
    end_subscription(job, &work);
    close_and_free(host);
}

static void test_a_run_sees_a_loss_and_the_end_of_its_subscription(gocore_etcd_client *host)
{
    static struct record work;
    gocore_etcd_subscription *job = begin_run(host, "ended", work_until_told, &work);

    CHECK(delete_prefix(other, "/go-core/locks/ended/") == 1);
    CHECK(wait_for_state(&work, TOLD).number == GOCORE_ETCD_LOSS_DELETED);
    open_gate();

    EXPECT(OK, gocore_etcd_job_request_run(host, "ended", 0, &err));
    wait_for_state(&work, BEGAN);
    gocore_etcd_subscription_cancel(job);
    CHECK(wait_for_state(&work, TOLD).number == 0 && is_locked("ended"));
    open_gate();
    end_subscription(job, &work);
    wait_for_run(other, "ended", GOCORE_ETCD_JOB_INTERRUPTED);
    close_and_free(host);
}

static const char *finish_at_gate(void *user_data, gocore_etcd_run *run)
{
    record_call(user_data, BEGAN, 0, NULL, NULL);
    pass_gate();
    gocore_etcd_run_finish(run, NULL, 0, NULL);
    return NULL;
}

static const char *finish_when_told(void *user_data, gocore_etcd_run *run)
{
    record_call(user_data, BEGAN, 0, NULL, NULL);
    CHECK(gocore_etcd_run_wait_stop(run, GOCORE_ETCD_WAIT_FOREVER));
    CHECK(gocore_etcd_run_finish(run, NULL, 0, NULL) != GOCORE_ETCD_STATUS_OK);
    open_gate();
    return NULL;
}

static void test_a_finish_counts_while_close_waits_unless_the_handle_has_reported_the_stop(gocore_etcd_client *host)
{
    static struct record unaware_work, told_work;
    gocore_etcd_subscription *unaware = begin_run(host, "unaware", finish_at_gate, &unaware_work);
    gocore_etcd_subscription *told = begin_run(host, "told", finish_when_told, &told_work);

    close_and_free(host);
    wait_for_run(other, "unaware", GOCORE_ETCD_JOB_SUCCEEDED);
    wait_for_run(other, "told", GOCORE_ETCD_JOB_INTERRUPTED);
    end_subscription(unaware, &unaware_work);
    end_subscription(told, &told_work);
}

/* Records the status of a guarded write after it was told to stop. */
static int32_t lead_until_told(void *user_data, gocore_etcd_leadership *leadership)
{
    CHECK(!gocore_etcd_leadership_wait_stop(leadership, 0) && !gocore_etcd_leadership_wait_stop(leadership, 1));
    record_call(user_data, BEGAN, 0, NULL, NULL);
    CHECK(gocore_etcd_leadership_wait_stop(leadership, INT64_MAX) && gocore_etcd_leadership_wait_stop(leadership, 0));
    record_call(user_data, TOLD, gocore_etcd_leadership_put(leadership, "/checkpoint", 11, "", 0, NULL, 0, NULL, NULL),
                NULL, NULL);
    return GOCORE_ETCD_RUN_AGAIN;
}

static void test_a_leader_sees_a_loss_the_end_of_its_subscription_and_close(gocore_etcd_client *host)
{
    static struct record work;
    gocore_etcd_subscription *run;

    record_init(&work);
    EXPECT(OK, gocore_etcd_election_run(host, "told", "me", NULL, lead_until_told, NULL, &work, on_free, &run, &err));
    wait_for_calls(&work, 1);
    CHECK(delete_prefix(other, "/go-core/elections/told/") == 1);
    wait_for_calls(&work, 3);
    end_subscription(run, &work);
    CHECK(work.calls[1].number == GOCORE_ETCD_STATUS_LOST);
    CHECK(work.calls[3].state == TOLD && work.calls[3].number == GOCORE_ETCD_STATUS_OK);

    record_init(&work);
    EXPECT(OK, gocore_etcd_election_run(host, "told", "me", NULL, lead_until_told, NULL, &work, on_free, &run, &err));
    wait_for_state(&work, BEGAN);
    close_and_free(host);
    wait_for_state(&work, TOLD);
    end_subscription(run, &work);
}

static void test_a_handle_without_work_reports_its_release(void)
{
    gocore_etcd_leadership *leadership;
    EXPECT(OK, gocore_etcd_election_campaign(other, "plain", "me", NULL, 0, NULL, &leadership, &err));
    CHECK(!gocore_etcd_leadership_wait_stop(leadership, 1));
    EXPECT(OK, gocore_etcd_leadership_resign(leadership, 0, &err));
    CHECK(gocore_etcd_leadership_wait_stop(leadership, GOCORE_ETCD_WAIT_FOREVER));
    gocore_etcd_leadership_free(leadership);
}

int main(int argc, char **argv)
{
    CHECK(argc > 1);
    other = connect_to(argv);
    record_init(&gate);
    test_a_stop_lets_the_run_finish_and_starts_no_other(connect_to(argv));
    test_a_run_that_outlasts_the_stop_is_interrupted_and_keeps_its_lock(connect_to(argv));
    test_a_run_fails_at_its_time_limit_and_keeps_its_lock(connect_to(argv));
    test_a_run_sees_a_loss_and_the_end_of_its_subscription(connect_to(argv));
    test_a_finish_counts_while_close_waits_unless_the_handle_has_reported_the_stop(connect_to(argv));
    test_a_leader_sees_a_loss_the_end_of_its_subscription_and_close(connect_to(argv));
    test_a_handle_without_work_reports_its_release();
    close_and_free(other);
    return 0;
}
