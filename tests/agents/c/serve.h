/* The commands for services and configuration of the C agent, a program that tests control with lines of JSON. */
#ifndef SERVE_H
#define SERVE_H

#include "emit.h"

#include <unistd.h>

static gocore_etcd_registration *registration;
static gocore_etcd_subscription *registration_states, *service_events;
static gocore_etcd_config_manager *manager;
static long long refused_port, fatal_port, fatal_delay;
static gocore_etcd_subscription *manager_changes, *manager_errors;

static inline void on_registration_state(void *user_data, int32_t state)
{
    static const char *const names[] = {"", "registered", "suspect", "recovering", "conflict", "deregistered"};
    (void)user_data;
    EMIT("{\"event\":\"registration\",\"state\":\"%s\",\"at_ns\":%lld}", state > 0 && state < 6 ? names[state] : "",
        boottime_ns());
}

/* Writes an instance's metadata in the format of the agents' events, "?key=value", and returns its length. */
static inline size_t format_metadata(const gocore_etcd_instance *instance, char *text, size_t size)
{
    size_t n, used = 0, key_len, value_len;
    text[0] = 0;
    for (n = 0; n < gocore_etcd_instance_metadata_len(instance) && used < size; n++) {
        const char *key = gocore_etcd_instance_metadata_key(instance, n, &key_len);
        const char *value = gocore_etcd_instance_metadata_value(instance, n, &value_len);
        used += (size_t)snprintf(text + used, size - used, "?%.*s=%.*s", (int)key_len, key, (int)value_len, value);
    }
    return used;
}

static inline void on_service(void *user_data, const gocore_etcd_service_event *event)
{
    static const char *const kinds[] = {"", "added", "modified", "removed"};
    const gocore_etcd_instance *instance = gocore_etcd_service_event_instance(event);
    const int32_t kind = gocore_etcd_service_event_kind(event);
    size_t id_len, address_len;
    const char *id = gocore_etcd_instance_id(instance, &id_len);
    const char *address = gocore_etcd_instance_address(instance, &address_len);
    char metadata[2048];
    (void)user_data;
    if (kind < 1 || kind > 3)
        return;
    format_metadata(instance, metadata, sizeof metadata);
    EMIT("{\"event\":\"service\",\"type\":\"%s\",\"id\":\"%.*s\",\"address\":\"%.*s\",\"metadata\":%s,\"revision\":%lld,"
        "\"at_ns\":%lld}",
        kinds[kind], (int)id_len, id, (int)address_len, address, json_quoted(metadata),
        (long long)gocore_etcd_service_event_revision(event), boottime_ns());
}

static inline void register_instance(const char *line, gocore_etcd_error **err)
{
    gocore_etcd_register_options options = GOCORE_ETCD_REGISTER_OPTIONS_INIT;
    gocore_etcd_descriptor instance = GOCORE_ETCD_DESCRIPTOR_INIT;
    char name[256], id[256], address[256], keys[8][256], values[8][256];
    gocore_etcd_metadata metadata[8];
    const char *cursor = find_field(line, "metadata");
    string_field(line, "name", name, sizeof name);
    string_field(line, "id", id, sizeof id);
    string_field(line, "address", address, sizeof address);
    instance.name = name;
    instance.id = id;
    instance.address = address;
    instance.metadata = metadata;
    for (; instance.metadata_len < 8; instance.metadata_len++) {
        const size_t n = instance.metadata_len;
        if (!read_entry(&cursor, keys[n], values[n], sizeof keys[n]))
            break;
        metadata[n].key = keys[n];
        metadata[n].value = values[n];
    }
    options.ttl_ms = number_field(line, "ttl_ms");
    if (gocore_etcd_registry_register(client, &instance, &options, 0, &registration, err) != GOCORE_ETCD_STATUS_OK)
        return;
    EMIT("{\"event\":\"registered\",\"key\":%s,\"lease\":%lld,\"at_ns\":%lld}",
        json_quoted(gocore_etcd_registration_key(registration)),
        (long long)gocore_etcd_registration_lease_id(registration),
        boottime_ns());
    gocore_etcd_registration_on_state(registration, on_registration_state, NULL, NULL, &registration_states, err);
}

