/* A daemon on libuv. It registers, follows its settings and another service, and writes a heartbeat while it is the
 * leader. No call blocks the loop, even if etcd is unavailable, and all callbacks but the log's run in the loop.
 *
 *   cc libuv_daemon.c -lgocore_etcd -luv -o daemon && ./daemon ID [ENDPOINT]...       (default: 127.0.0.1:2379)
 *
 * Start it twice with different ids, and try these commands. SIGTERM or Ctrl-C ends it.
 *
 *   gocore-etcd config set billing banner Sale
 *   gocore-etcd register database db-1 10.0.0.7:5432 -- sleep 5 */

#define _POSIX_C_SOURCE 200809L

#include <gocore_etcd.h>
#include <uv.h>

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { EXIT_USAGE = 2 };

static const uint64_t HEARTBEAT_INTERVAL_MS = 1000;
/* Containers are killed 10 s after SIGTERM. */
static const int64_t CLOSE_TIMEOUT_MS = 4000;

struct daemon {
    const char *id;
    int exit_code;
    bool is_stopping;
    bool is_writing;

    uv_loop_t loop;
    uv_poll_t callbacks;
    uv_timer_t heartbeat;
    uv_signal_t sigterm;
    uv_signal_t sigint;

    gocore_etcd_client *client;
    gocore_etcd_config_manager *settings;
    gocore_etcd_subscription *settings_changes;
    gocore_etcd_subscription *database_changes;
    gocore_etcd_registration *registration;
    gocore_etcd_candidacy *candidacy;
};

/* Returns whether a call has succeeded. Otherwise it prints the error and frees it. */
static bool succeeded(gocore_etcd_status status, gocore_etcd_error *err)
{
    if (status != GOCORE_ETCD_STATUS_OK)
        fprintf(stderr, "%s\n", gocore_etcd_error_message(err));
    gocore_etcd_error_free(err);
    return status == GOCORE_ETCD_STATUS_OK;
}

/* Explains outages and refused settings. It runs on a thread of the library, so it must not use the loop. */
static void on_log(void *user_data, const gocore_etcd_log_record *record)
{
    (void)user_data;
    fprintf(stderr, "%s\n", gocore_etcd_log_record_message(record));
}

static void check_uv(int result)
{
    if (result < 0) {
        fprintf(stderr, "libuv: %s\n", uv_strerror(result));
        exit(EXIT_FAILURE);
    }
}

/* Stopping */

/* The client's last callback. The loop ends when it has no handle left. */
static void on_closed(void *user_data, gocore_etcd_status status, gocore_etcd_error *err)
{
    struct daemon *daemon = user_data;

    puts(succeeded(status, err) ? "stopped" : "stopped; what is left in etcd expires with its TTL");
    uv_close((uv_handle_t *)&daemon->callbacks, /* callback */ NULL);
    uv_close((uv_handle_t *)&daemon->sigterm, /* callback */ NULL);
    uv_close((uv_handle_t *)&daemon->sigint, /* callback */ NULL);
}

/* Stops the leader's work first. Closing the client then resigns and deregisters. */
static void stop(struct daemon *daemon, int exit_code)
{
    gocore_etcd_status status;
    gocore_etcd_error *err;

    if (daemon->is_stopping)
        return;
    puts("stopping");
    daemon->is_stopping = true;
    daemon->exit_code = exit_code;
    uv_close((uv_handle_t *)&daemon->heartbeat, /* callback */ NULL);
    status = gocore_etcd_client_close_async(daemon->client, CLOSE_TIMEOUT_MS, on_closed, daemon, /* user_free */ NULL,
                                            &err);
    if (status != GOCORE_ETCD_STATUS_OK)
        on_closed(daemon, status, err);
}

static void on_signal(uv_signal_t *handle, int number)
{
    (void)number;
    stop(handle->loop->data, EXIT_SUCCESS);
}

/* The election */

static void on_written(void *user_data, gocore_etcd_status status, int64_t revision, gocore_etcd_error *err)
{
    struct daemon *daemon = user_data;

    (void)revision;
    daemon->is_writing = false;
    succeeded(status, err); /* after an error, the next heartbeat tries again */
}

static void on_heartbeat(uv_timer_t *timer)
{
    const char *key = "/billing/heartbeat";
    struct daemon *daemon = timer->loop->data;
    gocore_etcd_leadership *leadership = gocore_etcd_candidacy_leadership(daemon->candidacy);
    gocore_etcd_status status;
    gocore_etcd_error *err;

    if (leadership != NULL && !daemon->is_writing) {
        /* etcd refuses the write if another daemon leads by then. */
        status = gocore_etcd_leadership_put_async(leadership, key, strlen(key), daemon->id, strlen(daemon->id),
                                                  /* options */ NULL, /* default timeout */ 0, on_written, daemon,
                                                  /* user_free */ NULL, &err);
        daemon->is_writing = succeeded(status, err);
    }
    gocore_etcd_leadership_free(leadership); /* the candidacy still holds it */
}

