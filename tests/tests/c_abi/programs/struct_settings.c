/* Settings in a plain struct, which a table describes. */
#include "configuring.h"

#include <gocore_etcd_fields.h>

#define LEN(array) (sizeof(array) / sizeof(array)[0])
#define SAME(one, other) (strcmp(one, other) == 0)

enum level { OFF = -1, QUIET = 3, LOUD = 7 };
struct server {
    char host[8];
    uint16_t port;
    int64_t timeout;
};
struct database {
    const char *name, *user;
    int8_t weight;
    enum level level;
};
struct shop {
    struct server server;
    const char *token;
    const char *const *tags;
    size_t tags_len;
    const double *steps;
    size_t steps_len;
    const struct server *backends;
    size_t backends_len;
    const struct database *databases, *api_keys;
    size_t databases_len, api_keys_len;
    float rate, scale;
    bool debug;
    uint64_t seed, mask;
    _Alignas(64) int not_a_setting;
};

static const gocore_etcd_config_field SERVER[] = {
    GOCORE_ETCD_SETTING(struct server, host, "here"),
    GOCORE_ETCD_SETTING(struct server, port, "8080"), GOCORE_ETCD_WITH_RANGE(1024, 1e9), GOCORE_ETCD_WITH_HELP("where"),
    GOCORE_ETCD_SETTING_MS(struct server, timeout, "30s"), GOCORE_ETCD_WITH_RANGE(1, 3600000),
};
static const gocore_etcd_config_field DATABASE[] = {
    GOCORE_ETCD_SETTING_KEY(struct database, name),
    GOCORE_ETCD_SETTING(struct database, user, GOCORE_ETCD_REQUIRED),
    GOCORE_ETCD_SETTING(struct database, weight, "-1"),
    GOCORE_ETCD_SETTING(struct database, level, "quiet"), GOCORE_ETCD_WITH_CHOICE("off", OFF),
    GOCORE_ETCD_WITH_CHOICE("quiet", QUIET), GOCORE_ETCD_WITH_CHOICE("very_loud", LOUD),
};
static const gocore_etcd_config_field SHOP[] = {
    GOCORE_ETCD_SETTING_STRUCT(struct shop, server, SERVER),
    GOCORE_ETCD_SETTING(struct shop, token, GOCORE_ETCD_REQUIRED),
    GOCORE_ETCD_SETTING_LIST(struct shop, tags, "[new, 1.10]"),
    GOCORE_ETCD_SETTING_LIST(struct shop, steps, "[1]"), GOCORE_ETCD_WITH_RANGE(0, 2),
    GOCORE_ETCD_SETTING_STRUCT_LIST(struct shop, backends, SERVER),
    GOCORE_ETCD_SETTING_STRUCT_MAP(struct shop, databases, DATABASE),
    GOCORE_ETCD_SETTING_STRUCT_MAP(struct shop, api_keys, DATABASE),
    GOCORE_ETCD_SETTING(struct shop, rate, "1"), GOCORE_ETCD_WITH_RANGE(0.1f, 1),
    GOCORE_ETCD_SETTING(struct shop, scale, "2"),
    GOCORE_ETCD_SETTING(struct shop, debug, "false"), GOCORE_ETCD_WITH_NAME("verbose"),
    GOCORE_ETCD_SETTING(struct shop, seed, "18446744073709551615"),
    GOCORE_ETCD_SETTING(struct shop, mask, "most"), GOCORE_ETCD_WITH_CHOICE("most", UINT64_MAX - 1),
};

static char directory[200];

static gocore_etcd_config_manager_settings shop_settings(void)
{
    gocore_etcd_config_manager_settings settings = GOCORE_ETCD_CONFIG_MANAGER_SETTINGS_INIT;
    settings.name = "shop";
    settings.path = directory;
    settings.environment = 1;
    settings.fields = SHOP;
    settings.fields_len = LEN(SHOP);
    return settings;
}

