/* Registration of service instances over the C interface. */
#include "record.h"

static struct record states, done;

static gocore_etcd_descriptor descriptor_of(const char *id)
{
    gocore_etcd_descriptor descriptor = GOCORE_ETCD_DESCRIPTOR_INIT;
    descriptor.name = "c/billing";
    descriptor.id = id;
    descriptor.address = "10.0.0.5:8080";
    return descriptor;
}

static void on_state(void *user_data, int32_t state)
{
    record_call(user_data, state, 0, NULL, NULL);
}

/* Checks the whole description of an instance. */
static void test_instance_description(gocore_etcd_client *client)
{
    const gocore_etcd_metadata metadata[] = {{"zone", "a"}, {"version", "1 < 2"}}, twice[] = {{"zone", "a"}, {"zone", "b"}};
    gocore_etcd_descriptor descriptor = descriptor_of("one");
    gocore_etcd_registration *registration;
    gocore_etcd_instance *info, *clone;
    gocore_etcd_kv_entry *entry;
    const char *key;
    size_t len = 7;

    descriptor.name = "/c/billing/";
    descriptor.metadata = twice;
    descriptor.metadata_len = 2;
    REFUSED("metadata", gocore_etcd_registry_register(client, &descriptor, NULL, 0, &registration, &err));
    descriptor.metadata = metadata;
    EXPECT(OK, gocore_etcd_registry_register(client, &descriptor, NULL, 0, &registration, &err));
    key = gocore_etcd_registration_key(registration);
    CHECK(strcmp(key, "/go-core/services/c/billing/one") == 0);
    EXPECT(OK, gocore_etcd_kv_get(client, key, strlen(key), NULL, 0, &entry, &err));
    CHECK(gocore_etcd_kv_entry_lease(entry) == gocore_etcd_registration_lease_id(registration));
    gocore_etcd_kv_entry_free(entry);

    /* The description outlives the registration. */
    info = gocore_etcd_registration_info(registration);
    clone = gocore_etcd_instance_clone(info);
    gocore_etcd_instance_free(info);
    gocore_etcd_registration_free(registration);
    CHECK(strcmp(gocore_etcd_instance_name(clone, &len), "c/billing") == 0 && len == 9);
    CHECK(strcmp(gocore_etcd_instance_id(clone, NULL), "one") == 0);
    CHECK(strcmp(gocore_etcd_instance_address(clone, &len), "10.0.0.5:8080") == 0 && len == 13);
    CHECK(gocore_etcd_instance_metadata_len(clone) == 2);
    CHECK(strcmp(gocore_etcd_instance_metadata_key(clone, 0, &len), "version") == 0 && len == 7);
    CHECK(strcmp(gocore_etcd_instance_metadata_value(clone, 0, NULL), "1 < 2") == 0);
    CHECK(strcmp(gocore_etcd_instance_metadata(clone, "zone", &len), "a") == 0 && len == 1);
    CHECK(gocore_etcd_instance_metadata(clone, "zon", &len) == NULL && len == 0);
    CHECK(gocore_etcd_instance_metadata_key(clone, 2, &len) == NULL && len == 0);
    gocore_etcd_instance_free(clone);
    /* Freeing the handle has deregistered the instance. */
    wait_for_key_count(client, "/go-core/services/c/billing/", 0);
}

/* Checks the address of a registered instance, and the number of its metadata. */
static void check_instance(const gocore_etcd_registration *registration, const char *address, size_t metadata)
{
    gocore_etcd_instance *info = gocore_etcd_registration_info(registration);
    CHECK(strcmp(gocore_etcd_instance_address(info, NULL), address) == 0);
    CHECK(gocore_etcd_instance_metadata_len(info) == metadata);
    gocore_etcd_instance_free(info);
}

