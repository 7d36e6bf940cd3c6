/* The benchmark process in C: `worker ENDPOINT`. It reads one command per line from its standard input and answers each
 * with a JSON array of durations in nanoseconds, on one line.
 *
 *   get MS | lock MS     repeats the operation for MS milliseconds; answers how long each call took
 *   gets MS              the same for get, on 32 threads at once
 *   pick MS              picks instances of the service "bench", which has 1,000, for MS milliseconds; answers the
 *                        average time of each 1,000 picks
 *   watch K              starts to watch /bench/events/K/; answers when the first snapshot has arrived
 *   events N             waits for N changes; answers the processor time that all threads of this process used for
 *                        them. (The elapsed time would depend on the writer.)
 *
 * With `worker ENDPOINT PREFIX`, it does the work of tests/interop/go/bench.go instead: the number of `get`, `gets` and
 * `lock` is a count of calls, `watch` watches the service "events", and `events` answers the elapsed time. */
#include "common.h"

#include <limits.h>
#include <pthread.h>
#include <string.h>

#define CONCURRENT_GETS 32
#define MAX_ENDPOINTS 7
#define MAX_SAMPLES 1000000
#define PICKS_PER_BATCH 1000

static char key[64];
static int is_beside_go;

static gocore_etcd_client *client;

static void get(void)
{
    gocore_etcd_kv_entry *entry;
    gocore_etcd_error *err;
    gocore_etcd_kv_get(client, key, strlen(key), NULL, 0, &entry, &err);
    check(err);
    gocore_etcd_kv_entry_free(entry);
}

static void lock(void)
{
    gocore_etcd_lock_options options = GOCORE_ETCD_LOCK_OPTIONS_INIT;
    gocore_etcd_lock *lock;
    gocore_etcd_error *err;
    options.ttl_ms = 60000;
    gocore_etcd_lock_acquire(client, "c", &options, GOCORE_ETCD_WAIT_FOREVER, NULL, &lock, &err);
    check(err);
    gocore_etcd_lock_unlock(lock, 0, &err);
    check(err);
    gocore_etcd_lock_free(lock);
}

static gocore_etcd_service_view *view;

static void pick_batch(void)
{
    int n;
    for (n = 0; n < PICKS_PER_BATCH; n++)
        gocore_etcd_instance_free(gocore_etcd_service_view_pick(view));
}

static void open_view(void)
{
    gocore_etcd_error *err;
    if (view != NULL)
        return;
    gocore_etcd_discovery_view(client, "bench", &view, &err);
    check(err);
    gocore_etcd_service_view_wait_synced(view, 1000, GOCORE_ETCD_WAIT_FOREVER, NULL, &err);
    check(err);
}

struct samples {
    void (*work)(void);
    long long until;
    size_t max_len;
    long long *durations;
    size_t len;
};

/* The limits of one of `threads` threads, for the number in a command. */
static struct samples samples_for(void (*work)(void), long long number, size_t threads)
{
    struct samples samples = {work, now() + number * 1000000, MAX_SAMPLES, NULL, 0};
    if (is_beside_go) {
        samples.until = LLONG_MAX;
        samples.max_len = (size_t)number / threads;
    }
    return samples;
}

static void *repeat(void *data)
{
    struct samples *samples = data;
    long long start = now();
    samples->durations = malloc(samples->max_len * sizeof *samples->durations);
    while (start < samples->until && samples->durations != NULL && samples->len < samples->max_len) {
        long long ended;
        samples->work();
        ended = now();
        samples->durations[samples->len++] = ended - start;
        start = ended;
    }
    return NULL;
}

static void print_times(struct samples *samples_by_thread, size_t len)
{
    const char *separator = "[";
    size_t i, k;
    for (i = 0; i < len; i++) {
        for (k = 0; k < samples_by_thread[i].len; k++) {
            printf("%s%lld", separator, samples_by_thread[i].durations[k]);
            separator = ",";
        }
        free(samples_by_thread[i].durations);
    }
    puts(separator[0] == '[' ? "[]" : "]");
    fflush(stdout);
}

static void repeat_concurrently(struct samples limits)
{
    struct samples samples_by_thread[CONCURRENT_GETS];
    pthread_t threads[CONCURRENT_GETS];
    size_t i;
    for (i = 0; i < CONCURRENT_GETS; i++) {
        samples_by_thread[i] = limits;
        if (pthread_create(&threads[i], NULL, repeat, &samples_by_thread[i]) != 0)
            exit(1);
    }
    for (i = 0; i < CONCURRENT_GETS; i++)
        pthread_join(threads[i], NULL);
    print_times(samples_by_thread, CONCURRENT_GETS);
}

/* What the watch has reported. */
static pthread_mutex_t events_mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t events_cond = PTHREAD_COND_INITIALIZER;
static int has_snapshot;
static size_t changes, wanted_changes;

