/* Each _async call of a manager does what its blocking form does: with a healthy etcd, in an outage that outlasts the
 * timeout, and if the client is closed meanwhile.
 *
 * The second argument is a proxy for etcd, which the test cuts or restores when this prints an event. Without one, as
 * in the memory checks, the outages are an endpoint on which nothing listens, and never end. */
#include "configuring.h"
#include "unreachable.h"

#define DEFAULTS "{\"a\":0,\"b\":0}"
#define STORED "{\"a\":1,\"b\":1}"
#define WRITTEN "{\"a\":2,\"b\":1}"
#define LATER "{\"a\":9,\"b\":9}"
#define LONG_TIMEOUT_MS 120000

enum function { READ, UPDATE, SET, UNSET, START_WATCH, FUNCTIONS };

/* The stored and the active document after a successful call. */
static const struct row {
    const char *name, *stored, *active;
} table[FUNCTIONS] = {
    [READ] = {"read", STORED, STORED},
    [UPDATE] = {"update", WRITTEN, WRITTEN},
    [SET] = {"set", WRITTEN, WRITTEN},
    [UNSET] = {"unset", "{\"b\":1}", "{\"a\":0,\"b\":1}"},
    [START_WATCH] = {"start_watch", STORED, STORED},
};

/* One form of one function, with a configuration of its own. All attempts run at once. */
static struct attempt {
    enum function function;
    bool is_async;
    char name[60];
    int64_t timeout_ms;
    gocore_etcd_config_manager *manager;
    /* The same configuration, through a client without outages. */
    gocore_etcd_config_source *direct;
    /* What the manager is expected to have. */
    const char *active;
    gocore_etcd_subscription *subscription;
    struct record done, changes;
    pthread_t thread;
} attempts[2 * FUNCTIONS];

#define FOR_EACH_ATTEMPT(it) for (struct attempt *it = attempts; it < attempts + 2 * FUNCTIONS; it++)

static gocore_etcd_client *direct;
static const char *proxy;

static void change(void *user_data, const char *json, gocore_etcd_config_draft *draft)
{
    (void)user_data, (void)json;
    gocore_etcd_config_draft_set(draft, WRITTEN);
}

static void on_change(void *user_data, const char *old_json, const char *new_json)
{
    (void)old_json;
    record_call(user_data, 0, 0, NULL, new_json);
}

static gocore_etcd_status call(struct attempt *it, gocore_etcd_error **err)
{
#define BLOCKING it->timeout_ms, err
#define ASYNC it->timeout_ms, on_done, &it->done, on_free, err
    switch (it->function) {
    case READ:
        return it->is_async ? gocore_etcd_config_manager_read_async(it->manager, ASYNC)
                            : gocore_etcd_config_manager_read(it->manager, BLOCKING);
    case UPDATE:
        return it->is_async ? gocore_etcd_config_manager_update_async(it->manager, change, ASYNC)
                            : gocore_etcd_config_manager_update(it->manager, change, NULL, BLOCKING);
    case SET:
        return it->is_async ? gocore_etcd_config_manager_set_async(it->manager, "a", "2", NULL, ASYNC)
                            : gocore_etcd_config_manager_set(it->manager, "a", "2", NULL, BLOCKING);
    case UNSET:
        return it->is_async ? gocore_etcd_config_manager_unset_async(it->manager, "a", NULL, ASYNC)
                            : gocore_etcd_config_manager_unset(it->manager, "a", NULL, BLOCKING);
    case START_WATCH:
        return it->is_async ? gocore_etcd_config_manager_start_watch_async(it->manager, ASYNC)
                            : gocore_etcd_config_manager_start_watch(it->manager, BLOCKING);
    default:
        abort();
    }
}

static void *call_blocking(void *attempt)
{
    struct attempt *it = attempt;
    gocore_etcd_error *err;
    gocore_etcd_status status = call(it, &err);
    on_done(&it->done, status, err);
    on_free(&it->done);
    return NULL;
}

static void check_equal(const struct attempt *it, const char *what, const char *found, const char *expected)
{
    if (strcmp(found, expected) != 0) {
        fprintf(stderr, "%s: %s is %s instead of %s. %s\n", it->name, what, found, expected, it->done.calls[0].text);
        exit(1);
    }
}

static void check_active(const struct attempt *it)
{
    char *json = gocore_etcd_config_manager_get(it->manager);
    check_equal(it, "the active document", json, it->active);
    gocore_etcd_string_free(json);
}

