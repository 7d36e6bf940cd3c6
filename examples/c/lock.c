/* A distributed lock for a job that must not run twice at the same time.
 *
 *   cc lock.c -lgocore_etcd -o lock && ./lock [ENDPOINT]...       (default: 127.0.0.1:2379)
 *
 * Run it in two terminals: the second process waits until the first has finished. If you kill the first with SIGKILL,
 * the second continues after the TTL has passed. */

#include <gocore_etcd.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Prints the error and frees it. */
static int failed(gocore_etcd_error *err)
{
    fprintf(stderr, "%s\n", gocore_etcd_error_message(err));
    gocore_etcd_error_free(err);
    return EXIT_FAILURE;
}

/* The work. etcd refuses its write if another client owns the lock by the time the write arrives. */
static int work(gocore_etcd_client *client, gocore_etcd_lock *lock)
{
    const char *parts[] = {"reports", "last"};
    const char *text = "all is well";
    const int64_t work_ms = 1000;
    char *key;
    int64_t revision;
    gocore_etcd_status status;
    gocore_etcd_error *err;

    /* One second of work. If the lock is lost meanwhile, stop: the next owner may begin at any moment. */
    status = gocore_etcd_lock_wait_lost(lock, work_ms, /* cancel token */ NULL, &err);
    if (status == GOCORE_ETCD_STATUS_OK) {
        puts("lost: stop here");
        return EXIT_FAILURE;
    }
    if (status != GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED)
        return failed(err);

    if (gocore_etcd_client_key(client, parts, 2, &key, &err) != GOCORE_ETCD_STATUS_OK)
        return failed(err);
    status = gocore_etcd_lock_put(lock, key, strlen(key), text, strlen(text), /* options */ NULL,
                                  /* default timeout */ 0, &revision, &err);
    gocore_etcd_string_free(key);
    if (status != GOCORE_ETCD_STATUS_OK)
        return failed(err);
    printf("the report was written at revision %lld\n", (long long)revision);
    return EXIT_SUCCESS;
}

static int run(gocore_etcd_client *client)
{
    gocore_etcd_lock_options options = GOCORE_ETCD_LOCK_OPTIONS_INIT;
    gocore_etcd_lock *lock;
    gocore_etcd_status status;
    gocore_etcd_error *err;
    int code;

    options.ttl_ms = 10000;
    puts("waiting for the lock");
    status = gocore_etcd_lock_acquire(client, "jobs/report", &options, GOCORE_ETCD_WAIT_FOREVER,
                                      /* cancel token */ NULL, &lock, &err);
    if (status != GOCORE_ETCD_STATUS_OK)
        return failed(err);
    printf("holding %s with fencing token %lld\n", gocore_etcd_lock_key(lock), (long long)gocore_etcd_lock_token(lock));

    code = work(client, lock);
    if (gocore_etcd_lock_unlock(lock, /* default timeout */ 0, &err) == GOCORE_ETCD_STATUS_OK)
        puts("unlocked");
    else
        code = failed(err); /* GOCORE_ETCD_STATUS_LOST if it was lost before */
    gocore_etcd_lock_free(lock);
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
    code = run(client);
    if (gocore_etcd_client_close(client, /* default timeout */ 0, &err) != GOCORE_ETCD_STATUS_OK)
        code = failed(err);
    gocore_etcd_client_free(client);
    return code;
}
