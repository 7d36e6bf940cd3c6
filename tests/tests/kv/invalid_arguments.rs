//! Invalid arguments are refused before anything is sent, and the error names the argument.

use std::fmt::Debug;

use gocore_etcd_core::{Cmp, Compare, ErrorKind, Op, Range, Result, Txn};

use crate::fixtures::{expect_error, server_and_client};

fn assert_refused<T: Debug>(argument: &str, result: Result<T>) {
    let error = expect_error(ErrorKind::InvalidArgument, result);
    assert!(error.to_string().contains(&format!("{argument}: ")), "{argument:?} is not named in: {error}");
}

#[tokio::test]
async fn bad_arguments_are_refused_before_anything_is_sent() {
    let (server, client) = server_and_client().await;
    let kv = client.kv();
    kv.put("/k", "v").await.expect("put");
    // The client asks for the server's status in the background, at a time of its own.
    let requests = async || -> Vec<_> {
        server.metrics().await.requests().into_iter().filter(|(method, _)| method != "Status").collect()
    };
    let before = requests().await;

    assert_refused("key", kv.get("").await);
    assert_refused("key", kv.put("", "v").await);
    // The last argument of `put_under` is a lease id.
    assert_refused("key", kv.put_under("", "v", 1).await);
    assert_refused("key", kv.delete("").await);
    assert_refused("key", kv.list(Range::key("")).await);
    assert_refused("lease", kv.put_under("/k", "v", -1).await);
    assert_refused("lease", kv.put_under("/k", "v", i64::MIN).await);
    for (first, end) in [("/b", "/a"), ("/a", "/a")] {
        assert_refused("end", kv.list(Range::between(first, end)).await);
        assert_refused("end", kv.delete(Range::between(first, end)).await);
    }
    assert_refused("revision", kv.list(Range::prefix("/").at_revision(-1)).await);
    assert_refused("modified_since", kv.list(Range::prefix("/").modified_since(-1)).await);
    assert_refused("count_only", kv.list(Range::prefix("/").created_since(1).count_only()).await);
    for (argument, range) in [
        ("limit", Range::prefix("/").limit(1)),
        ("revision", Range::prefix("/").at_revision(1)),
        ("created_until", Range::prefix("/").created_until(1)),
        ("created_until", Range::prefix("/").created_until(-1)),
        ("created_since", Range::prefix("/").created_since(1)),
        ("modified_since", Range::prefix("/").modified_since(1)),
        ("modified_until", Range::prefix("/").modified_until(1)),
        ("count_only", Range::prefix("/").count_only()),
    ] {
        assert_refused(argument, kv.delete(range.clone()).await);
        assert_refused(argument, kv.delete_with_revision(range.clone()).await);
        assert_refused(argument, kv.commit(Txn::new().then(Op::delete_with_prev(range.clone()))).await);
        assert_refused(argument, kv.commit(Txn::new().then(Op::Delete(range))).await);
    }

    let bad_ops = [
        ("key", Op::put("", "v")),
        ("lease", Op::put_with_prev("/k", "v", -1)),
        ("key", Op::get("")),
        ("key", Op::delete("")),
        ("lease", Op::put_under("/k", "v", -1)),
        ("end", Op::Get(Range::between("/b", "/a"))),
        ("end", Op::Delete(Range::between("/b", "/a"))),
        ("revision", Op::Get(Range::key("/k").at_revision(-1))),
        ("count_only", Op::Get(Range::key("/k").count_only())),
        ("end", Op::Txn(Txn::new().when(Compare::absent("/k").until("/a")))),
        ("key", Op::Txn(Txn::new().then(Op::Txn(Txn::new().otherwise(Op::put("", "v")))))),
        ("key", Op::Txn(Txn::new().when(Compare::absent("")))),
    ];
    for (argument, op) in bad_ops {
        assert_refused(argument, kv.commit(Txn::new().then(Op::put("/k", "v")).then(op.clone())).await);
        assert_refused(argument, kv.commit(Txn::new().otherwise(op)).await);
    }
    assert_refused("key", kv.commit(Txn::new().when(Compare::version("", Cmp::Equal, 1)).then(Op::get("/k"))).await);

    assert_eq!(requests().await, before, "nothing was sent");
    assert_eq!(kv.get("/k").await.expect("get").expect("there").version, 1);
}
