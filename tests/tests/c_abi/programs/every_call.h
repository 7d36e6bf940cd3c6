/* The arguments and the main function of the program that every_call/c_program.rs generates. every_call.rs describes its
 * command line and its output. Nothing is freed, because the test kills the program. */
#include "check.h"

#include <pthread.h>
#include <stdatomic.h>

#define TTL_MS 600000

struct call {
    const char *name;
    void (*run)(struct call *call);
    /* Each call has its own client, with a prefix of its own. The key is below it. */
    gocore_etcd_client *client;
    char key[128];
    atomic_bool is_leader;
};

static int64_t timeout_ms;
static const char *known_cause;
static pthread_barrier_t barrier;

static void report(const struct call *call, gocore_etcd_status status, const gocore_etcd_error *err)
{
    const char *message = err ? gocore_etcd_error_message(err) : "";
    printf("%s\t%d\t%d\t%s\n", call->name, (int)status, err && gocore_etcd_error_maybe_applied(err), message);
    fflush(stdout);
}

static void wait_for_fault(struct call *call)
{
    bool knows_cause = known_cause[0] == '\0';
    pthread_barrier_wait(&barrier); /* all are prepared */
    pthread_barrier_wait(&barrier); /* the fault has begun */
    while (!knows_cause) {
        gocore_etcd_kv_entry *entry;
        gocore_etcd_error *err = NULL;
        gocore_etcd_kv_get(call->client, call->key, strlen(call->key), NULL, 500, &entry, &err);
        knows_cause = err && strstr(gocore_etcd_error_message(err), known_cause);
    }
    pthread_barrier_wait(&barrier); /* all know the cause */
}

static void *run_call(void *call)
{
    ((struct call *)call)->run(call);
    return NULL;
}

static int run_calls(struct call *calls, size_t count, int argc, char **argv)
{
    gocore_etcd_client_config config = GOCORE_ETCD_CLIENT_CONFIG_INIT;
    CHECK(argc > 6);
    timeout_ms = atoi(argv[1]);
    known_cause = argv[3];
    config.request_timeout_ms = atoi(argv[2]);
    config.dial_timeout_ms = 60000;
    config.username = argv[4][0] ? argv[4] : NULL;
    config.password = argv[4][0] ? argv[5] : NULL;
    config.endpoints = (const char *const *)(argv + 6);
    config.endpoints_len = (size_t)argc - 6;
    CHECK(pthread_barrier_init(&barrier, NULL, (unsigned)count + 1) == 0);
    for (size_t n = 0; n < count; n++) {
        pthread_t thread;
        snprintf(calls[n].key, sizeof calls[n].key, "/go-core/%s", calls[n].name);
        config.prefix = calls[n].key;
        EXPECT(OK, gocore_etcd_client_connect(&config, &calls[n].client, &err));
        strcat(calls[n].key, "/key");
        put(calls[n].client, calls[n].key, "old");
        CHECK(pthread_create(&thread, NULL, run_call, &calls[n]) == 0);
    }
    pthread_barrier_wait(&barrier);
    puts("{\"event\": \"prepared\"}");
    fflush(stdout);
    CHECK(getchar() != EOF);
    pthread_barrier_wait(&barrier);
    pthread_barrier_wait(&barrier);
    puts("{\"event\": \"started\"}");
    fflush(stdout);
    while (getchar() != EOF) {
    }
    _exit(0);
}

static inline gocore_etcd_client *a_client(struct call *call)
{
    return call->client;
}

/* A client that has something to release. */
static inline gocore_etcd_lease *a_lease(struct call *call);
static inline gocore_etcd_client *client_for_client_close(struct call *call)
{
    a_lease(call);
    return call->client;
}

static inline gocore_etcd_client *client_for_client_finish(struct call *call)
{
    return client_for_client_close(call);
}

static inline gocore_etcd_kv_listing *a_kv_listing(struct call *call)
{
    gocore_etcd_range_options options = GOCORE_ETCD_RANGE_OPTIONS_INIT;
    gocore_etcd_kv_listing *page;
    options.scope = GOCORE_ETCD_SCOPE_PREFIX;
    options.limit = 1;
    EXPECT(OK, gocore_etcd_kv_list(call->client, "/go-core/", 9, &options, 0, &page, &err));
    return page;
}