/* An update keeps the fields that it does not contain. */
static void test_update(gocore_etcd_registration *registration)
{
    gocore_etcd_descriptor_update update = GOCORE_ETCD_DESCRIPTOR_UPDATE_INIT;
    const gocore_etcd_metadata metadata = {"zone", "a"};
    update.metadata = &metadata;
    update.metadata_len = 1;
    EXPECT(OK, gocore_etcd_registration_update(registration, &update, 0, &err));
    check_instance(registration, "10.0.0.5:8080", 1);
    update.metadata = NULL;
    update.metadata_len = 0;
    update.address = "new";
    EXPECT(OK, gocore_etcd_registration_update(registration, &update, 5000, &err));
    check_instance(registration, "new", 1);
    /* A pointer with the length 0 removes all metadata. */
    update.metadata = &metadata;
    EXPECT(OK, gocore_etcd_registration_update_async(registration, &update, 0, on_done, &done, on_free, &err));
    wait_for_result(&done, GOCORE_ETCD_STATUS_OK);
    check_instance(registration, "new", 0);
}

/* Every state is notified and can be read. The newer registration of an id replaces the older one. */
static void test_every_state(char **argv, gocore_etcd_client *client)
{
    gocore_etcd_client *other = connect_to(argv);
    gocore_etcd_register_options options = GOCORE_ETCD_REGISTER_OPTIONS_INIT;
    gocore_etcd_descriptor_update update = GOCORE_ETCD_DESCRIPTOR_UPDATE_INIT;
    gocore_etcd_descriptor descriptor = descriptor_of("same");
    gocore_etcd_registration *first, *second = (gocore_etcd_registration *)&output_sentinel;
    gocore_etcd_subscription *subscription;

    /* In the background, it returns at once. An update waits until the instance is registered. */
    options.background = 1;
    EXPECT(OK, gocore_etcd_registry_register(client, &descriptor, &options, 1, &first, &err));
    test_update(first);
    CHECK(gocore_etcd_registration_state(first) == GOCORE_ETCD_REGISTRATION_REGISTERED);
    record_init(&states);
    EXPECT(OK, gocore_etcd_registration_on_state(first, on_state, &states, on_free, &subscription, &err));
    wait_for_state(&states, GOCORE_ETCD_REGISTRATION_REGISTERED);
    EXPECT(OK, gocore_etcd_registration_pause(first, 0, &err));
    wait_for_state(&states, GOCORE_ETCD_REGISTRATION_PAUSED);
    CHECK(gocore_etcd_registration_state(first) == GOCORE_ETCD_REGISTRATION_PAUSED);
    EXPECT(OK, gocore_etcd_registration_resume(first, 5000, &err));
    wait_for_state(&states, GOCORE_ETCD_REGISTRATION_REGISTERED);

    options.background = 0;
    options.exclusive = 1;
    EXPECT(ALREADY_EXISTS, gocore_etcd_registry_register(other, &descriptor, &options, 0, &second, &err));
    CHECK(second == NULL);
    EXPECT(OK, gocore_etcd_registry_register(other, &descriptor, NULL, 0, &second, &err));
    wait_for_state(&states, GOCORE_ETCD_REGISTRATION_CONFLICT);
    update.address = "late";
    EXPECT(CONFLICT, gocore_etcd_registration_update(first, &update, 0, &err));
    EXPECT(OK, gocore_etcd_registration_deregister(first, 0, &err));
    gocore_etcd_registration_free(first);
    gocore_etcd_subscription_free(subscription);
    wait_until_freed(&states);

    EXPECT(OK, gocore_etcd_registration_on_state(second, on_state, &states, on_free, &subscription, &err));
    EXPECT(OK, gocore_etcd_registration_deregister(second, 0, &err));
    /* This is the last state, and the subscription ends by itself. */
    CHECK(states.calls[wait_until_freed(&states) - 1].state == GOCORE_ETCD_REGISTRATION_DEREGISTERED);
    gocore_etcd_subscription_free(subscription);
    gocore_etcd_registration_free(second);
    close_and_free(other);
}

static void on_registered(void *user_data, gocore_etcd_status status, gocore_etcd_registration *registration,
                          gocore_etcd_error *err)
{
    record_result(user_data, status, 0, registration, err);
}

