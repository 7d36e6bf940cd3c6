/* Elections over the C interface: campaigning, leading, resigning, and who leads. What leaderships share with locks is
 * tested in lock.c. */
#include "electing.h"
#include "unreachable.h"

/* Records the calls of the callbacks. */
static struct record record;

/* Records the fencing token and the identity of each leader. */
static void on_leader(void *user_data, const gocore_etcd_leader *leader, const gocore_etcd_error *problem)
{
    CHECK(leader == NULL || problem == NULL);
    CHECK(gocore_etcd_leader_revision(leader) >= gocore_etcd_leader_token(leader));
    record_call(user_data, (int)gocore_etcd_error_status(problem), gocore_etcd_leader_token(leader), NULL,
                gocore_etcd_leader_identity(leader, NULL));
}

/* Waits for this number of reports, and checks the last one. */
static void expect_leader(int calls, int64_t token, const char *identity)
{
    wait_for_calls(&record, calls);
    CHECK(record.calls[calls - 1].number == token && strcmp(record.calls[calls - 1].text, identity) == 0);
}

static void check_queried_leader(gocore_etcd_client *client, const char *key, int64_t token, const char *identity,
                                 size_t len)
{
    gocore_etcd_leader *leader, *kept;
    size_t found = 0;
    EXPECT(OK, gocore_etcd_election_leader(client, key, 0, &leader, &err));
    kept = gocore_etcd_leader_clone(leader);
    gocore_etcd_leader_free(leader);
    CHECK(gocore_etcd_leader_token(kept) == token);
    CHECK(memcmp(gocore_etcd_leader_identity(kept, &found), identity, len + 1) == 0 && found == len);
    gocore_etcd_leader_free(kept);
}

/* An observer is notified of each leader, of times without one, and of an identity that is not UTF-8. */
static void test_observe(gocore_etcd_client *client)
{
    const char *foreign_key = CONTENDER_PREFIX("c/seen") "foreign";
    gocore_etcd_subscription *subscription;
    gocore_etcd_leadership *leadership;
    gocore_etcd_leader *leader = (gocore_etcd_leader *)&output_sentinel;
    int64_t token;
    char *identity;

    record_init(&record);
    EXPECT(OK, gocore_etcd_election_observe(client, "c/seen", on_leader, &record, on_free, &subscription, &err));
    expect_leader(1, 0, "");
    CHECK(gocore_etcd_subscription_is_current(subscription));
    EXPECT(OK, gocore_etcd_election_leader(client, "c/seen", 0, &leader, &err));
    CHECK(leader == NULL);
    leadership = campaign(client, "/c/seen/", "one");
    token = gocore_etcd_leadership_token(leadership);
    CHECK(strcmp(gocore_etcd_leadership_key(leadership), "/go-core/elections/c/seen") == 0);
    expect_leader(2, token, "one");
    EXPECT(OK, gocore_etcd_leadership_proclaim(leadership, "two \xc3\xa4", 0, &err));
    expect_leader(3, token, "two \xc3\xa4");
    check_queried_leader(client, "c/seen", token, "two \xc3\xa4", 6);
    EXPECT(OK, gocore_etcd_leadership_identity(leadership, &identity, &err));
    CHECK(strcmp(identity, "two \xc3\xa4") == 0);
    gocore_etcd_string_free(identity);
    EXPECT(OK, gocore_etcd_leadership_resign(leadership, 0, &err));
    gocore_etcd_leadership_free(leadership);
    expect_leader(4, 0, "");

    put(client, foreign_key, "\xff");
    expect_leader(5, 0, "");
    CHECK(record.calls[4].state == GOCORE_ETCD_STATUS_MALFORMED);
    EXPECT(MALFORMED, gocore_etcd_election_leader(client, "c/seen", 0, &leader, &err));
    CHECK(leader == NULL);
    /* An identity with a NUL is returned completely. Only another program can have written it. */
    EXPECT(OK, gocore_etcd_kv_put(client, foreign_key, strlen(foreign_key), "a\0b", 3, NULL, 0, &token, &err));
    wait_for_calls(&record, 6);
    check_queried_leader(client, "c/seen", record.calls[5].number, "a\0b", 3);
    gocore_etcd_subscription_cancel(subscription);
    CHECK(!gocore_etcd_subscription_is_current(subscription));
    end_subscription(subscription, &record);
}

/* A leadership's handle can query and observe its election, whoever leads now. */
static void test_query_and_observe_through_leadership(gocore_etcd_client *client)
{
    gocore_etcd_leadership *first = campaign(client, "c/own", "first"), *second;
    gocore_etcd_subscription *subscription;
    gocore_etcd_leader *leader;

    record_init(&record);
    EXPECT(OK, gocore_etcd_leadership_observe(first, on_leader, &record, on_free, &subscription, &err));
    expect_leader(1, gocore_etcd_leadership_token(first), "first");
    EXPECT(OK, gocore_etcd_leadership_resign(first, 0, &err));
    expect_leader(2, 0, "");
    second = campaign(client, "c/own", "second");
    EXPECT(OK, gocore_etcd_leadership_leader(first, 0, &leader, &err));
    CHECK(gocore_etcd_leader_token(leader) == gocore_etcd_leadership_token(second));
    gocore_etcd_leader_free(leader);
    /* The observation continues after the leadership's handle was freed. */
    gocore_etcd_leadership_free(first);
    expect_leader(3, gocore_etcd_leadership_token(second), "second");
    gocore_etcd_leadership_free(second);
    expect_leader(4, 0, "");
    end_subscription(subscription, &record);
}

