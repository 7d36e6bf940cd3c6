/* The election commands of the C agent, a program that tests control with lines of JSON. */
#ifndef ELECT_H
#define ELECT_H

#include "emit.h"
#include "candidacy.h"

static gocore_etcd_leadership *own_leadership;
static gocore_etcd_subscription *leadership_subscription, *observation;
static struct candidate the_candidate;

static inline void emit_leading(gocore_etcd_leadership *leadership, const char *identity)
{
    gocore_etcd_error *err;
    EMIT("{\"event\":\"leading\",\"key\":\"%s\",\"identity\":%s,\"token\":%lld,\"at_ns\":%lld}",
        gocore_etcd_leadership_key(leadership), json_quoted(identity),
        (long long)gocore_etcd_leadership_token(leadership),
        boottime_ns());
    gocore_etcd_subscription_free(leadership_subscription);
    gocore_etcd_leadership_free(own_leadership);
    own_leadership = leadership;
    if (gocore_etcd_leadership_on_lost(own_leadership, on_lost, NULL, NULL, &leadership_subscription, &err) !=
        GOCORE_ETCD_STATUS_OK)
        emit_failure("on_lost", err);
}

static inline void emit_leader(const gocore_etcd_leader *leader)
{
    if (leader == NULL)
        EMIT("{\"event\":\"observed\",\"identity\":null,\"token\":null,\"revision\":null,\"at_ns\":%lld}", boottime_ns());
    else
        EMIT("{\"event\":\"observed\",\"identity\":%s,\"token\":%lld,\"revision\":%lld,\"at_ns\":%lld}",
            json_quoted(gocore_etcd_leader_identity(leader, NULL)), (long long)gocore_etcd_leader_token(leader),
            (long long)gocore_etcd_leader_revision(leader), boottime_ns());
}

static inline void on_leader(void *user_data, const gocore_etcd_leader *leader, const gocore_etcd_error *problem)
{
    (void)user_data;
    if (problem != NULL)
        emit_failure("observe", gocore_etcd_error_clone(problem));
    else
        emit_leader(leader);
}

static inline void emit_no_leadership(const char *command)
{
    EMIT("{\"event\":\"failed\",\"do\":\"%s\",\"kind\":\"Unknown\",\"message\":\"no leadership\"}", command);
}

/* Executes a command about elections. Returns 0 for any other command. */
static inline int execute_election_command(const char *command, const char *key, const char *line)
{
    gocore_etcd_election_options options = GOCORE_ETCD_ELECTION_OPTIONS_INIT;
    gocore_etcd_leadership *won = NULL;
    gocore_etcd_error *err = NULL;
    char identity[1024], text[1024];

    options.ttl_ms = number_field(line, "ttl_ms");
    string_field(line, "identity", identity, sizeof identity);
    if (strcmp(command, "campaign") == 0) {
        EMIT("{\"event\":\"campaigning\",\"key\":%s}", json_quoted(key));
        gocore_etcd_election_campaign(client, key, identity, &options, GOCORE_ETCD_WAIT_FOREVER, NULL, &won, &err);
        if (won != NULL)
            emit_leading(won, identity);
    } else if (strcmp(command, "is_leader") == 0) {
        EMIT("{\"event\":\"leads\",\"leads\":%s,\"at_ns\":%lld}",
            gocore_etcd_leadership_is_leader(own_leadership) ? "true" : "false", boottime_ns());
    } else if (strcmp(command, "lead_put") == 0) {
        int64_t revision;
        string_field(line, "value", text, sizeof text);
        if (guarded_put(own_leadership, key, text, &revision, &err))
            EMIT("{\"event\":\"written\",\"revision\":%lld}", (long long)revision);
    } else if (strcmp(command, "proclaim") == 0) {
        if (own_leadership == NULL)
            emit_no_leadership(command);
        else if (gocore_etcd_leadership_proclaim(own_leadership, identity, 0, &err) == GOCORE_ETCD_STATUS_OK)
            EMIT("{\"event\":\"proclaimed\",\"at_ns\":%lld}", boottime_ns());
    } else if (strcmp(command, "resign") == 0) {
        if (own_leadership == NULL)
            emit_no_leadership(command);
        else if (gocore_etcd_leadership_resign(own_leadership, 0, &err) == GOCORE_ETCD_STATUS_OK)
            EMIT("{\"event\":\"resigned\",\"at_ns\":%lld}", boottime_ns());
    } else if (strcmp(command, "observe") == 0) {
        gocore_etcd_subscription_free(observation);
        gocore_etcd_election_observe(client, key, on_leader, NULL, NULL, &observation, &err);
    } else if (strcmp(command, "candidacy") == 0) {
        string_field(line, "journal", the_candidate.journal, sizeof the_candidate.journal);
        strcpy(the_candidate.identity, identity);
        gocore_etcd_election_candidacy(client, key, identity, &options, on_candidacy_state, &the_candidate, NULL,
                                       &the_candidate.candidacy, &err);
    } else {
        return 0;
    }
    if (err != NULL)
        emit_failure(command, err);
    return 1;
}

static inline void free_elections(void)
{
    gocore_etcd_subscription_free(observation);
    gocore_etcd_subscription_free(leadership_subscription);
    gocore_etcd_leadership_free(own_leadership);
    gocore_etcd_candidacy_free(the_candidate.candidacy);
}

#endif
