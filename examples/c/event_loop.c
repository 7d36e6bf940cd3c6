/* An event loop with poll: a write that does not block, and its callback on the thread of the loop.
 *
 *   cc event_loop.c -lgocore_etcd -o event_loop && ./event_loop [ENDPOINT]...       (default: 127.0.0.1:2379)
 *
 * It writes the key /greeting, and exits. libuv_daemon.c is a whole daemon of this kind. */

#include <gocore_etcd.h>

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct result {
    bool done;
    int exit_code;
};

/* Prints the error and frees it. */
static int failed(gocore_etcd_error *error)
{
    fprintf(stderr, "%s\n", gocore_etcd_error_message(error));
    gocore_etcd_error_free(error);
    return EXIT_FAILURE;
}

static void on_written(void *user_data, gocore_etcd_status status, int64_t revision, gocore_etcd_error *error)
{
    struct result *result = user_data;

    if (status == GOCORE_ETCD_STATUS_OK)
        printf("written at revision %lld\n", (long long)revision);
    else
        result->exit_code = failed(error);
    result->done = true;
}

/* Starts a write, and runs the loop until its callback was called. Returns the exit code. */
static int write_greeting(gocore_etcd_client *client, struct result *result)
{
    const char *key = "/greeting";
    const char *value = "hello";
    gocore_etcd_error *error;
    gocore_etcd_status status;

    status = gocore_etcd_kv_put_async(client, key, strlen(key), value, strlen(value), /* options */ NULL,
                                      /* default timeout */ 0, on_written, result, /* user_free */ NULL, &error);
    while (status == GOCORE_ETCD_STATUS_OK && !result->done) {
        struct pollfd ready = {.fd = gocore_etcd_client_dispatch_fd(client), .events = POLLIN};
        if (poll(&ready, 1, /* no timeout */ -1) > 0)
            status = gocore_etcd_client_dispatch(client, /* all */ 0, /* no wait */ 0, /* count */ NULL, &error);
    }
    return status == GOCORE_ETCD_STATUS_OK ? result->exit_code : failed(error);
}

int main(int argc, char **argv)
{
    const char *local[] = {"127.0.0.1:2379"};
    gocore_etcd_client_config config = GOCORE_ETCD_CLIENT_CONFIG_INIT;
    gocore_etcd_client *client;
    gocore_etcd_error *error;
    struct result result = {.done = false, .exit_code = EXIT_SUCCESS}; /* a callback may use it until `finish` */
    int code;

    config.endpoints = argc > 1 ? (const char *const *)(argv + 1) : local;
    config.endpoints_len = argc > 1 ? (size_t)(argc - 1) : 1;
    config.callbacks = GOCORE_ETCD_CALLBACKS_DISPATCH;
    if (gocore_etcd_client_connect(&config, &client, &error) != GOCORE_ETCD_STATUS_OK)
        return failed(error);
    code = write_greeting(client, &result);

    /* Closes. No callback runs afterwards. */
    if (gocore_etcd_client_finish(client, /* default timeout */ 0, &error) != GOCORE_ETCD_STATUS_OK)
        code = failed(error);
    gocore_etcd_client_free(client);
    return code;
}