/* A manager whose file has this text. It has not read it yet. */
static gocore_etcd_config_manager *manager_of(const char *yaml, gocore_etcd_config_validate_callback validate)
{
    const gocore_etcd_config_manager_settings settings = shop_settings();
    gocore_etcd_config_manager *manager;
    write_file(directory, "shop", yaml);
    EXPECT(OK, gocore_etcd_config_manager_new(&settings, validate, NULL, NULL, &manager, &err));
    return manager;
}

/* Reads the settings and frees the manager. */
static gocore_etcd_config_snapshot *read_and_free(gocore_etcd_config_manager *manager)
{
    gocore_etcd_config_snapshot *snapshot;
    EXPECT(OK, gocore_etcd_config_manager_read(manager, 0, &err));
    snapshot = gocore_etcd_config_manager_snapshot(manager);
    gocore_etcd_config_manager_free(manager);
    return snapshot;
}

static void check_contains(const char *text, const char *part)
{
    if (text == NULL || strstr(text, part) == NULL) {
        fprintf(stderr, "\"%s\" is not in: %s\n", part, text == NULL ? "NULL" : text);
        exit(1);
    }
}

static void test_defaults_fill_the_struct(void)
{
    gocore_etcd_config_snapshot *snapshot = read_and_free(manager_of("token: t", NULL));
    const struct shop *shop = gocore_etcd_config_snapshot_struct(snapshot);
    CHECK((uintptr_t)shop % _Alignof(struct shop) == 0 && shop->not_a_setting == 0);
    CHECK(SAME(shop->server.host, "here") && shop->server.port == 8080 && shop->server.timeout == 30000);
    CHECK(shop->tags_len == 2 && SAME(shop->tags[0], "new") && SAME(shop->tags[1], "1.10"));
    CHECK(shop->steps_len == 1 && shop->steps[0] == 1);
    CHECK(shop->backends == NULL && shop->backends_len == 0 && shop->databases == NULL && shop->databases_len == 0);
    CHECK(shop->rate == 1 && !shop->debug && shop->seed == UINT64_MAX && shop->mask == UINT64_MAX - 1);
    gocore_etcd_config_snapshot_free(snapshot);
}

static const char STORED[] = "token: 1.10\nVerbose: yes\nrate: 0.1\ntags:\nsteps: [0.5, 2]\nunknown: 1\n"
                             "server: {host: '1234567', timeout: 1us}\n"
                             "backends: [{HOST: 1.10}, {port: '2000'}]\n"
                             "databases: {us: {user: no, level: off}, eu.main: {user: ann, level: Very-Loud}}\n";

static void check_stored(const struct shop *shop)
{
    const struct database *eu = &shop->databases[0], *us = &shop->databases[1];
    CHECK(SAME(shop->token, "1.10") && shop->debug && shop->rate == 0.1f && shop->tags_len == 0);
    CHECK(shop->steps_len == 2 && shop->steps[0] == 0.5 && shop->steps[1] == 2);
    CHECK(SAME(shop->server.host, "1234567") && shop->server.timeout == 1);
    CHECK(shop->backends_len == 2 && SAME(shop->backends[0].host, "1.10") && shop->backends[0].port == 8080);
    CHECK(SAME(shop->backends[1].host, "here") && shop->backends[1].port == 2000);
    CHECK(shop->databases_len == 2 && SAME(eu->name, "eu.main") && eu->level == LOUD && eu->weight == -1);
    CHECK(SAME(us->name, "us") && SAME(us->user, "no") && us->level == OFF);
}

/* Changes the scale from 2 to 3. In the JSON, the strings that look like numbers and booleans have become such. */
static void change_scale(void *user_data, const char *json, gocore_etcd_config_draft *draft)
{
    gocore_etcd_config_snapshot *received = gocore_etcd_config_snapshot_received();
    char *changed = strdup(json);
    (void)user_data;
    check_stored(gocore_etcd_config_snapshot_struct(received));
    strstr(changed, "\"scale\":2")[8] = '3';
    gocore_etcd_config_draft_set(draft, changed);
    free(changed);
    gocore_etcd_config_snapshot_free(received);
}

