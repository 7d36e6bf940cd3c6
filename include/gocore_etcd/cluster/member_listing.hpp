// The members of a cluster, and their status.
#ifndef GOCORE_ETCD_CLUSTER_MEMBER_LISTING_HPP
#define GOCORE_ETCD_CLUSTER_MEMBER_LISTING_HPP

#include "../error.hpp"

#include <optional>
#include <string>
#include <vector>

#if __cplusplus >= 201703L
GOCORE_ETCD_BEGIN

/// A member of the cluster.
struct Member {
    /// etcdctl shows it in hexadecimal digits.
    uint64_t id = 0;
    /// Empty if the member was added and has not started yet.
    std::string name;
    /// The URLs that it advertises to clients.
    std::vector<std::string> client_urls;
    /// The URLs at which the other members reach it.
    std::vector<std::string> peer_urls;
    /// Whether it is a learner, which does not vote.
    bool is_learner = false;
};

/// The status of a member, as the member itself reports it.
struct MemberStatus {
    Member member;
    /// Why the member has not reported its status. If this is set, the following fields but `alarms` are zero or
    /// empty.
    std::optional<std::string> error;
    /// The version of etcd, such as "3.6.5".
    std::string version;
    bool is_leader = false;
    /// The id of the leader that this member knows. 0 if it knows none.
    uint64_t leader = 0;
    /// The revision that this member has applied.
    int64_t revision = 0;
    /// The size of the database file in bytes. The quota applies to it.
    int64_t db_size = 0;
    /// The bytes of the file that are in use. Defragmenting frees the rest.
    int64_t db_size_in_use = 0;
    /// The alarms that this member has raised: "NOSPACE", "CORRUPT". Each affects the whole cluster. An alarm of a
    /// member that was removed is shown for all members.
    std::vector<std::string> alarms;
    /// The index of the last raft entry that this member knows to be committed.
    uint64_t raft_index = 0;
    /// The raft term of this member. It grows with each election of a leader.
    uint64_t raft_term = 0;
};

namespace detail {

/// The strings that `nth` returns for the member at `index`, up to the first NULL.
template <typename Nth>
std::vector<std::string> copy_strings(Nth nth, const gocore_etcd_member_listing *listing, size_t index)
{
    std::vector<std::string> strings;
    while (const char *string = nth(listing, index, strings.size()))
        strings.emplace_back(view(string));
    return strings;
}

inline std::vector<Member> copy_members(const gocore_etcd_member_listing *listing)
{
    std::vector<Member> members(gocore_etcd_member_listing_len(listing));
    for (size_t n = 0; n < members.size(); ++n) {
        members[n].id = gocore_etcd_member_listing_id(listing, n);
        members[n].name = gocore_etcd_member_listing_name(listing, n);
        members[n].client_urls = copy_strings(gocore_etcd_member_listing_client_url, listing, n);
        members[n].peer_urls = copy_strings(gocore_etcd_member_listing_peer_url, listing, n);
        members[n].is_learner = gocore_etcd_member_listing_is_learner(listing, n);
    }
    return members;
}

inline std::vector<MemberStatus> copy_status(const gocore_etcd_member_listing *listing)
{
    std::vector<Member> members = copy_members(listing);
    std::vector<MemberStatus> all(members.size());
    for (size_t n = 0; n < all.size(); ++n) {
        all[n].member = std::move(members[n]);
        if (const char *error = gocore_etcd_member_listing_error(listing, n))
            all[n].error = error;
        all[n].version = gocore_etcd_member_listing_version(listing, n);
        all[n].is_leader = gocore_etcd_member_listing_is_leader(listing, n);
        all[n].leader = gocore_etcd_member_listing_leader(listing, n);
        all[n].revision = gocore_etcd_member_listing_revision(listing, n);
        all[n].db_size = gocore_etcd_member_listing_db_size(listing, n);
        all[n].db_size_in_use = gocore_etcd_member_listing_db_size_in_use(listing, n);
        all[n].alarms = copy_strings(gocore_etcd_member_listing_alarm, listing, n);
        all[n].raft_index = gocore_etcd_member_listing_raft_index(listing, n);
        all[n].raft_term = gocore_etcd_member_listing_raft_term(listing, n);
    }
    return all;
}

} // namespace detail

GOCORE_ETCD_END
#endif

#endif // GOCORE_ETCD_CLUSTER_MEMBER_LISTING_HPP
