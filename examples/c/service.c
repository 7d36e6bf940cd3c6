/* A service with flags, typed settings, a health check and a registration. It serves until SIGTERM or Ctrl-C.
 * Its settings come from flags, variables such as BILLING_SERVER_PORT, and billing.yaml. `touch drain` fails its check.
 *   cc service.c -lgocore_etcd -o service && ./service --server.port 9000       (--help lists the flags) */
#include <gocore_etcd.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define TRY(call) if ((call) != GOCORE_ETCD_STATUS_OK) return fprintf(stderr, "%s\n", gocore_etcd_error_message(err)), 1

static bool is_healthy(void *drain_file, char *why, size_t why_len)
{
    snprintf(why, why_len, "%s exists", (const char *)drain_file);
    return access(drain_file, F_OK) != 0;
}

int main(int argc, char **argv)
{
    const gocore_etcd_config_flag flags[] = {{.path = "server.port", .description = "the port to serve on"}};
    /* strict: a value must have the type of its default. save_defaults = -1: the defaults are not written to a file. */
    const gocore_etcd_config_manager_settings setup = {sizeof setup, .name = "billing", .environment = 1, .strict = 1,
        .save_defaults = -1, .defaults = "{\"etcd\": \"127.0.0.1:2379\", \"server\": {\"port\": 8080}, \"check\": \"5s\"}"};
    char *help, *endpoint, address[64], drain_file[] = "drain";
    gocore_etcd_register_options options = {sizeof options, .check = is_healthy, .check_user_data = drain_file};
    gocore_etcd_error *err;
    gocore_etcd_config_manager *manager;
    TRY(gocore_etcd_config_manager_new(&setup, NULL, NULL, NULL, &manager, &err));
    TRY(gocore_etcd_config_manager_parse_args(manager, &argc, argv, flags, 1, &help, &err));
    if (argc > 1 && strcmp(argv[1], "--help") == 0)
        return printf("usage: %s [FLAGS]\n%s", argv[0], help), 0;
    if (argc > 1)
        return fprintf(stderr, "unknown argument %s; --help lists the flags\n", argv[1]), 2;
    TRY(gocore_etcd_config_manager_read(manager, 0, &err));
    const gocore_etcd_config_snapshot *settings = gocore_etcd_config_manager_snapshot(manager);
    int64_t port;
    TRY(gocore_etcd_config_snapshot_get_int(settings, "server.port", &port, &err));
    TRY(gocore_etcd_config_snapshot_get_string(settings, "etcd", &endpoint, &err));
    TRY(gocore_etcd_config_snapshot_get_duration_ms(settings, "check", &options.check_interval_ms, &err));
    snprintf(address, sizeof address, "127.0.0.1:%lld", (long long)port);

    sigset_t signals;
    sigemptyset(&signals), sigaddset(&signals, SIGTERM), sigaddset(&signals, SIGINT);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    const gocore_etcd_client_config config = {sizeof config, .endpoints = (const char *[]){endpoint}, .endpoints_len = 1};
    const gocore_etcd_descriptor instance = {sizeof instance, .name = "billing", .id = address, .address = address};
    gocore_etcd_client *client;
    gocore_etcd_registration *registration;
    TRY(gocore_etcd_client_connect(&config, &client, &err));
    TRY(gocore_etcd_registry_register(client, &instance, &options, 0, &registration, &err));
    printf("serving at %s\n", address), fflush(stdout);
    sigwait(&signals, &(int){0});
    TRY(gocore_etcd_client_close(client, 4000, &err)); /* deregisters; the exit frees the handles */
    return 0;
}
