/* A program's configuration: a YAML file, with values from etcd on top.
 *
 *   cc config.c -lgocore_etcd -o config && ./config [ENDPOINT]...       (default: 127.0.0.1:2379)
 *
 * It reads billing.yaml in the current directory, and also starts while etcd is unavailable. Write that file, or put a
 * value in etcd, where it applies to all machines: etcdctl put /go-core/config/billing/port 8081. It ends when the
 * value `end` is true. */

#include <gocore_etcd.h>

#include <stdio.h>
#include <stdlib.h>

/* Prints the error and frees it. */
static int failed(gocore_etcd_error *err)
{
    fprintf(stderr, "%s\n", gocore_etcd_error_message(err));
    gocore_etcd_error_free(err);
    return EXIT_FAILURE;
}

/* Refuses a configuration and says why. */
static bool validate(void *user_data, const char *json, char *why, size_t why_len)
{
    gocore_etcd_config_snapshot *settings = gocore_etcd_config_snapshot_received();
    gocore_etcd_status status;
    gocore_etcd_error *err;
    int64_t port;

    (void)user_data;
    (void)json;
    status = gocore_etcd_config_snapshot_get_int(settings, "port", &port, &err);
    if (status != GOCORE_ETCD_STATUS_OK)
        snprintf(why, why_len, "%s", gocore_etcd_error_message(err));
    else if (port == 0)
        snprintf(why, why_len, "port: must not be 0");
    gocore_etcd_error_free(err);
    gocore_etcd_config_snapshot_free(settings);
    return status == GOCORE_ETCD_STATUS_OK && port != 0;
}

/* The callbacks run in gocore_etcd_client_dispatch, on the thread that calls it. */
static void on_change(void *user_data, const char *old_json, const char *new_json)
{
    gocore_etcd_config_snapshot *settings = gocore_etcd_config_snapshot_received();
    bool *should_exit = user_data;
    gocore_etcd_error *err;

    printf("%s is now %s\n", old_json, new_json);
    fflush(stdout);
    if (gocore_etcd_config_snapshot_get_bool(settings, "end", should_exit, &err) != GOCORE_ETCD_STATUS_OK)
        failed(err);
    gocore_etcd_config_snapshot_free(settings);
}

static void on_error(void *user_data, const gocore_etcd_error *problem)
{
    (void)user_data;
    printf("nothing changes: %s\n", gocore_etcd_error_message(problem));
    fflush(stdout);
}

static int print_changes(gocore_etcd_client *client, gocore_etcd_config_manager *manager)
{
    gocore_etcd_subscription *changes = NULL;
    gocore_etcd_subscription *errors = NULL;
    gocore_etcd_status status;
    gocore_etcd_error *err;
    bool should_exit = false;

    status = gocore_etcd_config_manager_on_change(manager, on_change, &should_exit, /* user_free */ NULL, &changes, &err);
    if (status == GOCORE_ETCD_STATUS_OK)
        status = gocore_etcd_config_manager_on_error(manager, on_error, /* user_data */ NULL, /* user_free */ NULL,
                                                     &errors, &err);
    if (status == GOCORE_ETCD_STATUS_OK)
        status = gocore_etcd_config_manager_start_watch(manager, /* default timeout */ 0, &err);
    if (status == GOCORE_ETCD_STATUS_OK) {
        char *json = gocore_etcd_config_manager_get(manager);
        printf("started with %s\n", json);
        fflush(stdout);
        gocore_etcd_string_free(json);
    }
    while (status == GOCORE_ETCD_STATUS_OK && !should_exit)
        status = gocore_etcd_client_dispatch(client, /* all */ 0, GOCORE_ETCD_WAIT_FOREVER, /* count */ NULL, &err);
    gocore_etcd_subscription_free(changes);
    gocore_etcd_subscription_free(errors);
    return status == GOCORE_ETCD_STATUS_OK ? EXIT_SUCCESS : failed(err);
}

static int run(gocore_etcd_client *client)
{
    gocore_etcd_config_manager_settings settings = GOCORE_ETCD_CONFIG_MANAGER_SETTINGS_INIT;
    const gocore_etcd_config_source *overlays[1];
    gocore_etcd_config_source *overlay;
    gocore_etcd_config_manager *manager = NULL;
    gocore_etcd_status status;
    gocore_etcd_error *err;
    int code;

    if (gocore_etcd_config_source_open(client, "billing", /* options */ NULL, &overlay, &err) != GOCORE_ETCD_STATUS_OK)
        return failed(err);
    overlays[0] = overlay; /* its values override those of the file */
    settings.name = "billing";
    settings.overlays = overlays;
    settings.overlays_len = 1;
    settings.defaults = "{\"host\": \"localhost\", \"port\": 8080, \"end\": false}";
    settings.report = 1; /* for `gocore-etcd config status billing` */
    status = gocore_etcd_config_source_set_optional(overlay, 1, &err); /* the program also starts without it */
    if (status == GOCORE_ETCD_STATUS_OK)
        status = gocore_etcd_config_manager_new(&settings, validate, /* user_data */ NULL, /* user_free */ NULL,
                                                &manager, &err);
    gocore_etcd_config_source_free(overlay);
    if (status != GOCORE_ETCD_STATUS_OK)
        return failed(err);
    code = print_changes(client, manager);
    gocore_etcd_config_manager_free(manager);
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
    config.callbacks = GOCORE_ETCD_CALLBACKS_DISPATCH;
    config.lazy = 1; /* connecting does not wait for etcd */
    if (gocore_etcd_client_connect(&config, &client, &err) != GOCORE_ETCD_STATUS_OK)
        return failed(err);
    code = run(client);
    if (gocore_etcd_client_close(client, /* default timeout */ 0, &err) != GOCORE_ETCD_STATUS_OK)
        code = failed(err);
    gocore_etcd_client_free(client);
    return code;
}
