/* Discovery over the C interface: lists of instances, watches for changes, and views that stay up to date. */
#include "record.h"

static gocore_etcd_registration *register_instance(gocore_etcd_client *client, const char *name, const char *id)
{
    gocore_etcd_descriptor descriptor = GOCORE_ETCD_DESCRIPTOR_INIT;
    gocore_etcd_registration *registration;
    descriptor.name = name;
    descriptor.id = id;
    descriptor.address = "10.0.0.5:8080";
    EXPECT(OK, gocore_etcd_registry_register(client, &descriptor, NULL, 20000, &registration, &err));
    return registration;
}

static void deregister(gocore_etcd_registration *registration)
{
    EXPECT(OK, gocore_etcd_registration_deregister(registration, 0, &err));
    gocore_etcd_registration_free(registration);
}

static void on_instances(void *user_data, gocore_etcd_status status, gocore_etcd_instance_listing *instances,
                         gocore_etcd_error *err)
{
    record_result(user_data, status, 0, instances, err);
}

static void on_services(void *user_data, gocore_etcd_status status, gocore_etcd_service_listing *services,
                        gocore_etcd_error *err)
{
    record_result(user_data, status, 0, services, err);
}

/* Lists the instances of a service, with an entry that cannot be parsed. */
static void test_list(gocore_etcd_client *client)
{
    const char *unreadable = "/go-core/services/c/shop/broken";
    gocore_etcd_registration *two = register_instance(client, "c/shop", "two"),
                             *one = register_instance(client, "/c/shop/", "one");
    gocore_etcd_instance_listing *listing, *clone;
    gocore_etcd_service_listing *names;
    gocore_etcd_instance *instance;
    static struct record record;
    int64_t revision = put(client, unreadable, "no JSON");
    size_t len;

    EXPECT(OK, gocore_etcd_discovery_discover(client, "c/shop", 0, &listing, &err));
    CHECK(gocore_etcd_instance_listing_len(listing) == 2 && gocore_etcd_instance_listing_revision(listing) >= revision);
    CHECK(strcmp(gocore_etcd_instance_id(gocore_etcd_instance_listing_instance(listing, 0), &len), "one") == 0 && len == 3);
    CHECK(gocore_etcd_instance_listing_instance(listing, 2) == NULL);
    CHECK(gocore_etcd_instance_listing_problems_len(listing) == 1);
    CHECK(strcmp(gocore_etcd_instance_listing_problem_key(listing, 0, &len), unreadable) == 0 && len == strlen(unreadable));
    CHECK(gocore_etcd_error_status(gocore_etcd_instance_listing_problem(listing, 0)) == GOCORE_ETCD_STATUS_MALFORMED);
    CHECK(gocore_etcd_instance_listing_problem(listing, 1) == NULL);

    /* Clones stay valid after the original was freed. */
    clone = gocore_etcd_instance_listing_clone(listing);
    gocore_etcd_instance_listing_free(listing);
    instance = gocore_etcd_instance_clone(gocore_etcd_instance_listing_instance(clone, 1));
    gocore_etcd_instance_listing_free(clone);
    CHECK(strcmp(gocore_etcd_instance_id(instance, NULL), "two") == 0);
    gocore_etcd_instance_free(instance);

    EXPECT(OK, gocore_etcd_discovery_services(client, 5000, &names, &err));
    CHECK(gocore_etcd_service_listing_len(names) == 1);
    CHECK(strcmp(gocore_etcd_service_listing_name(names, 0, &len), "c/shop") == 0 && len == 6);
    CHECK(gocore_etcd_service_listing_name(names, 1, &len) == NULL && len == 0);
    gocore_etcd_service_listing_free(names);

    record_init(&record);
    EXPECT(OK, gocore_etcd_discovery_discover_async(client, "c/shop", 0, on_instances, &record, on_free, &err));
    listing = wait_for_result(&record, GOCORE_ETCD_STATUS_OK).object;
    CHECK(gocore_etcd_instance_listing_len(listing) == 2);
    gocore_etcd_instance_listing_free(listing);
    EXPECT(OK, gocore_etcd_discovery_services_async(client, 0, on_services, &record, on_free, &err));
    names = wait_for_result(&record, GOCORE_ETCD_STATUS_OK).object;
    CHECK(gocore_etcd_service_listing_len(names) == 1);
    gocore_etcd_service_listing_free(names);
    deregister(one);
    deregister(two);
}

