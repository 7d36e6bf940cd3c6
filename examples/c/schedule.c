/* A daemon with an hourly job, which runs on one of its hosts. A deployment lets the run in progress finish.
 *
 *   cc schedule.c -lgocore_etcd -o schedule && ./schedule [ENDPOINT]       (default: 127.0.0.1:2379)
 *   gocore-etcd jobs --run report
 *
 * Press Ctrl-C during the run: the program ends after it. */

#define _POSIX_C_SOURCE 200809L

#include <gocore_etcd.h>

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

/* Prints the error and frees it. */
static int failed(gocore_etcd_error *err)
{
    fprintf(stderr, "%s\n", gocore_etcd_error_message(err));
    gocore_etcd_error_free(err);
    return EXIT_FAILURE;
}

/* The work, on a thread of the library. Its wait stands for a step that takes time. */
static const char *write_report(void *user_data, gocore_etcd_run *run)
{
    const int64_t step_ms = 300;

    (void)user_data;
    for (int part = 1; part <= 3 && !gocore_etcd_run_wait_stop(run, step_ms); part++) {
        printf("part %d of 3\n", part);
        fflush(stdout);
    }
    return NULL; /* or why it has failed */
}

static int serve(gocore_etcd_client *client, const sigset_t *stop_signals)
{
    gocore_etcd_schedule hourly = GOCORE_ETCD_SCHEDULE_INIT;
    gocore_etcd_subscription *job;
    gocore_etcd_status status;
    gocore_etcd_error *err;
    bool have_ended;
    int signal;

    hourly.cron = "@hourly";
    hourly.time_limit_ms = 10 * 60 * 1000;
    status = gocore_etcd_job_run(client, "report", &hourly, write_report, /* stop */ NULL, /* user_data */ NULL,
                                 /* user_free */ NULL, &job, &err);
    if (status != GOCORE_ETCD_STATUS_OK)
        return failed(err);
    sigwait(stop_signals, &signal);

    /* Before the subscription is freed, which would interrupt the run. Kubernetes allows 30 s for the shutdown. */
    status = gocore_etcd_jobs_stop(client, /* wait_ms */ 20000, &have_ended, &err);
    gocore_etcd_subscription_free(job);
    if (status != GOCORE_ETCD_STATUS_OK)
        return failed(err);
    puts(have_ended ? "stopped" : "a run was interrupted");
    return EXIT_SUCCESS;
}

int main(int argc, char **argv)
{
    const char *endpoint = argc > 1 ? argv[1] : "127.0.0.1:2379";
    gocore_etcd_client_config config = GOCORE_ETCD_CLIENT_CONFIG_INIT;
    gocore_etcd_client *client;
    gocore_etcd_error *err;
    sigset_t stop_signals;
    int code;

    /* Blocked signals do not end the program. sigwait receives them. */
    sigemptyset(&stop_signals);
    sigaddset(&stop_signals, SIGTERM);
    sigaddset(&stop_signals, SIGINT);
    sigprocmask(SIG_BLOCK, &stop_signals, NULL);

    config.endpoints = &endpoint;
    config.endpoints_len = 1;
    if (gocore_etcd_client_connect(&config, &client, &err) != GOCORE_ETCD_STATUS_OK)
        return failed(err);
    code = serve(client, &stop_signals);
    if (gocore_etcd_client_close(client, /* default timeout */ 0, &err) != GOCORE_ETCD_STATUS_OK)
        code = failed(err);
    gocore_etcd_client_free(client);
    return code;
}
