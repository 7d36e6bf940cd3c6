/* An hourly job for a program that runs on many hosts. At most three jobs of any kind export at the same time.
 *
 *   cc job.c -lgocore_etcd -o job && ./job [ENDPOINT]       (default: 127.0.0.1:2379)
 *
 * Run it again: within the same hour, it does nothing.
 */

#include <gocore_etcd.h>

#include <stdio.h>
#include <stdlib.h>

/* Prints the error and frees it. */
static int failed(gocore_etcd_error *err)
{
    fprintf(stderr, "%s\n", gocore_etcd_error_message(err));
    gocore_etcd_error_free(err);
    return EXIT_FAILURE;
}

/* The work, with one of three permits: a lock with a limit is a semaphore. */
static int export_data(gocore_etcd_client *client)
{
    gocore_etcd_lock_options three_permits = GOCORE_ETCD_LOCK_OPTIONS_INIT;
    gocore_etcd_lock *permit;
    gocore_etcd_status status;
    gocore_etcd_error *err;

    three_permits.limit = 3;
    status = gocore_etcd_lock_acquire(client, "exports", &three_permits, GOCORE_ETCD_WAIT_FOREVER,
                                      /* cancel token */ NULL, &permit, &err);
    if (status != GOCORE_ETCD_STATUS_OK)
        return failed(err);
    puts("exporting");
    gocore_etcd_lock_free(permit); /* releases it */
    return EXIT_SUCCESS;
}

static int export_once(gocore_etcd_client *client)
{
    gocore_etcd_once_options hourly = GOCORE_ETCD_ONCE_OPTIONS_INIT;
    gocore_etcd_run *run;
    gocore_etcd_status status;
    gocore_etcd_error *err;
    const char *why_failed;
    int code;

    hourly.every_ms = 3600 * 1000;
    status = gocore_etcd_job_once(client, "export-c", &hourly, /* default timeout */ 0, &run, &err);
    if (status == GOCORE_ETCD_STATUS_NOT_ACQUIRED) {
        puts("this hour's export was started before");
        return EXIT_SUCCESS;
    }
    if (status != GOCORE_ETCD_STATUS_OK)
        return failed(err);

    code = export_data(client);
    why_failed = code == EXIT_SUCCESS ? NULL : "no permit";
    if (gocore_etcd_run_finish(run, why_failed, /* default timeout */ 0, &err) != GOCORE_ETCD_STATUS_OK)
        code = failed(err);
    gocore_etcd_run_free(run);
    if (code == EXIT_SUCCESS)
        puts("finished");
    return code;
}

int main(int argc, char **argv)
{
    const char *endpoint = argc > 1 ? argv[1] : "127.0.0.1:2379";
    gocore_etcd_client_config config = GOCORE_ETCD_CLIENT_CONFIG_INIT;
    gocore_etcd_client *client;
    gocore_etcd_error *err;
    int code;

    config.endpoints = &endpoint;
    config.endpoints_len = 1;
    if (gocore_etcd_client_connect(&config, &client, &err) != GOCORE_ETCD_STATUS_OK)
        return failed(err);
    code = export_once(client);
    if (gocore_etcd_client_close(client, /* default timeout */ 0, &err) != GOCORE_ETCD_STATUS_OK)
        code = failed(err);
    gocore_etcd_client_free(client);
    return code;
}
