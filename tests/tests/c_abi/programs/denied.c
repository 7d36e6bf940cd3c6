/* A user who may not read anything. Every callback that can receive an error (`problem`) is notified.
 * `denied ENDPOINT USER PASSWORD` */
#include "record.h"

static int32_t status_of(const gocore_etcd_error *problem)
{
    return gocore_etcd_error_status(problem);
}

static void on_update(void *user_data, const gocore_etcd_kv_update *update)
{
    CHECK(gocore_etcd_kv_update_kind(update) == GOCORE_ETCD_UPDATE_PROBLEM);
    record_call(user_data, status_of(gocore_etcd_kv_update_problem(update)), 0, NULL, NULL);
}

static void on_leader(void *user_data, const gocore_etcd_leader *leader, const gocore_etcd_error *problem)
{
    CHECK(leader == NULL);
    record_call(user_data, status_of(problem), 0, NULL, NULL);
}

static void on_state(void *user_data, int32_t state, uint64_t queue_position, int64_t fencing_token,
                     const gocore_etcd_error *problem)
{
    CHECK(state == GOCORE_ETCD_CANDIDACY_WAITING && queue_position == 0 && fencing_token == 0);
    record_call(user_data, status_of(problem), 0, NULL, NULL);
}

static void on_event(void *user_data, const gocore_etcd_service_event *event)
{
    CHECK(gocore_etcd_service_event_kind(event) == GOCORE_ETCD_SERVICE_PROBLEM);
    CHECK(gocore_etcd_service_event_instance(event) == NULL && gocore_etcd_service_event_revision(event) == 0);
    record_call(user_data, status_of(gocore_etcd_service_event_problem(event)), 0, NULL, NULL);
}

static void on_instances(void *user_data, const gocore_etcd_instance_listing *instances, const gocore_etcd_error *problem)
{
    CHECK(instances == NULL);
    record_call(user_data, status_of(problem), 0, NULL, NULL);
}

static void on_config(void *user_data, const gocore_etcd_config_change *change, const gocore_etcd_error *problem)
{
    CHECK(change == NULL);
    record_call(user_data, status_of(problem), 0, NULL, NULL);
}

int main(int argc, char **argv)
{
    gocore_etcd_client_config config = GOCORE_ETCD_CLIENT_CONFIG_INIT;
    static struct record records[6];
    gocore_etcd_subscription *subscriptions[6] = {NULL};
    gocore_etcd_candidacy *candidacy;
    gocore_etcd_config_source *source;
    gocore_etcd_service_view *view;
    gocore_etcd_kv_view *keys;
    gocore_etcd_kv_entry *entry;
    gocore_etcd_client *client;
    int n;

    CHECK(argc == 4);
    config.endpoints = (const char *const *)(argv + 1);
    config.endpoints_len = 1;
    config.username = argv[2];
    config.password = argv[3];
    EXPECT(OK, gocore_etcd_client_connect(&config, &client, &err));
    for (n = 0; n < 6; n++)
        record_init(&records[n]);
#define RECORDED(n) &records[n], on_free, &subscriptions[n], &err
    EXPECT(OK, gocore_etcd_kv_watch(client, "k", 1, NULL, on_update, RECORDED(0)));
    EXPECT(OK, gocore_etcd_election_observe(client, "e", on_leader, RECORDED(1)));
    EXPECT(OK, gocore_etcd_discovery_watch(client, "s", on_event, RECORDED(2)));
    EXPECT(OK, gocore_etcd_discovery_view(client, "s", &view, &err));
    EXPECT(OK, gocore_etcd_service_view_on_change(view, on_instances, RECORDED(3)));
    EXPECT(OK, gocore_etcd_config_source_open(client, "c", NULL, &source, &err));
    EXPECT(OK, gocore_etcd_config_source_watch(source, on_config, RECORDED(4)));
    EXPECT(OK, gocore_etcd_election_candidacy(client, "e", "me", NULL, on_state, &records[5], on_free, &candidacy, &err));
    /* The callbacks above record the status of the error as their state. */
    for (n = 0; n < 6; n++)
        wait_for_state(&records[n], GOCORE_ETCD_STATUS_PERMISSION_DENIED);
    EXPECT(PERMISSION_DENIED, gocore_etcd_service_view_wait_synced(view, 0, 20000, NULL, &err));
    CHECK(gocore_etcd_service_view_pick(view) == NULL && gocore_etcd_service_view_revision(view) == 0);
    CHECK(gocore_etcd_service_view_age(view) > 0 && gocore_etcd_service_view_instances(view) == NULL);
    EXPECT(OK, gocore_etcd_kv_view_new(client, "k", 1, NULL, &keys, &err));
    EXPECT(PERMISSION_DENIED, gocore_etcd_kv_view_get(keys, "k", 1, &entry, &err));
    CHECK(gocore_etcd_kv_view_list(keys) == NULL && gocore_etcd_kv_view_len(keys) == 0);
    gocore_etcd_kv_view_free(keys);
    for (n = 0; n < 5; n++)
        end_subscription(subscriptions[n], &records[n]);
    gocore_etcd_candidacy_free(candidacy);
    gocore_etcd_config_source_free(source);
    gocore_etcd_service_view_free(view);
    close_and_free(client);
    return 0;
}
