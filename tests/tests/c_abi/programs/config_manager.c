/* The configuration manager over the C interface: its settings, the validator, and the callbacks for changes. */
#include "configuring.h"

#include <poll.h>

/* The calls of the validator, of callbacks for changes and for errors, and of completion callbacks. */
static struct record validated, changed, failed, done;

/* Refuses port 0. */
static bool port_is_set(void *user_data, const char *json, char *why, size_t why_len)
{
    bool accepted = strstr(json, "\"port\":0") == NULL;
    if (!accepted)
        snprintf(why, why_len, "port must not be 0");
    record_call(user_data, accepted, 0, NULL, json);
    return accepted;
}

/* Whether the validator ran last on this thread. */
static int validated_on_this_thread(void)
{
    return pthread_equal(validated.calls[validated.called - 1].thread, pthread_self());
}

static void on_change(void *user_data, const char *old_json, const char *new_json)
{
    char text[400];
    snprintf(text, sizeof text, "%s is now %s", old_json, new_json);
    record_call(user_data, 0, 0, NULL, text);
}

static void on_error(void *user_data, const gocore_etcd_error *problem)
{
    record_call(user_data, (int)gocore_etcd_error_status(problem), 0, NULL, gocore_etcd_error_message(problem));
}

static gocore_etcd_subscription *subscribe_to_changes(gocore_etcd_config_manager *manager)
{
    gocore_etcd_subscription *subscription;
    record_init(&changed);
    EXPECT(OK, gocore_etcd_config_manager_on_change(manager, on_change, &changed, on_free, &subscription, &err));
    return subscription;
}

static gocore_etcd_config_manager_settings settings_of(const char *directory)
{
    gocore_etcd_config_manager_settings settings = GOCORE_ETCD_CONFIG_MANAGER_SETTINGS_INIT;
    settings.name = "app";
    settings.path = directory;
    settings.defaults = "{\"host\":\"a\",\"port\":80}";
    return settings;
}

/* Creates a directory whose file has no values. */
static const char *with_empty_file(char *directory)
{
    write_file(fresh_directory(directory), "app", "{}\n");
    return directory;
}

static gocore_etcd_config_manager *new_manager(const gocore_etcd_config_manager_settings *settings)
{
    gocore_etcd_config_manager *manager;
    record_init(&validated);
    EXPECT(OK, gocore_etcd_config_manager_new(settings, port_is_set, &validated, on_free, &manager, &err));
    return manager;
}

static void free_manager(gocore_etcd_config_manager *manager)
{
    CHECK(validated.freed == 0);
    gocore_etcd_config_manager_free(manager);
    wait_until_freed(&validated);
}

static void check_active(gocore_etcd_config_manager *manager, const char *expected)
{
    char *json = gocore_etcd_config_manager_get(manager);
    if (strcmp(json, expected) != 0) {
        fprintf(stderr, "%s instead of %s\n", json, expected);
        exit(1);
    }
    gocore_etcd_string_free(json);
}

static int has_error(gocore_etcd_config_manager *manager, const char *about)
{
    gocore_etcd_error *error = gocore_etcd_config_manager_last_error(manager);
    int has = error != NULL && strstr(gocore_etcd_error_message(error), about) != NULL;
    gocore_etcd_error_free(error);
    return has;
}

