/* Jobs for test programs in C, which run only when a run is requested. */
#ifndef SCHEDULING_H
#define SCHEDULING_H

#include "record.h"

#define YEAR_MS (365LL * 24 * 3600 * 1000)

/* Schedules a job without a `stop` function. `record` is the user_data of its work. */
static inline gocore_etcd_subscription *schedule_job(gocore_etcd_client *client, const char *name, int64_t time_limit_ms,
                                                     gocore_etcd_job_callback work, struct record *record)
{
    gocore_etcd_schedule yearly = GOCORE_ETCD_SCHEDULE_INIT;
    gocore_etcd_subscription *job;
    yearly.every_ms = YEAR_MS;
    yearly.time_limit_ms = time_limit_ms;
    record_init(record);
    EXPECT(OK, gocore_etcd_job_run(client, name, &yearly, work, NULL, record, on_free, &job, &err));
    return job;
}

/* The status of this job in the listing, or NULL. */
static inline const gocore_etcd_job_status *find_job(const gocore_etcd_job_status_listing *listing, const char *name)
{
    size_t index;
    for (index = 0; index < gocore_etcd_job_status_listing_len(listing); index++) {
        const gocore_etcd_job_status *job = gocore_etcd_job_status_listing_status(listing, index);
        if (strcmp(gocore_etcd_job_status_name(job, NULL), name) == 0)
            return job;
    }
    return NULL;
}

/* Waits until the job's last run has this state. */
static inline void wait_for_run(gocore_etcd_client *client, const char *name, int32_t state)
{
    int32_t found = 0;
    int n;
    for (n = 0; found != state; n++) {
        gocore_etcd_job_status_listing *listing;
        CHECK(n < 6000);
        usleep(n == 0 ? 0 : 10000);
        EXPECT(OK, gocore_etcd_jobs_status(client, 0, &listing, &err));
        found = gocore_etcd_job_state(gocore_etcd_job_listing_job(gocore_etcd_job_status_runs(find_job(listing, name)), 0));
        gocore_etcd_job_status_listing_free(listing);
    }
}

/* The callback of calls that return a bool, which becomes the call's number. */
static inline void on_bool(void *user_data, gocore_etcd_status status, bool result, gocore_etcd_error *err)
{
    record_result(user_data, status, result, NULL, err);
}

#endif