/* Creates the managers, and returns their client. Without an endpoint, it never reaches etcd. */
static gocore_etcd_client *prepare(const char *situation, const char *endpoint)
{
    gocore_etcd_client_config config = GOCORE_ETCD_CLIENT_CONFIG_INIT;
    const char *endpoints[] = {endpoint != NULL ? endpoint : unreachable_endpoint("")};
    gocore_etcd_client *client;

    config.endpoints = endpoints;
    config.endpoints_len = 1;
    config.lazy = endpoint == NULL;
    config.dial_timeout_ms = config.request_timeout_ms = LONG_TIMEOUT_MS;
    EXPECT(OK, gocore_etcd_client_connect(&config, &client, &err));
    FOR_EACH_ATTEMPT(it) {
        gocore_etcd_config_manager_settings settings = GOCORE_ETCD_CONFIG_MANAGER_SETTINGS_INIT;
        gocore_etcd_config_source *source;
        it->function = (it - attempts) / 2;
        it->is_async = (it - attempts) % 2;
        sprintf(it->name, "%s-%s%s", situation, table[it->function].name, it->is_async ? "_async" : "");
        it->direct = open_source(direct, it->name);
        save(it->direct, STORED);
        settings.source = source = open_source(client, it->name);
        settings.defaults = it->active = DEFAULTS;
        EXPECT(OK, gocore_etcd_config_manager_new(&settings, NULL, NULL, NULL, &it->manager, &err));
        gocore_etcd_config_source_free(source);
        if (endpoint != NULL && it->function != READ && it->function != START_WATCH) {
            EXPECT(OK, gocore_etcd_config_manager_read(it->manager, 0, &err));
            it->active = STORED;
        }
        record_init(&it->done);
        record_init(&it->changes);
        EXPECT(OK, gocore_etcd_config_manager_on_change(it->manager, on_change, &it->changes, on_free,
                                                        &it->subscription, &err));
    }
    return client;
}

static void start_calls(int64_t timeout_ms)
{
    FOR_EACH_ATTEMPT(it) {
        it->timeout_ms = timeout_ms;
        if (it->is_async)
            EXPECT(OK, call(it, &err));
        else
            CHECK(pthread_create(&it->thread, NULL, call_blocking, it) == 0);
    }
}

static void check_results(gocore_etcd_status expected)
{
    FOR_EACH_ATTEMPT(it) {
        CHECK(wait_until_freed(&it->done) == 1);
        CHECK(it->is_async || pthread_join(it->thread, NULL) == 0);
        check_equal(it, "the status", gocore_etcd_status_text(it->done.calls[0].state),
                    gocore_etcd_status_text(expected));
        if (expected == GOCORE_ETCD_STATUS_OK)
            it->active = table[it->function].active;
        check_active(it);
    }
}

/* Checks what is stored, and changes it. Only a manager that watches, with a connected client, gets the change. */
static void check_stored_and_later_changes(bool is_connected)
{
    FOR_EACH_ATTEMPT(it) {
        const bool has_succeeded = it->done.calls[0].state == GOCORE_ETCD_STATUS_OK;
        char *json;
        EXPECT(OK, gocore_etcd_config_source_load(it->direct, 0, &json, NULL, &err));
        check_equal(it, "the stored document", json, has_succeeded ? table[it->function].stored : STORED);
        gocore_etcd_string_free(json);
        save(it->direct, LATER);
        if (it->function == START_WATCH && is_connected) {
            fprintf(stderr, "%s: waiting for the later change\n", it->name);
            wait_for_text(&it->changes, LATER);
            it->active = LATER;
        }
    }
    FOR_EACH_ATTEMPT(it)
        check_active(it);
}

static void clean_up(gocore_etcd_client *client)
{
    FOR_EACH_ATTEMPT(it) {
        end_subscription(it->subscription, &it->changes);
        gocore_etcd_config_manager_free(it->manager);
        gocore_etcd_config_source_free(it->direct);
    }
    close_and_free(client);
}

/* Tells the test what to do with the proxy, and waits for its answer. */
static void tell_test(const char *event)
{
    char answer[20];
    if (proxy == NULL)
        return;
    printf("{\"event\": \"%s\"}\n", event);
    CHECK(fflush(stdout) == 0 && fgets(answer, sizeof answer, stdin) != NULL);
}

/* Returns when the client has noticed the outage. A write on the old connection would fail at once. */
static void begin_outage(gocore_etcd_client *client)
{
    bool is_refused = false;
    tell_test("cut");
    while (!is_refused) {
        gocore_etcd_error *err;
        int64_t revision;
        CHECK(gocore_etcd_cluster_revision(client, 50, &revision, &err) != GOCORE_ETCD_STATUS_OK);
        is_refused = strstr(gocore_etcd_error_message(err), "Connection refused") != NULL;
        gocore_etcd_error_free(err);
    }
}

