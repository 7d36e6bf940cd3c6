/* While a thread dispatches, only the program's own functions run with its signal mask. A signal handler that
 * interrupted the library in malloc or free would run with a lock that the library's other threads need. */
#define _GNU_SOURCE
#include "configuring.h"

#include <signal.h>

static __thread bool is_in_library;
static int with_signals_blocked, with_signals_allowed, calls;

static bool blocks_sigterm(void)
{
    sigset_t mask;
    pthread_sigmask(SIG_BLOCK, NULL, &mask);
    return sigismember(&mask, SIGTERM) == 1;
}

static void count_use_of_allocator(void)
{
    if (is_in_library)
        ++*(blocks_sigterm() ? &with_signals_blocked : &with_signals_allowed);
}

void *__libc_malloc(size_t size);
void __libc_free(void *memory);

void *malloc(size_t size)
{
    count_use_of_allocator();
    return __libc_malloc(size);
}

void free(void *memory)
{
    count_use_of_allocator();
    __libc_free(memory);
}

static void called(void)
{
    CHECK(!blocks_sigterm());
    calls++;
}

static void on_update(void *user_data, const gocore_etcd_kv_update *update)
{
    (void)user_data, (void)update;
    called();
}

static void on_service_event(void *user_data, const gocore_etcd_service_event *event)
{
    (void)user_data, (void)event;
    called();
}

static void on_config(void *user_data, const gocore_etcd_config_change *change, const gocore_etcd_error *problem)
{
    (void)user_data, (void)change, (void)problem;
    called();
}

static void on_entry(void *user_data, gocore_etcd_status status, gocore_etcd_kv_entry *entry, gocore_etcd_error *error)
{
    (void)status, (void)error;
    *(gocore_etcd_kv_entry **)user_data = entry;
    called();
}

static void on_loaded(void *data, gocore_etcd_status status, char *json, int64_t revision, gocore_etcd_error *error)
{
    (void)data, (void)status, (void)revision;
    is_in_library = false;
    gocore_etcd_string_free(json);
    gocore_etcd_error_free(error);
    is_in_library = true;
    called();
}

/* Dispatches until a callback has run. */
static void check_next_callback(gocore_etcd_client *client)
{
    for (calls = 0; calls == 0;) {
        size_t count;
        is_in_library = true;
        gocore_etcd_client_dispatch(client, 1, 60000, &count, NULL);
        is_in_library = false;
        CHECK(count == 1);
    }
    CHECK(with_signals_blocked > 0 && with_signals_allowed == 0);
}

static void check_subscription(gocore_etcd_client *client, gocore_etcd_subscription *subscription)
{
    check_next_callback(client);
    gocore_etcd_subscription_free(subscription);
}

int main(int argc, char **argv)
{
    gocore_etcd_client *client = connect_with(argv, GOCORE_ETCD_CALLBACKS_DISPATCH);
    gocore_etcd_config_source *source = open_source(client, "mask");
    gocore_etcd_descriptor instance = GOCORE_ETCD_DESCRIPTOR_INIT;
    gocore_etcd_registration *registration;
    gocore_etcd_subscription *subscription;
    gocore_etcd_kv_entry *entry;
    (void)argc;

    put(client, "/mask", "value");
    EXPECT(OK, gocore_etcd_kv_watch(client, "/mask", 5, NULL, on_update, NULL, NULL, &subscription, &err));
    check_subscription(client, subscription);
    EXPECT(OK, gocore_etcd_kv_get_async(client, "/mask", 5, NULL, 0, on_entry, &entry, NULL, &err));
    check_next_callback(client);
    gocore_etcd_kv_entry_free(entry);

    instance.name = "mask";
    instance.id = "one";
    instance.address = "mask.test:80";
    EXPECT(OK, gocore_etcd_registry_register(client, &instance, NULL, 60000, &registration, &err));
    EXPECT(OK, gocore_etcd_discovery_watch(client, "mask", on_service_event, NULL, NULL, &subscription, &err));
    check_subscription(client, subscription);
    gocore_etcd_registration_free(registration);

    /* Nothing is stored yet, so this callback receives an error. */
    EXPECT(OK, gocore_etcd_config_source_load_async(source, 0, on_loaded, NULL, NULL, &err));
    check_next_callback(client);
    save(source, "{\"port\":80}");
    EXPECT(OK, gocore_etcd_config_source_load_async(source, 0, on_loaded, NULL, NULL, &err));
    check_next_callback(client);
    EXPECT(OK, gocore_etcd_config_source_watch(source, on_config, NULL, NULL, &subscription, &err));
    check_subscription(client, subscription);

    gocore_etcd_config_source_free(source);
    close_and_free(client);
    return 0;
}
