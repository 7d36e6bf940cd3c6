/* Configuration sources over the C interface: in etcd and in files. */
#include "configuring.h"

static struct record record;

/* Checks that a refused document is refused with this string in the message. */
static void check_refused(gocore_etcd_config_source *source, const char *json, const char *why)
{
    gocore_etcd_error *err;
    CHECK(gocore_etcd_config_source_save(source, json, NULL, 0, NULL, &err) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    CHECK(strstr(gocore_etcd_error_message(err), why) != NULL);
    gocore_etcd_error_free(err);
}

static void test_load_and_save(gocore_etcd_client *client)
{
    static const char all_types[] =
        "{\"big\":18446744073709551615,\"empty\":{},\"float\":1.0,\"inf\":{\"$float\":\"inf\"},"
        "\"list\":[1,\"x\",null,true],\"nan\":{\"$float\":\"nan\"},\"server\":{\"port\":8080},"
        "\"text\":\"a\\u0000\xc3\xa9 \\\"q\\\"\"}";
    gocore_etcd_config_source_options nested = GOCORE_ETCD_CONFIG_SOURCE_OPTIONS_INIT;
    gocore_etcd_config_save_options options = GOCORE_ETCD_CONFIG_SAVE_OPTIONS_INIT;
    gocore_etcd_config_source *source = (gocore_etcd_config_source *)&output_sentinel;
    char *json = (char *)&output_sentinel;
    int64_t first = 7, second = 7;

    REFUSED("name", gocore_etcd_config_source_open(client, "a/b", NULL, &source, &err));
    nested.allow_nested_name = 1;
    EXPECT(OK, gocore_etcd_config_source_open(client, "a/b", &nested, &source, &err));
    EXPECT(NOT_FOUND, gocore_etcd_config_source_load(source, 0, &json, &first, &err));
    CHECK(json == NULL && first == -1);
    check_refused(source, "[1]", "json: ");
    check_refused(source, "{\"a\":\n   }", "json: expected value at line 2 column 4");

    options.if_revision = -1; /* only if nothing is stored */
    EXPECT(OK, gocore_etcd_config_source_save(source, all_types, &options, 0, &first, &err));
    CHECK(first > 0 && check_document(source, all_types) >= first);
    EXPECT(CONFLICT, gocore_etcd_config_source_save(source, "{\"a\":2}", &options, 0, &second, &err));
    CHECK(second == -1);
    options.if_revision = first;
    EXPECT(OK, gocore_etcd_config_source_save(source, "{\"a\":2}", &options, 20000, &second, &err));
    CHECK(second > first && check_document(source, "{\"a\":2}") >= second);
    gocore_etcd_config_source_free(source);
}

/* Records the document, or "-" if there is none, followed by the changed paths, or the problem.
 * The `number` of the recorded call is the revision. */
static void on_change(void *user_data, const gocore_etcd_config_change *change, const gocore_etcd_error *problem)
{
    gocore_etcd_config_change *kept = gocore_etcd_config_change_clone(change);
    const char *json = gocore_etcd_config_change_json(kept);
    char text[400];
    size_t n, len;

    CHECK((change == NULL) == (problem != NULL) && (kept == NULL) == (change == NULL));
    snprintf(text, 300, "%s", problem != NULL ? gocore_etcd_error_message(problem) : json == NULL ? "-" : json);
    for (n = 0; n < gocore_etcd_config_change_len(kept); n++) {
        const char *path = gocore_etcd_config_change_path(kept, n, &len);
        CHECK(strlen(path) == len);
        strcat(strcat(text, " "), path);
    }
    CHECK(gocore_etcd_config_change_path(kept, n, &len) == NULL && len == 0);
    record_call(user_data, (int)gocore_etcd_error_status(problem), gocore_etcd_config_change_revision(kept), NULL, text);
    gocore_etcd_config_change_free(kept);
}

static gocore_etcd_subscription *start_watch(gocore_etcd_config_source *source)
{
    gocore_etcd_subscription *subscription;
    record_init(&record);
    EXPECT(OK, gocore_etcd_config_source_watch(source, on_change, &record, on_free, &subscription, &err));
    return subscription;
}

/* A watch reports the current document, each change with the changed paths, an invalid value, and the deletion of all
 * keys. */
static void test_watch(gocore_etcd_client *client)
{
    gocore_etcd_config_source *source = open_source(client, "watched");
    gocore_etcd_subscription *subscription;
    int64_t revision = save(source, "{\"a\":{\"b\":1,\"c\":2}}");

    subscription = start_watch(source);
    CHECK(wait_for_text(&record, "{\"a\":{\"b\":1,\"c\":2}} a.b a.c").number >= revision);
    revision = save(source, "{\"a\":{\"b\":1,\"d\":3}}");
    CHECK(wait_for_text(&record, "{\"a\":{\"b\":1,\"d\":3}} a.c a.d").number == revision);
    put(client, "/go-core/config/watched/a.b", "{");
    CHECK(strstr(wait_for_state(&record, GOCORE_ETCD_STATUS_MALFORMED).text, "/go-core/config/watched/a.b") != NULL);
    put(client, "/go-core/config/watched/a.b", "2");
    wait_for_text(&record, "{\"a\":{\"b\":2,\"d\":3}} a.b");
    gocore_etcd_config_source_free(source);
    delete_prefix(client, "/go-core/config/watched/");
    wait_for_text(&record, "- a.b a.d");
    end_subscription(subscription, &record);
}

/* As record_result, but the revision after a failure is -1. */
static void record_revision(struct record *record, gocore_etcd_status status, int64_t revision, char *json,
                            gocore_etcd_error *err)
{
    CHECK((err == NULL) == (status == GOCORE_ETCD_STATUS_OK) && gocore_etcd_error_status(err) == status);
    CHECK(err == NULL || (json == NULL && revision == -1));
    record_call(record, (int)status, revision, json, gocore_etcd_error_message(err));
    gocore_etcd_error_free(err);
}

static void on_loaded(void *user_data, gocore_etcd_status status, char *json, int64_t revision, gocore_etcd_error *err)
{
    record_revision(user_data, status, revision, json, err);
}

static void on_saved(void *user_data, gocore_etcd_status status, int64_t revision, gocore_etcd_error *err)
{
    record_revision(user_data, status, revision, NULL, err);
}

static void test_async_load_and_save(gocore_etcd_client *client)
{
    gocore_etcd_config_source *source = open_source(client, "async");
    gocore_etcd_config_save_options if_new = GOCORE_ETCD_CONFIG_SAVE_OPTIONS_INIT;
    struct call loaded;
    int64_t revision;

#define SAVE(json) gocore_etcd_config_source_save_async(source, json, NULL, 0, on_saved, &record, on_free, &err)
    record_init(&record);
    EXPECT(OK, gocore_etcd_config_source_load_async(source, 0, on_loaded, &record, on_free, &err));
    if_new.if_revision = wait_for_result(&record, GOCORE_ETCD_STATUS_NOT_FOUND).number;
    EXPECT(OK, SAVE("{\"a\":1}"));
    revision = wait_for_result(&record, GOCORE_ETCD_STATUS_OK).number;
    EXPECT(OK, gocore_etcd_config_source_save_async(source, "{}", &if_new, 0, on_saved, &record, on_free, &err));
    CHECK(wait_for_result(&record, GOCORE_ETCD_STATUS_CONFLICT).number == -1);
    REFUSED("json", SAVE("{\"a\":}"));
    check_not_started(&record);
    /* The source may be freed while a call is in flight. */
    EXPECT(OK, gocore_etcd_config_source_load_async(source, 0, on_loaded, &record, on_free, &err));
    gocore_etcd_config_source_free(source);
    loaded = wait_for_result(&record, GOCORE_ETCD_STATUS_OK);
    CHECK(revision > 0 && loaded.number >= revision && strcmp(loaded.object, "{\"a\":1}") == 0);
    gocore_etcd_string_free(loaded.object);
}

/* A YAML file, without any client. */
static void test_a_save_keeps_its_condition_if_the_revision_goes_into_its_options(gocore_etcd_client *client)
{
    gocore_etcd_config_source_options recording = GOCORE_ETCD_CONFIG_SOURCE_OPTIONS_INIT;
    gocore_etcd_config_save_options options = GOCORE_ETCD_CONFIG_SAVE_OPTIONS_INIT;
    gocore_etcd_config_source *source;
    int64_t *revision = &options.if_revision, outdated;

    recording.history = 1;
    EXPECT(OK, gocore_etcd_config_source_open(client, "aliased", &recording, &source, &err));
    *revision = outdated = save(source, "{\"a\":1}");
    EXPECT(OK, gocore_etcd_config_source_save(source, "{\"a\":2}", &options, 0, revision, &err));
    CHECK(*revision > outdated);
    *revision = outdated;
    EXPECT(CONFLICT, gocore_etcd_config_source_save(source, "{\"a\":3}", &options, 0, revision, &err));
    *revision = outdated;
    EXPECT(CONFLICT, gocore_etcd_config_source_save_from(source, source, &options, 0, revision, &err));
    *revision = outdated;
    EXPECT(CONFLICT, gocore_etcd_config_source_rollback(source, 1, &options, 0, revision, &err));
    *revision = -2;
    EXPECT(INVALID_ARGUMENT, gocore_etcd_config_source_save(source, "{\"a\":3}", &options, 0, revision, &err));
    CHECK(*revision == -1);
    /* So a program that tries again keeps a condition. */
    EXPECT(CONFLICT, gocore_etcd_config_source_save(source, "{\"a\":3}", &options, 0, revision, &err));
    check_document(source, "{\"a\":2}");
    gocore_etcd_config_source_free(source);
}

static void test_file_source(void)
{
    char directory[200];
    gocore_etcd_config_source *source = open_file(fresh_directory(directory), "app");
    gocore_etcd_config_save_options options = GOCORE_ETCD_CONFIG_SAVE_OPTIONS_INIT;
    gocore_etcd_subscription *subscription;

    options.if_revision = 7;
    EXPECT(UNSUPPORTED, gocore_etcd_config_source_save(source, "{}", &options, 0, NULL, &err));
    CHECK(save(source, "{\"Server\":{\"port\":80}}") == 0 && check_document(source, "{\"Server\":{\"port\":80}}") == 0);
    subscription = start_watch(source);
    wait_for_text(&record, "{\"Server\":{\"port\":80}} server.port");
    write_file(directory, "app", "server:\n  port: 81 # by hand\n");
    wait_for_text(&record, "{\"server\":{\"port\":81}} server.port");
    gocore_etcd_config_source_free(source);
    end_subscription(subscription, &record);
    remove_directory(directory, "app");
}

static void test_path_and_secrets(void)
{
    char directory[200], path[220];
    gocore_etcd_config_source *source;

    snprintf(path, sizeof path, "%s/app.yaml", fresh_directory(directory));
    write_file(directory, "app", "port = 80\n");
    EXPECT(OK, gocore_etcd_config_source_open_path(path, GOCORE_ETCD_FILE_FORMAT_TOML, &source, &err));
    check_document(source, "{\"port\":80}");
    gocore_etcd_config_source_free(source);

    EXPECT(OK, gocore_etcd_config_source_open_secrets(directory, &source, &err));
    check_document(source, "{\"app.yaml\":\"port = 80\"}");
    EXPECT(READ_ONLY, gocore_etcd_config_source_save(source, "{}", NULL, 0, NULL, &err));
    gocore_etcd_config_source_free(source);

    write_file(directory, "app", "port: 81\n");
    EXPECT(OK, gocore_etcd_config_source_open_path(path, GOCORE_ETCD_FILE_FORMAT_BY_EXTENSION, &source, &err));
    check_document(source, "{\"port\":81}");
    gocore_etcd_config_source_free(source);
    EXPECT(INVALID_ARGUMENT,
           gocore_etcd_config_source_open_path(directory, GOCORE_ETCD_FILE_FORMAT_BY_EXTENSION, &source, &err));
    remove_directory(directory, "app");
}

int main(int argc, char **argv)
{
    gocore_etcd_client *client;
    CHECK(argc > 1);
    test_file_source();
    test_path_and_secrets();
    client = connect_to(argv);
    test_load_and_save(client);
    test_watch(client);
    test_async_load_and_save(client);
    test_a_save_keeps_its_condition_if_the_revision_goes_into_its_options(client);
    close_and_free(client);
    return 0;
}
