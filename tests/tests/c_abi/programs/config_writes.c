/* A manager's update, while another program saves. */
#include "configuring.h"

/* The other program, and the document that it has still to save. */
struct rival {
    gocore_etcd_config_source *source;
    const char *pending;
};

static const char RAISED[] = "{\"max\":9,\"min\":5}";

/* The rival saves while the raised minimum is validated for the first time. */
static bool min_is_below_max(void *user_data, const char *json, char *why, size_t why_len)
{
    struct rival *rival = user_data;
    int min = 0, max = 0;
    CHECK(sscanf(json, "{\"max\":%d,\"min\":%d}", &max, &min) == 2);
    if (min == 5 && rival->pending != NULL) {
        save(rival->source, rival->pending);
        rival->pending = NULL;
    }
    snprintf(why, why_len, "min must be below max");
    return min < max;
}

static void test_overtaken(gocore_etcd_client *client)
{
    gocore_etcd_config_manager_settings settings = GOCORE_ETCD_CONFIG_MANAGER_SETTINGS_INIT;
    gocore_etcd_config_source *source = open_source(client, "pool");
    struct rival rival = {open_source(client, "pool"), NULL};
    gocore_etcd_config_manager *manager;
    char *active;

    settings.name = "pool";
    settings.source = source;
    settings.defaults = "{\"max\":9,\"min\":1}";
    EXPECT(OK, gocore_etcd_config_manager_new(&settings, min_is_below_max, &rival, NULL, &manager, &err));

    /* Each change is valid alone, but not both together. */
    save(rival.source, settings.defaults);
    EXPECT(OK, gocore_etcd_config_manager_read(manager, 0, &err));
    rival.pending = "{\"max\":4,\"min\":1}";
    EXPECT(INVALID_ARGUMENT, update_to(manager, RAISED, &err));
    check_document(rival.source, "{\"max\":4,\"min\":1}");

    /* Both are stored, and both are active. */
    save(rival.source, settings.defaults);
    EXPECT(OK, gocore_etcd_config_manager_read(manager, 0, &err));
    rival.pending = "{\"max\":7,\"min\":1}";
    EXPECT(OK, update_to(manager, RAISED, &err));
    check_document(rival.source, "{\"max\":7,\"min\":5}");
    active = gocore_etcd_config_manager_get(manager);
    check_document(rival.source, active);

    gocore_etcd_string_free(active);
    gocore_etcd_config_manager_free(manager);
    gocore_etcd_config_source_free(rival.source);
    gocore_etcd_config_source_free(source);
}

/* The JSON of a struct lacks what other programs have stored. */
static void test_unknown_values(gocore_etcd_client *client, int strict)
{
    static const char SECTION[] = "{\"hosts\":[{\"id\":1}],\"mailer\":{\"relay\":\"a\"},\"port\":1}";
    static const char ITEM[] = "{\"hosts\":[{\"id\":1,\"weight\":5}],\"port\":1}";
    static const char WRITTEN[] = "{\"hosts\":[{\"id\":1}],\"port\":2,\"users\":{}}";
    gocore_etcd_config_manager_settings settings = GOCORE_ETCD_CONFIG_MANAGER_SETTINGS_INIT;
    gocore_etcd_config_source *source = open_source(client, "shop");
    gocore_etcd_config_manager *manager;

    settings.source = source;
    settings.defaults = "{\"hosts\":[{\"id\":0}],\"port\":80,\"users\":{}}";
    settings.strict = strict;
    EXPECT(OK, gocore_etcd_config_manager_new(&settings, NULL, NULL, NULL, &manager, &err));

    save(source, SECTION);
    EXPECT(OK, gocore_etcd_config_manager_read(manager, 0, &err));
    if (strict) {
        EXPECT(OK, update_to(manager, WRITTEN, &err));
        check_document(source, "{\"hosts\":[{\"id\":1}],\"mailer\":{\"relay\":\"a\"},\"port\":2}");
    } else {
        EXPECT(INVALID_ARGUMENT, update_to(manager, WRITTEN, &err));
        check_document(source, SECTION);
    }

    save(source, ITEM);
    EXPECT(OK, gocore_etcd_config_manager_read(manager, 0, &err));
    if (strict) {
        EXPECT(OK, update_to(manager, WRITTEN, &err));
        check_document(source, "{\"hosts\":[{\"id\":1,\"weight\":5}],\"port\":2}");
    } else {
        EXPECT(INVALID_ARGUMENT, update_to(manager, WRITTEN, &err));
        check_document(source, ITEM);
    }

    /* A map whose default is empty has a field for each entry. */
    save(source, "{\"hosts\":[{\"id\":1}],\"port\":1,\"users\":{\"ann\":1}}");
    EXPECT(OK, gocore_etcd_config_manager_read(manager, 0, &err));
    EXPECT(OK, update_to(manager, WRITTEN, &err));
    check_document(source, WRITTEN);

    gocore_etcd_config_manager_free(manager);
    gocore_etcd_config_source_free(source);
}

int main(int argc, char **argv)
{
    gocore_etcd_client *client;
    CHECK(argc > 1);
    client = connect_to(argv);
    test_overtaken(client);
    test_unknown_values(client, 0);
    test_unknown_values(client, 1);
    close_and_free(client);
    return 0;
}
