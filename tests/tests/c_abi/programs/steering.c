/* Any client runs, pauses, resumes, resets and lists a scheduled job. */
#include "scheduling.h"

static const char *fail_at_first(void *user_data, gocore_etcd_run *run)
{
    record_call(user_data, 0, gocore_etcd_run_attempt(run), NULL, NULL);
    return gocore_etcd_run_attempt(run) == 1 ? "no disk" : NULL;
}

static void on_runs(void *user_data, gocore_etcd_status status, gocore_etcd_job_listing *runs, gocore_etcd_error *err)
{
    record_result(user_data, status, 0, runs, err);
}

static void on_status(void *user_data, gocore_etcd_status status, gocore_etcd_job_status_listing *listing,
                      gocore_etcd_error *err)
{
    record_result(user_data, status, 0, listing, err);
}

static gocore_etcd_job_status_listing *status_with_hosts(gocore_etcd_client *client, const char *name, size_t hosts)
{
    int n;
    for (n = 0;; n++) {
        gocore_etcd_job_status_listing *listing;
        EXPECT(OK, gocore_etcd_jobs_status(client, 0, &listing, &err));
        if (find_job(listing, name) != NULL && gocore_etcd_job_status_host_count(find_job(listing, name)) == hosts)
            return listing;
        gocore_etcd_job_status_listing_free(listing);
        CHECK(n < 6000);
        usleep(10000);
    }
}

static bool is_paused(gocore_etcd_client *client, const char *name)
{
    gocore_etcd_job_status_listing *listing = status_with_hosts(client, name, 1);
    const bool paused = gocore_etcd_job_status_is_paused(find_job(listing, name));
    CHECK(paused == (gocore_etcd_job_status_next_due_ms(find_job(listing, name)) == -1));
    gocore_etcd_job_status_listing_free(listing);
    return paused;
}

static void test_an_unknown_job_is_not_found(gocore_etcd_client *client)
{
    gocore_etcd_job_listing *runs;
    bool existed = true;
    EXPECT(NOT_FOUND, gocore_etcd_job_request_run(client, "unknown", 0, &err));
    EXPECT(NOT_FOUND, gocore_etcd_job_request_run_and_wait(client, "unknown", GOCORE_ETCD_WAIT_FOREVER, &runs, &err));
    EXPECT(NOT_FOUND, gocore_etcd_job_pause(client, "unknown", 0, &err));
    EXPECT(NOT_FOUND, gocore_etcd_job_resume(client, "unknown", 0, &err));
    EXPECT(OK, gocore_etcd_job_reset(client, "unknown", 0, &existed, &err));
    CHECK(runs == NULL && !existed);
}

static void test_a_job_is_listed_before_its_first_run(gocore_etcd_client *client)
{
    gocore_etcd_job_status_listing *listing = status_with_hosts(client, "report", 1);
    const gocore_etcd_job_status *job = find_job(listing, "report");
    const int64_t now_ms = (int64_t)time(NULL) * 1000;
    size_t len;
    const char *host = gocore_etcd_job_status_host(job, 0, &len);

    CHECK(host != NULL && strlen(host) == len);
    CHECK(gocore_etcd_job_status_host(job, 1, &len) == NULL && len == 0);
    CHECK(strncmp(gocore_etcd_job_status_schedule(job, NULL), "every ", 6) == 0);
    CHECK(gocore_etcd_job_status_next_due_ms(job) == now_ms - now_ms % YEAR_MS + YEAR_MS);
    CHECK(!gocore_etcd_job_status_is_requested(job) && *gocore_etcd_job_status_problem(job, NULL) == '\0');
    CHECK(gocore_etcd_job_listing_len(gocore_etcd_job_status_runs(job)) == 0);
    gocore_etcd_job_status_listing_free(listing);
}

static void test_a_failed_run_is_a_problem_until_it_is_run_again(gocore_etcd_client *client, struct record *work)
{
    static struct record record;
    gocore_etcd_job_listing *runs;
    gocore_etcd_job_status_listing *listing;
    const gocore_etcd_job_listing *history;

    EXPECT(OK, gocore_etcd_job_request_run_and_wait(client, "report", GOCORE_ETCD_WAIT_FOREVER, &runs, &err));
    CHECK(gocore_etcd_job_listing_len(runs) == 1);
    CHECK(strcmp(gocore_etcd_job_reason(gocore_etcd_job_listing_job(runs, 0), NULL), "no disk") == 0);
    gocore_etcd_job_listing_free(runs);
    listing = status_with_hosts(client, "report", 1);
    CHECK(strstr(gocore_etcd_job_status_problem(find_job(listing, "report"), NULL), "failed") != NULL);
    gocore_etcd_job_status_listing_free(listing);

    record_init(&record);
    EXPECT(OK, gocore_etcd_job_request_run_and_wait_async(client, "report", 60000, on_runs, &record, on_free, &err));
    runs = wait_for_result(&record, GOCORE_ETCD_STATUS_OK).object;
    CHECK(gocore_etcd_job_state(gocore_etcd_job_listing_job(runs, 0)) == GOCORE_ETCD_JOB_SUCCEEDED);
    gocore_etcd_job_listing_free(runs);

    EXPECT(OK, gocore_etcd_jobs_status_async(client, 0, on_status, &record, on_free, &err));
    listing = wait_for_result(&record, GOCORE_ETCD_STATUS_OK).object;
    history = gocore_etcd_job_status_runs(find_job(listing, "report"));
    CHECK(*gocore_etcd_job_status_problem(find_job(listing, "report"), NULL) == '\0');
    CHECK(gocore_etcd_job_listing_len(history) == 2);
    CHECK(gocore_etcd_job_state(gocore_etcd_job_listing_job(history, 1)) == GOCORE_ETCD_JOB_FAILED);
    gocore_etcd_job_status_listing_free(listing);

    EXPECT(OK, gocore_etcd_job_request_run_async(client, "report", 0, on_done, &record, on_free, &err));
    wait_for_result(&record, GOCORE_ETCD_STATUS_OK);
    wait_for_calls(work, 3);
    wait_for_run(client, "report", GOCORE_ETCD_JOB_SUCCEEDED);
}

