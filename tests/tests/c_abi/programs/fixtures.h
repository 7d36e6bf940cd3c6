/* What the generated program that calls every function (misuse.rs) cannot take from the header: a handle of each type,
 * and valid values for some structs and enumerations. */
#ifndef FIXTURES_H
#define FIXTURES_H

#include "check.h"
#include "unreachable.h"

#include <pthread.h>
#include <unistd.h>

/* A valid value of each enumeration that is a parameter. */
#define VALID_FORMAT GOCORE_ETCD_FILE_FORMAT_TOML
#define VALID_LEVEL GOCORE_ETCD_LOG_INFO
#define VALID_OPTIONAL 1

/* Fails if the call returns INTERNAL or refuses an argument. If `may_refuse` is set, it may refuse arguments. */
#define ACCEPTED(may_refuse, call)                                                                                     \
    do {                                                                                                               \
        gocore_etcd_error *err = (gocore_etcd_error *)&output_sentinel;                                                \
        gocore_etcd_status status = call;                                                                              \
        if (status == GOCORE_ETCD_STATUS_INTERNAL ||                                                                   \
            (!may_refuse &&                                                                                            \
             (status == GOCORE_ETCD_STATUS_INVALID_ARGUMENT || status == GOCORE_ETCD_STATUS_UNSUPPORTED))) {           \
            fprintf(stderr, "%s:%d: %s: %s\n", __FILE__, __LINE__, #call,                                              \
                    err ? gocore_etcd_error_message(err) : "no error");                                                \
            exit(1);                                                                                                   \
        }                                                                                                              \
        gocore_etcd_error_free(err);                                                                                   \
    } while (0)

/* How often user_data was passed to the library, and how often the library has freed it, on any thread. */
static int passed;
static int freed;
static pthread_mutex_t fixture_mutex = PTHREAD_MUTEX_INITIALIZER;

static inline void count_free(void *user_data)
{
    (void)user_data;
    pthread_mutex_lock(&fixture_mutex);
    freed++;
    pthread_mutex_unlock(&fixture_mutex);
}

static inline int all_freed(void)
{
    int all;
    pthread_mutex_lock(&fixture_mutex);
    CHECK(freed <= passed);
    all = freed == passed;
    pthread_mutex_unlock(&fixture_mutex);
    return all;
}

/* Called after the tests of each function. Closes the client and checks that each user_data was freed exactly once. */
static inline void finish(gocore_etcd_client *client)
{
    int n;
    gocore_etcd_client_close(client, 0, NULL);
    gocore_etcd_client_free(client);
    for (n = 0; n < 3000 && !all_freed(); n++)
        usleep(10000);
    CHECK(all_freed());
}

/* Handles. The generated program calls a_TYPE for a gocore_etcd_TYPE, and valid_TYPE to fill in such a struct. */

/* A separate client, because the tested function may close it. */
#define a_client(client) connect_to(argv)

static inline gocore_etcd_lock *a_lock(gocore_etcd_client *client)
{
    gocore_etcd_lock *lock;
    EXPECT(OK, gocore_etcd_lock_acquire(client, "misuse/held", NULL, 60000, NULL, &lock, &err));
    return lock;
}

static inline gocore_etcd_contender_listing *a_contender_listing(gocore_etcd_client *client)
{
    gocore_etcd_contender_listing *listing;
    EXPECT(OK, gocore_etcd_contenders_list(client, "misuse/held", 0, &listing, &err));
    return listing;
}

static inline void valid_once_options(gocore_etcd_once_options *options, char **argv)
{
    (void)argv;
    options->every_ms = 3600000;
}

static inline void valid_schedule(gocore_etcd_schedule *schedule, char **argv)
{
    (void)argv;
    schedule->every_ms = 3600000;
}

