/* A candidacy of the C agent, a test program that takes commands as JSON. Whenever it leads, the agent reports from
 * when until when it believed so, like `lead` in tests/src/bin/agent/main.rs. */
#ifndef CANDIDACY_H
#define CANDIDACY_H

#include "emit.h"

/* Writes a key, guarded by the leadership. gocore_etcd_leadership_put would refuse locally after a loss. Here etcd must
 * decide. */
static inline int guarded_put(const gocore_etcd_leadership *leadership, const char *key, const char *value,
                              int64_t *revision, gocore_etcd_error **err)
{
    gocore_etcd_txn txn = GOCORE_ETCD_TXN_INIT;
    gocore_etcd_txn_result *result;
    gocore_etcd_op op;
    memset(&op, 0, sizeof op);
    op.kind = GOCORE_ETCD_OP_PUT;
    op.key = key;
    op.key_len = strlen(key);
    op.value = value;
    op.value_len = strlen(value);
    txn.then_ops = &op;
    txn.then_ops_len = 1;
    txn.leadership = leadership;
    if (gocore_etcd_kv_txn(client, &txn, 0, &result, err) != GOCORE_ETCD_STATUS_OK)
        return 0;
    *revision = gocore_etcd_txn_result_revision(result);
    gocore_etcd_txn_result_free(result);
    return 1;
}

/* A request on its own thread, so that the checks of the leadership do not wait for it. At most one runs at a time. */
struct async_call {
    pthread_t thread;
    int started, done;
    gocore_etcd_leadership *leadership;
    const char *journal; /* the key to which each leader writes its fencing token */
    char value[1100];
};

static inline void *write_journal(void *argument)
{
    struct async_call *async_call = argument;
    int64_t revision;
    guarded_put(async_call->leadership, async_call->journal, async_call->value, &revision, NULL);
    __atomic_store_n(&async_call->done, 1, __ATOMIC_SEQ_CST);
    return NULL;
}

static inline void *proclaim(void *argument)
{
    struct async_call *async_call = argument;
    gocore_etcd_leadership_proclaim(async_call->leadership, async_call->value, 0, NULL);
    __atomic_store_n(&async_call->done, 1, __ATOMIC_SEQ_CST);
    return NULL;
}

static inline int is_idle(struct async_call *async_call)
{
    if (async_call->started && !__atomic_load_n(&async_call->done, __ATOMIC_SEQ_CST))
        return 0;
    if (async_call->started)
        pthread_join(async_call->thread, NULL);
    async_call->started = async_call->done = 0;
    return 1;
}

static inline void start_async_call(struct async_call *async_call, void *(*work)(void *))
{
    async_call->started = pthread_create(&async_call->thread, NULL, work, async_call) == 0;
}

struct candidate {
    char journal[1024], identity[1024];
    /* Written before the first callback. */
    gocore_etcd_candidacy *candidacy;
};

/* Reports from when until when this process believed that it led. The time is read before each check, so that a
 * pause in between never makes the belief look longer. Continues to write after the loss, so that etcd must refuse
 * the writes. */
static inline void lead(const struct candidate *candidate, gocore_etcd_leadership *leadership)
{
    struct async_call writing, proclaiming;
    long long token = gocore_etcd_leadership_token(leadership), from = boottime_ns(), until = from;
    struct timespec pause = {0, 1000000};
    int turn, turns_since_loss = 0;

    if (!gocore_etcd_leadership_is_leader(leadership))
        return;
    memset(&writing, 0, sizeof writing);
    memset(&proclaiming, 0, sizeof proclaiming);
    writing.leadership = proclaiming.leadership = leadership;
    writing.journal = candidate->journal;
    snprintf(writing.value, sizeof writing.value, "%lld", token);
    EMIT("{\"event\":\"leading\",\"identity\":%s,\"token\":%lld,\"at_ns\":%lld}", json_quoted(candidate->identity),
         token,
         from);
    for (turn = 0; turns_since_loss < 100; turn++) {
        long long moment = boottime_ns();
        if (turns_since_loss == 0 && gocore_etcd_leadership_is_leader(leadership))
            until = moment;
        else
            turns_since_loss++;
        if (turn % 20 == 0 || turns_since_loss == 1) {
            EMIT("{\"event\":\"believes\",\"token\":%lld,\"from_ns\":%lld,\"until_ns\":%lld}", token, from, until);
            if (is_idle(&writing))
                start_async_call(&writing, write_journal);
        }
        if (turn % 200 == 199 && is_idle(&proclaiming)) {
            snprintf(proclaiming.value, sizeof proclaiming.value, "%s#%d", candidate->identity, turn);
            start_async_call(&proclaiming, proclaim);
        }
        nanosleep(&pause, NULL);
    }
    if (writing.started)
        pthread_join(writing.thread, NULL);
    if (proclaiming.started)
        pthread_join(proclaiming.thread, NULL);
}

/* Leads inside the callback, because a slow callback delays only its own subscription. */
static inline void on_candidacy_state(void *user_data, int32_t state, uint64_t candidates_ahead, int64_t token,
                                      const gocore_etcd_error *problem)
{
    struct candidate *candidate = user_data;
    gocore_etcd_leadership *leadership;
    (void)candidates_ahead;
    (void)token;
    if (problem != NULL)
        emit_failure("candidacy", gocore_etcd_error_clone(problem));
    if (problem != NULL || state != GOCORE_ETCD_CANDIDACY_LEADING)
        return;
    leadership = gocore_etcd_candidacy_leadership(candidate->candidacy);
    if (leadership != NULL)
        lead(candidate, leadership);
    gocore_etcd_leadership_free(leadership);
}

#endif