static void test_a_request_stays_after_the_timeout_of_its_wait(gocore_etcd_client *client, struct record *work)
{
    gocore_etcd_job_listing *runs;
    gocore_etcd_job_status_listing *listing;
    gocore_etcd_lock *lock;
    gocore_etcd_error *error;

    EXPECT(OK, gocore_etcd_lock_acquire(client, "report", NULL, GOCORE_ETCD_WAIT_FOREVER, NULL, &lock, &err));
    EXPECT(OK, gocore_etcd_job_request_run(client, "report", 0, &err));
    CHECK(gocore_etcd_job_request_run_and_wait(client, "report", 200, &runs, &error) == GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED);
    CHECK(gocore_etcd_error_maybe_applied(error));
    gocore_etcd_error_free(error);
    listing = status_with_hosts(client, "report", 1);
    CHECK(gocore_etcd_job_status_is_requested(find_job(listing, "report")));
    gocore_etcd_job_status_listing_free(listing);
    gocore_etcd_lock_free(lock);
    wait_for_calls(work, 4);
    wait_for_run(client, "report", GOCORE_ETCD_JOB_SUCCEEDED);
}

/* If they were sent together, the resume would find no pause, and do nothing. */
static void test_the_calls_for_one_job_keep_their_order(gocore_etcd_client *client)
{
    static struct record paused, resumed;
    record_init(&paused);
    record_init(&resumed);
    EXPECT(OK, gocore_etcd_job_pause_async(client, "report", 0, on_done, &paused, on_free, &err));
    EXPECT(OK, gocore_etcd_job_resume_async(client, "report", 0, on_done, &resumed, on_free, &err));
    wait_for_result(&paused, GOCORE_ETCD_STATUS_OK);
    wait_for_result(&resumed, GOCORE_ETCD_STATUS_OK);
    CHECK(!is_paused(client, "report"));

    EXPECT(OK, gocore_etcd_job_pause(client, "report", 0, &err));
    CHECK(is_paused(client, "report"));
    EXPECT(OK, gocore_etcd_job_resume(client, "report", 0, &err));
    CHECK(!is_paused(client, "report"));
}

/* Each call reads before it writes. */
static void test_close_stores_the_queued_calls(gocore_etcd_client *client, char **argv, struct record *work)
{
    static struct record paused, requested;
    gocore_etcd_client *closing = connect_to(argv);
    record_init(&paused);
    record_init(&requested);
    EXPECT(OK, gocore_etcd_job_pause_async(closing, "report", 0, on_done, &paused, on_free, &err));
    EXPECT(OK, gocore_etcd_job_request_run_async(closing, "report", 0, on_done, &requested, on_free, &err));
    close_and_free(closing);
    wait_for_result(&paused, GOCORE_ETCD_STATUS_OK);
    wait_for_result(&requested, GOCORE_ETCD_STATUS_OK);
    CHECK(is_paused(client, "report"));
    wait_for_calls(work, 5);
    wait_for_run(client, "report", GOCORE_ETCD_JOB_SUCCEEDED);
    EXPECT(OK, gocore_etcd_job_resume(client, "report", 0, &err));
}

static void test_a_job_without_a_host_is_listed_until_it_is_reset(gocore_etcd_client *client)
{
    static struct record record;
    gocore_etcd_job_status_listing *listing = status_with_hosts(client, "report", 0);
    CHECK(strstr(gocore_etcd_job_status_problem(find_job(listing, "report"), NULL), "no host") != NULL);
    gocore_etcd_job_status_listing_free(listing);

    record_init(&record);
    EXPECT(OK, gocore_etcd_job_reset_async(client, "report", 0, on_bool, &record, on_free, &err));
    CHECK(wait_for_result(&record, GOCORE_ETCD_STATUS_OK).number == 1);
    EXPECT(OK, gocore_etcd_jobs_status(client, 0, &listing, &err));
    CHECK(find_job(listing, "report") == NULL);
    gocore_etcd_job_status_listing_free(listing);
}

int main(int argc, char **argv)
{
    static struct record work;
    gocore_etcd_client *host, *client;
    gocore_etcd_subscription *job;
    CHECK(argc > 1);
    host = connect_to(argv);
    client = connect_to(argv);
    job = schedule_job(host, "report", 0, fail_at_first, &work);
    test_an_unknown_job_is_not_found(client);
    test_a_job_is_listed_before_its_first_run(client);
    test_a_failed_run_is_a_problem_until_it_is_run_again(client, &work);
    test_a_request_stays_after_the_timeout_of_its_wait(client, &work);
    test_the_calls_for_one_job_keep_their_order(client);
    test_close_stores_the_queued_calls(client, argv, &work);
    end_subscription(job, &work);
    test_a_job_without_a_host_is_listed_until_it_is_reset(client);
    close_and_free(host);
    close_and_free(client);
    return 0;
}
