/* The C agent: a program that uses the library as its users do, in its own process, and reports events.
 * `agent PREFIX ENDPOINT...`; tests/src/bin/agent/main.rs describes the protocol. */
#include <gocore_etcd.h>

#include "elect.h"
#include "serve.h"

static gocore_etcd_lock *held_lock;
static gocore_etcd_subscription *lock_subscription;

static int emit_acquired(gocore_etcd_lock *lock)
{
    gocore_etcd_error *err;
    gocore_etcd_subscription *subscription;
    EMIT("{\"event\":\"acquired\",\"key\":\"%s\",\"token\":%lld,\"at_ns\":%lld}", gocore_etcd_lock_key(lock),
        (long long)gocore_etcd_lock_token(lock), boottime_ns());
    gocore_etcd_lock_on_lost(lock, on_lost, NULL, NULL, &subscription, &err);
    gocore_etcd_subscription_free(lock_subscription);
    gocore_etcd_lock_free(held_lock);
    lock_subscription = subscription;
    held_lock = lock;
    return err == NULL ? 0 : emit_failure("on_lost", err);
}

static int lock(const char *key, int64_t ttl_ms, int64_t shared)
{
    gocore_etcd_lock_options options = GOCORE_ETCD_LOCK_OPTIONS_INIT;
    gocore_etcd_lock *lock;
    gocore_etcd_error *err;
    options.ttl_ms = ttl_ms;
    options.shared = shared == 1;
    EMIT("{\"event\":\"waiting\",\"key\":%s}", json_quoted(key));
    if (gocore_etcd_lock_acquire(client, key, &options, GOCORE_ETCD_WAIT_FOREVER, NULL, &lock,
                                 &err) != GOCORE_ETCD_STATUS_OK)
        return emit_failure("lock", err);
    return emit_acquired(lock);
}

/* Writes a key, guarded by the lock. gocore_etcd_lock_put would refuse locally after a loss. Here etcd must decide. */
static int put(const char *key, const char *value)
{
    gocore_etcd_txn txn = GOCORE_ETCD_TXN_INIT;
    gocore_etcd_txn_result *result;
    gocore_etcd_error *err;
    gocore_etcd_op op;
    memset(&op, 0, sizeof op);
    op.kind = GOCORE_ETCD_OP_PUT;
    op.key = key;
    op.key_len = strlen(key);
    op.value = value;
    op.value_len = strlen(value);
    txn.then_ops = &op;
    txn.then_ops_len = 1;
    txn.guard = held_lock;
    if (gocore_etcd_kv_txn(client, &txn, 0, &result, &err) != GOCORE_ETCD_STATUS_OK)
        return emit_failure("put", err);
    EMIT("{\"event\":\"written\",\"revision\":%lld}", (long long)gocore_etcd_txn_result_revision(result));
    gocore_etcd_txn_result_free(result);
    return 0;
}

static int unlock(void)
{
    gocore_etcd_lock *lock = held_lock;
    gocore_etcd_error *err = NULL;
    held_lock = NULL;
    if (lock != NULL)
        gocore_etcd_lock_unlock(lock, 0, &err);
    gocore_etcd_lock_free(lock);
    if (err != NULL)
        return emit_failure("unlock", err);
    EMIT("{\"event\":\"unlocked\",\"at_ns\":%lld}", boottime_ns());
    return 0;
}

/* Reads the counter, adds one and writes it back, without a guard. The sum is correct only if the lock excludes
 * other processes. */
