/* Three callbacks: for keys, for the instances of a service, and for settings.
 *
 *   cc callbacks.c -lgocore_etcd -o callbacks && ./callbacks [ENDPOINT]...       (default: 127.0.0.1:2379)
 *
 * Each watch prints its changes until you press Enter, which starts the next one. Cause changes in another terminal:
 *
 *   etcdctl put /flags/dark on
 *   gocore-etcd register billing billing-1 10.0.0.5:8080 -- sleep 1
 *   gocore-etcd config set billing port 9090
 *   gocore-etcd config unset billing port
 *
 * The settings come from billing.yaml in the current directory, if there is one. You can edit it too,
 * but a port that was set in etcd hides that of the file until you unset it. */

#include <gocore_etcd.h>
#include <gocore_etcd_fields.h>

#include <stdio.h>
#include <string.h>

static void on_flags(void *user_data, const gocore_etcd_kv_update *update)
{
    FILE *out = user_data;

    if (gocore_etcd_kv_update_kind(update) == GOCORE_ETCD_UPDATE_SNAPSHOT)
        fprintf(out, "all flags:\n"); /* they replace those that you knew */
    if (gocore_etcd_kv_update_kind(update) == GOCORE_ETCD_UPDATE_PROBLEM) /* the watch continues */
        fprintf(stderr, "%s\n", gocore_etcd_error_message(gocore_etcd_kv_update_problem(update)));
    for (size_t n = 0; n < gocore_etcd_kv_update_len(update); n++) {
        const gocore_etcd_kv_entry *entry = gocore_etcd_kv_update_entry(update, n);
        size_t len;
        const uint8_t *key = entry ? gocore_etcd_kv_entry_key(entry, &len)
                                   : gocore_etcd_kv_update_deleted(update, n, &len);
        fprintf(out, "%.*s is %s\n", (int)len, (const char *)key, entry ? "set" : "deleted");
    }
}

static void print_flags(gocore_etcd_client *client, FILE *out)
{
    const char *prefix = "/flags/";
    gocore_etcd_range_options range = GOCORE_ETCD_RANGE_OPTIONS_INIT;
    gocore_etcd_subscription *watch;
    gocore_etcd_error *error;
    gocore_etcd_status status;

    range.scope = GOCORE_ETCD_SCOPE_PREFIX;
    status = gocore_etcd_kv_watch(client, prefix, strlen(prefix), &range, on_flags, out, /* user_free */ NULL, &watch,
                                  &error);
    if (status == GOCORE_ETCD_STATUS_OK) {
        getchar();
        /* No callback uses `out` afterwards. */
        status = gocore_etcd_subscription_cancel_wait(watch, GOCORE_ETCD_WAIT_FOREVER, &error);
    }
    if (status != GOCORE_ETCD_STATUS_OK)
        fprintf(stderr, "%s\n", gocore_etcd_error_message(error));
    gocore_etcd_error_free(error);
    gocore_etcd_subscription_free(watch);
}

static void on_instance(void *user_data, const gocore_etcd_service_event *event)
{
    FILE *out = user_data;
    int32_t kind = gocore_etcd_service_event_kind(event);

    if (kind == GOCORE_ETCD_SERVICE_PROBLEM) { /* the watch continues */
        fprintf(stderr, "%s\n", gocore_etcd_error_message(gocore_etcd_service_event_problem(event)));
        return;
    }
    const char *address = gocore_etcd_instance_address(gocore_etcd_service_event_instance(event), /* length */ NULL);
    fprintf(out, "%s is %s\n", address, kind == GOCORE_ETCD_SERVICE_REMOVED ? "gone" : "available");
}

static void print_instances(gocore_etcd_client *client, FILE *out)
{
    gocore_etcd_subscription *watch;
    gocore_etcd_error *error;
    gocore_etcd_status status;

    status = gocore_etcd_discovery_watch(client, "billing", on_instance, out, /* user_free */ NULL, &watch, &error);
    if (status == GOCORE_ETCD_STATUS_OK) {
        getchar();
        /* No callback uses `out` afterwards. */
        status = gocore_etcd_subscription_cancel_wait(watch, GOCORE_ETCD_WAIT_FOREVER, &error);
    }
    if (status != GOCORE_ETCD_STATUS_OK)
        fprintf(stderr, "%s\n", gocore_etcd_error_message(error));
    gocore_etcd_error_free(error);
    gocore_etcd_subscription_free(watch);
}