static void on_candidacy(void *user_data, int32_t state, uint64_t place, int64_t token, const gocore_etcd_error *problem)
{
    struct daemon *daemon = user_data;

    (void)place;
    (void)token;
    if (problem != NULL) { /* the campaign continues */
        fprintf(stderr, "%s\n", gocore_etcd_error_message(problem));
    } else if (state == GOCORE_ETCD_CANDIDACY_LEADING) {
        puts("leading");
        check_uv(uv_timer_start(&daemon->heartbeat, on_heartbeat, /* at once */ 0, HEARTBEAT_INTERVAL_MS));
    } else {
        puts("standing by");
        check_uv(uv_timer_stop(&daemon->heartbeat));
    }
}

/* Registration and discovery */

static void on_database(void *user_data, const gocore_etcd_service_event *event)
{
    int32_t kind = gocore_etcd_service_event_kind(event);
    const char *address;

    (void)user_data;
    if (kind == GOCORE_ETCD_SERVICE_PROBLEM) { /* the watch continues */
        fprintf(stderr, "%s\n", gocore_etcd_error_message(gocore_etcd_service_event_problem(event)));
        return;
    }
    address = gocore_etcd_instance_address(gocore_etcd_service_event_instance(event), /* length */ NULL);
    printf("the database at %s is %s\n", address, kind == GOCORE_ETCD_SERVICE_REMOVED ? "gone" : "available");
}

/* These three calls return at once, and take effect as soon as etcd answers. */
static bool start_serving(struct daemon *daemon)
{
    gocore_etcd_descriptor instance = GOCORE_ETCD_DESCRIPTOR_INIT;
    gocore_etcd_register_options options = GOCORE_ETCD_REGISTER_OPTIONS_INIT;
    gocore_etcd_status status;
    gocore_etcd_error *err;

    instance.name = "billing";
    instance.id = daemon->id;
    instance.address = "10.0.0.5:8080";
    options.background = 1;
    status = gocore_etcd_registry_register(daemon->client, &instance, &options, /* unused timeout */ 0,
                                           &daemon->registration, &err);
    if (status == GOCORE_ETCD_STATUS_OK)
        status = gocore_etcd_discovery_watch(daemon->client, "database", on_database, daemon, /* user_free */ NULL,
                                             &daemon->database_changes, &err);
    if (status == GOCORE_ETCD_STATUS_OK)
        status = gocore_etcd_election_candidacy(daemon->client, "billing", daemon->id, /* options */ NULL, on_candidacy,
                                                daemon, /* user_free */ NULL, &daemon->candidacy, &err);
    return succeeded(status, err);
}

/* Settings */

/* Frees the snapshot. */
static void print_banner(const char *label, gocore_etcd_config_snapshot *settings)
{
    gocore_etcd_status status;
    gocore_etcd_error *err;
    char *banner;

    status = gocore_etcd_config_snapshot_get_string(settings, "banner", &banner, &err);
    if (succeeded(status, err))
        printf("%s %s\n", label, banner);
    gocore_etcd_string_free(banner);
    gocore_etcd_config_snapshot_free(settings);
}

static void on_settings_changed(void *user_data, const char *old_json, const char *new_json)
{
    (void)user_data;
    (void)old_json;
    (void)new_json;
    print_banner("the banner is now", gocore_etcd_config_snapshot_received());
}

static void on_settings_read(void *user_data, gocore_etcd_status status, gocore_etcd_error *err)
{
    struct daemon *daemon = user_data;

    if (daemon->is_stopping)
        gocore_etcd_error_free(err);
    else if (succeeded(status, err) && start_serving(daemon))
        print_banner("started with the banner", gocore_etcd_config_manager_snapshot(daemon->settings));
    else
        stop(daemon, EXIT_FAILURE);
}

