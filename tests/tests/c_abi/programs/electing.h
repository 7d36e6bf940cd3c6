/* Helpers for tests of elections. */
#ifndef ELECTING_H
#define ELECTING_H

#include "record.h"

/* Below this prefix, each candidate of an election has a key. */
#define CONTENDER_PREFIX(key) "/go-core/elections/" key "/"

static inline gocore_etcd_leadership *campaign(gocore_etcd_client *client, const char *key, const char *identity)
{
    gocore_etcd_election_options options = GOCORE_ETCD_ELECTION_OPTIONS_INIT;
    gocore_etcd_leadership *leadership;
    /* Under memcheck on a busy machine, the first renewal can take more than ten seconds. */
    options.ttl_ms = 60000;
    EXPECT(OK, gocore_etcd_election_campaign(client, key, identity, &options, 20000, NULL, &leadership, &err));
    CHECK(gocore_etcd_leadership_is_leader(leadership) && gocore_etcd_leadership_token(leadership) > 0);
    return leadership;
}

/* Deletes the leader's key, as an operator might. */
static inline void delete_leader_key(gocore_etcd_client *client, const char *contender_prefix)
{
    gocore_etcd_range_options oldest = GOCORE_ETCD_RANGE_OPTIONS_INIT;
    gocore_etcd_kv_listing *listing;
    uint64_t deleted;
    const uint8_t *key;
    size_t len;
    /* The library watches the leader's own key after 20 ms of leadership. Before that, it would not notice. */
    usleep(300000);
    oldest.scope = GOCORE_ETCD_SCOPE_PREFIX;
    oldest.order = GOCORE_ETCD_ORDER_OLDEST_CREATED;
    oldest.limit = 1;
    EXPECT(OK, gocore_etcd_kv_list(client, contender_prefix, strlen(contender_prefix), &oldest, 0, &listing, &err));
    key = gocore_etcd_kv_entry_key(gocore_etcd_kv_listing_entry(listing, 0), &len);
    EXPECT(OK, gocore_etcd_kv_delete(client, key, len, NULL, 0, &deleted, &err));
    CHECK(deleted == 1);
    gocore_etcd_kv_listing_free(listing);
}

#endif
