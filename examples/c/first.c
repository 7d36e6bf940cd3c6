/* A first program: it takes a lock, registers a service, and watches its settings.
 *
 *   cc first.c -lgocore_etcd -o first && ./first [ENDPOINT]...       (default: 127.0.0.1:2379)
 *
 * It prints the address of the service and the settings, and exits. */

#include <gocore_etcd.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const int64_t TIMEOUT_MS = 5000;

/* Ends the program if a call has failed. What it holds in etcd then expires with its TTL. */
static void check(gocore_etcd_status status, const gocore_etcd_error *error)
{
    if (status != GOCORE_ETCD_STATUS_OK) {
        fprintf(stderr, "%s\n", error != NULL ? gocore_etcd_error_message(error) : gocore_etcd_status_text(status));
        exit(EXIT_FAILURE);
    }
}

static void clean_up(gocore_etcd_client *client)
{
    const char *key = "/apps/billing/cleanup/last";
    const char *value = "done";
    gocore_etcd_lock_options options = GOCORE_ETCD_LOCK_OPTIONS_INIT;
    gocore_etcd_lock *lock;
    gocore_etcd_error *error;
    gocore_etcd_status status;

    options.ttl_ms = 10000;
    status = gocore_etcd_lock_acquire(client, "jobs/cleanup", &options, TIMEOUT_MS, /* cancel token */ NULL, &lock,
                                      &error);
    check(status, error);
    /* Refused by etcd if the lock was lost. */
    status = gocore_etcd_lock_put(lock, key, strlen(key), value, strlen(value), /* options */ NULL, TIMEOUT_MS,
                                  /* revision */ NULL, &error);
    check(status, error);
    status = gocore_etcd_lock_unlock(lock, TIMEOUT_MS, &error);
    check(status, error);
    gocore_etcd_lock_free(lock);
}

static void register_and_discover(gocore_etcd_client *client)
{
    gocore_etcd_descriptor api = GOCORE_ETCD_DESCRIPTOR_INIT;
    gocore_etcd_registration *registration;
    gocore_etcd_instance_listing *found;
    gocore_etcd_error *error;
    gocore_etcd_status status;

    api.name = "api";
    api.id = "api-1";
    api.address = "10.0.0.5:8080";
    status = gocore_etcd_registry_register(client, &api, /* options */ NULL, TIMEOUT_MS, &registration, &error);
    check(status, error);
    status = gocore_etcd_discovery_discover(client, "api", TIMEOUT_MS, &found, &error);
    check(status, error);
    for (size_t n = 0; n < gocore_etcd_instance_listing_len(found); n++) {
        const gocore_etcd_instance *instance = gocore_etcd_instance_listing_instance(found, n);
        puts(gocore_etcd_instance_address(instance, /* length */ NULL));
    }
    gocore_etcd_instance_listing_free(found);
    gocore_etcd_registration_free(registration); /* deregisters */
}

/* A callback: first with the current settings, then after each change. */
static void on_change(void *user_data, const gocore_etcd_config_change *change, const gocore_etcd_error *problem)
{
    bool *seen = user_data;

    check(gocore_etcd_error_status(problem), problem); /* OK for NULL */
    const char *json = gocore_etcd_config_change_json(change);
    puts(json != NULL ? json : "deleted");
    *seen = true;
}

static void save_and_watch(gocore_etcd_client *client)
{
    const char *json = "{\"server\": {\"port\": 8080}}";
    gocore_etcd_config_source *settings;
    gocore_etcd_subscription *watch;
    gocore_etcd_error *error;
    gocore_etcd_status status;
    bool seen = false;

    status = gocore_etcd_config_source_open(client, "api", /* options */ NULL, &settings, &error);
    check(status, error);
    status = gocore_etcd_config_source_save(settings, json, /* options */ NULL, TIMEOUT_MS, /* revision */ NULL,
                                            &error);
    check(status, error);
    status = gocore_etcd_config_source_watch(settings, on_change, &seen, /* user_free */ NULL, &watch, &error);
    check(status, error);
    while (!seen) {
        status = gocore_etcd_client_dispatch(client, /* all callbacks */ 0, TIMEOUT_MS, /* count */ NULL, &error);
        check(status, error);
    }
    gocore_etcd_subscription_free(watch);
    gocore_etcd_config_source_free(settings);
}

int main(int argc, char **argv)
{
    const char *local[] = {"127.0.0.1:2379"};
    gocore_etcd_client_config config = GOCORE_ETCD_CLIENT_CONFIG_INIT;
    gocore_etcd_client *client;
    gocore_etcd_error *error;
    gocore_etcd_status status;

    config.endpoints = argc > 1 ? (const char *const *)(argv + 1) : local;
    config.endpoints_len = argc > 1 ? (size_t)(argc - 1) : 1;
    config.prefix = "/apps/billing";
    config.callbacks = GOCORE_ETCD_CALLBACKS_DISPATCH; /* on our thread; by default on those of the library */
    status = gocore_etcd_client_connect(&config, &client, &error);
    check(status, error);

    clean_up(client);
    register_and_discover(client);
    save_and_watch(client);

    status = gocore_etcd_client_finish(client, TIMEOUT_MS, &error); /* closes */
    check(status, error);
    gocore_etcd_client_free(client);
    return EXIT_SUCCESS;
}