static void on_campaign(void *user_data, gocore_etcd_status status, gocore_etcd_leadership *leadership,
                        gocore_etcd_error *err)
{
    record_result(user_data, status, 0, leadership, err);
}

static void on_lost(void *user_data)
{
    record_call(user_data, 0, 0, NULL, NULL);
}

static void test_lead_and_lose(gocore_etcd_client *client)
{
    gocore_etcd_leadership *leadership, *second = (gocore_etcd_leadership *)&output_sentinel;
    gocore_etcd_cancel_token *token = gocore_etcd_cancel_token_new();
    gocore_etcd_txn txn = GOCORE_ETCD_TXN_INIT;
    gocore_etcd_txn_result *result;
    gocore_etcd_subscription *subscription;
    static struct record resigned;
    int64_t revision;

    record_init(&resigned);
    EXPECT(OK, gocore_etcd_election_try_campaign(client, "c/lead", "one", NULL, 0, &leadership, &err));
    EXPECT_WITHOUT_ERROR(NOT_ACQUIRED, gocore_etcd_election_try_campaign(client, "c/lead", "two", NULL, 0, &second, &err));
    CHECK(second == NULL);
    EXPECT(DEADLINE_EXCEEDED, gocore_etcd_election_campaign(client, "c/lead", "two", NULL, 100, NULL, &second, &err));
    gocore_etcd_cancel_token_cancel(token);
    EXPECT(CANCELLED, gocore_etcd_election_campaign(client, "c/lead", "two", NULL, GOCORE_ETCD_WAIT_FOREVER, token,
                                                    &second, &err));
    EXPECT(CANCELLED, gocore_etcd_leadership_wait_lost(leadership, GOCORE_ETCD_WAIT_FOREVER, token, &err));
    gocore_etcd_cancel_token_free(token);
    record_init(&record);
    EXPECT(OK, gocore_etcd_election_campaign_async(client, "c/lead", "two", NULL, GOCORE_ETCD_WAIT_FOREVER, NULL,
                                                   on_campaign, &record, on_free,
                                                   &err));
    wait_for_key_count(client, CONTENDER_PREFIX("c/lead"), 2);
    EXPECT(OK, gocore_etcd_leadership_resign_async(leadership, 0, on_done, &resigned, on_free, &err));
    CHECK(!gocore_etcd_leadership_is_leader(leadership));
    gocore_etcd_leadership_free(leadership);
    wait_for_result(&resigned, GOCORE_ETCD_STATUS_OK);
    leadership = wait_for_result(&record, GOCORE_ETCD_STATUS_OK).object;

    EXPECT(OK, gocore_etcd_leadership_put(leadership, "/e/led", 6, "1", 1, NULL, 0, &revision, &err));
    CHECK(revision > gocore_etcd_leadership_token(leadership));
    txn.leadership = leadership;
    EXPECT(OK, gocore_etcd_kv_txn(client, &txn, 0, &result, &err));
    gocore_etcd_txn_result_free(result);

    EXPECT(OK, gocore_etcd_leadership_on_lost(leadership, on_lost, &record, on_free, &subscription, &err));
    EXPECT_WITHOUT_ERROR(DEADLINE_EXCEEDED, gocore_etcd_leadership_wait_lost(leadership, 50, NULL, &err));
    delete_leader_key(client, CONTENDER_PREFIX("c/lead"));
    EXPECT(OK, gocore_etcd_leadership_wait_lost(leadership, 20000, NULL, &err));
    CHECK(gocore_etcd_leadership_loss_reason(leadership) == GOCORE_ETCD_LOSS_DELETED);
    CHECK(wait_until_freed(&record) == 1);
    gocore_etcd_subscription_free(subscription);
    EXPECT(LOST, gocore_etcd_leadership_proclaim(leadership, "still", 0, &err));
    EXPECT(LOST, gocore_etcd_leadership_put(leadership, "/e/led", 6, "1", 1, NULL, 0, NULL, &err));
    EXPECT(LOST, gocore_etcd_leadership_resign(leadership, 0, &err));
    EXPECT(LOST, gocore_etcd_kv_txn(client, &txn, 0, &result, &err));
    gocore_etcd_leadership_free(leadership);
}

/* While etcd is unavailable, an observation is not current: it may have missed a change of leader. */
static void test_observe_while_unavailable(void)
{
    gocore_etcd_client_config config = GOCORE_ETCD_CLIENT_CONFIG_INIT;
    const char *endpoint = unreachable_endpoint("");
    gocore_etcd_subscription *subscription;
    gocore_etcd_client *client;

    config.endpoints = &endpoint;
    config.endpoints_len = 1;
    config.lazy = 1;
    EXPECT(OK, gocore_etcd_client_connect(&config, &client, &err));
    record_init(&record);
    EXPECT(OK, gocore_etcd_election_observe(client, "c/afar", on_leader, &record, on_free, &subscription, &err));
    CHECK(!gocore_etcd_subscription_is_current(subscription));
    end_subscription(subscription, &record);
    close_and_free(client);
}

int main(int argc, char **argv)
{
    gocore_etcd_client *client;
    CHECK(argc > 1);
    client = connect_to(argv);
    test_observe(client);
    test_query_and_observe_through_leadership(client);
    test_lead_and_lose(client);
    test_observe_while_unavailable();
    close_and_free(client);
    return 0;
}
