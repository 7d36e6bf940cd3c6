//! Which branches of a transaction its guards protect.

use std::time::Duration;

use gocore_etcd_core::{Client, Cmp, Compare, ErrorKind, Guard, Kv, Op, OpResult, Range, Txn, TxnResult};
use gocore_etcd_tests::fixtures::{client, client_of_user};
use gocore_etcd_tests::{Auth, Cluster, GrpcProxy, Server, ServerOptions};

use crate::fixtures::{client_of, expect_error, server_and_client};

const TTL: Duration = Duration::from_secs(30);

fn create_or_overwrite(guard: impl Into<Guard>, key: &str, value: &str) -> Txn {
    Txn::new().guarded_by(guard).when(Compare::absent(key)).then(Op::put(key, value)).otherwise(Op::put(key, value))
}

async fn lost_guard(client: &Client) -> Guard {
    let lock = client.lock("lost", TTL).await.expect("lock");
    lock.unlock().await.expect("unlock");
    lock.guard()
}

async fn value_of(kv: &Kv, key: &str) -> Option<String> {
    kv.get(key).await.expect("get").map(|kv| String::from_utf8(kv.value).expect("text"))
}

async fn only_the_owner_creates_or_overwrites(client: &Client) {
    let kv = client.kv();
    let key = client.key(["report"]);
    let first = client.lock("report", TTL).await.expect("lock");
    for (value, succeeded) in [("created", true), ("overwritten", false)] {
        let result = kv.commit(create_or_overwrite(&first, &key, value)).await.expect("commit");
        let stored = kv.get(key.as_str()).await.expect("get").expect("it was written");
        assert_eq!(result, TxnResult { succeeded, revision: stored.mod_revision, results: vec![OpResult::Put] });
        assert_eq!(stored.value, value.as_bytes());
    }
    first.unlock().await.expect("unlock");

    let second = client.lock("report", TTL).await.expect("lock");
    kv.commit(create_or_overwrite(&second, &key, "new owner")).await.expect("commit");
    let late = create_or_overwrite(&first, &key, "former owner");
    let error = expect_error(ErrorKind::Lost, kv.commit(late.clone()).await);
    assert_eq!((error.key(), error.maybe_applied()), (Some(key.as_str()), false));
    expect_error(ErrorKind::Lost, kv.commit(late.guarded_by(&second)).await);
    assert_eq!(value_of(&kv, &key).await.as_deref(), Some("new owner"));
}

#[tokio::test]
async fn a_former_owner_cannot_write_through_the_else_branch() {
    let (_server, client) = server_and_client().await;
    only_the_owner_creates_or_overwrites(&client).await;
}

#[tokio::test]
async fn guards_protect_both_branches_behind_the_grpc_proxy() {
    let server = Server::plain().await;
    let proxy = GrpcProxy::start(&server).await;
    only_the_owner_creates_or_overwrites(&client([proxy.endpoint()]).await).await;
}

#[tokio::test]
async fn guards_protect_both_branches_for_a_user_with_permissions_for_one_prefix() {
    let server = Server::start(ServerOptions::new().auth(Auth::simple(Duration::from_secs(300)))).await;
    only_the_owner_creates_or_overwrites(&client_of_user(&server).await).await;
}

#[tokio::test]
async fn every_kind_of_write_in_the_else_branch_is_protected() {
    let (_server, client) = server_and_client().await;
    let kv = client.kv();
    let held = client.lock("held", TTL).await.expect("lock");
    let lost = lost_guard(&client).await;
    let nested = Op::Txn(Txn::new().when(Compare::absent("/k")).otherwise(Op::delete("/k")));
    for write in [Op::delete("/k"), Op::delete_with_prev("/k"), Op::put_with_prev("/k", "new", 0), nested] {
        let txn = Txn::new().when(Compare::absent("/k")).then(Op::put("/k", "v")).otherwise(write);
        kv.put("/k", "old").await.expect("put");
        expect_error(ErrorKind::Lost, kv.commit(txn.clone().guarded_by(lost.clone())).await);
        assert_eq!(value_of(&kv, "/k").await.as_deref(), Some("old"), "{txn:?}");

        let result = kv.commit(txn.clone().guarded_by(&held)).await.expect("commit");
        assert!(!result.succeeded && result.results.len() == 1, "{result:?}");
        assert_ne!(value_of(&kv, "/k").await.as_deref(), Some("old"), "{txn:?}");
    }
}

