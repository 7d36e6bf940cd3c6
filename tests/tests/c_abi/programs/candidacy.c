/* Candidacies, which campaign in the background and report each state. */
#include "electing.h"

/* The recorded callbacks of the first and the second candidacy. */
static struct record one, two;

/* Records the number of candidates ahead of one that waits, and the fencing token of one that leads. */
static void on_state(void *user_data, int32_t state, uint64_t place, int64_t token, const gocore_etcd_error *problem)
{
    CHECK(problem == NULL && (token != 0) == (state == GOCORE_ETCD_CANDIDACY_LEADING));
    CHECK(place == 0 || state == GOCORE_ETCD_CANDIDACY_WAITING);
    record_call(user_data, state, token != 0 ? token : (int64_t)place, NULL, NULL);
}

static gocore_etcd_candidacy *start_candidacy(gocore_etcd_client *client, const char *key, struct record *record)
{
    gocore_etcd_candidacy *candidacy;
    gocore_etcd_election_options options = GOCORE_ETCD_ELECTION_OPTIONS_INIT;
    /* Under memcheck on a busy machine, the default TTL can pass, which changes the order of the candidates. */
    options.ttl_ms = 300000;
    record_init(record);
    EXPECT(OK, gocore_etcd_election_candidacy(client, key, "stands", &options, on_state, record, on_free, &candidacy,
                                              &err));
    return candidacy;
}

static void wait_until_second_in_queue(const gocore_etcd_candidacy *candidacy)
{
    const time_t deadline = time(NULL) + 120;
    while (gocore_etcd_candidacy_place(candidacy) != 1) {
        if (time(NULL) > deadline) {
            fprintf(stderr, "not second, but state %d and place %d, after %d and %d callbacks\n",
                    (int)gocore_etcd_candidacy_state(candidacy), (int)gocore_etcd_candidacy_place(candidacy),
                    one.called, two.called);
            exit(1);
        }
        usleep(1000);
    }
    CHECK(gocore_etcd_candidacy_state(candidacy) == GOCORE_ETCD_CANDIDACY_WAITING);
    CHECK(gocore_etcd_candidacy_leadership(candidacy) == NULL && !gocore_etcd_candidacy_is_leader(candidacy));
}

static void waits_leads_loses_and_resigns(gocore_etcd_client *client)
{
    gocore_etcd_candidacy *first = start_candidacy(client, "/c/candidacy/", &one), *second;
    gocore_etcd_leadership *leadership, *again;
    int64_t token = wait_for_state(&one, GOCORE_ETCD_CANDIDACY_LEADING).number;
    int lost;

    CHECK(strcmp(gocore_etcd_candidacy_key(first), "/go-core/elections/c/candidacy") == 0);
    CHECK(gocore_etcd_candidacy_state(first) == GOCORE_ETCD_CANDIDACY_LEADING && gocore_etcd_candidacy_is_leader(first));
    CHECK(gocore_etcd_candidacy_token(first) == token && gocore_etcd_candidacy_place(first) == 0);
    second = start_candidacy(client, "c/candidacy", &two);
    wait_until_second_in_queue(second);

    /* Each call returns its own handle of the leadership. Freeing one does not end the leadership. */
    again = gocore_etcd_candidacy_leadership(first);
    leadership = gocore_etcd_candidacy_leadership(first);
    gocore_etcd_leadership_free(again);
    CHECK(gocore_etcd_leadership_is_leader(leadership) && gocore_etcd_leadership_token(leadership) == token);

    /* When its key is deleted, the candidate queues again, behind the other one. */
    delete_leader_key(client, CONTENDER_PREFIX("c/candidacy"));
    CHECK(wait_for_state(&two, GOCORE_ETCD_CANDIDACY_LEADING).number > token);
    wait_until_second_in_queue(first);
    wait_for_state(&one, GOCORE_ETCD_CANDIDACY_WAITING);
    for (lost = 0; one.calls[lost].state != GOCORE_ETCD_CANDIDACY_LOST; lost++)
        CHECK(lost + 1 < one.called);
    CHECK(!gocore_etcd_leadership_is_leader(leadership));
    gocore_etcd_leadership_free(leadership);

    /* After resigning, no other state is reported. */
    EXPECT(OK, gocore_etcd_candidacy_resign(second, 0, &err));
    EXPECT(OK, gocore_etcd_candidacy_resign(second, 0, &err));
    CHECK(gocore_etcd_candidacy_state(second) == GOCORE_ETCD_CANDIDACY_RESIGNED);
    CHECK(two.calls[wait_until_freed(&two) - 1].state == GOCORE_ETCD_CANDIDACY_RESIGNED);
    gocore_etcd_candidacy_free(second);

    /* After a candidacy was freed, no state is reported. A handle of its leadership keeps the leadership. */
    wait_for_state(&one, GOCORE_ETCD_CANDIDACY_LEADING);
    leadership = gocore_etcd_candidacy_leadership(first);
    gocore_etcd_candidacy_free(first);
    CHECK(one.calls[wait_until_freed(&one) - 1].state == GOCORE_ETCD_CANDIDACY_LEADING);
    usleep(100000);
    CHECK(gocore_etcd_leadership_is_leader(leadership));
    gocore_etcd_leadership_free(leadership);
    wait_for_key_count(client, CONTENDER_PREFIX("c/candidacy"), 0);
}