static inline void discover_instances(const char *name, gocore_etcd_error **err)
{
    gocore_etcd_instance_listing *found;
    char text[4096] = "";
    size_t n, used = 0;
    if (gocore_etcd_discovery_discover(client, name, 0, &found, err) != GOCORE_ETCD_STATUS_OK)
        return;
    for (n = 0; n < gocore_etcd_instance_listing_len(found) && used < sizeof text; n++) {
        const gocore_etcd_instance *instance = gocore_etcd_instance_listing_instance(found, n);
        size_t id_len, address_len;
        const char *id = gocore_etcd_instance_id(instance, &id_len);
        const char *address = gocore_etcd_instance_address(instance, &address_len);
        used += (size_t)snprintf(text + used, sizeof text - used, "%s%.*s=%.*s", n == 0 ? "" : " ", (int)id_len, id,
                                 (int)address_len, address);
        if (used < sizeof text)
            used += format_metadata(instance, text + used, sizeof text - used);
    }
    EMIT("{\"event\":\"instances\",\"instances\":%s,\"revision\":%lld}", json_quoted(text),
        (long long)gocore_etcd_instance_listing_revision(found));
    gocore_etcd_instance_listing_free(found);
}

static inline void pick_instance(const char *name, gocore_etcd_error **err)
{
    gocore_etcd_service_view *view;
    gocore_etcd_instance *instance = NULL;
    size_t id_len, address_len;
    if (gocore_etcd_discovery_view(client, name, &view, err) != GOCORE_ETCD_STATUS_OK)
        return;
    if (gocore_etcd_service_view_wait_synced(view, 1, GOCORE_ETCD_WAIT_FOREVER, NULL, err) == GOCORE_ETCD_STATUS_OK)
        instance = gocore_etcd_service_view_pick(view);
    if (instance != NULL) {
        const char *id = gocore_etcd_instance_id(instance, &id_len);
        const char *address = gocore_etcd_instance_address(instance, &address_len);
        EMIT("{\"event\":\"picked\",\"id\":\"%.*s\",\"address\":\"%.*s\",\"at_ns\":%lld}", (int)id_len, id,
            (int)address_len, address, boottime_ns());
    }
    gocore_etcd_instance_free(instance);
    gocore_etcd_service_view_free(view);
}

static inline void save_config(const char *line, gocore_etcd_error **err)
{
    gocore_etcd_config_source *source;
    char name[256], greeting[256], json[1024];
    const char *separator = "";
    size_t used;
    int64_t revision;
    string_field(line, "name", name, sizeof name);
    string_field(line, "greeting", greeting, sizeof greeting);
    used = (size_t)snprintf(json, sizeof json, "{");
    if (*greeting != 0) {
        used += (size_t)snprintf(json + used, sizeof json - used, "\"greeting\":%s", json_quoted(greeting));
        separator = ",";
    }
    if (find_field(line, "port") != NULL)
        used += (size_t)snprintf(json + used, sizeof json - used, "%s\"port\":%lld", separator,
                                 number_field(line, "port"));
    snprintf(json + used, sizeof json - used, "}");
    if (gocore_etcd_config_source_open(client, name, NULL, &source, err) != GOCORE_ETCD_STATUS_OK)
        return;
    if (gocore_etcd_config_source_save(source, json, NULL, 0, &revision, err) == GOCORE_ETCD_STATUS_OK)
        EMIT("{\"event\":\"saved\",\"revision\":%lld,\"at_ns\":%lld}", (long long)revision, boottime_ns());
    gocore_etcd_config_source_free(source);
}

/* Writes the settings in the format of the agents' events. */
static inline const char *settings_text(const char *json, char *text, size_t size)
{
    char greeting[256];
    string_field(json, "greeting", greeting, sizeof greeting);
    snprintf(text, size, "greeting %s, port %lld", greeting, number_field(json, "port"));
    return text;
}

static inline void on_settings(void *user_data, const char *old_json, const char *new_json)
{
    char text[300], old_text[600], new_text[600];
    (void)user_data;
    if (number_field(new_json, "port") == fatal_port) {
        if (fatal_delay == 0)
            _exit(3);
        alarm((unsigned)fatal_delay);
    }
    quote(settings_text(old_json, text, sizeof text), old_text, sizeof old_text);
    quote(settings_text(new_json, text, sizeof text), new_text, sizeof new_text);
    EMIT("{\"event\":\"changed\",\"old\":%s,\"new\":%s,\"at_ns\":%lld}", old_text, new_text, boottime_ns());
}

static inline void on_settings_error(void *user_data, const gocore_etcd_error *problem)
{
    char message[2048];
    (void)user_data;
    EMIT("{\"event\":\"refused\",\"message\":%s,\"at_ns\":%lld}",
        quote(gocore_etcd_error_message(problem), message, sizeof message), boottime_ns());
}