/* Records the kind, the revision and "id address"; for a modification, "id address previous_address". */
static void on_event(void *user_data, const gocore_etcd_service_event *event)
{
    const gocore_etcd_instance *instance = gocore_etcd_service_event_instance(event);
    const gocore_etcd_instance *previous = gocore_etcd_service_event_previous(event);
    char text[100];
    CHECK(gocore_etcd_service_event_problem(event) == NULL);
    snprintf(text, sizeof text, "%s %s%s%s", gocore_etcd_instance_id(instance, NULL),
             gocore_etcd_instance_address(instance, NULL), previous == NULL ? "" : " ",
             previous == NULL ? "" : gocore_etcd_instance_address(previous, NULL));
    record_call(user_data, gocore_etcd_service_event_kind(event), gocore_etcd_service_event_revision(event), NULL, text);
}

static void test_watch(gocore_etcd_client *client)
{
    static const struct {
        int32_t kind;
        const char *text;
    } reported[] = {{GOCORE_ETCD_SERVICE_ADDED, "one 10.0.0.5:8080"},
                {GOCORE_ETCD_SERVICE_MODIFIED, "one new 10.0.0.5:8080"},
                {GOCORE_ETCD_SERVICE_REMOVED, "one new"}};
    gocore_etcd_descriptor_update update = GOCORE_ETCD_DESCRIPTOR_UPDATE_INIT;
    gocore_etcd_registration *one = register_instance(client, "c/watched", "one");
    gocore_etcd_subscription *subscription;
    static struct record record;
    int n;

    record_init(&record);
    EXPECT(OK, gocore_etcd_discovery_watch(client, "c/watched", on_event, &record, on_free, &subscription, &err));
    wait_for_calls(&record, 1);
    update.address = "new";
    EXPECT(OK, gocore_etcd_registration_update(one, &update, 0, &err));
    wait_for_calls(&record, 2);
    deregister(one);
    wait_for_calls(&record, 3);
    for (n = 0; n < 3; n++) {
        CHECK(record.calls[n].state == reported[n].kind && strcmp(record.calls[n].text, reported[n].text) == 0);
        CHECK(n == 0 || record.calls[n].number > record.calls[n - 1].number);
    }
    end_subscription(subscription, &record);
}

/* Records the number of instances. */
static void on_change(void *user_data, const gocore_etcd_instance_listing *instances, const gocore_etcd_error *problem)
{
    CHECK(instances != NULL && problem == NULL);
    record_call(user_data, 0, (int64_t)gocore_etcd_instance_listing_len(instances), NULL, NULL);
}