static void change_only_the_scale(void *user_data, const char *json, gocore_etcd_config_draft *draft)
{
    (void)user_data, (void)json;
    gocore_etcd_config_draft_set_before(draft, "{\"scale\": 3}");
    gocore_etcd_config_draft_set(draft, "{\"scale\": 4}");
}

static void test_stored_values_arrive_as_written_also_after_an_update(void)
{
    gocore_etcd_config_manager *manager = manager_of(STORED, NULL);
    gocore_etcd_config_snapshot *snapshot;
    const struct shop *shop;
    EXPECT(OK, gocore_etcd_config_manager_update(manager, change_scale, NULL, 0, &err));
    EXPECT(OK, gocore_etcd_config_manager_update(manager, change_only_the_scale, NULL, 0, &err));
    snapshot = read_and_free(manager);
    shop = gocore_etcd_config_snapshot_struct(snapshot);
    check_stored(shop);
    CHECK(shop->scale == 4);
    gocore_etcd_config_snapshot_free(snapshot);
}

static void test_variables_and_flags_set_members(void)
{
    gocore_etcd_config_manager *manager = manager_of("{}", NULL);
    char *arguments[] = {"shop", "--server.port", "9000", "--scale=0.25", "--verbose", "--tags", "[007]", NULL};
    int count = LEN(arguments) - 1;
    gocore_etcd_config_snapshot *snapshot;
    gocore_etcd_error *missing;
    const struct shop *shop;
    char *help;

    EXPECT(OK, gocore_etcd_config_manager_parse_args(manager, &count, arguments, NULL, 0, &help, &err));
    CHECK(count == 1);
    check_contains(help, "where (default: 8080)");
    check_contains(help, "one of most (default: \"most\")");
    check_contains(strstr(help, "--token STRING"), "(required)");
    gocore_etcd_string_free(help);
    gocore_etcd_config_manager_read(manager, 0, &missing);
    check_contains(gocore_etcd_error_message(missing), "variable SHOP_TOKEN or with the flag --token");
    gocore_etcd_error_free(missing);

    setenv("SHOP_TOKEN", "0123", 1);
    setenv("SHOP_SERVER_TIMEOUT", "1m30s", 1);
    setenv("SHOP_BACKENDS", "[{host: a}]", 1);
    snapshot = read_and_free(manager);
    unsetenv("SHOP_TOKEN");
    unsetenv("SHOP_SERVER_TIMEOUT");
    unsetenv("SHOP_BACKENDS");
    shop = gocore_etcd_config_snapshot_struct(snapshot);
    CHECK(SAME(shop->token, "0123") && shop->server.timeout == 90000 && SAME(shop->backends[0].host, "a"));
    CHECK(shop->server.port == 9000 && shop->scale == 0.25f && shop->debug && SAME(shop->tags[0], "007"));
    gocore_etcd_config_snapshot_free(snapshot);
}