static inline bool is_valid(void *user_data, const char *json, char *why, size_t why_len)
{
    const long long port = number_field(json, "port");
    (void)user_data;
    if (port > 0 && port < 65536 && port != refused_port)
        return true;
    snprintf(why, why_len, "port: must be from 1 to 65535");
    return false;
}

static inline void configure(const char *line, gocore_etcd_error **err)
{
    gocore_etcd_config_manager_settings settings = GOCORE_ETCD_CONFIG_MANAGER_SETTINGS_INIT;
    gocore_etcd_config_source *overlay;
    const gocore_etcd_config_source *overlays[1];
    char name[256], path[1024], text[300], *json;
    string_field(line, "name", name, sizeof name);
    string_field(line, "path", path, sizeof path);
    if (gocore_etcd_config_source_open(client, name, NULL, &overlay, err) != GOCORE_ETCD_STATUS_OK)
        return;
    overlays[0] = overlay;
    settings.name = name;
    settings.path = path;
    settings.overlays = overlays;
    settings.overlays_len = 1;
    settings.report = number_field(line, "report") != 0;
    refused_port = number_field(line, "refused_port");
    fatal_port = number_field(line, "fatal_port");
    fatal_delay = number_field(line, "fatal_delay");
    settings.defaults = "{\"greeting\":\"hello\",\"port\":80}";
    gocore_etcd_config_manager_new(&settings, is_valid, NULL, NULL, &manager, err);
    gocore_etcd_config_source_free(overlay);
    if (*err != NULL ||
        gocore_etcd_config_manager_on_change(manager, on_settings, NULL, NULL, &manager_changes, err) !=
            GOCORE_ETCD_STATUS_OK ||
        gocore_etcd_config_manager_on_error(manager, on_settings_error, NULL, NULL, &manager_errors, err) !=
            GOCORE_ETCD_STATUS_OK ||
        gocore_etcd_config_manager_start_watch(manager, 0, err) != GOCORE_ETCD_STATUS_OK)
        return;
    json = gocore_etcd_config_manager_get(manager);
    EMIT("{\"event\":\"configured\",\"settings\":%s,\"at_ns\":%lld}",
         json_quoted(settings_text(json, text, sizeof text)), boottime_ns());
    gocore_etcd_string_free(json);
}

/* Executes a command about services or configuration. Returns 0 for any other command. */
static inline int execute_service_command(const char *command, const char *line)
{
    gocore_etcd_error *err = NULL;
    char text[256];
    if (strcmp(command, "register") == 0) {
        register_instance(line, &err);
    } else if (strcmp(command, "update") == 0) {
        gocore_etcd_descriptor_update update = GOCORE_ETCD_DESCRIPTOR_UPDATE_INIT;
        string_field(line, "address", text, sizeof text);
        update.address = text;
        if (gocore_etcd_registration_update(registration, &update, 0, &err) == GOCORE_ETCD_STATUS_OK)
            EMIT("{\"event\":\"updated\",\"at_ns\":%lld}", boottime_ns());
    } else if (strcmp(command, "deregister") == 0) {
        if (gocore_etcd_registration_deregister(registration, 0, &err) == GOCORE_ETCD_STATUS_OK)
            EMIT("{\"event\":\"deregistered\",\"at_ns\":%lld}", boottime_ns());
    } else if (strcmp(command, "discover") == 0) {
        string_field(line, "name", text, sizeof text);
        discover_instances(text, &err);
    } else if (strcmp(command, "pick") == 0) {
        string_field(line, "name", text, sizeof text);
        pick_instance(text, &err);
    } else if (strcmp(command, "watch_service") == 0) {
        string_field(line, "name", text, sizeof text);
        gocore_etcd_discovery_watch(client, text, on_service, NULL, NULL, &service_events, &err);
    } else if (strcmp(command, "save_config") == 0) {
        save_config(line, &err);
    } else if (strcmp(command, "configure") == 0) {
        configure(line, &err);
    } else {
        return 0;
    }
    if (err != NULL)
        emit_failure(command, err);
    return 1;
}

static inline void free_services(void)
{
    gocore_etcd_subscription_free(manager_errors);
    gocore_etcd_subscription_free(manager_changes);
    gocore_etcd_config_manager_free(manager);
    gocore_etcd_subscription_free(service_events);
    gocore_etcd_subscription_free(registration_states);
    gocore_etcd_registration_free(registration);
}

#endif