static void test_view(gocore_etcd_client *client)
{
    gocore_etcd_cancel_token *token = gocore_etcd_cancel_token_new();
    gocore_etcd_instance_listing *listing;
    gocore_etcd_subscription *subscription;
    gocore_etcd_registration *one;
    gocore_etcd_instance *instance;
    gocore_etcd_service_view *view;
    static struct record record;

    EXPECT(OK, gocore_etcd_discovery_view(client, "c/viewed", &view, &err));
    EXPECT(OK, gocore_etcd_service_view_wait_synced(view, /* min_instances */ 0, 20000, NULL, &err));
    CHECK(gocore_etcd_service_view_pick(view) == NULL && gocore_etcd_service_view_revision(view) > 0);
    EXPECT(DEADLINE_EXCEEDED, gocore_etcd_service_view_wait_synced(view, 1, 50, NULL, &err));
    gocore_etcd_cancel_token_cancel(token);
    EXPECT(CANCELLED, gocore_etcd_service_view_wait_synced(view, 1, GOCORE_ETCD_WAIT_FOREVER, token, &err));
    gocore_etcd_cancel_token_free(token);
    record_init(&record);
    EXPECT(OK, gocore_etcd_service_view_on_change(view, on_change, &record, on_free, &subscription, &err));
    wait_for_calls(&record, 1);
    one = register_instance(client, "c/viewed", "one");
    EXPECT(OK, gocore_etcd_service_view_wait_synced(view, 1, GOCORE_ETCD_WAIT_FOREVER, NULL, &err));
    wait_for_calls(&record, 2);
    CHECK(record.calls[0].number == 0 && record.calls[1].number == 1 && gocore_etcd_service_view_age(view) == 0);

    /* What a view has returned stays valid after the view was freed. A subscription keeps it up to date. */
    instance = gocore_etcd_service_view_pick(view);
    listing = gocore_etcd_service_view_instances(view);
    gocore_etcd_service_view_free(view);
    CHECK(strcmp(gocore_etcd_instance_id(instance, NULL), "one") == 0 && gocore_etcd_instance_listing_len(listing) == 1);
    gocore_etcd_instance_listing_free(listing);
    gocore_etcd_instance_free(instance);
    deregister(one);
    wait_for_calls(&record, 3);
    CHECK(record.calls[2].number == 0);
    end_subscription(subscription, &record);
}

static bool is_two(void *calls, const gocore_etcd_instance *instance)
{
    ++*(int *)calls;
    return strcmp(gocore_etcd_instance_id(instance, NULL), "two") == 0;
}

/* Picks twice and returns the two ids, sorted and separated by a space. Each is "one" or "two". */
static const char *two_picks(const gocore_etcd_service_view *view, const gocore_etcd_pick_options *options)
{
    static char ids[16];
    gocore_etcd_instance *first, *second;
    bool swap;
    EXPECT(OK, gocore_etcd_service_view_pick_with(view, options, &first, &err));
    EXPECT(OK, gocore_etcd_service_view_pick_with(view, options, &second, &err));
    swap = strcmp(gocore_etcd_instance_id(first, NULL), gocore_etcd_instance_id(second, NULL)) > 0;
    snprintf(ids, sizeof ids, "%s %s", gocore_etcd_instance_id(swap ? second : first, NULL),
             gocore_etcd_instance_id(swap ? first : second, NULL));
    gocore_etcd_instance_free(first);
    gocore_etcd_instance_free(second);
    return ids;
}

