/* Service discovery: a client that always knows the instances of a service.
 *
 *   cc discovery.c -lgocore_etcd -o discovery && ./discovery [ENDPOINT]...       (default: 127.0.0.1:2379)
 *
 * Start and stop instances with the example `registry`. It ends when the last instance is gone.
 * A real program goes on: the list can be briefly empty after an outage. */

#define _POSIX_C_SOURCE 200809L

#include <gocore_etcd.h>

#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>

/* Prints the error and frees it. */
static int failed(gocore_etcd_error *err)
{
    fprintf(stderr, "%s\n", gocore_etcd_error_message(err));
    gocore_etcd_error_free(err);
    return EXIT_FAILURE;
}

/* What the callback shares with the program. */
struct seen {
    int instances;
    sem_t none_left;
};

/* Runs on a thread of the library, one event at a time. */
static void on_event(void *user_data, const gocore_etcd_service_event *event)
{
    static const char *const kinds[] = {"", "Added", "Modified", "Removed"};
    struct seen *seen = user_data;
    const gocore_etcd_instance *instance = gocore_etcd_service_event_instance(event);
    int32_t kind = gocore_etcd_service_event_kind(event);
    if (kind == GOCORE_ETCD_SERVICE_PROBLEM) {
        /* The watch continues. */
        fprintf(stderr, "%s\n", gocore_etcd_error_message(gocore_etcd_service_event_problem(event)));
        return;
    }
    printf("%s %s at %s\n", kinds[kind], gocore_etcd_instance_id(instance, NULL),
           gocore_etcd_instance_address(instance, NULL));
    fflush(stdout);
    seen->instances += (kind == GOCORE_ETCD_SERVICE_ADDED) - (kind == GOCORE_ETCD_SERVICE_REMOVED);
    if (seen->instances == 0)
        sem_post(&seen->none_left);
}

/* Picks an instance (round robin) from a view: a live list of the instances. Reading it sends no request. */
static int pick_instance(gocore_etcd_client *client)
{
    gocore_etcd_service_view *view;
    gocore_etcd_instance *instance;
    gocore_etcd_status status;
    gocore_etcd_error *err;

    if (gocore_etcd_discovery_view(client, "billing", &view, &err) != GOCORE_ETCD_STATUS_OK)
        return failed(err);
    puts("waiting for an instance");
    fflush(stdout);
    status = gocore_etcd_service_view_wait_synced(view, /* instances */ 1, GOCORE_ETCD_WAIT_FOREVER,
                                                  /* cancel token */ NULL, &err);
    if (status != GOCORE_ETCD_STATUS_OK) {
        gocore_etcd_service_view_free(view);
        return failed(err);
    }
    instance = gocore_etcd_service_view_pick(view);
    if (instance != NULL)
        printf("a request would go to %s\n", gocore_etcd_instance_address(instance, NULL));
    gocore_etcd_instance_free(instance);
    gocore_etcd_service_view_free(view);
    return EXIT_SUCCESS;
}

/* Receives the changes of the instances as events. The first events report the current instances. */
static int watch_instances(gocore_etcd_client *client)
{
    struct seen seen = {0};
    gocore_etcd_subscription *subscription;
    gocore_etcd_status status;
    gocore_etcd_error *err;
    int code = EXIT_SUCCESS;

    sem_init(&seen.none_left, 0, 0);
    status = gocore_etcd_discovery_watch(client, "billing", on_event, &seen, /* user_free */ NULL, &subscription, &err);
    if (status != GOCORE_ETCD_STATUS_OK)
        return failed(err);
    while (sem_wait(&seen.none_left) != 0)
        ; /* interrupted by a signal */
    /* The callback that called sem_post may still be running, and it uses `seen`. */
    if (gocore_etcd_subscription_cancel_wait(subscription, GOCORE_ETCD_WAIT_FOREVER, &err) != GOCORE_ETCD_STATUS_OK)
        code = failed(err);
    gocore_etcd_subscription_free(subscription);
    sem_destroy(&seen.none_left);
    return code;
}

int main(int argc, char **argv)
{
    const char *local[] = {"127.0.0.1:2379"};
    gocore_etcd_client_config config = GOCORE_ETCD_CLIENT_CONFIG_INIT;
    gocore_etcd_client *client;
    gocore_etcd_error *err;
    int code;

    config.endpoints = argc > 1 ? (const char *const *)(argv + 1) : local;
    config.endpoints_len = argc > 1 ? (size_t)(argc - 1) : 1;
    if (gocore_etcd_client_connect(&config, &client, &err) != GOCORE_ETCD_STATUS_OK)
        return failed(err);
    code = pick_instance(client);
    if (code == EXIT_SUCCESS)
        code = watch_instances(client);
    if (gocore_etcd_client_close(client, /* default timeout */ 0, &err) != GOCORE_ETCD_STATUS_OK)
        code = failed(err);
    gocore_etcd_client_free(client);
    return code;
}