/* A refused configuration changes nothing. */
static void test_read_and_write(void)
{
    char directory[200];
    gocore_etcd_config_manager_settings settings = settings_of(fresh_directory(directory));
    gocore_etcd_config_source *file = open_file(directory, "app");
    gocore_etcd_config_manager *manager;

    settings.save_defaults = 1;
    manager = new_manager(&settings);
    check_active(manager, "{\"host\":\"a\",\"port\":80}");
    EXPECT(OK, gocore_etcd_config_manager_read(manager, 0, &err));
    check_document(file, "{\"host\":\"a\",\"port\":80}");
    CHECK(validated.called == 1 && validated_on_this_thread());
    EXPECT(OK, update_to(manager, "{\"host\":\"b\",\"port\":81}", &err));
    check_document(file, "{\"host\":\"b\",\"port\":81}");
    EXPECT(INVALID_ARGUMENT, update_to(manager, "{\"host\":\"b\",\"port\":0}", &err));
    /* A value that is left out would come back from the defaults, so this is refused. */
    EXPECT(INVALID_ARGUMENT, update_to(manager, "{\"host\":\"b\"}", &err));
    CHECK(gocore_etcd_config_manager_last_error(manager) == NULL);
    write_file(directory, "app", "port: 0\n");
    EXPECT(MALFORMED, gocore_etcd_config_manager_read(manager, 0, &err));
    CHECK(has_error(manager, "port must not be 0"));
    check_active(manager, "{\"host\":\"b\",\"port\":81}");
    gocore_etcd_config_source_free(file);
    free_manager(manager);
    remove_directory(directory, "app");
}

/* A file must exist unless it is optional. A read stores nothing. */
static void test_missing_directory(void)
{
    char directory[200], missing[220];
    gocore_etcd_config_manager_settings settings = settings_of(NULL);
    gocore_etcd_config_source *file;
    gocore_etcd_config_manager *manager;
    int optional;

    snprintf(missing, sizeof missing, "%s/missing", fresh_directory(directory));
    settings.source = file = open_file(missing, "app");
    for (optional = 0; optional < 2; optional++) {
        EXPECT(OK, gocore_etcd_config_source_set_optional(file, optional, &err));
        manager = new_manager(&settings);
        if (optional)
            EXPECT(OK, gocore_etcd_config_manager_read(manager, 0, &err));
        else
            EXPECT(NOT_FOUND, gocore_etcd_config_manager_read(manager, 0, &err));
        free_manager(manager);
    }
    gocore_etcd_config_source_free(file);
    /* This fails if anything was created. */
    CHECK(rmdir(directory) == 0);
}

/* If user_data points to a source, first changes the port through it, as another program would; but only once. */
static void increment_port(void *user_data, const char *json, gocore_etcd_config_draft *draft)
{
    gocore_etcd_config_source **other = user_data;
    char text[100];
    int port = 0;
    CHECK(sscanf(json, "{\"host\":\"a\",\"port\":%d}", &port) == 1);
    if (*other != NULL)
        save(*other, "{\"host\":\"a\",\"port\":90}");
    *other = NULL;
    snprintf(text, sizeof text, "{\"host\":\"a\",\"port\":%d}", port + 1);
    gocore_etcd_config_draft_set(draft, text);
}

static void sets_nothing(void *user_data, const char *json, gocore_etcd_config_draft *draft)
{
    CHECK(user_data == NULL && json != NULL && draft != NULL);
}

static void test_update(void)
{
    char directory[200];
    gocore_etcd_config_manager_settings settings = settings_of(with_empty_file(directory));
    gocore_etcd_config_source *file = open_file(directory, "app"), *rival_source = file;
    gocore_etcd_config_manager *manager;
    char *origins;

    /* Overrides have precedence over the environment, and that over the defaults, which are not saved. */
    settings.save_defaults = -1; /* as programs for 0.15 turn it off */
    settings.overrides = "{\"host\":\"c\"}";
    settings.environment = 1;
    settings.environment_prefix = "GOCORE_ETCD_TEST";
    setenv("GOCORE_ETCD_TEST_HOST", "b", 1);
    setenv("GOCORE_ETCD_TEST_PORT", "83", 1);
    manager = new_manager(&settings);
    /* The age is how long the active configuration may have been out of date; -1 before the first read. */
    CHECK(gocore_etcd_config_manager_age(manager) == -1);
    EXPECT(OK, gocore_etcd_config_manager_read(manager, 0, &err));
    check_active(manager, "{\"host\":\"c\",\"port\":83}");
    origins = gocore_etcd_config_manager_origins(manager);
    CHECK(strcmp(origins, "{\"host\":\"override\",\"port\":\"GOCORE_ETCD_TEST_PORT\"}") == 0);
    gocore_etcd_string_free(origins);
    CHECK(gocore_etcd_config_manager_age(manager) >= 0);
    free_manager(manager);

    settings = settings_of(directory);
    manager = new_manager(&settings);
    EXPECT(OK, gocore_etcd_config_manager_update(manager, increment_port, &rival_source, 0, &err));
    check_active(manager, "{\"host\":\"a\",\"port\":91}");
    EXPECT(OK, gocore_etcd_config_manager_update(manager, sets_nothing, NULL, 0, &err));
    check_active(manager, "{\"host\":\"a\",\"port\":91}");
    free_manager(manager);
    gocore_etcd_config_source_free(file);
    remove_directory(directory, "app");
}

