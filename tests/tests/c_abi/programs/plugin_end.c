/* A plugin ends as the manual says. None of its functions may run after its last call, because it is unloaded then. */
#include "check.h"

#include <pthread.h>
#include <stdatomic.h>

static atomic_int freed;
static pthread_t freed_by;

static bool accepts(void *client, const char *json, char *why, size_t why_len)
{
    (void)client, (void)json, (void)why, (void)why_len;
    return true;
}

static void free_slowly(void *client)
{
    /* It may call the library. */
    gocore_etcd_kv_put(client, "/plugin", 7, "", 0, NULL, 0, NULL, NULL);
    usleep(50000);
    freed_by = pthread_self();
    freed++;
}

/* A watching manager: of a file in `directory`, or else of etcd. */
static gocore_etcd_config_manager *start_manager(gocore_etcd_client *client, const char *directory)
{
    gocore_etcd_config_manager_settings settings = GOCORE_ETCD_CONFIG_MANAGER_SETTINGS_INIT;
    gocore_etcd_config_source *source = NULL;
    gocore_etcd_config_manager *manager;

    if (directory == NULL)
        EXPECT(OK, gocore_etcd_config_source_open(client, "plugin", NULL, &source, &err));
    settings.source = source;
    settings.path = directory;
    settings.save_defaults = directory != NULL;
    settings.defaults = "{\"port\": 1}";
    freed = 0;
    EXPECT(OK, gocore_etcd_config_manager_new(&settings, accepts, client, free_slowly, &manager, &err));
    EXPECT(OK, gocore_etcd_config_manager_start_watch(manager, 0, &err));
    gocore_etcd_config_source_free(source);
    return manager;
}

static void test_free_after_finish(gocore_etcd_client *client, const char *directory)
{
    gocore_etcd_config_manager *manager = start_manager(client, directory);

    EXPECT(OK, gocore_etcd_client_finish(client, GOCORE_ETCD_WAIT_FOREVER, &err));
    if (directory != NULL)
        EXPECT(OK, gocore_etcd_config_manager_stop_watch(manager, 0, &err));
    CHECK(freed == 0);
    gocore_etcd_config_manager_free(manager);
    CHECK(freed == 1 && pthread_equal(freed_by, pthread_self()));
    gocore_etcd_client_free(client);
}

static void test_finish_after_free(gocore_etcd_client *client)
{
    gocore_etcd_config_manager_free(start_manager(client, NULL));
    CHECK(freed == 0 || !pthread_equal(freed_by, pthread_self()));
    EXPECT(OK, gocore_etcd_client_finish(client, GOCORE_ETCD_WAIT_FOREVER, &err));
    CHECK(freed == 1);
    gocore_etcd_client_free(client);
}

int main(int argc, char **argv)
{
    const int32_t modes[] = {GOCORE_ETCD_CALLBACKS_THREADS, GOCORE_ETCD_CALLBACKS_DISPATCH};
    gocore_etcd_client *of_another_plugin;

    CHECK(argc == 3);
    /* It keeps the library's threads running. */
    of_another_plugin = connect_to(argv);
    for (int n = 0; n < 2; n++) {
        test_free_after_finish(connect_with(argv, modes[n]), NULL);
        test_free_after_finish(connect_with(argv, modes[n]), argv[2]);
        test_finish_after_free(connect_with(argv, modes[n]));
    }
    close_and_free(of_another_plugin);
    return 0;
}
