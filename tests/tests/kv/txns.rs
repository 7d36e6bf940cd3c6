//! Transactions: conditions, branches, guards, limits.

use std::time::Duration;

use gocore_etcd_core::{Cmp, Compare, ErrorKind, Kv, Op, OpResult, Range, Txn};

use crate::fixtures::{client_of, expect_error, put_keys, server_and_client};

/// Whether a condition holds, according to etcd.
async fn holds(kv: &Kv, compare: Compare) -> bool {
    kv.commit(Txn::new().when(compare).then(Op::get("/k")).otherwise(Op::get("/k"))).await.expect("commit").succeeded
}

#[tokio::test]
async fn then_and_otherwise_give_one_result_for_each_operation_in_order() {
    let (_server, client) = server_and_client().await;
    let kv = client.kv();
    let create = Txn::new()
        .when(Compare::absent("/k"))
        .then(Op::put("/k", "mine"))
        .then(Op::get("/k"))
        .then(Op::delete("/nothing"))
        .otherwise(Op::get("/k"));
    let done = kv.commit(create.clone()).await.expect("commit");
    assert!(done.succeeded);
    let [OpResult::Put, OpResult::Get(kvs), OpResult::Delete(0)] = &done.results[..] else { panic!("{done:?}") };
    assert_eq!((kvs[0].value.as_slice(), kvs[0].mod_revision), (&b"mine"[..], done.revision), "one revision");

    let refused = kv.commit(create).await.expect("that a condition does not hold is no error");
    assert!(!refused.succeeded);
    let [got] = <[OpResult; 1]>::try_from(refused.results).expect("one");
    assert_eq!(got.into_kvs()[0].value, b"mine");
    assert!(kv.commit(Txn::new()).await.expect("an empty transaction succeeds").succeeded);
}

#[tokio::test]
async fn a_nested_transaction_has_its_own_conditions_and_does_not_fail_the_outer_one() {
    let (_server, client) = server_and_client().await;
    let kv = client.kv();
    put_keys(&client, &["/k"]).await;
    let inner = Txn::new().when(Compare::absent("/k")).then(Op::put("/a", "no")).otherwise(Op::put("/b", "yes"));
    let txn = Txn::new().then(Op::put("/outer", "v")).then(Op::Txn(inner)).then(Op::delete("/k"));
    let done = kv.commit(txn).await.expect("commit");
    let [OpResult::Put, OpResult::Txn(inner), OpResult::Delete(1)] = &done.results[..] else { panic!("{done:?}") };
    assert!(done.succeeded && !inner.succeeded);
    assert_eq!(inner.results, [OpResult::Put]);
    let all = kv.list(Range::prefix("/")).await.expect("list");
    assert_eq!(crate::fixtures::key_names(&all), ["/b", "/outer"]);
    assert!(all.kvs.iter().all(|kv| kv.mod_revision == done.revision), "all in one revision");
}

#[tokio::test]
async fn every_comparison_has_the_documented_result() {
    use Cmp::{Equal, Greater, Less, NotEqual};
    let (server, client) = server_and_client().await;
    let kv = client.kv();
    let lease = server.client().await.lease_client().grant(60, None).await.expect("grant").id();
    let created = kv.put("/k", "m").await.expect("put");
    let changed = kv.put_under("/k", "m", lease).await.expect("put");
    let evaluate = |cmp, ordering: std::cmp::Ordering| match cmp {
        Equal => ordering.is_eq(),
        NotEqual => ordering.is_ne(),
        Greater => ordering.is_gt(),
        Less => ordering.is_lt(),
    };
    for cmp in [Equal, NotEqual, Greater, Less] {
        for step in [-1, 0, 1] {
            let compares = [
                ("create revision", created, Compare::create_revision("/k", cmp, created + step)),
                ("mod revision", changed, Compare::mod_revision("/k", cmp, changed + step)),
                ("version", 2, Compare::version("/k", cmp, 2 + step)),
                ("lease", lease, Compare::lease("/k", cmp, lease + step)),
            ];
            for (what, actual, compare) in compares {
                let expected = evaluate(cmp, actual.cmp(&(actual + step)));
                assert_eq!(holds(&kv, compare).await, expected, "{what} {cmp:?} {step:+}");
            }
        }
        for value in ["l", "m", "n"] {
            let expected = evaluate(cmp, "m".cmp(value));
            assert_eq!(holds(&kv, Compare::value("/k", cmp, value)).await, expected, "value {cmp:?} {value}");
        }
    }
    assert!(holds(&kv, Compare::absent("/nothing")).await && !holds(&kv, Compare::absent("/k")).await);
    assert!(holds(&kv, Compare::version("/nothing", Equal, 0)).await, "what does not exist has version 0");
}

#[tokio::test]
async fn a_compare_of_a_range_holds_when_it_holds_for_every_key_in_it() {
    let (_server, client) = server_and_client().await;
    let kv = client.kv();
    let revisions = put_keys(&client, &["/a/1", "/a/2", "/b"]).await;
    // `until` sets the end of the range, which is exclusive.
    let unchanged_since = |revision: i64| Compare::mod_revision("/a/", Cmp::Less, revision + 1).until("/a0");
    assert!(holds(&kv, unchanged_since(revisions[1])).await);
    assert!(!holds(&kv, unchanged_since(revisions[0])).await, "one of them is newer");
    let changed = kv.put("/a/1", "changed").await.expect("put");
    assert!(!holds(&kv, unchanged_since(revisions[1])).await);
    assert!(holds(&kv, unchanged_since(changed)).await);
    // etcd treats a range without keys as one missing key: all its numbers are 0, and no condition on its value holds.
    assert!(holds(&kv, Compare::absent("/c").until("/d")).await);
    assert!(holds(&kv, Compare::mod_revision("/c", Cmp::Less, 1).until("/d")).await);
    assert!(!holds(&kv, Compare::mod_revision("/c", Cmp::Greater, 0).until("/d")).await);
    assert!(!holds(&kv, Compare::value("/c", Cmp::NotEqual, "v").until("/d")).await);
    assert!(!holds(&kv, Compare::value("/a/1", Cmp::Equal, "/a/2").until("/a/2")).await);
    assert!(holds(&kv, Compare::value("/a/2", Cmp::Equal, "/a/2").until("/a/3")).await);
}