/* A run of a job that starts once in a period. */
static inline gocore_etcd_run *a_run(gocore_etcd_client *client)
{
    gocore_etcd_once_options options = GOCORE_ETCD_ONCE_OPTIONS_INIT;
    gocore_etcd_lock *lock = a_lock(client);
    gocore_etcd_run *run;
    /* The fencing token serves as a due time that is later on each call, so that the job always starts. */
    options.due_ms = gocore_etcd_lock_token(lock);
    gocore_etcd_lock_free(lock);
    EXPECT(OK, gocore_etcd_job_once(client, "misuse/job", &options, 0, &run, &err));
    return run;
}

static inline gocore_etcd_job_listing *a_job_listing(gocore_etcd_client *client)
{
    gocore_etcd_job_listing *listing;
    EXPECT(OK, gocore_etcd_jobs_list(client, 0, &listing, &err));
    return listing;
}

static inline gocore_etcd_job_status_listing *a_job_status_listing(gocore_etcd_client *client)
{
    gocore_etcd_job_status_listing *listing;
    EXPECT(OK, gocore_etcd_jobs_status(client, 0, &listing, &err));
    return listing;
}

static inline void ignore_loss(void *user_data)
{
    (void)user_data;
}

static inline gocore_etcd_subscription *a_subscription(gocore_etcd_client *client)
{
    gocore_etcd_lock *lock = a_lock(client);
    gocore_etcd_subscription *subscription;
    EXPECT(OK, gocore_etcd_lock_on_lost(lock, ignore_loss, NULL, NULL, &subscription, &err));
    gocore_etcd_lock_free(lock);
    return subscription;
}

static inline gocore_etcd_lease *a_lease(gocore_etcd_client *client)
{
    gocore_etcd_lease *lease;
    EXPECT(OK, gocore_etcd_lease_grant(client, 60000, 0, &lease, &err));
    return lease;
}

static inline gocore_etcd_lease_info *a_lease_info(gocore_etcd_client *client)
{
    gocore_etcd_lease_info *info;
    int64_t id;
    EXPECT(OK, gocore_etcd_leases_grant(client, 60000, 0, &id, &err));
    EXPECT(OK, gocore_etcd_leases_time_to_live(client, id, NULL, 0, &info, &err));
    return info;
}

static inline gocore_etcd_lease_listing *a_lease_listing(gocore_etcd_client *client)
{
    gocore_etcd_lease_listing *result;
    EXPECT(OK, gocore_etcd_leases_list(client, 0, &result, &err));
    return result;
}

static inline gocore_etcd_member_listing *a_member_listing(gocore_etcd_client *client)
{
    gocore_etcd_member_listing *result;
    EXPECT(OK, gocore_etcd_cluster_status(client, 0, &result, &err));
    return result;
}

static inline gocore_etcd_raw_response *a_raw_response(gocore_etcd_client *client)
{
    gocore_etcd_raw_response *result;
    EXPECT(OK, gocore_etcd_client_raw_call(client, "/etcdserverpb.Maintenance/Status", NULL, 0, 0, &result, &err));
    return result;
}

static inline gocore_etcd_leadership *a_leadership(gocore_etcd_client *client)
{
    gocore_etcd_leadership *leadership;
    EXPECT(OK, gocore_etcd_election_campaign(client, "misuse/led", "walker", NULL, 60000, NULL, &leadership, &err));
    return leadership;
}

static inline gocore_etcd_leader *a_leader(gocore_etcd_client *client)
{
    gocore_etcd_leadership *leadership = a_leadership(client);
    gocore_etcd_leader *leader;
    EXPECT(OK, gocore_etcd_election_leader(client, "misuse/led", 0, &leader, &err));
    gocore_etcd_leadership_free(leadership);
    return leader;
}

static inline gocore_etcd_candidacy *a_candidacy(gocore_etcd_client *client)
{
    gocore_etcd_candidacy *candidacy;
    EXPECT(OK, gocore_etcd_election_candidacy(client, "misuse/stood", "walker", NULL, NULL, NULL, NULL, &candidacy, &err));
    return candidacy;
}

static inline void valid_metadata(gocore_etcd_metadata *metadata, char **argv)
{
    (void)argv;
    metadata->key = "zone";
    metadata->value = "a";
}

