/* The C agent's client, and the functions with which all its parts report events. An agent is a program that a test
 * controls: it reads commands and prints events as lines of JSON. */
#ifndef EMIT_H
#define EMIT_H

#include <gocore_etcd.h>

#include "wire.h"

#include <pthread.h>

static gocore_etcd_client *client;

/* Held while a line is written, because several threads report events. */
static pthread_mutex_t output_mutex = PTHREAD_MUTEX_INITIALIZER;

#define EMIT(...)                                                                                                      \
    do {                                                                                                               \
        pthread_mutex_lock(&output_mutex);                                                                             \
        printf(__VA_ARGS__);                                                                                           \
        putchar('\n');                                                                                                 \
        fflush(stdout);                                                                                                \
        pthread_mutex_unlock(&output_mutex);                                                                           \
    } while (0)

static inline int emit_failure(const char *what, gocore_etcd_error *err)
{
    EMIT("{\"event\":\"failed\",\"do\":\"%s\",\"kind\":\"%s\",\"message\":%s}", what,
        error_kind_name(gocore_etcd_error_status(err)), json_quoted(gocore_etcd_error_message(err)));
    gocore_etcd_error_free(err);
    return -1;
}

static inline void on_lost(void *user_data)
{
    (void)user_data;
    EMIT("{\"event\":\"lost\",\"at_ns\":%lld}", boottime_ns());
}

#endif