#[tokio::test]
async fn an_else_branch_runs_after_a_loss_if_guards_are_the_only_conditions() {
    let (_server, client) = server_and_client().await;
    let kv = client.kv();
    let guarded = Txn::new().guarded_by(lost_guard(&client).await).then(Op::put("/k", "v"));
    let marked = kv.commit(guarded.clone().otherwise(Op::put("/lost", "yes"))).await.expect("commit");
    assert_eq!((marked.succeeded, marked.results), (false, vec![OpResult::Put]));

    let read = kv.commit(guarded.otherwise(Op::get("/lost"))).await.expect("commit");
    assert!(matches!(&read.results[..], [OpResult::Get(kvs)] if kvs[0].value == b"yes"), "{read:?}");
    assert!(!read.succeeded && value_of(&kv, "/k").await.is_none());
}

#[tokio::test]
async fn a_lost_guard_is_told_apart_from_another_failed_condition() {
    let (server, client) = server_and_client().await;
    let held = client.lock("held", TTL).await.expect("lock");
    let lost = lost_guard(&client).await;
    // The key of the lost guard exists again, with another token.
    let _successor = client.lock("lost", TTL).await.expect("lock");
    client.kv().put("/booked", "yes").await.expect("put");
    let booked = OpResult::Get(client.kv().list(Range::key("/booked")).await.expect("list").kvs);
    for kv in [client.kv(), client_of(&server).await.kv()] {
        for then in [Op::put("/new", "v"), Op::get("/new")] {
            for reads in 0..3 {
                let txn_for = |marker: &str| {
                    let txn = Txn::new().guarded_by(&held).when(Compare::absent(marker)).then(then.clone());
                    (0..reads).fold(txn, |txn, _| txn.otherwise(Op::get("/booked")))
                };
                let result = kv.commit(txn_for("/booked")).await.expect("only the condition fails");
                assert_eq!((result.succeeded, result.results), (false, vec![booked.clone(); reads]));
                for marker in ["/booked", "/new"] {
                    expect_error(ErrorKind::Lost, kv.commit(txn_for(marker).guarded_by(lost.clone())).await);
                }
            }
        }
    }
    assert_eq!(value_of(&client.kv(), "/new").await, None);
}

#[tokio::test]
async fn the_guard_of_a_nested_transaction_protects_both_branches_of_only_that_one() {
    let (_server, client) = server_and_client().await;
    let kv = client.kv();
    let held = client.lock("held", TTL).await.expect("lock");
    kv.put("/a", "old").await.expect("put");
    kv.put("/b", "old").await.expect("put");
    let outer = create_or_overwrite(&held, "/a", "outer")
        .then(Op::Txn(Txn::new()))
        .otherwise(Op::Txn(create_or_overwrite(lost_guard(&client).await, "/b", "lost")))
        .otherwise(Op::Txn(create_or_overwrite(&held, "/c", "held")));
    let result = kv.commit(outer).await.expect("commit");
    let [OpResult::Put, OpResult::Txn(of_lost), OpResult::Txn(of_held)] = &result.results[..] else {
        panic!("{result:?}")
    };
    assert_eq!((of_lost.succeeded, &of_lost.results[..]), (false, &[][..]));
    assert_eq!((of_held.succeeded, &of_held.results[..]), (true, &[OpResult::Put][..]));
    for (key, value) in [("/a", "outer"), ("/b", "old"), ("/c", "held")] {
        assert_eq!(value_of(&kv, key).await.as_deref(), Some(value));
    }
}

#[tokio::test]
async fn a_guard_that_protects_both_branches_leaves_room_for_126_operations() {
    let (_server, client) = server_and_client().await;
    let lock = client.lock("held", TTL).await.expect("lock");
    let txn_of =
        |count| (1..count).fold(create_or_overwrite(&lock, "/0", ""), |txn, n| txn.then(Op::put(format!("/{n}"), "")));
    expect_error(ErrorKind::InvalidArgument, client.kv().commit(txn_of(127)).await);
    assert_eq!(client.kv().commit(txn_of(126)).await.expect("commit").results.len(), 126);
}

#[tokio::test]
async fn a_member_that_is_cut_off_confirms_no_guard_and_no_condition() {
    let cluster = Cluster::start(3).await;
    let member = cluster.follower().await;
    let client = client([cluster.endpoints().remove(member)]).await;
    let lock = client.lock("report", Duration::from_secs(600)).await.expect("lock");
    let without_operations = [Txn::new().guarded_by(&lock), Txn::new().when(Compare::absent("/k"))];
    for txn in without_operations.clone() {
        let result = client.kv().commit(txn).await.expect("commit");
        assert_eq!((result.succeeded, result.results), (true, vec![]));
    }
    let failed = client.kv().commit(Txn::new().when(Compare::version("/k", Cmp::Greater, 0))).await.expect("commit");
    assert_eq!((failed.succeeded, failed.results), (false, vec![]));
    cluster.isolate(member);
    for txn in without_operations {
        let error = client.kv().with_timeout(Duration::from_secs(1)).commit(txn).await.expect_err("no quorum");
        assert!(error.is_retryable(), "{error}");
    }
}
