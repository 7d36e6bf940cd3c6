/* The benchmark process for a manager in C: `snapshot VALUES`, the size of its configuration. For each line
 * `snapshot MS`, it takes and frees snapshots for MS milliseconds, and answers as worker.c does, with the average time
 * of each 100 calls. */
#include "common.h"

#define CALLS_PER_BATCH 100

/* A manager with a port and further values, ten in each section. */
static gocore_etcd_config_manager *manager_with(int values)
{
    gocore_etcd_config_manager_settings settings = GOCORE_ETCD_CONFIG_MANAGER_SETTINGS_INIT;
    gocore_etcd_config_manager *manager;
    gocore_etcd_error *err;
    char *json;
    size_t len;
    FILE *text = open_memstream(&json, &len);
    if (text == NULL)
        exit(1);
    fputs("{\"server\": {\"port\": 8080", text);
    for (int n = 1; n < values; n++) {
        if (n % 10 == 0)
            fprintf(text, "}, \"section%d\": {", n / 10);
        fprintf(text, "%s\"leaf%d\": \"value %d\"", n % 10 == 0 ? "" : ", ", n, n);
    }
    fputs("}}", text);
    fclose(text);
    settings.defaults = json;
    gocore_etcd_config_manager_new(&settings, NULL, NULL, NULL, &manager, &err);
    check(err);
    free(json);
    return manager;
}

int main(int argc, char **argv)
{
    long long milliseconds;
    if (argc != 2)
        return 2;
    gocore_etcd_config_manager *manager = manager_with(atoi(argv[1]));
    while (scanf(" snapshot %lld", &milliseconds) == 1) {
        const long long until = now() + milliseconds * 1000000;
        char separator = '[';
        do {
            const long long start = now();
            for (int n = 0; n < CALLS_PER_BATCH; n++)
                gocore_etcd_config_snapshot_free(gocore_etcd_config_manager_snapshot(manager));
            printf("%c%lld", separator, (now() - start) / CALLS_PER_BATCH);
            separator = ',';
        } while (now() < until);
        puts("]");
        fflush(stdout);
    }
    gocore_etcd_config_manager_free(manager);
    return 0;
}
