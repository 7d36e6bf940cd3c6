/* A program with every capability goes through a shortage of threads and one of file descriptors. In each, the test
 * restarts etcd and writes the number of the round to the file. It all runs on the smallest stack that the header names.
 *
 * Arguments: an endpoint with a host name, and the directory of app.yaml. */
#define _GNU_SOURCE
#include "check.h"

#include <pthread.h>
#include <stdatomic.h>
#include <sys/fsuid.h>
#include <sys/resource.h>

#define SMALLEST_STACK (256 * 1024)
#define TTL_MS 300000

#define EVENTUALLY(holds)                                                                                              \
    for (int tries = 0; !(holds); usleep(10000))                                                                       \
    CHECK(++tries < 6000)

static gocore_etcd_client *client;
static gocore_etcd_config_source *overlay;
static gocore_etcd_config_manager *manager;
static gocore_etcd_service_view *view;
static gocore_etcd_lock *lock;
static gocore_etcd_leadership *leadership;
static gocore_etcd_lease *lease;
static atomic_int blocked, may_return, is_lost;

static gocore_etcd_client *connect_lazily(char **argv)
{
    gocore_etcd_client_config config = GOCORE_ETCD_CLIENT_CONFIG_INIT;
    gocore_etcd_client *connected;

    config.endpoints = (const char *const *)(argv + 1);
    config.endpoints_len = 1;
    config.lazy = 1;
    config.request_timeout_ms = 60000;
    config.cache_dir = argv[2];
    EXPECT(OK, gocore_etcd_client_connect(&config, &connected, &err));
    return connected;
}

static void *do_nothing(void *unused)
{
    return unused;
}

/* The limit of processes does not bind root, so root becomes another user for everything but files. No thread may
 * exist yet: glibc can deadlock if the user changes while a thread fails to start. */
static void drop_root(void)
{
    if (getuid() != 0)
        return;
    if (setresuid(65534, 65534, 0) != 0)
        perror("setresuid");
    setfsuid(0);
}

/* Sets a limit to 0, and returns what it was. */
static struct rlimit begin_shortage(int resource)
{
    struct rlimit before, none;
    pthread_t thread;

    CHECK(getrlimit(resource, &before) == 0);
    none = before, none.rlim_cur = 0;
    CHECK(setrlimit(resource, &none) == 0);
    if (resource == RLIMIT_NPROC && pthread_create(&thread, NULL, do_nothing, NULL) == 0) {
        puts("{\"event\": \"shortage\", \"is_real\": false}");
        exit(0);
    }
    return before;
}

static void end_shortage(int resource, struct rlimit before)
{
    CHECK(setrlimit(resource, &before) == 0);
}

static bool has_setting(const char *name, int value)
{
    char wanted[64], *json = gocore_etcd_config_manager_get(manager);
    bool has;

    snprintf(wanted, sizeof wanted, "\"%s\":%d", name, value);
    has = strstr(json, wanted) != NULL;
    gocore_etcd_string_free(json);
    return has;
}

static bool has_error_with(const char *text)
{
    gocore_etcd_error *error = gocore_etcd_config_manager_last_error(manager);
    bool has = error != NULL && strstr(gocore_etcd_error_message(error), text) != NULL;

    gocore_etcd_error_free(error);
    return has;
}

static void test_shortage(char **argv, int resource, int round)
{
    struct rlimit before = begin_shortage(resource);
    gocore_etcd_client *late = connect_lazily(argv);
    char text[64];
    int64_t revision;

    puts("{\"event\": \"shortage\", \"is_real\": true}");
    CHECK(fflush(stdout) == 0 && fgets(text, sizeof text, stdin) != NULL);
    EVENTUALLY(has_error_with("app.yaml"));
    end_shortage(resource, before);

    CHECK(count_keys(late, "/go-core/locks/held/") == 1 && count_keys(client, "/go-core/elections/") == 1);
    snprintf(text, sizeof text, "{\"etcd\": %d}", round);
    EXPECT(OK, gocore_etcd_config_source_save(overlay, text, NULL, 0, &revision, &err));
    EVENTUALLY(has_setting("file", round) && has_setting("etcd", round) && !has_error_with(""));
    CHECK(delete_prefix(late, "/go-core/services/") == 1);
    EVENTUALLY(gocore_etcd_service_view_revision(view) > revision);
    EXPECT(OK, gocore_etcd_service_view_wait_synced(view, 1, 60000, NULL, &err));
    CHECK(gocore_etcd_lock_is_held(lock) && gocore_etcd_leadership_is_leader(leadership));
    CHECK(gocore_etcd_lease_is_alive(lease));
    close_and_free(late);
}

