/* Closing a client stores the _async writes that its managers have accepted, or fails. */
#include "configuring.h"

#define STORED "{\"a\":0,\"b\":0,\"c\":0}"
#define LONG_TIMEOUT_MS 60000

enum ending { CLOSE, CLOSE_ASYNC, FINISH };

static gocore_etcd_client *observer;
static gocore_etcd_config_source *stored;
static struct record done;

static bool refuse_13(void *user_data, const char *json, char *why, size_t why_len)
{
    (void)user_data, (void)why, (void)why_len;
    return strstr(json, "13") == NULL;
}

static void set_b(void *user_data, const char *json, gocore_etcd_config_draft *draft)
{
    (void)user_data, (void)json;
    gocore_etcd_config_draft_set(draft, "{\"a\":1,\"b\":2,\"c\":0}");
}

/* Stores STORED, and returns a manager for it. */
static gocore_etcd_config_manager *manager_of(gocore_etcd_client *client)
{
    gocore_etcd_config_manager_settings settings = GOCORE_ETCD_CONFIG_MANAGER_SETTINGS_INIT;
    gocore_etcd_config_source *source = open_source(client, "closing");
    gocore_etcd_config_manager *manager;
    save(stored, STORED);
    record_init(&done);
    settings.source = source;
    settings.defaults = STORED;
    EXPECT(OK, gocore_etcd_config_manager_new(&settings, refuse_13, NULL, NULL, &manager, &err));
    EXPECT(OK, gocore_etcd_config_manager_read(manager, 0, &err));
    gocore_etcd_config_source_free(source);
    return manager;
}

static void set_async(gocore_etcd_config_manager *manager, const char *path, const char *json)
{
    EXPECT(OK, gocore_etcd_config_manager_set_async(manager, path, json, NULL, 0, on_done, &done, NULL, &err));
}

static void test_writes_are_stored_and_a_refusal_is_no_failure(char **argv, enum ending ending, bool frees_first)
{
    gocore_etcd_client *client = ending == CLOSE ? connect_to(argv) : connect_with(argv, GOCORE_ETCD_CALLBACKS_DISPATCH);
    gocore_etcd_config_manager *manager = manager_of(client);
    static struct record closed;

    record_init(&closed);
    set_async(manager, "a", "1");
    EXPECT(OK, gocore_etcd_config_manager_update_async(manager, set_b, 0, on_done, &done, NULL, &err));
    set_async(manager, "c", frees_first ? "12" : "13");
    set_async(manager, "c", "3");
    if (frees_first)
        gocore_etcd_config_manager_free(manager);
    if (ending == CLOSE_ASYNC) {
        EXPECT(OK, gocore_etcd_client_close_async(client, LONG_TIMEOUT_MS, on_done, &closed, on_free, &err));
        while (closed.freed == 0)
            EXPECT(OK, gocore_etcd_client_dispatch(client, 0, LONG_TIMEOUT_MS, NULL, &err));
        wait_for_result(&closed, GOCORE_ETCD_STATUS_OK);
    } else {
        EXPECT(OK, (ending == CLOSE ? gocore_etcd_client_close : gocore_etcd_client_finish)(client, LONG_TIMEOUT_MS, &err));
    }
    CHECK(done.called == 4);
    check_document(stored, "{\"a\":1,\"b\":2,\"c\":3}");
    if (!frees_first)
        gocore_etcd_config_manager_free(manager);
    gocore_etcd_client_free(client);
}

static void test_closing_fails_if_nobody_dispatches_the_validator(char **argv)
{
    gocore_etcd_client *client = connect_with(argv, GOCORE_ETCD_CALLBACKS_DISPATCH);
    gocore_etcd_config_manager *manager = manager_of(client);
    gocore_etcd_error *error;

    set_async(manager, "a", "1");
    set_async(manager, "b", "2");
    CHECK(gocore_etcd_client_close(client, 400, &error) == GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED);
    CHECK(strstr(gocore_etcd_error_message(error), "2 writes of settings may not be stored") != NULL);
    gocore_etcd_error_free(error);
    gocore_etcd_client_finish(client, LONG_TIMEOUT_MS, NULL);
    CHECK(done.called == 2 && done.calls[0].state == GOCORE_ETCD_STATUS_CLOSED);
    check_document(stored, STORED);
    gocore_etcd_config_manager_free(manager);
    gocore_etcd_client_free(client);
}

/* A validator in C++ refuses every value once its manager is destroyed. */
static void test_closing_fails_if_a_freed_manager_refuses_a_write(char **argv)
{
    gocore_etcd_client *client = connect_with(argv, GOCORE_ETCD_CALLBACKS_DISPATCH);
    gocore_etcd_config_manager *manager = manager_of(client);
    set_async(manager, "a", "13");
    gocore_etcd_config_manager_free(manager);
    EXPECT(DEADLINE_EXCEEDED, gocore_etcd_client_finish(client, LONG_TIMEOUT_MS, &err));
    gocore_etcd_client_free(client);
}

static void test_a_write_that_a_later_call_has_replaced_is_no_failure(char **argv)
{
    gocore_etcd_client *client = connect_with(argv, GOCORE_ETCD_CALLBACKS_DISPATCH);
    gocore_etcd_config_manager *manager = manager_of(client);
    set_async(manager, "a", "1");
    EXPECT(OK, gocore_etcd_config_manager_set(manager, "a", "2", NULL, 0, &err));
    gocore_etcd_config_manager_free(manager);
    EXPECT(OK, gocore_etcd_client_finish(client, LONG_TIMEOUT_MS, &err));
    check_document(stored, "{\"a\":2,\"b\":0,\"c\":0}");
    gocore_etcd_client_free(client);
}

static void close_in_callback(void *client, gocore_etcd_status status, gocore_etcd_error *error)
{
    gocore_etcd_error_free(error);
    record_call(&done, gocore_etcd_client_close(client, LONG_TIMEOUT_MS, NULL), status, NULL, NULL);
}

static void test_a_write_that_has_ended_is_no_failure(char **argv, const char *json, gocore_etcd_status status)
{
    gocore_etcd_client *client = connect_to(argv);
    gocore_etcd_config_manager *manager = manager_of(client);
    EXPECT(OK, gocore_etcd_config_manager_set_async(manager, "a", json, NULL, 0, close_in_callback, client, NULL, &err));
    CHECK(wait_for_state(&done, GOCORE_ETCD_STATUS_OK).number == status);
    gocore_etcd_config_manager_free(manager);
    close_and_free(client);
}

int main(int argc, char **argv)
{
    CHECK(argc > 1);
    observer = connect_to(argv);
    stored = open_source(observer, "closing");
    test_writes_are_stored_and_a_refusal_is_no_failure(argv, CLOSE, false);
    test_writes_are_stored_and_a_refusal_is_no_failure(argv, CLOSE, true);
    test_writes_are_stored_and_a_refusal_is_no_failure(argv, CLOSE_ASYNC, false);
    test_writes_are_stored_and_a_refusal_is_no_failure(argv, FINISH, false);
    test_closing_fails_if_nobody_dispatches_the_validator(argv);
    test_closing_fails_if_a_freed_manager_refuses_a_write(argv);
    test_a_write_that_a_later_call_has_replaced_is_no_failure(argv);
    test_a_write_that_has_ended_is_no_failure(argv, "1", GOCORE_ETCD_STATUS_OK);
    test_a_write_that_has_ended_is_no_failure(argv, "13", GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    gocore_etcd_config_source_free(stored);
    close_and_free(observer);
    return 0;
}