static inline void valid_descriptor(gocore_etcd_descriptor *descriptor, char **argv)
{
    (void)argv;
    descriptor->name = "misuse/service";
    descriptor->id = "walker";
    descriptor->address = "127.0.0.1:1";
}

static inline gocore_etcd_registration *a_registration(gocore_etcd_client *client)
{
    gocore_etcd_descriptor descriptor = GOCORE_ETCD_DESCRIPTOR_INIT;
    gocore_etcd_registration *registration;
    valid_descriptor(&descriptor, NULL);
    EXPECT(OK, gocore_etcd_registry_register(client, &descriptor, NULL, 60000, &registration, &err));
    return registration;
}

static inline gocore_etcd_instance *a_instance(gocore_etcd_client *client)
{
    gocore_etcd_registration *registration = a_registration(client);
    gocore_etcd_instance *instance = gocore_etcd_registration_info(registration);
    gocore_etcd_registration_free(registration);
    return instance;
}

static inline gocore_etcd_instance_listing *a_instance_listing(gocore_etcd_client *client)
{
    gocore_etcd_registration *registration = a_registration(client);
    gocore_etcd_instance_listing *listing;
    EXPECT(OK, gocore_etcd_discovery_discover(client, "misuse/service", 0, &listing, &err));
    gocore_etcd_registration_free(registration);
    return listing;
}

static inline gocore_etcd_service_listing *a_service_listing(gocore_etcd_client *client)
{
    gocore_etcd_service_listing *listing;
    EXPECT(OK, gocore_etcd_discovery_services(client, 0, &listing, &err));
    return listing;
}

static inline gocore_etcd_service_view *a_service_view(gocore_etcd_client *client)
{
    gocore_etcd_service_view *view;
    EXPECT(OK, gocore_etcd_discovery_view(client, "misuse/service", &view, &err));
    return view;
}

static inline gocore_etcd_service_call *a_service_call(gocore_etcd_client *client)
{
    gocore_etcd_registration *registration = a_registration(client);
    gocore_etcd_service_view *view = a_service_view(client);
    gocore_etcd_service_call *call = NULL;
    /* The view may still see an earlier registration being removed. */
    while (call == NULL) {
        EXPECT(OK, gocore_etcd_service_view_wait_synced(view, 1, 60000, NULL, &err));
        EXPECT(OK, gocore_etcd_service_view_call(view, NULL, &call, &err));
    }
    gocore_etcd_service_view_free(view);
    gocore_etcd_registration_free(registration);
    return call;
}

static inline gocore_etcd_publication *a_publication(gocore_etcd_client *client)
{
    gocore_etcd_publication *publication;
    EXPECT(OK, gocore_etcd_kv_publish(client, "/misuse/published", 17, "a", 1, NULL, 60000, &publication, &err));
    return publication;
}

static inline gocore_etcd_kv_view *a_kv_view(gocore_etcd_client *client)
{
    gocore_etcd_kv_view *view;
    EXPECT(OK, gocore_etcd_kv_view_new(client, "/misuse", 7, NULL, &view, &err));
    return view;
}

static inline gocore_etcd_config_source *a_config_source(gocore_etcd_client *client)
{
    gocore_etcd_config_source *source;
    EXPECT(OK, gocore_etcd_config_source_open(client, "misuse", NULL, &source, &err));
    return source;
}

static inline gocore_etcd_config_history *a_config_history(gocore_etcd_client *client)
{
    gocore_etcd_config_source *source = a_config_source(client);
    gocore_etcd_config_history *history;
    EXPECT(OK, gocore_etcd_config_source_history(source, 0, &history, &err));
    gocore_etcd_config_source_free(source);
    return history;
}

static inline void valid_config_field(gocore_etcd_config_field *field, char **argv)
{
    (void)argv;
    field->kind = GOCORE_ETCD_ROW_BOOL;
    field->name = "misuse";
    field->owner_size = field->size = sizeof(bool);
}