static inline gocore_etcd_txn *a_txn(struct call *call)
{
    gocore_etcd_txn *txn = malloc(sizeof *txn);
    gocore_etcd_op *op = malloc(sizeof *op);
    *op = (gocore_etcd_op){.kind = GOCORE_ETCD_OP_PUT, .key = call->key, .key_len = strlen(call->key)};
    *txn = (gocore_etcd_txn){.struct_size = sizeof *txn, .then_ops = op, .then_ops_len = 1};
    return txn;
}

static inline gocore_etcd_kv_view *new_kv_view(struct call *call)
{
    gocore_etcd_kv_view *view;
    EXPECT(OK, gocore_etcd_kv_view_new(call->client, call->key, strlen(call->key), NULL, &view, &err));
    return view;
}

static inline gocore_etcd_publication *a_publication(struct call *call)
{
    gocore_etcd_publish_options options = GOCORE_ETCD_PUBLISH_OPTIONS_INIT;
    gocore_etcd_publication *publication;
    options.ttl_ms = TTL_MS;
    EXPECT(OK, gocore_etcd_kv_publish(call->client, call->key, strlen(call->key), "", 0, &options, 0, &publication, &err));
    return publication;
}

static inline gocore_etcd_publication *publication_for_publication_resume(struct call *call)
{
    gocore_etcd_publication *publication = a_publication(call);
    EXPECT(OK, gocore_etcd_publication_pause(publication, 0, &err));
    return publication;
}

static inline gocore_etcd_lease *a_lease(struct call *call)
{
    gocore_etcd_lease *lease;
    EXPECT(OK, gocore_etcd_lease_grant(call->client, TTL_MS, 0, &lease, &err));
    return lease;
}

static inline int64_t a_id(struct call *call)
{
    int64_t id;
    EXPECT(OK, gocore_etcd_leases_grant(call->client, TTL_MS, 0, &id, &err));
    return id;
}

static inline int64_t id_for_leases_grant_with_id(struct call *call)
{
    (void)call;
    return 7;
}

static inline gocore_etcd_lock *a_lock(struct call *call)
{
    gocore_etcd_lock_options options = GOCORE_ETCD_LOCK_OPTIONS_INIT;
    gocore_etcd_lock *lock;
    options.ttl_ms = TTL_MS;
    EXPECT(OK, gocore_etcd_lock_acquire(call->client, "a", &options, GOCORE_ETCD_WAIT_FOREVER, NULL, &lock, &err));
    return lock;
}

static inline const gocore_etcd_once_options *a_once_options(struct call *call)
{
    static const gocore_etcd_once_options options = {.struct_size = sizeof options, .due_ms = 1000, .ttl_ms = TTL_MS};
    (void)call;
    return &options;
}

static inline gocore_etcd_run *a_run(struct call *call)
{
    gocore_etcd_run *run;
    EXPECT(OK, gocore_etcd_job_once(call->client, "a", a_once_options(call), 0, &run, &err));
    return run;
}

static inline const char *do_nothing(void *user_data, gocore_etcd_run *run)
{
    (void)user_data, (void)run;
    return NULL;
}

/* A client that schedules the job "a". */
static inline gocore_etcd_client *client_for_job_request_run(struct call *call)
{
    static const gocore_etcd_schedule yearly = {.struct_size = sizeof yearly, .cron = "@yearly"};
    gocore_etcd_subscription *job;
    EXPECT(OK, gocore_etcd_job_run(call->client, "a", &yearly, do_nothing, NULL, NULL, NULL, &job, &err));
    return call->client;
}

static inline gocore_etcd_client *client_for_job_request_run_and_wait(struct call *call)
{
    return client_for_job_request_run(call);
}

static inline gocore_etcd_client *client_for_job_pause(struct call *call)
{
    return client_for_job_request_run(call);
}

static inline gocore_etcd_client *client_for_job_resume(struct call *call)
{
    client_for_job_request_run(call);
    EXPECT(OK, gocore_etcd_job_pause(call->client, "a", 0, &err));
    return call->client;
}