static void block(void *unused, gocore_etcd_status status, int64_t revision, gocore_etcd_error *error)
{
    (void)unused, (void)revision;
    CHECK(status == GOCORE_ETCD_STATUS_OK && error == NULL);
    blocked = 1;
    while (!may_return)
        usleep(1000);
}

static void on_lost(void *unused)
{
    (void)unused;
    is_lost = 1;
}

static void test_loss_while_all_threads_are_busy(void)
{
    gocore_etcd_subscription *subscription;
    struct rlimit before;

    EXPECT(OK, gocore_etcd_lock_on_lost(lock, on_lost, NULL, NULL, &subscription, &err));
    before = begin_shortage(RLIMIT_NPROC);
    /* More than there are threads. */
    for (int n = 0; n < 16; n++)
        EXPECT(OK, gocore_etcd_kv_put_async(client, "/k", 2, "", 0, NULL, 0, block, NULL, NULL, &err));
    EVENTUALLY(blocked);
    put(client, "/k", "after the others");
    delete_prefix(client, "/go-core/locks/");
    EXPECT(OK, gocore_etcd_lock_wait_lost(lock, 60000, NULL, &err));
    put(client, "/k", "after the loss");
    end_shortage(RLIMIT_NPROC, before);
    EVENTUALLY(is_lost);
    may_return = 1;
    gocore_etcd_subscription_free(subscription);
}

static void *run(void *arguments)
{
    gocore_etcd_config_manager_settings settings = GOCORE_ETCD_CONFIG_MANAGER_SETTINGS_INIT;
    gocore_etcd_lock_options lock_options = GOCORE_ETCD_LOCK_OPTIONS_INIT;
    gocore_etcd_election_options election_options = GOCORE_ETCD_ELECTION_OPTIONS_INIT;
    gocore_etcd_register_options register_options = GOCORE_ETCD_REGISTER_OPTIONS_INIT;
    gocore_etcd_descriptor descriptor = GOCORE_ETCD_DESCRIPTOR_INIT;
    gocore_etcd_registration *registration;
    char **argv = arguments;

    client = connect_lazily(argv);
    lock_options.ttl_ms = election_options.ttl_ms = register_options.ttl_ms = TTL_MS;
    descriptor.name = "shop", descriptor.id = "1", descriptor.address = "shop:80";
    EXPECT(OK, gocore_etcd_lock_acquire(client, "held", &lock_options, GOCORE_ETCD_WAIT_FOREVER, NULL, &lock, &err));
    EXPECT(OK, gocore_etcd_election_campaign(client, "led", "me", &election_options, GOCORE_ETCD_WAIT_FOREVER, NULL,
                                             &leadership, &err));
    EXPECT(OK, gocore_etcd_lease_grant(client, TTL_MS, 0, &lease, &err));
    EXPECT(OK, gocore_etcd_registry_register(client, &descriptor, &register_options, 0, &registration, &err));
    EXPECT(OK, gocore_etcd_discovery_view(client, "shop", &view, &err));
    EXPECT(OK, gocore_etcd_config_source_open(client, "app", NULL, &overlay, &err));
    settings.name = "app", settings.path = argv[2], settings.defaults = "{\"file\": 0, \"etcd\": 0}";
    settings.save_defaults = 1;
    settings.overlays = (const gocore_etcd_config_source *const *)&overlay, settings.overlays_len = 1;
    EXPECT(OK, gocore_etcd_config_manager_new(&settings, NULL, NULL, NULL, &manager, &err));
    EXPECT(OK, gocore_etcd_config_manager_start_watch(manager, 0, &err));

    test_shortage(argv, RLIMIT_NPROC, 1);
    test_shortage(argv, RLIMIT_NOFILE, 2);
    /* No further callback may come, because it would start a thread too. */
    EXPECT(OK, gocore_etcd_config_manager_stop_watch(manager, 0, &err));
    test_loss_while_all_threads_are_busy();
    close_and_free(client);
    return NULL;
}

int main(int argc, char **argv)
{
    pthread_attr_t attributes;
    pthread_t thread;

    CHECK(argc == 3);
    drop_root();
    CHECK(pthread_attr_init(&attributes) == 0 && pthread_attr_setstacksize(&attributes, SMALLEST_STACK) == 0);
    CHECK(pthread_create(&thread, &attributes, run, argv) == 0 && pthread_join(thread, NULL) == 0);
    return 0;
}