#[tokio::test]
async fn a_guarded_transaction_succeeds_while_its_lock_is_held_and_fails_with_lost_afterwards() {
    let (server, client) = server_and_client().await;
    let kv = client_of(&server).await.kv();
    let lock = client.lock("k", Duration::from_secs(30)).await.expect("lock");
    let guarded = || Txn::new().guarded_by(&lock).then(Op::put("/data", "v"));
    assert!(kv.commit(guarded()).await.expect("any client may use the guard").succeeded);
    let guard_and_condition = guarded().when(Compare::absent("/data"));
    assert!(!kv.commit(guard_and_condition).await.expect("the other condition did not hold").succeeded);

    lock.unlock().await.expect("unlock");
    let version = kv.get("/data").await.expect("get").expect("there").version;
    let error = expect_error(ErrorKind::Lost, kv.commit(guarded()).await);
    assert_eq!(error.op(), "kv.commit");
    assert_eq!(kv.get("/data").await.expect("get").expect("there").version, version, "nothing was written");
    let with_alternative = guarded().otherwise(Op::get("/data"));
    assert!(!kv.commit(with_alternative).await.expect("there was something to do otherwise").succeeded);
    let next = client.lock("k", Duration::from_secs(30)).await.expect("lock");
    expect_error(ErrorKind::Lost, kv.commit(guarded()).await);
    assert!(kv.commit(Txn::new().guarded_by(&next).then(Op::put("/data", "v"))).await.expect("commit").succeeded);
}

#[tokio::test]
async fn a_transaction_that_etcd_refuses_is_an_invalid_argument_and_changes_nothing() {
    let (_server, client) = server_and_client().await;
    let kv = client.kv();
    let before = kv.put("/k", "v").await.expect("put");
    let twice = Txn::new().then(Op::put("/twice", "1")).then(Op::put("/twice", "2"));
    expect_error(ErrorKind::InvalidArgument, kv.commit(twice).await);
    let nested = Txn::new().then(Op::put("/twice", "1")).then(Op::Txn(Txn::new().then(Op::put("/twice", "2"))));
    expect_error(ErrorKind::InvalidArgument, kv.commit(nested).await);
    let txn_of_puts = |count| (0..count).fold(Txn::new(), |txn, n| txn.then(Op::put(format!("/many/{n}"), "v")));
    expect_error(ErrorKind::InvalidArgument, kv.commit(txn_of_puts(129)).await);
    let with_unknown_lease = Txn::new().then(Op::put("/x", "v")).then(Op::put_under("/y", "v", 12345));
    expect_error(ErrorKind::NotFound, kv.commit(with_unknown_lease).await);
    assert_eq!(kv.list(Range::prefix("/")).await.expect("list").revision, before, "nothing was written");
    assert!(kv.commit(txn_of_puts(128)).await.expect("the most that is allowed").succeeded);
    assert_eq!(kv.list(Range::prefix("/many/").count_only()).await.expect("list").count, 128);
}

#[tokio::test]
async fn a_refused_transaction_names_a_key_only_if_it_has_just_one() {
    let (server, client) = server_and_client().await;
    let kv = client.kv();
    let revisions = put_keys(&client, &["/a", "/b"]).await;
    server.client().await.kv_client().compact(revisions[1], None).await.expect("compact");
    for (kind, culprits) in [
        (ErrorKind::InvalidArgument, vec![Op::put("/b", "1"), Op::put("/b", "2")]),
        (ErrorKind::NotFound, vec![Op::put_under("/b", "v", 12345)]),
        (ErrorKind::Compacted, vec![Op::Get(Range::key("/b").at_revision(revisions[0]))]),
        (ErrorKind::ResourceExhausted, vec![Op::put("/b", vec![0; 1600 << 10])]),
    ] {
        let after = |first: Txn| culprits.iter().cloned().fold(first, Txn::then);
        assert_eq!(expect_error(kind, kv.commit(after(Txn::new())).await).key(), Some("/b"));
        assert_eq!(expect_error(kind, kv.commit(after(Txn::new().then(Op::put("/a", "v")))).await).key(), None);
    }
}

#[tokio::test]
async fn the_error_for_too_many_operations_names_their_count_and_the_flag_of_etcd() {
    let (_server, client) = server_and_client().await;
    let gets = |count| (0..count).fold(Txn::new(), |txn, n| txn.then(Op::get(format!("/{n}"))));
    for (txn, count) in [(gets(129), 129), (gets(99).otherwise(Op::Txn(gets(40))), 139)] {
        let message = expect_error(ErrorKind::InvalidArgument, client.kv().commit(txn).await).to_string();
        assert!(message.contains(&format!(" {count} operations")) && message.contains("--max-txn-ops"), "{message}");
    }
}
