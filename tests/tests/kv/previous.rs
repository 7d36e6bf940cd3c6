//! Writes that return what was there before.

use gocore_etcd_core::{Compare, ErrorKind, Op, OpResult, Range, Txn};

use crate::fixtures::{WAIT_TIMEOUT, expect_error, key_names, put_keys, server_and_client};

#[tokio::test]
async fn a_put_returns_the_key_as_it_was_before() {
    let (_server, client) = server_and_client().await;
    let kv = client.kv();
    let created = kv.put_with_prev("/k", "one", 0).await.expect("put");
    assert_eq!(created.prev_kv, None, "it did not exist");
    let before = kv.get("/k").await.expect("get");
    assert_eq!(before.as_ref().map(|kv| kv.mod_revision), Some(created.revision));
    let lease = client.leases().grant(WAIT_TIMEOUT).await.expect("grant");
    let changed = kv.put_with_prev("/k", "two", lease).await.expect("put");
    assert_eq!(changed.prev_kv, before);
    let now = kv.get("/k").await.expect("get").expect("there");
    assert_eq!((now.value, now.lease, now.mod_revision), (b"two".to_vec(), lease, changed.revision));
    expect_error(ErrorKind::NotFound, kv.put_with_prev("/k", "three", 12345).await);
    expect_error(ErrorKind::InvalidArgument, kv.put_with_prev("", "v", 0).await);
}

#[tokio::test]
async fn a_delete_returns_the_deleted_keys_with_their_values() {
    let (_server, client) = server_and_client().await;
    let kv = client.kv();
    put_keys(&client, &["/a/1", "/a/2", "/b"]).await;
    let before = kv.list(Range::prefix("/a/")).await.expect("list");
    let deleted = kv.delete_with_prev(Range::prefix("/a/")).await.expect("delete");
    assert_eq!((&deleted.kvs, deleted.count, deleted.more), (&before.kvs, 2, false));
    let left = kv.list(Range::prefix("/")).await.expect("list");
    assert_eq!((key_names(&left), left.revision), (vec!["/b"], deleted.revision));
    assert_eq!(kv.delete_with_prev("/a/1").await.expect("delete").kvs, [], "it was gone");
    expect_error(ErrorKind::InvalidArgument, kv.delete_with_prev(Range::prefix("/").limit(1)).await);
    assert_eq!(kv.list(Range::prefix("/")).await.expect("list").count, 1);
}

#[tokio::test]
async fn a_delete_returns_its_revision_without_the_keys() {
    let (_server, client) = server_and_client().await;
    let written = put_keys(&client, &["/a/1", "/a/2", "/b"]).await[2];
    for count in [2, 0] {
        let deleted = client.kv().delete_with_revision(Range::prefix("/a/")).await.expect("delete");
        assert_eq!((deleted.count, deleted.revision, deleted.kvs), (count, written + 1, vec![]));
    }
}

#[tokio::test]
async fn the_operations_of_a_transaction_that_ask_for_previous_values_get_them() {
    let (_server, client) = server_and_client().await;
    let kv = client.kv();
    put_keys(&client, &["/a", "/b", "/c/1", "/c/2", "/d"]).await;
    let before = kv.list(Range::prefix("/")).await.expect("list").kvs;
    let lease = client.leases().grant(WAIT_TIMEOUT).await.expect("grant");
    let inner = Txn::new().when(Compare::absent("/d")).then(Op::get("/d"));
    let inner = inner.otherwise(Op::delete_with_prev(Range::prefix("/c/"))).otherwise(Op::delete("/d"));
    let txn = Txn::new().then(Op::put_with_prev("/a", "new", lease)).then(Op::put_with_prev("/new", "", 0));
    let txn = txn.then(Op::put("/b", "new")).then(Op::delete_with_prev("/none")).then(Op::Txn(inner));
    let mut results = kv.commit(txn).await.expect("commit").results;
    let Some(OpResult::Txn(inner)) = results.pop() else { panic!("{results:?}") };
    assert_eq!(inner.results, [OpResult::DeleteWithPrev(before[2..4].to_vec()), OpResult::Delete(1)]);
    let replaced = OpResult::PutWithPrev(Some(before[0].clone()));
    assert_eq!(results, [replaced, OpResult::PutWithPrev(None), OpResult::Put, OpResult::DeleteWithPrev(vec![])]);
    assert_eq!(key_names(&kv.list(Range::prefix("/")).await.expect("list")), ["/a", "/b", "/new"]);
    assert_eq!(kv.get("/a").await.expect("get").map(|kv| kv.lease), Some(lease));
}

/// The previous values of many keys are more than etcd takes in one request.
#[tokio::test]
async fn what_was_deleted_may_be_large() {
    let (_server, client) = server_and_client().await;
    for n in 0..6 {
        client.kv().put(format!("/large/{n}"), vec![b'x'; 1 << 20]).await.expect("put");
    }
    let deleted = client.kv().delete_with_prev(Range::prefix("/large/")).await.expect("delete");
    assert_eq!(deleted.kvs.iter().map(|kv| kv.value.len()).sum::<usize>(), 6 << 20);
}