/* A file with an overlay in etcd, whose values take precedence. Changes of both are validated on another thread and
 * reported. */
static void test_watch(gocore_etcd_client *client)
{
    char directory[200];
    gocore_etcd_config_manager_settings settings = settings_of(with_empty_file(directory));
    gocore_etcd_config_source *overlay = open_source(client, "overlay");
    const gocore_etcd_config_source *overlays[] = {overlay};
    gocore_etcd_config_manager *manager;
    gocore_etcd_subscription *changes, *errors;

    settings.overlays = overlays;
    settings.overlays_len = 1;
    save(overlay, "{\"port\":90}");
    manager = new_manager(&settings);
    changes = subscribe_to_changes(manager);
    record_init(&failed);
    EXPECT(OK, gocore_etcd_config_manager_on_error(manager, on_error, &failed, on_free, &errors, &err));
    EXPECT(OK, gocore_etcd_config_manager_start_watch(manager, 0, &err));
    wait_for_text(&changed, "{\"host\":\"a\",\"port\":80} is now {\"host\":\"a\",\"port\":90}");
    while (gocore_etcd_config_manager_age(manager) != 0)
        usleep(1000);
    write_file(directory, "app", "host: b\n");
    wait_for_text(&changed, "{\"host\":\"a\",\"port\":90} is now {\"host\":\"b\",\"port\":90}");
    CHECK(!validated_on_this_thread());
    save(overlay, "{\"port\":0}");
    wait_for_calls(&failed, 1);
    CHECK(strstr(failed.calls[0].text, "port must not be 0") != NULL && has_error(manager, "port must not be 0"));

    EXPECT(OK, gocore_etcd_config_manager_stop_watch(manager, 0, &err));
    EXPECT(OK, gocore_etcd_config_manager_stop_watch(manager, 0, &err));
    /* A reset ends the subscriptions and applies the defaults. */
    gocore_etcd_config_manager_reset(manager);
    wait_until_freed(&changed);
    CHECK(wait_until_freed(&failed) == 1);
    check_active(manager, "{\"host\":\"a\",\"port\":80}");
    gocore_etcd_subscription_free(changes);
    gocore_etcd_subscription_free(errors);
    free_manager(manager);
    gocore_etcd_config_source_free(overlay);
    remove_directory(directory, "app");
}

/* `update_async` gives its function the user_data of the callback. */
static void increment_port_async(void *user_data, const char *json, gocore_etcd_config_draft *draft)
{
    gocore_etcd_config_source *nobody = NULL;
    CHECK(user_data == &done);
    increment_port(&nobody, json, draft);
}

