/* Records what callbacks receive, in order, so that a test can wait for it. */
#ifndef RECORD_H
#define RECORD_H

#include "check.h"

#include <pthread.h>
#include <time.h>

/* What a callback has received. What it does not receive is 0 or empty. */
struct call {
    /* A status, a state or a kind. */
    int state;
    /* A revision, a fencing token or another number. */
    int64_t number;
    /* The result of a call that does not block. The test frees it. */
    void *object;
    char text[400];
    pthread_t thread;
};

/* The user_data of callbacks. */
struct record {
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    int called, freed;
    struct call calls[64];
};

static inline void record_init(struct record *record)
{
    memset(record, 0, sizeof *record);
    pthread_mutex_init(&record->mutex, NULL);
    pthread_cond_init(&record->changed, NULL);
}

/* Records a call. `text` may be NULL. */
static inline void record_call(struct record *record, int state, int64_t number, void *object, const char *text)
{
    struct call *call;
    pthread_mutex_lock(&record->mutex);
    CHECK(record->freed == 0 && record->called < 64);
    call = &record->calls[record->called++];
    call->state = state;
    call->number = number;
    call->object = object;
    snprintf(call->text, sizeof call->text, "%s", text == NULL ? "" : text);
    call->thread = pthread_self();
    pthread_cond_broadcast(&record->changed);
    pthread_mutex_unlock(&record->mutex);
}

/* Records the result of a call that does not block, and frees its error. */
static inline void record_result(struct record *record, gocore_etcd_status status, int64_t number, void *object,
                                 gocore_etcd_error *err)
{
    CHECK((err == NULL) == (status == GOCORE_ETCD_STATUS_OK) && gocore_etcd_error_status(err) == status);
    CHECK(err == NULL || (object == NULL && number == 0));
    record_call(record, (int)status, number, object, gocore_etcd_error_message(err));
    gocore_etcd_error_free(err);
}

/* The callback of calls that return nothing but success. */
static inline void on_done(void *user_data, gocore_etcd_status status, gocore_etcd_error *err)
{
    record_result(user_data, status, 0, NULL, err);
}

/* The user_free of a record. */
static inline void on_free(void *user_data)
{
    struct record *record = user_data;
    pthread_mutex_lock(&record->mutex);
    record->freed++;
    pthread_cond_broadcast(&record->changed);
    pthread_mutex_unlock(&record->mutex);
}

/* Waits for the next change. The mutex must be locked. */
static inline void wait_for_change(struct record *record, const char *expected)
{
    struct timespec deadline;
    clock_gettime(CLOCK_REALTIME, &deadline);
    deadline.tv_sec += 120;
    if (pthread_cond_timedwait(&record->changed, &record->mutex, &deadline) != 0) {
        const char *last = record->called == 0 ? "no call" : record->calls[record->called - 1].text;
        fprintf(stderr, "no %s, but after %d calls: %s\n", expected, record->called, last);
        exit(1);
    }
}

/* Waits for this number of calls. There must not be more. */
static inline void wait_for_calls(struct record *record, int calls)
{
    pthread_mutex_lock(&record->mutex);
    while (record->called < calls)
        wait_for_change(record, "further call");
    CHECK(record->called == calls);
    pthread_mutex_unlock(&record->mutex);
}

/* Waits until the last call has this state, and returns it. */
static inline struct call wait_for_state(struct record *record, int state)
{
    struct call last;
    pthread_mutex_lock(&record->mutex);
    while (record->called == 0 || record->calls[record->called - 1].state != state)
        wait_for_change(record, "such state");
    last = record->calls[record->called - 1];
    pthread_mutex_unlock(&record->mutex);
    return last;
}

/* Waits until the last call has received this string, and returns it. */
static inline struct call wait_for_text(struct record *record, const char *text)
{
    struct call last;
    pthread_mutex_lock(&record->mutex);
    while (record->called == 0 || strcmp(record->calls[record->called - 1].text, text) != 0)
        wait_for_change(record, text);
    last = record->calls[record->called - 1];
    pthread_mutex_unlock(&record->mutex);
    return last;
}

/* Waits until user_data was freed, and returns the number of calls. Then the record can be used again. */
static inline int wait_until_freed(struct record *record)
{
    int called;
    pthread_mutex_lock(&record->mutex);
    while (record->freed == 0)
        wait_for_change(record, "end");
    CHECK(record->freed == 1);
    called = record->called;
    record->called = record->freed = 0;
    pthread_mutex_unlock(&record->mutex);
    return called;
}

/* Waits for the result of a call that does not block: one call of its callback, with this status. */
static inline struct call wait_for_result(struct record *record, gocore_etcd_status status)
{
    CHECK(wait_until_freed(record) == 1 && record->calls[0].state == (int)status);
    return record->calls[0];
}

/* Checks that a call that was refused has freed user_data before it returned, and that no callback has run. */
static inline void check_not_started(struct record *record)
{
    CHECK(record->freed == 1 && wait_until_freed(record) == 0);
}

/* Cancels a subscription, waits for its end and frees it. */
static inline void end_subscription(gocore_etcd_subscription *subscription, struct record *record)
{
    EXPECT(OK, gocore_etcd_subscription_cancel_wait(subscription, 0, &err));
    CHECK(record->freed == 1);
    gocore_etcd_subscription_free(subscription);
}

#endif