static int increment_counter(const char *key, int64_t ttl_ms, const char *counter)
{
    gocore_etcd_lock_options options = GOCORE_ETCD_LOCK_OPTIONS_INIT;
    gocore_etcd_lock *lock;
    gocore_etcd_kv_entry *entry = NULL;
    gocore_etcd_error *err;
    char number[32] = "0";
    size_t len = 0;
    const uint8_t *value;

    options.ttl_ms = ttl_ms;
    if (gocore_etcd_lock_acquire(client, key, &options, GOCORE_ETCD_WAIT_FOREVER, NULL, &lock,
                                 &err) != GOCORE_ETCD_STATUS_OK)
        return emit_failure("count", err);
    gocore_etcd_kv_get(client, counter, strlen(counter), NULL, 0, &entry, &err);
    if (err == NULL) {
        value = gocore_etcd_kv_entry_value(entry, &len);
        if (len > 0 && len < sizeof number) {
            memcpy(number, value, len);
            number[len] = 0;
        }
        snprintf(number, sizeof number, "%lld", atoll(number) + 1);
        gocore_etcd_kv_put(client, counter, strlen(counter), number, strlen(number), NULL, 0, NULL, &err);
    }
    gocore_etcd_kv_entry_free(entry);
    /* The write was applied. If the lock was lost too early, another process may have overwritten it, and the sum is
     * wrong. */
    if (err == NULL && gocore_etcd_lock_unlock(lock, 0, &err) == GOCORE_ETCD_STATUS_LOST) {
        gocore_etcd_error_free(err);
        err = NULL;
    }
    gocore_etcd_lock_free(lock);
    return err == NULL ? 0 : emit_failure("count", err);
}

static void execute(const char *command, const char *line)
{
    char key[1024], value[1024];
    long long turns, n;
    string_field(line, "key", key, sizeof key);
    if (strcmp(command, "lock") == 0) {
        lock(key, number_field(line, "ttl_ms"), number_field(line, "shared"));
    } else if (strcmp(command, "is_held") == 0) {
        EMIT("{\"event\":\"held\",\"held\":%s,\"at_ns\":%lld}",
             gocore_etcd_lock_is_held(held_lock) ? "true" : "false", boottime_ns());
    } else if (strcmp(command, "put") == 0) {
        string_field(line, "value", value, sizeof value);
        put(key, value);
    } else if (strcmp(command, "unlock") == 0) {
        unlock();
    } else if (strcmp(command, "count") == 0) {
        string_field(line, "counter", value, sizeof value);
        turns = number_field(line, "turns");
        for (n = 0; n < turns; n++)
            if (increment_counter(key, number_field(line, "ttl_ms"), value) != 0)
                return;
        EMIT("{\"event\":\"counted\",\"turns\":%lld}", turns);
    } else if (execute_election_command(command, key, line)) {
        /* It was about elections. */
    } else if (execute_service_command(command, line)) {
        /* It was about services or configuration. */
    } else if (strcmp(command, "close") == 0) {
        gocore_etcd_error *err;
        if (gocore_etcd_client_close(client, 0, &err) != GOCORE_ETCD_STATUS_OK)
            emit_failure("close", err);
        else
            EMIT("{\"event\":\"closed\"}");
    } else {
        EMIT("{\"event\":\"failed\",\"do\":%s,\"kind\":\"Unknown\",\"message\":\"no such command\"}",
             json_quoted(command));
    }
}

int main(int argc, char **argv)
{
    gocore_etcd_client_config config = GOCORE_ETCD_CLIENT_CONFIG_INIT;
    gocore_etcd_error *err;
    char line[8192], command[64] = "";

    config.prefix = argc > 1 ? argv[1] : "";
    config.dial_timeout_ms = 15000;
    config.endpoints = (const char *const *)(argv + 2);
    config.endpoints_len = argc > 2 ? (size_t)(argc - 2) : 0;
    config.cache_dir = getenv("GOCORE_ETCD_AGENT_CACHE");
    config.lazy = config.cache_dir != NULL;
    if (gocore_etcd_client_connect(&config, &client, &err) != GOCORE_ETCD_STATUS_OK)
        return emit_failure("connect", err) != 0;
    EMIT("{\"event\":\"connected\"}");
    while (strcmp(command, "close") != 0 && fgets(line, sizeof line, stdin) != NULL) {
        string_field(line, "do", command, sizeof command);
        execute(command, line);
    }
    gocore_etcd_subscription_free(lock_subscription);
    gocore_etcd_lock_free(held_lock);
    free_elections();
    free_services();
    gocore_etcd_client_close(client, 0, NULL);
    gocore_etcd_client_free(client);
    return 0;
}