static void record(int is_snapshot, size_t len)
{
    pthread_mutex_lock(&events_mutex);
    has_snapshot |= is_snapshot;
    changes += is_snapshot ? 0 : len;
    /* Wake the waiting thread only once, at the end, because wake-ups are not to be measured. */
    if (changes >= wanted_changes)
        pthread_cond_signal(&events_cond);
    pthread_mutex_unlock(&events_mutex);
}

static void on_update(void *user_data, const gocore_etcd_kv_update *update)
{
    (void)user_data;
    record(gocore_etcd_kv_update_kind(update) == GOCORE_ETCD_UPDATE_SNAPSHOT, gocore_etcd_kv_update_len(update));
}

static void on_service_event(void *user_data, const gocore_etcd_service_event *event)
{
    (void)user_data, (void)event;
    /* The first event is the existing instance. Only this callback writes `has_snapshot`. */
    record(!has_snapshot, 1);
}

static void watch(long long number)
{
    char prefix[48];
    gocore_etcd_range_options options = GOCORE_ETCD_RANGE_OPTIONS_INIT;
    gocore_etcd_subscription *subscription;
    gocore_etcd_error *err;
    options.scope = GOCORE_ETCD_SCOPE_PREFIX;
    snprintf(prefix, sizeof prefix, "/bench/events/%lld/", number);
    if (is_beside_go)
        gocore_etcd_discovery_watch(client, "events", on_service_event, NULL, NULL, &subscription, &err);
    else
        gocore_etcd_kv_watch(client, prefix, strlen(prefix), &options, on_update, NULL, NULL, &subscription, &err);
    check(err);
    pthread_mutex_lock(&events_mutex);
    while (!has_snapshot)
        pthread_cond_wait(&events_cond, &events_mutex);
    pthread_mutex_unlock(&events_mutex);
    /* The watch stays active until the process ends. */
    puts("[]");
    fflush(stdout);
}

static void events(size_t number)
{
    const clockid_t clock = is_beside_go ? CLOCK_MONOTONIC : CLOCK_PROCESS_CPUTIME_ID;
    long long start = read_clock(clock);
    pthread_mutex_lock(&events_mutex);
    wanted_changes = number;
    while (changes < wanted_changes)
        pthread_cond_wait(&events_cond, &events_mutex);
    changes = 0;
    pthread_mutex_unlock(&events_mutex);
    printf("[%lld]\n", read_clock(clock) - start);
    fflush(stdout);
}

/* `list` has commas between the endpoints. The variables are those of src/go/deployment.rs. */
static void connect_client(char *list, const char *prefix)
{
    gocore_etcd_client_config config = GOCORE_ETCD_CLIENT_CONFIG_INIT;
    gocore_etcd_tls_config tls = GOCORE_ETCD_TLS_CONFIG_INIT;
    gocore_etcd_error *err;
    const char *endpoints[MAX_ENDPOINTS], *next;
    for (next = strtok(list, ","); next != NULL && config.endpoints_len < MAX_ENDPOINTS; next = strtok(NULL, ","))
        endpoints[config.endpoints_len++] = next;
    config.endpoints = endpoints;
    config.prefix = prefix;
    tls.ca_file = getenv("BENCH_CA_FILE");
    if (tls.ca_file != NULL) {
        config.tls = &tls;
        config.username = getenv("BENCH_USER");
        config.password = getenv("BENCH_PASSWORD");
    }
    gocore_etcd_client_connect(&config, &client, &err);
    check(err);
}

int main(int argc, char **argv)
{
    char line[64], what[16];
    long long number;
    if (argc != 2 && argc != 3)
        return 2;
    is_beside_go = argc == 3;
    snprintf(key, sizeof key, "%s/key", is_beside_go ? argv[2] : "/bench");
    connect_client(argv[1], argv[2]);
    while (fgets(line, sizeof line, stdin) != NULL) {
        number = 0;
        if (sscanf(line, "%15s %lld", what, &number) < 1)
            return 2;
        if (strcmp(what, "watch") == 0) {
            watch(number);
        } else if (strcmp(what, "events") == 0) {
            events((size_t)number);
        } else if (strcmp(what, "gets") == 0) {
            repeat_concurrently(samples_for(get, number, CONCURRENT_GETS));
        } else {
            struct samples samples;
            size_t n;
            if (what[0] == 'p')
                open_view();
            samples = samples_for(what[0] == 'l' ? lock : what[0] == 'p' ? pick_batch : get, number, 1);
            repeat(&samples);
            for (n = 0; what[0] == 'p' && n < samples.len; n++)
                samples.durations[n] /= PICKS_PER_BATCH;
            print_times(&samples, 1);
        }
    }
    gocore_etcd_service_view_free(view);
    gocore_etcd_error *err = NULL;
    gocore_etcd_client_close(client, 5000, &err);
    gocore_etcd_error_free(err);
    gocore_etcd_client_free(client);
    return 0;
}
