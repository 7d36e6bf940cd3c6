//! The members of the cluster, its revision, compaction, the list of leases, and raw calls.

use std::time::Duration;

use etcd_client::{AlarmAction, AlarmOptions, AlarmType, Permission};
use gocore_etcd_core::{ErrorKind, Range};
use gocore_etcd_tests::fixtures::{client, client_of_user};
use gocore_etcd_tests::{Cluster, Proxy, Server, eventually};

use crate::fixtures::{WAIT_TIMEOUT, client_of, expect_error, server_and_client};

const PUT: &str = "/etcdserverpb.KV/Put";

/// A `PutRequest` with the value `v`.
fn put_request(key: &str) -> Vec<u8> {
    [&[0x0a, key.len() as u8], key.as_bytes(), b"\x12\x01v"].concat()
}

#[tokio::test]
async fn each_member_reports_its_own_status_also_without_a_quorum() {
    let mut cluster = Cluster::start(3).await;
    // The other two are known only by the URLs that they advertise.
    let client = client([cluster.endpoints().remove(0)]).await;
    let members = client.cluster().members().await.expect("members");
    assert_eq!(members.len(), 3);
    assert!(members.iter().all(|member| member.client_urls.len() == 1 && !member.is_learner), "{members:?}");

    let statuses_with_one_leader = async || {
        let all = client.cluster().status().await.expect("status");
        let leader = all.iter().find(|status| status.is_leader)?.member.id;
        all.iter().all(|status| status.leader == leader).then_some(all)
    };
    let statuses = eventually(WAIT_TIMEOUT, "all know one leader", statuses_with_one_leader).await;
    for (status, member) in statuses.iter().zip(&members) {
        assert_eq!((&status.member, &status.error, status.is_leader), (member, &None, status.leader == member.id));
        assert!(status.version.starts_with("3.") && status.db_size >= status.db_size_in_use, "{status:?}");
        assert!(status.db_size_in_use > 0 && status.revision > 0 && status.alarms.is_empty(), "{status:?}");
    }

    cluster.kill(1);
    cluster.freeze(2);
    let all = client.cluster().with_timeout(Duration::from_secs(3)).status().await.expect("status");
    let failed: Vec<_> = all.iter().map(|status| (status.error.is_some(), status.version.is_empty())).collect();
    assert_eq!(failed, [(false, false), (true, true), (true, true)], "{all:?}");
    assert!(all[2].error.as_ref().is_some_and(|error| error.ends_with("no answer")), "{all:?}");
}

#[tokio::test]
async fn the_raft_index_grows_with_each_write_and_the_term_with_each_election() {
    let (mut server, client) = server_and_client().await;
    let status = async || client.cluster().status().await.expect("status").remove(0);
    let first = status().await;
    client.kv().put("/k", "v").await.expect("put");
    let written = status().await;
    assert!(written.raft_index > first.raft_index && written.raft_term == first.raft_term, "{first:?} {written:?}");
    server.kill();
    server.restart().await;
    eventually(WAIT_TIMEOUT, "a new term", async || (status().await.raft_term > first.raft_term).then_some(())).await;
}

#[tokio::test]
async fn an_alarm_is_shown_for_its_member_even_if_that_is_down_and_for_all_if_it_was_removed() {
    let mut cluster = Cluster::start(3).await;
    let (client, mut etcd) = (client([cluster.endpoints().remove(0)]).await, cluster.client(0).await);
    let down = client.cluster().members().await.expect("members")[2].id;
    let mut raise = async |member| {
        let mut options = AlarmOptions::new();
        options.with_member(member);
        etcd.alarm(AlarmAction::Activate, AlarmType::Nospace, Some(options)).await.expect("alarm");
    };
    let are_shown = async |wanted: [&str; 3]| {
        let all = client.cluster().with_timeout(Duration::from_secs(1)).status().await.ok()?;
        all.iter().map(|status| status.alarms.join(" ")).eq(wanted).then_some(())
    };
    raise(down).await;
    cluster.kill(2);
    eventually(WAIT_TIMEOUT, "its own", async || are_shown(["", "", "NOSPACE"]).await).await;
    cluster.leader_other_than(2).await;
    raise(down ^ 1).await;
    eventually(WAIT_TIMEOUT, "that of no member", async || are_shown(["NOSPACE"; 3]).await).await;
}