struct billing {
    uint16_t port;
};
static const gocore_etcd_config_field BILLING_FIELDS[] = {GOCORE_ETCD_SETTING(struct billing, port, "8080")};

static void on_settings(void *user_data, const char *old_json, const char *new_json)
{
    gocore_etcd_config_snapshot *before = gocore_etcd_config_snapshot_received_old();
    gocore_etcd_config_snapshot *now = gocore_etcd_config_snapshot_received();
    const struct billing *old_settings = gocore_etcd_config_snapshot_struct(before);
    const struct billing *new_settings = gocore_etcd_config_snapshot_struct(now);

    (void)old_json;
    (void)new_json;
    if (old_settings != NULL)
        fprintf(user_data, "the port was %d, and is now %d\n", old_settings->port, new_settings->port);
    gocore_etcd_config_snapshot_free(before);
    gocore_etcd_config_snapshot_free(now);
}

static void print_settings(gocore_etcd_client *client, FILE *out)
{
    gocore_etcd_config_manager_settings settings = GOCORE_ETCD_CONFIG_MANAGER_SETTINGS_INIT;
    gocore_etcd_config_source *etcd;
    gocore_etcd_config_manager *manager = NULL;
    gocore_etcd_subscription *changes = NULL;
    gocore_etcd_error *error;
    gocore_etcd_status status;

    status = gocore_etcd_config_source_open(client, "billing", /* options */ NULL, &etcd, &error);
    const gocore_etcd_config_source *overlays[] = {etcd};
    settings.name = "billing";
    settings.fields = BILLING_FIELDS;
    settings.fields_len = sizeof BILLING_FIELDS / sizeof BILLING_FIELDS[0];
    settings.overlays = overlays;
    settings.overlays_len = 1;
    if (status == GOCORE_ETCD_STATUS_OK)
        status = gocore_etcd_config_manager_new(&settings, /* validator */ NULL, /* user_data */ NULL,
                                                /* user_free */ NULL, &manager, &error);
    if (status == GOCORE_ETCD_STATUS_OK)
        status = gocore_etcd_config_manager_on_change(manager, on_settings, out, /* user_free */ NULL, &changes,
                                                      &error);
    if (status == GOCORE_ETCD_STATUS_OK)
        status = gocore_etcd_config_manager_start_watch(manager, /* default timeout */ 0, &error);
    if (status == GOCORE_ETCD_STATUS_OK) {
        getchar();
        /* No callback uses `out` afterwards. */
        status = gocore_etcd_subscription_cancel_wait(changes, GOCORE_ETCD_WAIT_FOREVER, &error);
    }
    if (status != GOCORE_ETCD_STATUS_OK)
        fprintf(stderr, "%s\n", gocore_etcd_error_message(error));
    gocore_etcd_error_free(error);
    gocore_etcd_subscription_free(changes);
    gocore_etcd_config_manager_free(manager); /* ends the watch */
    gocore_etcd_config_source_free(etcd);
}

int main(int argc, char **argv)
{
    const char *local[] = {"127.0.0.1:2379"};
    gocore_etcd_client_config config = GOCORE_ETCD_CLIENT_CONFIG_INIT;
    gocore_etcd_client *client;
    gocore_etcd_error *error;

    config.endpoints = argc > 1 ? (const char *const *)(argv + 1) : local;
    config.endpoints_len = argc > 1 ? (size_t)(argc - 1) : 1;
    if (gocore_etcd_client_connect(&config, &client, &error) != GOCORE_ETCD_STATUS_OK) {
        fprintf(stderr, "%s\n", gocore_etcd_error_message(error));
        gocore_etcd_error_free(error);
        return 1;
    }
    setvbuf(stdout, NULL, _IOLBF, 0); /* prints each line at once, also into a pipe */
    print_flags(client, stdout);
    print_instances(client, stdout);
    print_settings(client, stdout);

    gocore_etcd_status status = gocore_etcd_client_close(client, /* default timeout */ 0, &error);
    if (status != GOCORE_ETCD_STATUS_OK)
        fprintf(stderr, "%s\n", gocore_etcd_error_message(error));
    gocore_etcd_error_free(error);
    gocore_etcd_client_free(client);
    return status == GOCORE_ETCD_STATUS_OK ? 0 : 1;
}