static void test_async_calls(gocore_etcd_client *client)
{
    gocore_etcd_descriptor descriptor = descriptor_of(" ");
    gocore_etcd_descriptor_update update = GOCORE_ETCD_DESCRIPTOR_UPDATE_INIT;
    gocore_etcd_registration *registration;

    REFUSED("id", gocore_etcd_registry_register_async(client, &descriptor, NULL, 0, on_registered, &done, on_free, &err));
    check_not_started(&done);
    descriptor = descriptor_of("async");
    EXPECT(OK, gocore_etcd_registry_register_async(client, &descriptor, NULL, 0, on_registered, &done, on_free, &err));
    registration = wait_for_result(&done, GOCORE_ETCD_STATUS_OK).object;
    update.address = " ";
    REFUSED("address", gocore_etcd_registration_update_async(registration, &update, 0, on_done, &done, on_free, &err));
    check_not_started(&done);
    EXPECT(OK, gocore_etcd_registration_pause_async(registration, 0, on_done, &done, on_free, &err));
    wait_for_result(&done, GOCORE_ETCD_STATUS_OK);
    CHECK(gocore_etcd_registration_state(registration) == GOCORE_ETCD_REGISTRATION_PAUSED);
    EXPECT(OK, gocore_etcd_registration_resume_async(registration, 0, on_done, &done, on_free, &err));
    wait_for_result(&done, GOCORE_ETCD_STATUS_OK);
    CHECK(gocore_etcd_registration_state(registration) == GOCORE_ETCD_REGISTRATION_REGISTERED);
    /* The handle may be freed while a call is in flight. */
    EXPECT(OK, gocore_etcd_registration_deregister_async(registration, 0, on_done, &done, on_free, &err));
    gocore_etcd_registration_free(registration);
    wait_for_result(&done, GOCORE_ETCD_STATUS_OK);
    CHECK(count_keys(client, "/go-core/services/c/billing/") == 0);
}

static bool passing_health_check(void *user_data, char *why, size_t why_len)
{
    (void)why;
    record_call(user_data, 0, (int64_t)why_len, NULL, NULL);
    return true;
}

/* The first check runs before the instance is listed, and its user_data is freed once, also after an error. */
static void test_health_check(gocore_etcd_client *client)
{
    static struct record checks;
    gocore_etcd_descriptor descriptor = descriptor_of("checked");
    gocore_etcd_register_options options = GOCORE_ETCD_REGISTER_OPTIONS_INIT;
    gocore_etcd_registration *registration, *second;
    record_init(&checks);
    options.exclusive = 1;
    options.check = passing_health_check;
    options.check_user_data = &checks;
    options.check_user_free = on_free;
    options.check_interval_ms = 3600000;
    REFUSED("client", gocore_etcd_registry_register(NULL, &descriptor, &options, 0, &registration, &err));
    check_not_started(&checks);
    EXPECT(OK, gocore_etcd_registry_register(client, &descriptor, &options, 120000, &registration, &err));
    CHECK(gocore_etcd_registration_state(registration) == GOCORE_ETCD_REGISTRATION_REGISTERED);
    /* Cancels the health check, and waits until its user_data is freed. */
    EXPECT(OK, gocore_etcd_registration_cancel_wait(registration, 0, &err));
    CHECK(checks.freed == 1 && wait_until_freed(&checks) == 1);
    EXPECT(ALREADY_EXISTS, gocore_etcd_registry_register(client, &descriptor, &options, 120000, &second, &err));
    CHECK(wait_until_freed(&checks) == 1);
    /* The client's own instance does not stand in the way once it was freed. */
    gocore_etcd_registration_free(registration);
    EXPECT(OK, gocore_etcd_registry_register(client, &descriptor, &options, 120000, &registration, &err));
    gocore_etcd_registration_free(registration);
    CHECK(wait_until_freed(&checks) == 1);
}

int main(int argc, char **argv)
{
    gocore_etcd_client *client;
    CHECK(argc > 1);
    client = connect_to(argv);
    record_init(&done);
    test_instance_description(client);
    test_every_state(argv, client);
    test_async_calls(client);
    test_health_check(client);
    close_and_free(client);
    return 0;
}