/* The daemon starts to serve when it has its settings, however long etcd is unavailable. */
static bool watch_settings(struct daemon *daemon)
{
    gocore_etcd_config_manager_settings setup = GOCORE_ETCD_CONFIG_MANAGER_SETTINGS_INIT;
    gocore_etcd_config_source *source;
    gocore_etcd_status status;
    gocore_etcd_error *err;

    status = gocore_etcd_config_source_open(daemon->client, "billing", /* options */ NULL, &source, &err);
    setup.source = source;
    setup.defaults = "{\"banner\": \"Welcome\"}";
    if (status == GOCORE_ETCD_STATUS_OK)
        status = gocore_etcd_config_manager_new(&setup, /* validator */ NULL, /* user_data */ NULL,
                                                /* user_free */ NULL, &daemon->settings, &err);
    gocore_etcd_config_source_free(source);
    if (status == GOCORE_ETCD_STATUS_OK)
        status = gocore_etcd_config_manager_on_change(daemon->settings, on_settings_changed, daemon,
                                                      /* user_free */ NULL, &daemon->settings_changes, &err);
    if (status == GOCORE_ETCD_STATUS_OK)
        status = gocore_etcd_config_manager_start_watch_async(daemon->settings, GOCORE_ETCD_WAIT_FOREVER,
                                                              on_settings_read, daemon, /* user_free */ NULL, &err);
    return succeeded(status, err);
}

/* The loop */

static void on_callbacks_due(uv_poll_t *handle, int result, int events)
{
    struct daemon *daemon = handle->loop->data;
    gocore_etcd_status status;
    gocore_etcd_error *err;

    (void)events;
    check_uv(result);
    status = gocore_etcd_client_dispatch(daemon->client, /* all */ 0, /* without waiting */ 0, /* count */ NULL, &err);
    if (!succeeded(status, err))
        exit(EXIT_FAILURE);
}

static void run_loop(struct daemon *daemon)
{
    check_uv(uv_loop_init(&daemon->loop));
    daemon->loop.data = daemon;
    check_uv(uv_poll_init(&daemon->loop, &daemon->callbacks, gocore_etcd_client_dispatch_fd(daemon->client)));
    check_uv(uv_poll_start(&daemon->callbacks, UV_READABLE, on_callbacks_due));
    check_uv(uv_timer_init(&daemon->loop, &daemon->heartbeat));
    check_uv(uv_signal_init(&daemon->loop, &daemon->sigterm));
    check_uv(uv_signal_start(&daemon->sigterm, on_signal, SIGTERM));
    check_uv(uv_signal_init(&daemon->loop, &daemon->sigint));
    check_uv(uv_signal_start(&daemon->sigint, on_signal, SIGINT));

    puts("waiting for the settings");
    if (!watch_settings(daemon))
        stop(daemon, EXIT_FAILURE);
    uv_run(&daemon->loop, UV_RUN_DEFAULT);
    check_uv(uv_loop_close(&daemon->loop));
}

int main(int argc, char **argv)
{
    const char *local[] = {"127.0.0.1:2379"};
    gocore_etcd_client_config config = GOCORE_ETCD_CLIENT_CONFIG_INIT;
    struct daemon daemon = {0};
    gocore_etcd_subscription *warnings;
    gocore_etcd_status status;
    gocore_etcd_error *err;

    if (argc < 2) {
        fputs("usage: daemon ID [ENDPOINT]...\n", stderr);
        return EXIT_USAGE;
    }
    setvbuf(stdout, NULL, _IOLBF, 0); /* prints each line at once, also into a pipe */
    daemon.id = argv[1];
    config.endpoints = argc > 2 ? (const char *const *)(argv + 2) : local;
    config.endpoints_len = argc > 2 ? (size_t)(argc - 2) : 1;
    config.callbacks = GOCORE_ETCD_CALLBACKS_DISPATCH;
    config.lazy = 1; /* connecting does not wait for etcd */
    status = gocore_etcd_log_subscribe(GOCORE_ETCD_LOG_WARN, on_log, /* user_data */ NULL, /* user_free */ NULL,
                                       &warnings, &err);
    if (status == GOCORE_ETCD_STATUS_OK)
        status = gocore_etcd_client_connect(&config, &daemon.client, &err);
    if (!succeeded(status, err))
        return EXIT_FAILURE;

    run_loop(&daemon);

    /* If closing has timed out, this runs the remaining callbacks. on_closed has printed that error. */
    gocore_etcd_client_finish(daemon.client, /* the rest of the timeout */ 0, /* error */ NULL);
    gocore_etcd_candidacy_free(daemon.candidacy);
    gocore_etcd_registration_free(daemon.registration);
    gocore_etcd_subscription_free(daemon.database_changes);
    gocore_etcd_subscription_free(daemon.settings_changes);
    gocore_etcd_config_manager_free(daemon.settings);
    gocore_etcd_client_free(daemon.client);
    gocore_etcd_subscription_free(warnings);
    return daemon.exit_code;
}