static void test_healthy(const char *endpoint)
{
    gocore_etcd_client *client = prepare("healthy", endpoint);
    start_calls(LONG_TIMEOUT_MS);
    check_results(GOCORE_ETCD_STATUS_OK);
    check_stored_and_later_changes(true);
    clean_up(client);
}

static void test_outage(void)
{
    gocore_etcd_client *client = prepare("outage", proxy);
    int64_t revision;
    begin_outage(client);
    start_calls(200);
    check_results(GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED);
    tell_test("restore");
    /* A write that has outlived its call would be sent with this. */
    if (proxy != NULL)
        EXPECT(OK, gocore_etcd_cluster_revision(client, 0, &revision, &err));
    check_stored_and_later_changes(proxy != NULL);
    clean_up(client);
}

static void test_closed(void)
{
    gocore_etcd_client *client = prepare("closed", proxy);
    begin_outage(client);
    start_calls(GOCORE_ETCD_WAIT_FOREVER);
    /* Lets the blocking calls begin. One that begins later has the same result. */
    usleep(100000);
    /* The _async writes are not stored. */
    EXPECT(DEADLINE_EXCEEDED, gocore_etcd_client_close(client, LONG_TIMEOUT_MS, &err));
    check_results(GOCORE_ETCD_STATUS_CLOSED);
    tell_test("restore");
    check_stored_and_later_changes(false);
    clean_up(client);
}

static struct record loads, released;

/* The base is unavailable. The second attempt hangs, so only closing can end the call. */
static int32_t load_unavailable(void *user_data, gocore_etcd_config_draft *draft, char *why, size_t why_len)
{
    (void)user_data, (void)draft;
    record_call(&loads, 0, 0, NULL, NULL);
    if (loads.called > 1)
        wait_for_calls(&released, 1);
    snprintf(why, why_len, "the store is down");
    return GOCORE_ETCD_STATUS_UNAVAILABLE;
}

static void test_closing_ends_a_start_that_waits_for_its_base(char **argv, enum function function)
{
    gocore_etcd_client *client = connect_to(argv);
    gocore_etcd_config_custom_source custom = GOCORE_ETCD_CONFIG_CUSTOM_SOURCE_INIT;
    gocore_etcd_config_manager_settings settings = GOCORE_ETCD_CONFIG_MANAGER_SETTINGS_INIT;
    gocore_etcd_config_source *base, *overlay = open_source(client, "overlay");
    const gocore_etcd_config_source *overlays[] = {overlay};
    gocore_etcd_config_manager *manager;
    static struct record done;

    record_init(&loads);
    record_init(&released);
    record_init(&done);
    custom.load = load_unavailable;
    custom.request_timeout_ms = LONG_TIMEOUT_MS;
    EXPECT(OK, gocore_etcd_config_source_open_custom(&custom, &loads, on_free, &base, &err));
    settings.source = base;
    settings.overlays = overlays;
    settings.overlays_len = 1;
    EXPECT(OK, gocore_etcd_config_manager_new(&settings, NULL, NULL, NULL, &manager, &err));
    EXPECT(OK, (function == READ ? gocore_etcd_config_manager_read_async : gocore_etcd_config_manager_start_watch_async)(
                   manager, GOCORE_ETCD_WAIT_FOREVER, on_done, &done, on_free, &err));
    wait_for_calls(&loads, 2);
    /* Lets the read of the overlay finish. While that is in flight, its own CLOSED ends the call. */
    usleep(200000);
    EXPECT(OK, gocore_etcd_client_close(client, 30000, &err));
    wait_for_result(&done, GOCORE_ETCD_STATUS_CLOSED);
    record_call(&released, 0, 0, NULL, NULL);
    gocore_etcd_config_manager_free(manager);
    gocore_etcd_config_source_free(base);
    gocore_etcd_config_source_free(overlay);
    wait_until_freed(&loads);
    gocore_etcd_client_free(client);
}

int main(int argc, char **argv)
{
    CHECK(argc > 1);
    direct = connect_to(argv);
    proxy = argv[2];
    test_healthy(argv[1]);
    test_outage();
    test_closed();
    test_closing_ends_a_start_that_waits_for_its_base(argv, READ);
    test_closing_ends_a_start_that_waits_for_its_base(argv, START_WATCH);
    close_and_free(direct);
    return 0;
}
