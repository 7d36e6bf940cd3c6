/* Watching keys: feature flags that are always up to date.
 *
 *   cc watch.c -lgocore_etcd -o watch && ./watch [ENDPOINT]...       (default: 127.0.0.1:2379)
 *
 * Then put and delete keys below /go-core/flags/, and stop, restart or compact etcd. It ends at the end of its input
 * (Ctrl-D). */

#include <gocore_etcd.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Prints the error and frees it. */
static int report_error(gocore_etcd_error *err)
{
    fprintf(stderr, "%s\n", gocore_etcd_error_message(err));
    gocore_etcd_error_free(err);
    return EXIT_FAILURE;
}

static void show(const gocore_etcd_kv_update *update, size_t n)
{
    const gocore_etcd_kv_entry *entry = gocore_etcd_kv_update_entry(update, n);
    size_t key_len, value_len;
    const char *key, *value;
    if (entry == NULL) {
        key = (const char *)gocore_etcd_kv_update_deleted(update, n, &key_len);
        printf("%.*s is gone\n", (int)key_len, key);
    } else {
        key = (const char *)gocore_etcd_kv_entry_key(entry, &key_len);
        value = (const char *)gocore_etcd_kv_entry_value(entry, &value_len);
        printf("%.*s = %.*s\n", (int)key_len, key, (int)value_len, value);
    }
}

/* Runs on a thread of the library, one update at a time. */
static void on_update(void *user_data, const gocore_etcd_kv_update *update)
{
    size_t n, len = gocore_etcd_kv_update_len(update);
    (void)user_data;
    switch (gocore_etcd_kv_update_kind(update)) {
    case GOCORE_ETCD_UPDATE_SNAPSHOT:
        /* All current flags: at the beginning, and again if changes may have been missed. They replace the old ones. */
        printf("%zu flags:\n", len);
        break;
    case GOCORE_ETCD_UPDATE_CONNECTED:
        puts(gocore_etcd_kv_update_connected(update) ? "up to date" : "etcd is unavailable: changes will come later");
        break;
    case GOCORE_ETCD_UPDATE_PROBLEM:
        /* The watch continues. */
        fprintf(stderr, "%s\n", gocore_etcd_error_message(gocore_etcd_kv_update_problem(update)));
        break;
    }
    for (n = 0; n < len; n++)
        show(update, n);
    fflush(stdout);
}

static int run(gocore_etcd_client *client)
{
    const char *parts[] = {"flags"};
    gocore_etcd_range_options range = GOCORE_ETCD_RANGE_OPTIONS_INIT;
    gocore_etcd_subscription *subscription;
    gocore_etcd_error *err;
    gocore_etcd_status status;
    char *prefix;

    if (gocore_etcd_client_below(client, parts, 1, &prefix, &err) != GOCORE_ETCD_STATUS_OK)
        return report_error(err);
    range.scope = GOCORE_ETCD_SCOPE_PREFIX;
    status = gocore_etcd_kv_watch(client, prefix, strlen(prefix), &range, on_update, /* user_data */ NULL,
                                  /* user_free */ NULL, &subscription, &err);
    gocore_etcd_string_free(prefix);
    if (status != GOCORE_ETCD_STATUS_OK)
        return report_error(err);
    while (getchar() != EOF)
        ;
    gocore_etcd_subscription_free(subscription);
    return EXIT_SUCCESS;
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
        return report_error(err);
    code = run(client);
    if (gocore_etcd_client_close(client, /* default timeout */ 0, &err) != GOCORE_ETCD_STATUS_OK)
        code = report_error(err);
    gocore_etcd_client_free(client);
    return code;
}