static void test_variables_and_secrets_find_nested_and_required_members_and_entries(void)
{
    static const char *const variables[][2] = {
        {"SHOP_SERVER__PORT", "2000"},
        {"SHOP_DATABASES_MAIN_WEIGHT", "5"},
        {"SHOP_DATABASES__NEW_ONE__USER", "007"},
        {"SHOP_DATABASES__NEW_ONE__LEVEL", "off"},
    };
    static const char *const secrets[][2] = {{"token", "0123"}, {"shop_server_host", "1.10"}, {"databases_main_user", "no"}};
    gocore_etcd_config_manager_settings settings = shop_settings();
    const gocore_etcd_config_source *overlays[1];
    gocore_etcd_config_source *mounted;
    gocore_etcd_config_manager *manager;
    gocore_etcd_config_snapshot *snapshot;
    const struct shop *shop;
    char mount[200], paths[LEN(secrets)][300];

    fresh_directory(mount);
    for (size_t n = 0; n < LEN(secrets); n++) {
        FILE *file;
        snprintf(paths[n], sizeof paths[n], "%s/%s", mount, secrets[n][0]);
        file = fopen(paths[n], "w");
        CHECK(file != NULL && fputs(secrets[n][1], file) >= 0 && fclose(file) == 0);
    }
    for (size_t n = 0; n < LEN(variables); n++)
        setenv(variables[n][0], variables[n][1], 1);
    write_file(directory, "shop", "databases: {main: {level: very_loud}}");
    EXPECT(OK, gocore_etcd_config_source_open_secrets(mount, &mounted, &err));
    overlays[0] = mounted;
    settings.overlays = overlays;
    settings.overlays_len = 1;
    EXPECT(OK, gocore_etcd_config_manager_new(&settings, NULL, NULL, NULL, &manager, &err));
    gocore_etcd_config_source_free(mounted);
    snapshot = read_and_free(manager);

    shop = gocore_etcd_config_snapshot_struct(snapshot);
    CHECK(SAME(shop->token, "0123") && SAME(shop->server.host, "1.10") && shop->server.port == 2000);
    CHECK(shop->databases_len == 2 && SAME(shop->databases[0].user, "no") && shop->databases[0].weight == 5);
    CHECK(shop->databases[0].level == LOUD && shop->databases[1].level == OFF);
    CHECK(SAME(shop->databases[1].name, "new_one") && SAME(shop->databases[1].user, "007"));
    gocore_etcd_config_snapshot_free(snapshot);
    for (size_t n = 0; n < LEN(variables); n++)
        unsetenv(variables[n][0]);
    for (size_t n = 0; n < LEN(secrets); n++)
        remove(paths[n]);
    CHECK(rmdir(mount) == 0);
}

