/* Leases over the C interface: those that the library keeps alive, and those that the program renews itself. */
#include "record.h"

static struct record done;

static void put_with_lease(gocore_etcd_client *client, const char *key, int64_t lease)
{
    gocore_etcd_put_options options = GOCORE_ETCD_PUT_OPTIONS_INIT;
    options.lease = lease;
    EXPECT(OK, gocore_etcd_kv_put(client, key, strlen(key), "", 0, &options, 0, NULL, &err));
}

static void on_lost(void *user_data)
{
    record_call(user_data, 0, 0, NULL, NULL);
}

static void on_granted(void *user_data, gocore_etcd_status status, gocore_etcd_lease *lease, gocore_etcd_error *err)
{
    record_result(user_data, status, 0, lease, err);
}

static void test_keep_alive_and_release(gocore_etcd_client *client)
{
    gocore_etcd_cancel_token *token = gocore_etcd_cancel_token_new();
    gocore_etcd_lease *lease;

    EXPECT(OK, gocore_etcd_lease_grant(client, 60000, 0, &lease, &err));
    CHECK(gocore_etcd_lease_is_alive(lease) && gocore_etcd_lease_id(lease) > 0);
    put_with_lease(client, "/lease/kept", gocore_etcd_lease_id(lease));
    EXPECT_WITHOUT_ERROR(DEADLINE_EXCEEDED, gocore_etcd_lease_wait_lost(lease, 50, NULL, &err));
    gocore_etcd_cancel_token_cancel(token);
    EXPECT(CANCELLED, gocore_etcd_lease_wait_lost(lease, GOCORE_ETCD_WAIT_FOREVER, token, &err));
    gocore_etcd_cancel_token_free(token);
    EXPECT(OK, gocore_etcd_lease_release(lease, 0, &err));
    EXPECT(OK, gocore_etcd_lease_release(lease, 5000, &err));
    CHECK(!gocore_etcd_lease_is_alive(lease) && count_keys(client, "/lease/") == 0);
    CHECK(gocore_etcd_lease_loss_reason(lease) == 0);
    gocore_etcd_lease_free(lease);

    EXPECT(OK, gocore_etcd_lease_grant_async(client, 60000, 0, on_granted, &done, on_free, &err));
    lease = wait_for_result(&done, GOCORE_ETCD_STATUS_OK).object;
    put_with_lease(client, "/lease/async", gocore_etcd_lease_id(lease));
    EXPECT(OK, gocore_etcd_lease_release_async(lease, 0, on_done, &done, on_free, &err));
    wait_for_result(&done, GOCORE_ETCD_STATUS_OK);
    CHECK(!gocore_etcd_lease_is_alive(lease) && count_keys(client, "/lease/") == 0);
    gocore_etcd_lease_free(lease);

    /* Freeing the handle releases the lease too. */
    EXPECT(OK, gocore_etcd_lease_grant(client, 60000, 0, &lease, &err));
    put_with_lease(client, "/lease/freed", gocore_etcd_lease_id(lease));
    gocore_etcd_lease_free(lease);
    wait_for_key_count(client, "/lease/", 0);
}

/* The owner of a lease is notified that somebody has revoked it: at its next renewal, after a third of the TTL. */
static void test_loss(gocore_etcd_client *client)
{
    gocore_etcd_subscription *subscription;
    gocore_etcd_lease *lease;
    EXPECT(OK, gocore_etcd_lease_grant(client, 9000, 0, &lease, &err));
    EXPECT(OK, gocore_etcd_lease_on_lost(lease, on_lost, &done, on_free, &subscription, &err));
    EXPECT(OK, gocore_etcd_leases_revoke(client, gocore_etcd_lease_id(lease), 0, &err));
    CHECK(wait_until_freed(&done) == 1 && !gocore_etcd_lease_is_alive(lease));
    CHECK(gocore_etcd_lease_loss_reason(lease) == GOCORE_ETCD_LOSS_DELETED);
    EXPECT(OK, gocore_etcd_lease_wait_lost(lease, GOCORE_ETCD_WAIT_FOREVER, NULL, &err));
    gocore_etcd_subscription_free(subscription);
    gocore_etcd_lease_free(lease);
}

