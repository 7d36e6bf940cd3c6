/* Service registration: a server that other programs can find.
 *
 *   cc registry.c -lgocore_etcd -o registry && ./registry [ENDPOINT]...       (default: 127.0.0.1:2379)
 *
 * It serves until it receives SIGTERM, which is how containers are stopped, or Ctrl-C. If you delete its key or revoke
 * its lease in the meantime, it registers again. */

#define _POSIX_C_SOURCE 200809L

#include <gocore_etcd.h>

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* Prints the error and frees it. */
static int failed(gocore_etcd_error *err)
{
    fprintf(stderr, "%s\n", gocore_etcd_error_message(err));
    gocore_etcd_error_free(err);
    return EXIT_FAILURE;
}

/* Runs on a thread of the library, one state at a time. */
static void on_state(void *user_data, int32_t state)
{
    (void)user_data;
    switch (state) {
    case GOCORE_ETCD_REGISTRATION_REGISTERED:
        puts("others can find it");
        break;
    case GOCORE_ETCD_REGISTRATION_CONFLICT:
        puts("another process has registered the same id");
        kill(getpid(), SIGTERM); /* ends this process */
        break;
    default:
        puts("not for now");
    }
    fflush(stdout);
}

static int run(gocore_etcd_client *client, const sigset_t *stop_signals)
{
    const gocore_etcd_metadata metadata[] = {{"version", "1.4.2"}};
    gocore_etcd_descriptor instance = GOCORE_ETCD_DESCRIPTOR_INIT;
    gocore_etcd_registration *registration;
    gocore_etcd_subscription *subscription;
    gocore_etcd_status status;
    gocore_etcd_error *err;
    int code = EXIT_SUCCESS;
    int signal;

    instance.name = "billing";
    instance.id = "billing-1";
    instance.address = "10.0.0.5:8080";
    instance.metadata = metadata;
    instance.metadata_len = 1;
    status = gocore_etcd_registry_register(client, &instance, /* options */ NULL, /* default timeout */ 0,
                                           &registration, &err);
    if (status != GOCORE_ETCD_STATUS_OK)
        return failed(err);
    printf("registered as %s\n", gocore_etcd_registration_key(registration));
    fflush(stdout);

    status = gocore_etcd_registration_on_state(registration, on_state, /* user_data */ NULL, /* user_free */ NULL,
                                               &subscription, &err);
    if (status == GOCORE_ETCD_STATUS_OK)
        sigwait(stop_signals, &signal); /* the program serves until then */
    else
        code = failed(err);
    gocore_etcd_subscription_free(subscription);
    gocore_etcd_registration_free(registration);
    return code;
}

int main(int argc, char **argv)
{
    const char *local[] = {"127.0.0.1:2379"};
    gocore_etcd_client_config config = GOCORE_ETCD_CLIENT_CONFIG_INIT;
    gocore_etcd_client *client;
    gocore_etcd_error *err;
    sigset_t stop_signals;
    int code;

    /* Blocked signals do not end the program. sigwait receives them. */
    sigemptyset(&stop_signals);
    sigaddset(&stop_signals, SIGTERM);
    sigaddset(&stop_signals, SIGINT);
    sigprocmask(SIG_BLOCK, &stop_signals, NULL);

    config.endpoints = argc > 1 ? (const char *const *)(argv + 1) : local;
    config.endpoints_len = argc > 1 ? (size_t)(argc - 1) : 1;
    if (gocore_etcd_client_connect(&config, &client, &err) != GOCORE_ETCD_STATUS_OK)
        return failed(err);
    code = run(client, &stop_signals);
    /* This also deregisters. With the timeout, the program exits in time while etcd is unavailable: 10 s after
     * SIGTERM, containers are killed. Other programs then see the instance until its TTL expires. */
    if (gocore_etcd_client_close(client, /* timeout_ms */ 4000, &err) == GOCORE_ETCD_STATUS_OK)
        puts("deregistered");
    else
        failed(err);
    gocore_etcd_client_free(client);
    return code;
}