static int unblocked;

static void on_state_slowly(void *user_data, int32_t state, uint64_t place, int64_t token, const gocore_etcd_error *problem)
{
    while (!__atomic_load_n(&unblocked, __ATOMIC_SEQ_CST))
        usleep(1000);
    on_state(user_data, state, place, token, problem);
}

/* A slow callback does not delay its candidacy. After the candidacy was freed, its further states are not reported. */
static void test_slow_callback(gocore_etcd_client *client)
{
    gocore_etcd_candidacy *candidacy;
    record_init(&one);
    EXPECT(OK, gocore_etcd_election_candidacy(client, "c/slow", "slow", NULL, on_state_slowly, &one, on_free, &candidacy,
                                              &err));
    while (!gocore_etcd_candidacy_is_leader(candidacy))
        usleep(1000);
    EXPECT(DEADLINE_EXCEEDED, gocore_etcd_candidacy_cancel_wait(candidacy, 100, &err));
    CHECK(gocore_etcd_candidacy_is_leader(candidacy) && one.freed == 0);
    gocore_etcd_candidacy_free(candidacy);
    __atomic_store_n(&unblocked, 1, __ATOMIC_SEQ_CST);
    CHECK(wait_until_freed(&one) == 1);

    /* Without a callback, the state can still be read, and user_data is freed too. */
    EXPECT(OK, gocore_etcd_election_candidacy(client, "c/silent", "silent", NULL, NULL, &one, on_free, &candidacy, &err));
    while (!gocore_etcd_candidacy_is_leader(candidacy))
        usleep(1000);
    EXPECT(OK, gocore_etcd_candidacy_resign_async(candidacy, 0, on_done, &two, on_free, &err));
    CHECK(!gocore_etcd_candidacy_is_leader(candidacy));
    wait_for_result(&two, GOCORE_ETCD_STATUS_OK);
    EXPECT(OK, gocore_etcd_candidacy_cancel_wait(candidacy, 0, &err));
    check_not_started(&one); /* user_data was freed, and no callback has run. */
    gocore_etcd_candidacy_free(candidacy);
}

/* Closing the client resigns its candidacies and frees their user_data. Their handles may be freed after the
 * client's. */
static void test_close(char **argv, gocore_etcd_client *other)
{
    gocore_etcd_client *client = connect_to(argv);
    gocore_etcd_candidacy *candidacy = start_candidacy(client, "c/closed", &one), *late;
    wait_for_state(&one, GOCORE_ETCD_CANDIDACY_LEADING);
    EXPECT(OK, gocore_etcd_client_close(client, 0, &err));
    CHECK(one.freed == 1 && !gocore_etcd_candidacy_is_leader(candidacy) &&
          count_keys(other, CONTENDER_PREFIX("c/closed")) == 0);
    EXPECT(CLOSED, gocore_etcd_election_candidacy(client, "c/closed", "late", NULL, NULL, NULL, NULL, &late, &err));
    CHECK(late == NULL);
    gocore_etcd_client_free(client);
    gocore_etcd_candidacy_free(candidacy);
}

int main(int argc, char **argv)
{
    gocore_etcd_client *client;
    CHECK(argc > 1);
    client = connect_to(argv);
    waits_leads_loses_and_resigns(client);
    test_slow_callback(client);
    test_close(argv, client);
    close_and_free(client);
    return 0;
}
