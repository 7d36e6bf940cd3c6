/* A service with flags, typed settings, a health check and a registration. It serves until SIGTERM or Ctrl-C.
 *
 *   cc service.c -lgocore_etcd -o service && ./service --server.port 9000       (--help lists the flags)
 *
 * Its settings come from flags, variables such as BILLING_SERVER_PORT, and billing.yaml. `touch drain` fails its check. */

#include <gocore_etcd.h>

#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#define TRY(call) do { if ((call) != GOCORE_ETCD_STATUS_OK) goto end; } while (0)

static bool is_healthy(void *drain_file, char *why, size_t why_len)
{
    snprintf(why, why_len, "%s exists", (const char *)drain_file);
    return access(drain_file, F_OK) != 0;
}

int main(int argc, char **argv)
{
    const gocore_etcd_config_flag flags[] = {{"server.port", "the port to serve on", 0, 0}};
    gocore_etcd_config_manager_settings setup = GOCORE_ETCD_CONFIG_MANAGER_SETTINGS_INIT;
    gocore_etcd_client_config config = GOCORE_ETCD_CLIENT_CONFIG_INIT;
    gocore_etcd_register_options options = GOCORE_ETCD_REGISTER_OPTIONS_INIT;
    gocore_etcd_descriptor instance = GOCORE_ETCD_DESCRIPTOR_INIT;
    gocore_etcd_config_manager *manager = NULL;
    gocore_etcd_config_snapshot *settings = NULL;
    gocore_etcd_client *client = NULL;
    gocore_etcd_registration *registration = NULL;
    gocore_etcd_error *err = NULL;
    char *help = NULL, *endpoint = NULL, address[64], drain_file[] = "drain";
    int64_t port;
    int received = 0;
    sigset_t ends;

    sigemptyset(&ends), sigaddset(&ends, SIGTERM), sigaddset(&ends, SIGINT), sigprocmask(SIG_BLOCK, &ends, NULL);
    setup.name = "billing", setup.environment = 1, setup.strict = 1, setup.save_defaults = -1;
    setup.defaults = "{\"etcd\": \"127.0.0.1:2379\", \"server\": {\"port\": 8080}, \"check_interval\": \"5s\"}";
    TRY(gocore_etcd_config_manager_new(&setup, NULL, NULL, NULL, &manager, &err));
    TRY(gocore_etcd_config_manager_parse_args(manager, &argc, argv, flags, 1, &help, &err));
    if (argc > 1 && printf("usage: %s [FLAGS]\n%s", argv[0], help))
        goto end;
    TRY(gocore_etcd_config_manager_read(manager, 0, &err));
    settings = gocore_etcd_config_manager_snapshot(manager);
    TRY(gocore_etcd_config_snapshot_get_string(settings, "etcd", &endpoint, &err));
    TRY(gocore_etcd_config_snapshot_get_int(settings, "server.port", &port, &err));
    TRY(gocore_etcd_config_snapshot_get_duration_ms(settings, "check_interval", &options.check_interval_ms, &err));

    config.endpoints = (const char *const *)&endpoint, config.endpoints_len = 1;
    TRY(gocore_etcd_client_connect(&config, &client, &err));
    snprintf(address, sizeof address, "127.0.0.1:%lld", (long long)port);
    instance.name = "billing", instance.id = instance.address = address;
    options.check = is_healthy, options.check_user_data = drain_file;
    TRY(gocore_etcd_registry_register(client, &instance, &options, 0, &registration, &err));
    printf("serving at %s\n", address), fflush(stdout);
    sigwait(&ends, &received);
end:
    if (err != NULL)
        fprintf(stderr, "%s\n", gocore_etcd_error_message(err));
    gocore_etcd_client_close(client, 4000, NULL); /* deregisters */
    gocore_etcd_registration_free(registration), gocore_etcd_client_free(client), gocore_etcd_error_free(err);
    gocore_etcd_config_snapshot_free(settings), gocore_etcd_config_manager_free(manager);
    gocore_etcd_string_free(endpoint), gocore_etcd_string_free(help);
    return received == 0;
}