static void test_a_value_that_does_not_fit_is_refused_with_its_path(void)
{
    static const struct {
        const char *path, *json, *reason;
    } misfits[] = {
        {"server.port", "70000", "server.port: expected an integer from 1024 to 65535"},
        {"server.port", "2000.5", "server.port: expected an integer"},
        {"server.port", "null", "server.port: must not be null"},
        {"server.host", "\"12345678\"", "server.host: expected at most 7 bytes"},
        {"server.timeout", "500", "server.timeout: expected a duration with a unit"},
        {"server.timeout", "\"2h\"", "server.timeout: expected a duration from 1ms to 3600000ms"},
        {"server", "null", "server: must not be null"},
        {"token", "null", "token: is required"},
        {"token", "[1]", "token: expected a string"},
        {"token", "\"a\\u0000b\"", "token: the string contains NUL"},
        {"rate", "1.5", "rate: expected a number from 0.1 to 1.0"},
        {"scale", "1e300", "scale: out of range"},
        {"seed", "-1", "seed: expected an integer from 0 to 18446744073709551615"},
        {"steps", "[1, 3]", "steps.1: expected a number from 0.0 to 2.0"},
        {"backends", "[{}, {\"port\": 80}]", "backends.1.port: expected an integer"},
        {"backends", "[null]", "backends.0: must not be null"},
        {"backends", "[1]", "backends.0: expected a map"},
        {"backends", "[{\"port\": 2000, \"po-rt\": 2001}]", "the field is set in two spellings"},
        {"databases.us.weight", "2", "databases.us.user: is required"},
        {"databases.us", "{\"user\": \"u\", \"weight\": 128}", "databases.us.weight: expected an integer from -128 to 127"},
        {"databases.us", "{\"user\": \"u\", \"level\": 3}", "databases.us.level: expected one of off, quiet, very_loud"},
        {"api_keys", "{\"sk123\": {\"weight\": 1}}", "api_keys.***.user: is required"},
    };
    gocore_etcd_config_manager *manager = manager_of("token: t", NULL);
    uint64_t generation;
    EXPECT(OK, gocore_etcd_config_manager_read(manager, 0, &err));
    generation = gocore_etcd_config_manager_generation(manager);
    for (size_t n = 0; n < LEN(misfits); n++) {
        gocore_etcd_error *error;
        gocore_etcd_config_manager_set(manager, misfits[n].path, misfits[n].json, NULL, 0, &error);
        check_contains(gocore_etcd_error_message(error), misfits[n].reason);
        CHECK(gocore_etcd_error_status(error) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
        CHECK(strstr(gocore_etcd_error_message(error), "sk123") == NULL);
        gocore_etcd_error_free(error);
    }
    write_file(directory, "shop", "token: t\nserver: {port: 80}");
    EXPECT(MALFORMED, gocore_etcd_config_manager_read(manager, 0, &err));
    CHECK(gocore_etcd_config_manager_generation(manager) == generation);

    /* Also while a variable hides it. */
    setenv("SHOP_SERVER_PORT", "2000", 1);
    EXPECT(OK, gocore_etcd_config_manager_read(manager, 0, &err));
    EXPECT(INVALID_ARGUMENT, gocore_etcd_config_manager_set(manager, "server.port", "81", NULL, 0, &err));
    unsetenv("SHOP_SERVER_PORT");
    gocore_etcd_config_manager_free(manager);
}

/* The port in a snapshot, which this frees. 0 if it has no struct. */
static int port_of(gocore_etcd_config_snapshot *snapshot)
{
    const struct shop *shop = gocore_etcd_config_snapshot_struct(snapshot);
    const int port = shop == NULL ? 0 : shop->server.port;
    gocore_etcd_config_snapshot_free(snapshot);
    return port;
}

static bool refuse_port_1313(void *user_data, const char *json, char *why, size_t why_len)
{
    const int port = port_of(gocore_etcd_config_snapshot_received());
    (void)user_data, (void)json, (void)why, (void)why_len;
    CHECK(port >= 1024);
    return port != 1313;
}

static void record_ports(void *record, const char *old_json, const char *new_json)
{
    (void)old_json, (void)new_json;
    record_call(record, port_of(gocore_etcd_config_snapshot_received()),
                port_of(gocore_etcd_config_snapshot_received_old()), NULL, NULL);
}

static void test_callbacks_receive_structs_and_snapshots_share_them(void)
{
    gocore_etcd_config_manager *manager = manager_of("token: t", refuse_port_1313);
    gocore_etcd_config_snapshot *first, *second;
    gocore_etcd_subscription *subscription;
    static struct record changes;

    record_init(&changes);
    CHECK(port_of(gocore_etcd_config_manager_snapshot(manager)) == 0);
    EXPECT(OK, gocore_etcd_config_manager_on_change(manager, record_ports, &changes, on_free, &subscription, &err));
    EXPECT(OK, gocore_etcd_config_manager_read(manager, 0, &err));
    CHECK(wait_for_state(&changes, 8080).number == 0);
    first = gocore_etcd_config_manager_snapshot(manager);
    second = gocore_etcd_config_manager_snapshot(manager);
    CHECK(gocore_etcd_config_snapshot_struct(first) == gocore_etcd_config_snapshot_struct(second));
    gocore_etcd_config_snapshot_free(second);

    EXPECT(INVALID_ARGUMENT, gocore_etcd_config_manager_set(manager, "server.port", "80", NULL, 0, &err));
    EXPECT(INVALID_ARGUMENT, gocore_etcd_config_manager_set(manager, "server.port", "1313", NULL, 0, &err));
    EXPECT(OK, gocore_etcd_config_manager_set(manager, "server.port", "2000", NULL, 0, &err));
    CHECK(wait_for_state(&changes, 2000).number == 8080);
    end_subscription(subscription, &changes);
    gocore_etcd_config_manager_free(manager);
    CHECK(port_of(first) == 8080);
}

/* A manager without a validator runs no code of the program. */
static void test_the_table_checks_writes_to_etcd_without_a_dispatch(char **argv)
{
    gocore_etcd_client *client = connect_with(argv, GOCORE_ETCD_CALLBACKS_DISPATCH);
    gocore_etcd_config_manager_settings settings = shop_settings();
    gocore_etcd_config_source *source = open_source(client, "shop");
    gocore_etcd_config_manager *manager;
    static struct record done;

    record_init(&done);
    settings.path = NULL;
    settings.source = source;
    save(source, "{\"token\": \"t\", \"databases\": {\"eu.main\": {\"user\": \"ann\"}}}");
    EXPECT(OK, gocore_etcd_config_manager_new(&settings, NULL, NULL, NULL, &manager, &err));
    EXPECT(OK, gocore_etcd_config_manager_set_async(manager, "server.port", "2000", NULL, 0, on_done, &done, NULL, &err));
    EXPECT(OK, gocore_etcd_config_manager_set_async(manager, "server.port", "80", NULL, 0, on_done, &done, NULL, &err));
    for (int n = 0; port_of(gocore_etcd_config_manager_snapshot(manager)) != 2000; n++) {
        CHECK(n < 12000);
        usleep(10000);
    }
    while (done.called < 2)
        EXPECT(OK, gocore_etcd_client_dispatch(client, 0, 60000, NULL, &err));
    CHECK(done.calls[0].state + done.calls[1].state == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    gocore_etcd_config_manager_free(manager);
    gocore_etcd_config_source_free(source);
    close_and_free(client);
}

static void check_table(const gocore_etcd_config_field *rows, size_t len, const char *reason)
{
    gocore_etcd_config_manager_settings settings = GOCORE_ETCD_CONFIG_MANAGER_SETTINGS_INIT;
    gocore_etcd_config_manager *manager;
    gocore_etcd_error *error;
    settings.fields = rows;
    settings.fields_len = len;
    gocore_etcd_config_manager_new(&settings, NULL, NULL, NULL, &manager, &error);
    check_contains(gocore_etcd_error_message(error), reason);
    CHECK(manager == NULL && gocore_etcd_error_status(error) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    gocore_etcd_error_free(error);
}

#define WRONG(reason, ...)                                                                                             \
    do {                                                                                                               \
        static const gocore_etcd_config_field rows[] = {__VA_ARGS__};                                                  \
        check_table(rows, LEN(rows), reason);                                                                          \
    } while (0)
#define PORT(default_text) GOCORE_ETCD_SETTING(struct server, port, default_text)
#define HOST GOCORE_ETCD_SETTING(struct server, host, "")

struct tree {
    const struct tree *children;
    size_t children_len;
};
static const gocore_etcd_config_field TREE[1] = {GOCORE_ETCD_SETTING_STRUCT_LIST(struct tree, children, TREE)};

static void test_a_wrong_table_is_refused_with_its_member(void)
{
    gocore_etcd_config_manager_settings settings = shop_settings();
    gocore_etcd_config_manager *manager;

    WRONG("port: its default does not fit: expected an integer from 0 to 65535", PORT("65536"));
    WRONG("port: its default does not fit", PORT("80"), GOCORE_ETCD_WITH_RANGE(1024, 2048));
    WRONG("port: its default does not fit: expected one of http", PORT("80"), GOCORE_ETCD_WITH_CHOICE("http", 80));
    WRONG("port: its default does not fit: expected a decimal integer", PORT("0027"));
    WRONG("tags: its default does not fit: expected a list", GOCORE_ETCD_SETTING_LIST(struct shop, tags, "a"));
    WRONG("port: its range has no value", PORT("1"), GOCORE_ETCD_WITH_RANGE(2, 1));
    WRONG("port: its range has no value", PORT("1"), GOCORE_ETCD_WITH_RANGE(-2, -1));
    WRONG("host: only a number has a range", HOST, GOCORE_ETCD_WITH_RANGE(0, 1));
    WRONG("host: only an integer", HOST, GOCORE_ETCD_WITH_CHOICE("a", 1));
    WRONG("port: only an integer without a range", PORT("a"), GOCORE_ETCD_WITH_RANGE(0, 1), GOCORE_ETCD_WITH_CHOICE("a", 1));
    WRONG("port: the value of a choice", PORT("a"), GOCORE_ETCD_WITH_CHOICE("a", 65536));
    WRONG("port: two choices", PORT("a"), GOCORE_ETCD_WITH_CHOICE("a", 1), GOCORE_ETCD_WITH_CHOICE("A", 2));
    WRONG("must begin with a member", GOCORE_ETCD_WITH_HELP("first"), HOST);
    WRONG("port: its name is in the table twice", HOST, PORT("1"), GOCORE_ETCD_WITH_NAME("Host"));
    WRONG("tags_len: overlaps tags", GOCORE_ETCD_SETTING_LIST(struct shop, tags, "[]"),
          GOCORE_ETCD_SETTING(struct shop, tags_len, "9"));
    WRONG("seed: belongs to another struct", HOST, GOCORE_ETCD_SETTING(struct shop, seed, "1"));
    WRONG("server.port: a setting needs one name", GOCORE_ETCD_SETTING(struct shop, server.port, "1"));
    WRONG("server: has the table of another struct", GOCORE_ETCD_SETTING_STRUCT(struct shop, server, SHOP));
    WRONG("backends: the table of a map needs", GOCORE_ETCD_SETTING_STRUCT_MAP(struct shop, backends, SERVER));
    check_table(TREE, LEN(TREE), "must not contain itself");
    check_table(SHOP, 0, "must begin with a member");

    settings.defaults = "{}";
    REFUSED("settings.fields", gocore_etcd_config_manager_new(&settings, NULL, NULL, NULL, &manager, &err));
}

static void test_only_a_table_without_required_members_has_a_struct_before_the_first_read(void)
{
    gocore_etcd_config_manager_settings settings = GOCORE_ETCD_CONFIG_MANAGER_SETTINGS_INIT;
    gocore_etcd_config_manager *manager;
    gocore_etcd_config_snapshot *snapshot;

    EXPECT(OK, gocore_etcd_config_manager_new(&settings, NULL, NULL, NULL, &manager, &err));
    CHECK(port_of(gocore_etcd_config_manager_snapshot(manager)) == 0);
    gocore_etcd_config_manager_free(manager);

    settings.fields = SERVER;
    settings.fields_len = LEN(SERVER);
    EXPECT(OK, gocore_etcd_config_manager_new(&settings, NULL, NULL, NULL, &manager, &err));
    snapshot = gocore_etcd_config_manager_snapshot(manager);
    CHECK(((const struct server *)gocore_etcd_config_snapshot_struct(snapshot))->port == 8080);
    gocore_etcd_config_snapshot_free(snapshot);
    gocore_etcd_config_manager_free(manager);
}

int main(int argc, char **argv)
{
    CHECK(argc > 1);
    fresh_directory(directory);
    test_defaults_fill_the_struct();
    test_stored_values_arrive_as_written_also_after_an_update();
    test_variables_and_flags_set_members();
    test_variables_and_secrets_find_nested_and_required_members_and_entries();
    test_a_value_that_does_not_fit_is_refused_with_its_path();
    test_callbacks_receive_structs_and_snapshots_share_them();
    test_the_table_checks_writes_to_etcd_without_a_dispatch(argv);
    test_a_wrong_table_is_refused_with_its_member();
    test_only_a_table_without_required_members_has_a_struct_before_the_first_read();
    remove_directory(directory, "shop");
    return 0;
}