static void test_pick(gocore_etcd_client *client)
{
    static const gocore_etcd_metadata zone_b[] = {{"zone", "b"}};
    gocore_etcd_registration *one = register_instance(client, "c/picked", "one"),
                             *two = register_instance(client, "c/picked", "two");
    gocore_etcd_descriptor_update update = GOCORE_ETCD_DESCRIPTOR_UPDATE_INIT;
    gocore_etcd_descriptor descriptor = GOCORE_ETCD_DESCRIPTOR_INIT;
    gocore_etcd_pick_options options = GOCORE_ETCD_PICK_OPTIONS_INIT;
    gocore_etcd_view_options view_options = GOCORE_ETCD_VIEW_OPTIONS_INIT;
    gocore_etcd_instance *failed, *rebuilt;
    gocore_etcd_service_view *view;
    int calls = 0;

    update.metadata = zone_b;
    update.metadata_len = 1;
    EXPECT(OK, gocore_etcd_registration_update(two, &update, 0, &err));
    view_options.keep_last_ms = 60000;
    EXPECT(OK, gocore_etcd_discovery_view_with(client, "c/picked", &view_options, &view, &err));
    EXPECT(OK, gocore_etcd_service_view_wait_synced(view, 2, 20000, NULL, &err));
    CHECK(strcmp(two_picks(view, NULL), "one two") == 0 && strcmp(two_picks(view, &options), "one two") == 0);
    options.metadata = zone_b;
    options.metadata_len = 1;
    CHECK(strcmp(two_picks(view, &options), "two two") == 0);
    options.metadata_len = 0;
    options.filter = is_two;
    options.user_data = &calls;
    CHECK(strcmp(two_picks(view, &options), "two two") == 0 && calls == 4);
    options.filter = NULL;
    options.weighted = 1;
    options.key = "customer-17";
    CHECK(strcmp(two_picks(view, &options), "one two") != 0);

    /* A failed instance is avoided until a call succeeds. */
    failed = gocore_etcd_service_view_pick(view);
    gocore_etcd_service_view_report_failure(view, failed);
    CHECK(strstr(two_picks(view, NULL), gocore_etcd_instance_id(failed, NULL)) == NULL);
    descriptor.name = "c/picked";
    descriptor.id = gocore_etcd_instance_id(failed, NULL);
    descriptor.address = gocore_etcd_instance_address(failed, NULL);
    EXPECT(OK, gocore_etcd_instance_new(&descriptor, &rebuilt, &err));
    gocore_etcd_service_view_report_success(view, rebuilt);
    CHECK(strcmp(two_picks(view, NULL), "one two") == 0);
    gocore_etcd_instance_free(failed);
    gocore_etcd_instance_free(rebuilt);

    /* For keep_last_ms after all instances have deregistered, the view keeps showing the last ones. */
    CHECK(!gocore_etcd_service_view_keeps_last(view));
    deregister(one);
    deregister(two);
    while (!gocore_etcd_service_view_keeps_last(view))
        usleep(1000);
    gocore_etcd_service_view_free(view);
}

static bool note_first_id(void *first_id, const gocore_etcd_instance *instance)
{
    if (*(const char **)first_id != NULL)
        return false;
    *(const char **)first_id = gocore_etcd_instance_id(instance, NULL);
    return true;
}

/* The strings of an instance stay at their address until it changes, so nothing has copied them. */
static void test_shared_instances(gocore_etcd_client *client)
{
    gocore_etcd_registration *one = register_instance(client, "c/shared", "one"), *two;
    gocore_etcd_pick_options options = GOCORE_ETCD_PICK_OPTIONS_INIT;
    gocore_etcd_instance_listing *before, *after;
    gocore_etcd_instance *picked;
    gocore_etcd_service_view *view;
    const char *id, *filtered_id = NULL;

    EXPECT(OK, gocore_etcd_discovery_view(client, "c/shared", &view, &err));
    EXPECT(OK, gocore_etcd_service_view_wait_synced(view, 1, 20000, NULL, &err));
    before = gocore_etcd_service_view_instances(view);
    id = gocore_etcd_instance_id(gocore_etcd_instance_listing_instance(before, 0), NULL);
    two = register_instance(client, "c/shared", "two");
    EXPECT(OK, gocore_etcd_service_view_wait_synced(view, 2, 20000, NULL, &err));
    after = gocore_etcd_service_view_instances(view);
    CHECK(gocore_etcd_instance_listing_len(before) == 1);
    CHECK(gocore_etcd_instance_id(gocore_etcd_instance_listing_instance(after, 0), NULL) == id);
    options.filter = note_first_id;
    options.user_data = &filtered_id;
    EXPECT(OK, gocore_etcd_service_view_pick_with(view, &options, &picked, &err));
    CHECK(filtered_id == id && gocore_etcd_instance_id(picked, NULL) == id);

    gocore_etcd_instance_listing_free(before);
    gocore_etcd_instance_listing_free(after);
    deregister(one);
    deregister(two);
    gocore_etcd_service_view_free(view);
    CHECK(strcmp(gocore_etcd_instance_id(picked, NULL), "one") == 0);
    gocore_etcd_instance_free(picked);
}

int main(int argc, char **argv)
{
    gocore_etcd_client *client;
    CHECK(argc > 1);
    client = connect_to(argv);
    test_list(client);
    test_watch(client);
    test_view(client);
    test_pick(client);
    test_shared_instances(client);
    close_and_free(client);
    return 0;
}