static inline const gocore_etcd_election_options *a_election_options(struct call *call)
{
    static const gocore_etcd_election_options options = {.struct_size = sizeof options, .ttl_ms = TTL_MS};
    (void)call;
    return &options;
}

static inline gocore_etcd_leadership *a_leadership(struct call *call)
{
    gocore_etcd_leadership *leadership;
    EXPECT(OK, gocore_etcd_election_campaign(call->client, "a", "me", a_election_options(call),
                                             GOCORE_ETCD_WAIT_FOREVER, NULL, &leadership, &err));
    return leadership;
}

static inline void on_candidacy(void *call, int32_t state, uint64_t place, int64_t token, const gocore_etcd_error *problem)
{
    (void)place, (void)token, (void)problem;
    ((struct call *)call)->is_leader = state == GOCORE_ETCD_CANDIDACY_LEADING;
}

static inline gocore_etcd_candidacy *a_candidacy(struct call *call)
{
    gocore_etcd_candidacy *candidacy;
    EXPECT(OK, gocore_etcd_election_candidacy(call->client, "a", "me", a_election_options(call), on_candidacy, call, NULL,
                                              &candidacy, &err));
    while (!call->is_leader)
        usleep(10000);
    return candidacy;
}

static inline const gocore_etcd_descriptor *a_descriptor(struct call *call)
{
    static const gocore_etcd_descriptor instance = {.struct_size = sizeof instance, .name = "a", .id = "1", .address = "a:1"};
    (void)call;
    return &instance;
}

static inline const gocore_etcd_descriptor_update *a_descriptor_update(struct call *call)
{
    static const gocore_etcd_descriptor_update update = {.struct_size = sizeof update, .address = "a:2"};
    (void)call;
    return &update;
}

static inline gocore_etcd_registration *a_registration(struct call *call)
{
    gocore_etcd_register_options options = GOCORE_ETCD_REGISTER_OPTIONS_INIT;
    gocore_etcd_registration *registration;
    options.ttl_ms = TTL_MS;
    EXPECT(OK, gocore_etcd_registry_register(call->client, a_descriptor(call), &options, 0, &registration, &err));
    return registration;
}

static inline gocore_etcd_registration *registration_for_registration_resume(struct call *call)
{
    gocore_etcd_registration *registration = a_registration(call);
    EXPECT(OK, gocore_etcd_registration_pause(registration, 0, &err));
    return registration;
}

static inline gocore_etcd_service_view *new_service_view(struct call *call)
{
    gocore_etcd_service_view *view;
    EXPECT(OK, gocore_etcd_discovery_view(call->client, "a", &view, &err));
    return view;
}

/* A source with two versions. */
static inline gocore_etcd_config_source *a_config_source(struct call *call)
{
    gocore_etcd_config_source_options options = GOCORE_ETCD_CONFIG_SOURCE_OPTIONS_INIT;
    gocore_etcd_config_source *source;
    options.history = 1;
    EXPECT(OK, gocore_etcd_config_source_open(call->client, "a", &options, &source, &err));
    EXPECT(OK, gocore_etcd_config_source_save(source, "{\"a\": 1, \"b\": 1}", NULL, 0, NULL, &err));
    EXPECT(OK, gocore_etcd_config_source_save(source, "{\"a\": 2, \"b\": 1}", NULL, 0, NULL, &err));
    return source;
}

static inline int64_t a_version(struct call *call)
{
    (void)call;
    return GOCORE_ETCD_PREVIOUS_VERSION;
}

static inline gocore_etcd_config_manager *a_config_manager(struct call *call)
{
    gocore_etcd_config_manager_settings settings = GOCORE_ETCD_CONFIG_MANAGER_SETTINGS_INIT;
    gocore_etcd_config_manager *manager;
    settings.source = a_config_source(call);
    EXPECT(OK, gocore_etcd_config_manager_new(&settings, NULL, NULL, NULL, &manager, &err));
    EXPECT(OK, gocore_etcd_config_manager_read(manager, 0, &err));
    return manager;
}

static inline void change_config(void *user_data, const char *json, gocore_etcd_config_draft *draft)
{
    (void)user_data, (void)json;
    gocore_etcd_config_draft_set(draft, "{\"a\": 5, \"b\": 1}");
}
