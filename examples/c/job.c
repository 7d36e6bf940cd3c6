/* An hourly job for a program that runs on many hosts. At most three jobs of any kind export at the same time.
 *
 *   cc job.c -lgocore_etcd -o job && ./job [ENDPOINT]       (default: 127.0.0.1:2379)
 *
 * Run it again: within the same hour, it does nothing.
 */

#include <gocore_etcd.h>

#include <stdio.h>

/* The work, with one of three permits: a lock with a limit is a semaphore. */
static gocore_etcd_status export_data(gocore_etcd_client *client, gocore_etcd_error **err)
{
    gocore_etcd_lock_options three_permits = GOCORE_ETCD_LOCK_OPTIONS_INIT;
    gocore_etcd_lock *permit;
    gocore_etcd_status status;

    three_permits.limit = 3;
    status = gocore_etcd_lock_acquire(client, "exports", &three_permits, 0, NULL, &permit, err);
    if (status == GOCORE_ETCD_STATUS_OK)
        puts("exporting");
    gocore_etcd_lock_free(permit); /* releases it */
    return status;
}

static void export_once(gocore_etcd_client *client, gocore_etcd_error **err)
{
    gocore_etcd_once_options hourly = GOCORE_ETCD_ONCE_OPTIONS_INIT;
    gocore_etcd_run *run;

    hourly.every_ms = 3600 * 1000;
    if (gocore_etcd_job_once(client, "export-c", &hourly, 0, &run, err) == GOCORE_ETCD_STATUS_NOT_ACQUIRED)
        puts("this hour's export was started before");
    if (run == NULL)
        return;
    /* The second argument of gocore_etcd_run_finish is why the run failed, or NULL if it succeeded. */
    if (export_data(client, err) != GOCORE_ETCD_STATUS_OK)
        gocore_etcd_run_finish(run, "no permit", 0, NULL);
    else if (gocore_etcd_run_finish(run, NULL, 0, err) == GOCORE_ETCD_STATUS_OK)
        puts("finished");
    gocore_etcd_run_free(run);
}

int main(int argc, char **argv)
{
    const char *endpoint = argc > 1 ? argv[1] : "127.0.0.1:2379";
    gocore_etcd_client_config config = GOCORE_ETCD_CLIENT_CONFIG_INIT;
    gocore_etcd_client *client;
    gocore_etcd_error *err;

    config.endpoints = &endpoint;
    config.endpoints_len = 1;
    if (gocore_etcd_client_connect(&config, &client, &err) == GOCORE_ETCD_STATUS_OK) {
        export_once(client, &err);
        gocore_etcd_client_close(client, 0, err == NULL ? &err : NULL);
        gocore_etcd_client_free(client);
    }
    if (err == NULL)
        return 0;
    fprintf(stderr, "%s\n", gocore_etcd_error_message(err));
    gocore_etcd_error_free(err);
    return 1;
}
