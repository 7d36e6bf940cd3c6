/* Assertions for test programs in C. If one fails, it prints its file and line and ends the program. */
#ifndef CHECK_H
#define CHECK_H

#include <gocore_etcd.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define CHECK(holds)                                                                                                   \
    do {                                                                                                               \
        if (!(holds)) {                                                                                                \
            fprintf(stderr, "%s:%d: does not hold: %s\n", __FILE__, __LINE__, #holds);                                 \
            exit(1);                                                                                                   \
        }                                                                                                              \
    } while (0)

/* Checks the status of a call whose last argument is &err. If there is an error, it must have the same status. OK must
 * come without an error. */
#define EXPECT(expected, call)                                                                                         \
    do {                                                                                                               \
        gocore_etcd_error *err = (gocore_etcd_error *)&output_sentinel;                                                \
        gocore_etcd_status status = call;                                                                              \
        if (status != GOCORE_ETCD_STATUS_##expected) {                                                                 \
            fprintf(stderr, "%s:%d: %s: %s: %s\n", __FILE__, __LINE__, #call, gocore_etcd_status_text(status),         \
                    err ? gocore_etcd_error_message(err) : "no error");                                                \
            exit(1);                                                                                                   \
        }                                                                                                              \
        CHECK(err == NULL || gocore_etcd_error_status(err) == status);                                                 \
        CHECK(status != GOCORE_ETCD_STATUS_OK || err == NULL);                                                         \
        gocore_etcd_error_free(err);                                                                                   \
    } while (0)

/* Checks a status that is neither OK nor an error, such as NOT_ACQUIRED. */
#define EXPECT_WITHOUT_ERROR(expected, call)                                                                                       \
    do {                                                                                                               \
        gocore_etcd_error *err = (gocore_etcd_error *)&output_sentinel;                                                \
        CHECK(call == GOCORE_ETCD_STATUS_##expected);                                                                  \
        CHECK(err == NULL);                                                                                            \
    } while (0)

/* Checks that a call is refused, with a message that names the argument. */
#define REFUSED(argument, call)                                                                                        \
    do {                                                                                                               \
        gocore_etcd_error *err = (gocore_etcd_error *)&output_sentinel;                                                \
        gocore_etcd_status status = call;                                                                              \
        CHECK(status == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);                                                          \
        CHECK(err != NULL);                                                                                            \
        if (strstr(gocore_etcd_error_message(err), argument ": ") == NULL) {                                           \
            fprintf(stderr, "%s:%d: does not name %s: %s\n", __FILE__, __LINE__, argument,                             \
                    gocore_etcd_error_message(err));                                                                   \
            exit(1);                                                                                                   \
        }                                                                                                              \
        gocore_etcd_error_free(err);                                                                                   \
    } while (0)

/* Outputs point to this before a call, which must replace them. */
static int output_sentinel;

/* Connects a client to the endpoint in the program's first argument. `callbacks` says where its callbacks run. */
static inline gocore_etcd_client *connect_with(char **argv, int32_t callbacks)
{
    gocore_etcd_client_config config = GOCORE_ETCD_CLIENT_CONFIG_INIT;
    gocore_etcd_client *client;
    config.endpoints = (const char *const *)(argv + 1);
    config.endpoints_len = 1;
    config.callbacks = callbacks;
    /* Under valgrind's memcheck, everything takes fifty times as long. */
    config.dial_timeout_ms = 60000;
    if (getenv("UNDER_MEMCHECK") != NULL)
        config.request_timeout_ms = 60000;
    EXPECT(OK, gocore_etcd_client_connect(&config, &client, &err));
    CHECK(client != NULL);
    return client;
}

static inline gocore_etcd_client *connect_to(char **argv)
{
    return connect_with(argv, GOCORE_ETCD_CALLBACKS_THREADS);
}

static inline void close_and_free(gocore_etcd_client *client)
{
    EXPECT(OK, gocore_etcd_client_close(client, 0, &err));
    gocore_etcd_client_free(client);
}

/* Writes a key and returns the revision. */
static inline int64_t put(gocore_etcd_client *client, const char *key, const char *value)
{
    int64_t revision;
    EXPECT(OK, gocore_etcd_kv_put(client, key, strlen(key), value, strlen(value), NULL, 0, &revision, &err));
    return revision;
}

/* The number of keys that begin with `prefix`. */
static inline uint64_t count_keys(gocore_etcd_client *client, const char *prefix)
{
    gocore_etcd_range_options options = GOCORE_ETCD_RANGE_OPTIONS_INIT;
    gocore_etcd_kv_listing *listing;
    uint64_t count;
    options.scope = GOCORE_ETCD_SCOPE_PREFIX;
    options.content = GOCORE_ETCD_CONTENT_COUNT;
    EXPECT(OK, gocore_etcd_kv_list(client, prefix, strlen(prefix), &options, 0, &listing, &err));
    count = gocore_etcd_kv_listing_count(listing);
    gocore_etcd_kv_listing_free(listing);
    return count;
}

/* Waits until `count` keys begin with `prefix`, such as those of the contenders for a lock. */
static inline void wait_for_key_count(gocore_etcd_client *client, const char *prefix, uint64_t count)
{
    int n;
    for (n = 0; count_keys(client, prefix) != count; n++) {
        CHECK(n < 6000);
        usleep(10000);
    }
}

/* Deletes all keys that begin with `prefix`, as an operator might, and returns how many there were. */
static inline uint64_t delete_prefix(gocore_etcd_client *client, const char *prefix)
{
    gocore_etcd_range_options options = GOCORE_ETCD_RANGE_OPTIONS_INIT;
    uint64_t deleted;
    options.scope = GOCORE_ETCD_SCOPE_PREFIX;
    EXPECT(OK, gocore_etcd_kv_delete(client, prefix, strlen(prefix), &options, 0, &deleted, &err));
    return deleted;
}

#endif