static inline gocore_etcd_config_manager *a_config_manager(gocore_etcd_client *client)
{
    gocore_etcd_config_manager_settings settings = GOCORE_ETCD_CONFIG_MANAGER_SETTINGS_INIT;
    gocore_etcd_config_source *source = a_config_source(client);
    gocore_etcd_config_manager *manager;
    settings.source = source;
    settings.defaults = "{\"misuse\": 1}";
    EXPECT(OK, gocore_etcd_config_manager_new(&settings, NULL, NULL, NULL, &manager, &err));
    gocore_etcd_config_source_free(source);
    return manager;
}

static inline gocore_etcd_config_snapshot *a_config_snapshot(gocore_etcd_client *client)
{
    gocore_etcd_config_snapshot *snapshot;
    (void)client;
    EXPECT(OK, gocore_etcd_config_snapshot_parse("{\"misuse/text\": 1}", &snapshot, &err));
    return snapshot;
}

static inline gocore_etcd_config_key_listing *a_config_key_listing(gocore_etcd_client *client)
{
    gocore_etcd_config_snapshot *snapshot = a_config_snapshot(client);
    gocore_etcd_config_key_listing *keys;
    EXPECT(OK, gocore_etcd_config_snapshot_get_keys(snapshot, "", &keys, &err));
    gocore_etcd_config_snapshot_free(snapshot);
    return keys;
}

static inline int32_t load_nothing(void *user_data, gocore_etcd_config_draft *draft, char *why, size_t why_len)
{
    (void)user_data, (void)draft, (void)why, (void)why_len;
    return GOCORE_ETCD_STATUS_OK;
}

static inline void valid_config_custom_source(gocore_etcd_config_custom_source *custom, char **argv)
{
    (void)argv;
    custom->load = load_nothing;
}

static inline gocore_etcd_cancel_token *a_cancel_token(gocore_etcd_client *client)
{
    (void)client;
    return gocore_etcd_cancel_token_new();
}

static inline gocore_etcd_error *a_error(gocore_etcd_client *client)
{
    gocore_etcd_error *error;
    CHECK(gocore_etcd_kv_put(client, "", 0, "", 0, NULL, 0, NULL, &error) == GOCORE_ETCD_STATUS_INVALID_ARGUMENT);
    return error;
}

static inline gocore_etcd_kv_entry *a_kv_entry(gocore_etcd_client *client)
{
    gocore_etcd_kv_entry *entry;
    put(client, "/misuse", "v");
    EXPECT(OK, gocore_etcd_kv_get(client, "/misuse", 7, NULL, 0, &entry, &err));
    return entry;
}

static inline gocore_etcd_kv_listing *a_kv_listing(gocore_etcd_client *client)
{
    gocore_etcd_kv_listing *listing;
    EXPECT(OK, gocore_etcd_kv_list(client, "/misuse", 7, NULL, 0, &listing, &err));
    return listing;
}

static inline gocore_etcd_txn_result *a_txn_result(gocore_etcd_client *client)
{
    gocore_etcd_txn txn = GOCORE_ETCD_TXN_INIT;
    gocore_etcd_op op;
    gocore_etcd_txn_result *result;
    memset(&op, 0, sizeof op);
    op.kind = GOCORE_ETCD_OP_GET;
    op.key = "/misuse";
    op.key_len = 7;
    txn.then_ops = &op;
    txn.then_ops_len = 1;
    EXPECT(OK, gocore_etcd_kv_txn(client, &txn, 0, &result, &err));
    return result;
}

/* A clone of the first object that a callback received. */
static void *first_clone;

static inline void keep_clone(void *clone, void (*free_clone)(void *))
{
    pthread_mutex_lock(&fixture_mutex);
    if (first_clone == NULL)
        first_clone = clone;
    else
        free_clone(clone);
    pthread_mutex_unlock(&fixture_mutex);
}

