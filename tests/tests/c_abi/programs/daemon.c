/* A daemon reads its settings, frees its client, closes all file descriptors, and connects again. */
#include "check.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>

enum { FIRST = 3, END = 256, FILES = 8 };

/* The descriptors that stay open. */
static int is_kept[END];

static int is_open(int descriptor)
{
    return fcntl(descriptor, F_GETFD) != -1;
}

/* The quick build shares the command line's tokio, which keeps one pair of sockets for signals. xtask/tests/features.rs
 * checks that a library for users is built without that. */
static void keep_inherited_descriptors_and_signal_pair(char **argv)
{
    int sockets = 0;

    for (int n = FIRST; n < END; n++)
        is_kept[n] = is_open(n);
    close_and_free(connect_to(argv));
    for (int n = FIRST; n < END; n++) {
        struct sockaddr_storage address;
        socklen_t length = sizeof address;

        if (is_kept[n] || !is_open(n))
            continue;
        CHECK(getsockname(n, (struct sockaddr *)&address, &length) == 0 && address.ss_family == AF_UNIX);
        is_kept[n] = 1;
        sockets++;
    }
    CHECK(sockets == 0 || sockets == 2);
}

static void check_that_none_is_left(void)
{
    for (int n = FIRST; n < END; n++)
        CHECK(is_kept[n] || !is_open(n));
}

/* A manager that has read the file in `directory`, or else the settings in etcd. */
static gocore_etcd_config_manager *read_settings(gocore_etcd_client *client, const char *directory)
{
    gocore_etcd_config_manager_settings settings = GOCORE_ETCD_CONFIG_MANAGER_SETTINGS_INIT;
    gocore_etcd_config_source *source = NULL;
    gocore_etcd_config_manager *manager;

    if (directory == NULL)
        EXPECT(OK, gocore_etcd_config_source_open(client, "daemon", NULL, &source, &err));
    settings.source = source;
    settings.path = directory;
    settings.save_defaults = directory != NULL;
    settings.defaults = "{\"port\": 1}";
    EXPECT(OK, gocore_etcd_config_manager_new(&settings, NULL, NULL, NULL, &manager, &err));
    EXPECT(OK, gocore_etcd_config_manager_read(manager, 0, &err));
    gocore_etcd_config_source_free(source);
    return manager;
}

static void on_update(void *user_data, const gocore_etcd_kv_update *update)
{
    (void)user_data, (void)update;
}

static void test_daemon(char **argv, int32_t callbacks)
{
    gocore_etcd_config_manager *managers[3];
    gocore_etcd_subscription *watch;
    gocore_etcd_client *client;
    gocore_etcd_lock *lock;
    FILE *files[FILES];

    managers[0] = read_settings(NULL, argv[2]);
    check_that_none_is_left();
    client = connect_with(argv, callbacks);
    managers[1] = read_settings(NULL, argv[2]);
    managers[2] = read_settings(client, NULL);
    EXPECT(OK, gocore_etcd_kv_watch(client, "/daemon", 7, NULL, on_update, NULL, NULL, &watch, &err));
    EXPECT(OK, gocore_etcd_lock_acquire(client, "daemon", NULL, GOCORE_ETCD_WAIT_FOREVER, NULL, &lock, &err));
    gocore_etcd_subscription_free(watch);
    EXPECT(OK, gocore_etcd_client_finish(client, 0, &err));
    gocore_etcd_client_free(client);
    if (callbacks == GOCORE_ETCD_CALLBACKS_DISPATCH) {
        /* The dispatch descriptor is closed with the last handle of its client. */
        gocore_etcd_lock_free(lock);
        gocore_etcd_config_manager_free(managers[2]);
        lock = NULL;
        managers[2] = NULL;
    }
    check_that_none_is_left();

    /* These get the numbers that the library had. */
    for (int n = 0; n < FILES; n++)
        CHECK((files[n] = tmpfile()) != NULL);
    gocore_etcd_lock_free(lock);
    EXPECT(OK, gocore_etcd_config_manager_read(managers[1], 0, &err));
    for (int n = 0; n < 3; n++)
        gocore_etcd_config_manager_free(managers[n]);
    client = connect_with(argv, callbacks);
    put(client, "/daemon", "runs");
    close_and_free(client);
    for (int n = 0; n < FILES; n++) {
        struct stat file;

        CHECK(fstat(fileno(files[n]), &file) == 0 && file.st_size == 0);
        CHECK(fclose(files[n]) == 0);
    }
}

int main(int argc, char **argv)
{
    CHECK(argc == 3);
    keep_inherited_descriptors_and_signal_pair(argv);
    test_daemon(argv, GOCORE_ETCD_CALLBACKS_THREADS);
    test_daemon(argv, GOCORE_ETCD_CALLBACKS_DISPATCH);
    return 0;
}