static void check_only_key_and_free(gocore_etcd_lease_info *info, const char *expected)
{
    size_t len;
    const uint8_t *key = gocore_etcd_lease_info_key(info, 0, &len);
    CHECK(gocore_etcd_lease_info_keys_len(info) == 1);
    CHECK(len == strlen(expected) && memcmp(key, expected, len) == 0);
    CHECK(gocore_etcd_lease_info_key(info, 1, &len) == NULL && len == 0);
    gocore_etcd_lease_info_free(info);
}

/* A lease that the program manages by its id does not end with the client that granted it. */
static void test_lease_by_id(char **argv, gocore_etcd_client *client)
{
    gocore_etcd_time_to_live_options with_keys = GOCORE_ETCD_TIME_TO_LIVE_OPTIONS_INIT;
    gocore_etcd_client *granting = connect_to(argv);
    gocore_etcd_lease_info *info;
    int64_t id, ttl_ms;
    EXPECT(OK, gocore_etcd_leases_grant(granting, 59001, 0, &id, &err));
    put_with_lease(granting, "/l/1", id);
    close_and_free(granting);
    EXPECT(OK, gocore_etcd_leases_renew(client, id, 0, &ttl_ms, &err));
    CHECK(ttl_ms == 60000);
    EXPECT(OK, gocore_etcd_leases_time_to_live(client, id, NULL, 0, &info, &err));
    CHECK(gocore_etcd_lease_info_ttl_ms(info) > 0 && gocore_etcd_lease_info_ttl_ms(info) <= 60000);
    CHECK(gocore_etcd_lease_info_granted_ttl_ms(info) == 60000 && gocore_etcd_lease_info_keys_len(info) == 0);
    gocore_etcd_lease_info_free(info);
    with_keys.keys = 1;
    EXPECT(OK, gocore_etcd_leases_time_to_live(client, id, &with_keys, 0, &info, &err));
    check_only_key_and_free(info, "/l/1");
    EXPECT(OK, gocore_etcd_leases_revoke(client, id, 0, &err));
    EXPECT(OK, gocore_etcd_leases_time_to_live(client, id, NULL, 0, &info, &err));
    CHECK(info == NULL);
    EXPECT(NOT_FOUND, gocore_etcd_leases_renew(client, id, 0, NULL, &err));
}

static void on_number(void *user_data, gocore_etcd_status status, int64_t number, gocore_etcd_error *err)
{
    record_result(user_data, status, number, NULL, err);
}

static void on_info(void *user_data, gocore_etcd_status status, gocore_etcd_lease_info *info, gocore_etcd_error *err)
{
    record_result(user_data, status, 0, info, err);
}

static void test_lease_by_id_async(gocore_etcd_client *client)
{
    gocore_etcd_time_to_live_options with_keys = GOCORE_ETCD_TIME_TO_LIVE_OPTIONS_INIT;
    int64_t id;
    EXPECT(OK, gocore_etcd_leases_grant_async(client, 60000, 0, on_number, &done, on_free, &err));
    id = wait_for_result(&done, GOCORE_ETCD_STATUS_OK).number;
    put_with_lease(client, "/l/2", id);
    EXPECT(OK, gocore_etcd_leases_renew_async(client, id, 0, on_number, &done, on_free, &err));
    CHECK(wait_for_result(&done, GOCORE_ETCD_STATUS_OK).number == 60000);
    with_keys.keys = 1;
    EXPECT(OK, gocore_etcd_leases_time_to_live_async(client, id, &with_keys, 0, on_info, &done, on_free, &err));
    check_only_key_and_free(wait_for_result(&done, GOCORE_ETCD_STATUS_OK).object, "/l/2");
    EXPECT(OK, gocore_etcd_leases_revoke_async(client, id, 0, on_done, &done, on_free, &err));
    wait_for_result(&done, GOCORE_ETCD_STATUS_OK);
    EXPECT(OK, gocore_etcd_leases_time_to_live_async(client, id, &with_keys, 0, on_info, &done, on_free, &err));
    CHECK(wait_for_result(&done, GOCORE_ETCD_STATUS_OK).object == NULL);
}

int main(int argc, char **argv)
{
    gocore_etcd_client *client;
    CHECK(argc > 1);
    client = connect_to(argv);
    record_init(&done);
    test_keep_alive_and_release(client);
    test_loss(client);
    test_lease_by_id(argv, client);
    test_lease_by_id_async(client);
    close_and_free(client);
    return 0;
}