#[tokio::test]
async fn compacting_removes_the_history_and_can_be_repeated() {
    let (_server, client) = server_and_client().await;
    let cluster = client.cluster();
    let old = client.kv().put("/k", "old").await.expect("put");
    let new = client.kv().put("/k", "new").await.expect("put");
    assert_eq!(cluster.revision().await.expect("revision"), new);
    for revision in [new, new, old] {
        cluster.compact(revision).await.expect("compact");
    }
    expect_error(ErrorKind::Compacted, client.kv().list(Range::key("/k").at_revision(old)).await);
    assert_eq!(client.kv().get("/k").await.expect("get").expect("it stays").value, b"new");
    for revision in [0, -1, new + 1] {
        let error = expect_error(ErrorKind::InvalidArgument, cluster.compact(revision).await);
        assert!(format!("{error:?}").contains("revision"), "{error:?}");
    }
    client.close().await.expect("close");
    expect_error(ErrorKind::Closed, cluster.status().await);
}

#[tokio::test]
async fn the_leases_of_all_clients_are_listed() {
    let (server, client) = server_and_client().await;
    let other = client_of(&server).await;
    let mut granted = Vec::new();
    for leases in [client.leases(), other.leases(), other.leases()] {
        granted.push(leases.grant(Duration::from_secs(60)).await.expect("grant"));
    }
    client.leases().revoke(granted.pop().expect("three")).await.expect("revoke");
    granted.sort_unstable();
    assert_eq!(client.leases().list().await.expect("list"), granted);
}

#[tokio::test]
async fn a_raw_call_has_the_token_of_the_user_and_the_errors_of_the_library() {
    let server = Server::with_restricted_user().await;
    let client = client_of_user(&server).await;
    let key = client.key(["raw"]);
    server.grant_permission(Permission::read_write(key.as_str())).await;
    client.raw_call(PUT, put_request(&key)).await.expect("put");
    // A `RangeRequest` has its key in the same field.
    let response = client.raw_call("etcdserverpb.KV/Range", &put_request(&key)[..2 + key.len()]).await.expect("get");
    assert!(response.windows(key.len()).any(|part| part == key.as_bytes()), "{response:?}");
    assert_eq!(client.kv().get(key).await.expect("get").expect("written").value, b"v");
    expect_error(ErrorKind::PermissionDenied, client.raw_call(PUT, put_request("/forbidden")).await);
    assert_eq!(client.cluster().status().await.expect("status")[0].error, None);

    for method in ["", "Put", "/etcdserverpb.Watch/Watch", "/etcdserverpb.KV/Put\n"] {
        let error = expect_error(ErrorKind::InvalidArgument, client.raw_call(method, []).await);
        assert!(error.to_string().contains("method: "), "{error}");
    }
    let error = expect_error(ErrorKind::InvalidArgument, client.raw_call(PUT, [0xff]).await);
    assert!(error.to_string().contains("request: "), "{error}");
}

#[tokio::test]
async fn a_raw_call_whose_response_is_lost_is_not_sent_again() {
    let (server, direct) = server_and_client().await;
    let proxy = Proxy::start(server.address());
    let client = client([proxy.endpoint()]).await;
    proxy.hold_responses();
    let lose_response = async {
        eventually(WAIT_TIMEOUT, "it is applied", async || direct.kv().get("/k").await.expect("get")).await;
        proxy.drop_connections();
        proxy.end_fault();
    };
    let (result, ()) = tokio::join!(client.raw_call_within(PUT, put_request("/k"), WAIT_TIMEOUT), lose_response);
    assert!(result.expect_err("no response").maybe_applied());
    assert_eq!(direct.kv().get("/k").await.expect("get").expect("written").version, 1);
}