/* Waits until a callback has stored a clone, ends the subscription and returns the clone. */
static inline void *wait_for_clone(gocore_etcd_subscription *subscription)
{
    void *first = NULL;
    int n;
    for (n = 0; n < 3000 && first == NULL; n++) {
        pthread_mutex_lock(&fixture_mutex);
        first = first_clone;
        pthread_mutex_unlock(&fixture_mutex);
        usleep(first == NULL ? 10000 : 0);
    }
    EXPECT(OK, gocore_etcd_subscription_cancel_wait(subscription, 0, &err));
    gocore_etcd_subscription_free(subscription);
    CHECK(first != NULL);
    first_clone = NULL;
    return first;
}

static inline void free_update(void *update) { gocore_etcd_kv_update_free(update); }

static inline void keep_update(void *user_data, const gocore_etcd_kv_update *update)
{
    (void)user_data;
    if (gocore_etcd_kv_update_kind(update) == GOCORE_ETCD_UPDATE_SNAPSHOT)
        keep_clone(gocore_etcd_kv_update_clone(update), free_update);
}

static inline gocore_etcd_kv_update *a_kv_update(gocore_etcd_client *client)
{
    gocore_etcd_subscription *subscription;
    EXPECT(OK, gocore_etcd_kv_watch(client, "/misuse", 7, NULL, keep_update, NULL, NULL, &subscription, &err));
    return wait_for_clone(subscription);
}

static inline void free_change(void *change) { gocore_etcd_config_change_free(change); }

static inline void keep_change(void *user_data, const gocore_etcd_config_change *change, const gocore_etcd_error *problem)
{
    (void)user_data;
    CHECK(problem == NULL);
    keep_clone(gocore_etcd_config_change_clone(change), free_change);
}

static inline gocore_etcd_config_change *a_config_change(gocore_etcd_client *client)
{
    gocore_etcd_config_source *source = a_config_source(client);
    gocore_etcd_subscription *subscription;
    gocore_etcd_config_change *change;
    EXPECT(OK, gocore_etcd_config_source_save(source, "{\"a\":1}", NULL, 0, NULL, &err));
    EXPECT(OK, gocore_etcd_config_source_watch(source, keep_change, NULL, NULL, &subscription, &err));
    change = wait_for_clone(subscription);
    gocore_etcd_config_source_free(source);
    return change;
}

static inline void free_event(void *event) { gocore_etcd_service_event_free(event); }

static inline void keep_event(void *user_data, const gocore_etcd_service_event *event)
{
    (void)user_data;
    keep_clone(gocore_etcd_service_event_clone(event), free_event);
}

static inline gocore_etcd_service_event *a_service_event(gocore_etcd_client *client)
{
    gocore_etcd_registration *registration = a_registration(client);
    gocore_etcd_subscription *subscription;
    gocore_etcd_service_event *event;
    EXPECT(OK, gocore_etcd_discovery_watch(client, "misuse/service", keep_event, NULL, NULL, &subscription, &err));
    event = wait_for_clone(subscription);
    gocore_etcd_registration_free(registration);
    return event;
}

/* An https endpoint, because TLS options are refused for other schemes. Nothing listens there. */
static inline const char *const *https_endpoints(void)
{
    static const char *endpoint;
    if (endpoint == NULL)
        endpoint = unreachable_endpoint("https://");
    return &endpoint;
}

/* Structs that are not valid yet when they are initialized with their macro or with zeros. */

static inline void valid_client_config(gocore_etcd_client_config *config, char **argv)
{
    config->endpoints = (const char *const *)(argv + 1);
    config->endpoints_len = 1;
    config->dial_timeout_ms = 60000;
    /* A password without a username would be refused. */
    config->username = "nobody";
}

static inline void valid_compare(gocore_etcd_compare *compare, char **argv)
{
    (void)argv;
    compare->key = "/misuse";
    compare->key_len = 7;
}

static inline void valid_op(gocore_etcd_op *op, char **argv)
{
    (void)argv;
    op->kind = GOCORE_ETCD_OP_PUT;
    op->key = "/misuse/op";
    op->key_len = 10;
}

#endif
