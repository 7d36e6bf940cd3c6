/* With a timeout of 0, a call waits for etcd, but for no other client. */
#include "record.h"

static void on_lock(void *user_data, gocore_etcd_status status, gocore_etcd_lock *lock, gocore_etcd_error *error)
{
    CHECK(status == GOCORE_ETCD_STATUS_DEADLINE_EXCEEDED && lock == NULL);
    gocore_etcd_error_free(error);
    record_call(user_data, 0, 0, NULL, NULL);
}

static void test_locks_and_leaderships(gocore_etcd_client *client)
{
    static struct record record;
    gocore_etcd_lock *lock, *second;
    gocore_etcd_leadership *leadership, *rival;

    EXPECT(OK, gocore_etcd_lock_acquire(client, "try", NULL, 0, NULL, &lock, &err));
    EXPECT(DEADLINE_EXCEEDED, gocore_etcd_lock_acquire(client, "try", NULL, 0, NULL, &second, &err));
    record_init(&record);
    EXPECT(OK, gocore_etcd_lock_acquire_async(client, "try", NULL, 0, NULL, on_lock, &record, on_free, &err));
    CHECK(wait_until_freed(&record) == 1);
    EXPECT_WITHOUT_ERROR(DEADLINE_EXCEEDED, gocore_etcd_lock_wait_lost(lock, 0, NULL, &err));
    EXPECT(OK, gocore_etcd_lock_unlock(lock, 0, &err));
    EXPECT(OK, gocore_etcd_lock_wait_lost(lock, 0, NULL, &err));
    gocore_etcd_lock_free(lock);

    EXPECT(OK, gocore_etcd_election_campaign(client, "try", "me", NULL, 0, NULL, &leadership, &err));
    EXPECT(DEADLINE_EXCEEDED, gocore_etcd_election_campaign(client, "try", "you", NULL, 0, NULL, &rival, &err));
    EXPECT_WITHOUT_ERROR(DEADLINE_EXCEEDED, gocore_etcd_leadership_wait_lost(leadership, 0, NULL, &err));
    gocore_etcd_leadership_free(leadership);
}

static void test_keys_and_views(gocore_etcd_client *client)
{
    gocore_etcd_kv_entry *entry;
    gocore_etcd_kv_view *keys;
    gocore_etcd_service_view *instances;

    EXPECT(DEADLINE_EXCEEDED, gocore_etcd_kv_wait_for(client, "/try", 4, 0, NULL, &entry, &err));
    EXPECT(OK, gocore_etcd_kv_put(client, "/try", 4, "v", 1, NULL, 0, NULL, &err));
    EXPECT(OK, gocore_etcd_kv_wait_for(client, "/try", 4, 0, NULL, &entry, &err));
    gocore_etcd_kv_entry_free(entry);

    EXPECT(OK, gocore_etcd_kv_view_new(client, "/try", 4, NULL, &keys, &err));
    EXPECT(OK, gocore_etcd_kv_view_wait_synced(keys, 1, GOCORE_ETCD_WAIT_FOREVER, NULL, &err));
    EXPECT(OK, gocore_etcd_kv_view_wait_synced(keys, 1, 0, NULL, &err));
    EXPECT(DEADLINE_EXCEEDED, gocore_etcd_kv_view_wait_synced(keys, 2, 0, NULL, &err));
    gocore_etcd_kv_view_free(keys);

    EXPECT(OK, gocore_etcd_discovery_view(client, "try", &instances, &err));
    EXPECT(DEADLINE_EXCEEDED, gocore_etcd_service_view_wait_synced(instances, 1, 0, NULL, &err));
    gocore_etcd_service_view_free(instances);
}

int main(int argc, char **argv)
{
    gocore_etcd_client *client;
    CHECK(argc > 1);
    client = connect_to(argv);
    test_locks_and_leaderships(client);
    test_keys_and_views(client);
    close_and_free(client);
    return 0;
}