static void test_async_calls(void)
{
    char directory[200];
    gocore_etcd_config_manager_settings settings = settings_of(with_empty_file(directory));
    gocore_etcd_config_manager *manager = new_manager(&settings);

#define SET_PORT(json) gocore_etcd_config_manager_set_async(manager, "port", json, NULL, 0, on_done, &done, on_free, &err)
    EXPECT(OK, gocore_etcd_config_manager_read_async(manager, 0, on_done, &done, on_free, &err));
    wait_for_result(&done, GOCORE_ETCD_STATUS_OK);
    CHECK(validated.called == 1 && !validated_on_this_thread());
    EXPECT(OK, SET_PORT("81"));
    wait_for_result(&done, GOCORE_ETCD_STATUS_OK);
    check_active(manager, "{\"host\":\"a\",\"port\":81}");
    EXPECT(OK, SET_PORT("0"));
    wait_for_result(&done, GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    REFUSED("json", SET_PORT("{"));
    check_not_started(&done);
    EXPECT(OK, gocore_etcd_config_manager_update_async(manager, increment_port_async, 0, on_done, &done, on_free,
                                                       &err));
    wait_for_result(&done, GOCORE_ETCD_STATUS_OK);
    check_active(manager, "{\"host\":\"a\",\"port\":82}");

    /* The manager is freed while a call is in flight. The call still succeeds and uses the validator. */
    EXPECT(OK, gocore_etcd_config_manager_start_watch_async(manager, 0, on_done, &done, on_free, &err));
    gocore_etcd_config_manager_free(manager);
    wait_for_result(&done, GOCORE_ETCD_STATUS_OK);
    wait_until_freed(&validated);
    remove_directory(directory, "app");
}

static gocore_etcd_config_manager *manager_to_free;

static void frees_its_manager(void *user_data, const char *old_json, const char *new_json)
{
    on_change(user_data, old_json, new_json);
    EXPECT(OK, gocore_etcd_config_manager_stop_watch(manager_to_free, 0, &err));
    gocore_etcd_config_manager_free(manager_to_free);
}

static void test_free_inside_a_callback(void)
{
    char directory[200];
    gocore_etcd_config_manager_settings settings = settings_of(with_empty_file(directory));
    gocore_etcd_subscription *subscription;
    manager_to_free = new_manager(&settings);
    EXPECT(OK, gocore_etcd_config_manager_start_watch(manager_to_free, 0, &err));
    record_init(&changed);
    EXPECT(OK, gocore_etcd_config_manager_on_change(manager_to_free, frees_its_manager, &changed, on_free,
                                                    &subscription, &err));
    write_file(directory, "app", "port: 81\n");
    CHECK(wait_until_freed(&changed) == 1);
    wait_until_freed(&validated);
    gocore_etcd_subscription_free(subscription);
    remove_directory(directory, "app");
}

static int slow_update_is_running;

/* Returns 100 ms after the update call has timed out and reported that to its completion callback. */
static void slow_update(void *user_data, const char *json, gocore_etcd_config_draft *draft)
{
    (void)json;
    (void)draft;
    __atomic_store_n(&slow_update_is_running, 1, __ATOMIC_SEQ_CST);
    wait_for_calls(user_data, 1);
    usleep(100000);
    __atomic_store_n(&slow_update_is_running, 0, __ATOMIC_SEQ_CST);
}

/* Closing the client of a manager's source ends its subscriptions. It also waits for a function that changes the
 * configuration, although its update call has already timed out. */
static void test_close(char **argv)
{
    gocore_etcd_client *client = connect_to(argv);
    gocore_etcd_config_manager_settings settings = settings_of(NULL);
    gocore_etcd_config_source *source = open_source(client, "closed");
    gocore_etcd_config_manager *manager;
    gocore_etcd_subscription *subscription;

    save(source, "{\"port\":92}");
    settings.source = source;
    manager = new_manager(&settings);
    gocore_etcd_config_source_free(source);
    subscription = subscribe_to_changes(manager);
    EXPECT(OK, gocore_etcd_config_manager_update_async(manager, slow_update, 300, on_done, &done, on_free, &err));
    wait_for_calls(&done, 1);
    CHECK(__atomic_load_n(&slow_update_is_running, __ATOMIC_SEQ_CST));
    EXPECT(OK, gocore_etcd_client_close(client, 0, &err));
    CHECK(!__atomic_load_n(&slow_update_is_running, __ATOMIC_SEQ_CST) && changed.freed == 1);
    wait_for_result(&done, GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED);
    EXPECT(CLOSED, gocore_etcd_config_manager_read(manager, 0, &err));
    gocore_etcd_subscription_free(subscription);
    gocore_etcd_client_free(client);
    free_manager(manager);
}

/* If the client dispatches its callbacks, the watch's validator runs in the dispatch call too. */
static void test_dispatch(char **argv, gocore_etcd_client *other)
{
    gocore_etcd_client *client = connect_with(argv, GOCORE_ETCD_CALLBACKS_DISPATCH);
    gocore_etcd_config_manager_settings settings = settings_of(NULL);
    gocore_etcd_config_source *source = open_source(client, "dispatched"), *same = open_source(other, "dispatched");
    gocore_etcd_config_manager *manager;
    gocore_etcd_subscription *subscription;

    settings.source = source;
    manager = new_manager(&settings);
    subscription = subscribe_to_changes(manager);
    EXPECT(OK, gocore_etcd_config_manager_start_watch_async(manager, 0, on_done, &done, on_free, &err));
    while (done.freed == 0)
        EXPECT(OK, gocore_etcd_client_dispatch(client, 0, 20000, NULL, &err));
    wait_for_result(&done, GOCORE_ETCD_STATUS_OK);
    save(same, "{\"port\":81}");
    while (changed.called == 0)
        EXPECT(OK, gocore_etcd_client_dispatch(client, 0, 20000, NULL, &err));
    CHECK(validated_on_this_thread());

    /* Nobody dispatches at this moment. stop_watch returns nevertheless. */
    EXPECT(OK, gocore_etcd_config_manager_stop_watch(manager, 0, &err));
    end_subscription(subscription, &changed);
    gocore_etcd_config_manager_free(manager);
    while (validated.freed == 0)
        EXPECT(OK, gocore_etcd_client_dispatch(client, 0, 20000, NULL, &err));
    gocore_etcd_config_source_free(source);
    gocore_etcd_config_source_free(same);
    close_and_free(client);
}

enum ending { RESET, FREE, FREE_DURING_A_CALL };

static void test_no_callback_begins_after(enum ending ending, char **argv)
{
    gocore_etcd_client *client = connect_with(argv, GOCORE_ETCD_CALLBACKS_DISPATCH);
    gocore_etcd_config_manager_settings settings = settings_of(NULL);
    gocore_etcd_config_source *source = open_source(client, "ended");
    struct pollfd due = {gocore_etcd_client_dispatch_fd(client), POLLIN, 0};
    gocore_etcd_config_manager *manager;
    gocore_etcd_subscription *subscription;

    save(source, "{\"port\":81}");
    settings.source = source;
    manager = new_manager(&settings);
    subscription = subscribe_to_changes(manager);
    EXPECT(OK, gocore_etcd_config_manager_read(manager, 0, &err));
    CHECK(poll(&due, 1, 60000) == 1);
    if (ending == FREE_DURING_A_CALL)
        EXPECT(OK, gocore_etcd_config_manager_set_async(manager, "port", "82", NULL, 0, on_done, &done, on_free, &err));
    if (ending == RESET)
        gocore_etcd_config_manager_reset(manager);
    else
        gocore_etcd_config_manager_free(manager);
    while (changed.freed == 0)
        EXPECT(OK, gocore_etcd_client_dispatch(client, 0, 20000, NULL, &err));
    CHECK(changed.called == 0);

    if (ending == RESET)
        gocore_etcd_config_manager_free(manager);
    while (validated.freed == 0)
        EXPECT(OK, gocore_etcd_client_dispatch(client, 0, 20000, NULL, &err));
    if (ending == FREE_DURING_A_CALL) {
        /* The call and its validator still run. */
        wait_for_result(&done, GOCORE_ETCD_STATUS_OK);
        check_document(source, "{\"port\":82}");
    }
    gocore_etcd_subscription_free(subscription);
    gocore_etcd_config_source_free(source);
    close_and_free(client);
}

int main(int argc, char **argv)
{
    gocore_etcd_client *client;
    CHECK(argc > 1);
    record_init(&done);
    test_read_and_write();
    test_missing_directory();
    test_update();
    test_async_calls();
    test_free_inside_a_callback();
    client = connect_to(argv);
    test_watch(client);
    test_close(argv);
    test_dispatch(argv, client);
    test_no_callback_begins_after(RESET, argv);
    test_no_callback_begins_after(FREE, argv);
    test_no_callback_begins_after(FREE_DURING_A_CALL, argv);
    close_and_free(client);
    return 0;
}
