//! Reading ranges: prefix, limits, counts, order, old revisions.

use gocore_etcd_core::{ErrorKind, Range, SortBy};

use crate::fixtures::{expect_error, key_names, put_keys, server_and_client};

#[tokio::test]
async fn a_prefix_lists_what_begins_with_it_in_order_of_keys() {
    let (_server, client) = server_and_client().await;
    put_keys(&client, &["/a/2", "/b", "/a/1", "/a", "/a/10", "/a0"]).await;
    let kv = client.kv();
    let below = kv.list(Range::prefix("/a/")).await.expect("list");
    assert_eq!(key_names(&below), ["/a/1", "/a/10", "/a/2"]);
    assert_eq!((below.count, below.more), (3, false));
    assert_eq!(key_names(&kv.list(Range::prefix("/a")).await.expect("list")), ["/a", "/a/1", "/a/10", "/a/2", "/a0"]);
    assert_eq!(key_names(&kv.list(Range::between("/a/1", "/a/2")).await.expect("list")), ["/a/1", "/a/10"]);
    assert_eq!(key_names(&kv.list(Range::between("/a/2", "\0")).await.expect("to the end")), ["/a/2", "/a0", "/b"]);
    assert_eq!(key_names(&kv.list(Range::key("/a")).await.expect("one")), ["/a"]);
    let empty = kv.list(Range::prefix("/nothing/")).await.expect("list");
    assert_eq!((empty.kvs.len(), empty.count, empty.more), (0, 0, false));
    assert!(empty.revision >= below.revision);
}

#[tokio::test]
async fn what_is_below_a_key_is_neither_the_key_nor_what_begins_like_it() {
    let (_server, client) = server_and_client().await;
    let keys = ["user/1", "user/1/a", "user/1/b/c", "user/10", "user/10/a", "other"].map(|key| client.key([key]));
    put_keys(&client, &keys.each_ref().map(String::as_str)).await;
    let below = async |parts: &[&str]| client.kv().list(client.below(parts.iter().copied())).await.expect("list");
    for parts in [&["user", "1"][..], &["user", "1", ""], &["/user/1/"]] {
        assert_eq!(key_names(&below(parts).await), keys[1..3], "{parts:?}");
    }
    assert_eq!(below(&[]).await.count, 6, "all keys below the client's prefix");
}

#[tokio::test]
async fn a_listing_may_be_limited_or_omit_values_or_keys_and_counts_all_keys() {
    let (_server, client) = server_and_client().await;
    let revisions = put_keys(&client, &["/a", "/b", "/c"]).await;
    let kv = client.kv();
    for (limit, expected, more) in [(1, 1, true), (2, 2, true), (3, 3, false), (4, 3, false), (0, 3, false)] {
        let listing = kv.list(Range::prefix("/").limit(limit)).await.expect("list");
        assert_eq!((listing.kvs.len(), listing.more, listing.count), (expected, more, 3), "limit {limit}");
    }
    let keys = kv.list(Range::prefix("/").keys_only()).await.expect("list");
    assert_eq!(key_names(&keys), ["/a", "/b", "/c"]);
    assert!(keys.kvs.iter().all(|kv| kv.value.is_empty()));
    assert_eq!(keys.kvs.iter().map(|kv| kv.mod_revision).collect::<Vec<_>>(), revisions, "revisions are included");
    let count = kv.list(Range::prefix("/").count_only()).await.expect("count");
    assert_eq!((count.kvs.len(), count.count), (0, 3));
}

#[tokio::test]
async fn an_order_by_creation_and_a_limit_find_the_oldest_and_the_newest() {
    let (_server, client) = server_and_client().await;
    let revisions = put_keys(&client, &["/c", "/a", "/b"]).await;
    let kv = client.kv();
    kv.put("/c", "changed").await.expect("a change is no creation");
    let oldest = kv.list(Range::prefix("/").sort_by(SortBy::CreateRevision)).await.expect("list");
    assert_eq!(key_names(&oldest), ["/c", "/a", "/b"]);
    let newest = kv.list(Range::prefix("/").sort_by_descending(SortBy::CreateRevision).limit(1)).await.expect("list");
    assert_eq!((key_names(&newest), newest.more, newest.count), (vec!["/b"], true, 3));
    let until = kv.list(Range::prefix("/").created_until(revisions[1])).await.expect("list");
    assert_eq!(key_names(&until), ["/a", "/c"]);
    let before = Range::prefix("/").created_until(revisions[1]).sort_by_descending(SortBy::CreateRevision).limit(1);
    assert_eq!(key_names(&kv.list(before).await.expect("list")), ["/a"], "the predecessor of a contender is found so");
}

#[tokio::test]
async fn an_old_revision_is_read_as_it_was_until_it_is_compacted() {
    let (server, client) = server_and_client().await;
    let kv = client.kv();
    let first = kv.put("/k", "one").await.expect("put");
    let second = kv.put("/k", "two").await.expect("put");
    kv.delete("/k").await.expect("delete");
    let list_at = async |revision| kv.list(Range::key("/k").at_revision(revision)).await;
    assert_eq!(list_at(first).await.expect("list").kvs[0].value, b"one");
    assert_eq!(list_at(second).await.expect("list").kvs[0].value, b"two");
    assert_eq!(list_at(0).await.expect("now").kvs, vec![]);
    assert_eq!(list_at(first).await.expect("list").revision, first, "the revision of its keys");
    let now = list_at(0).await.expect("list").revision;
    assert_eq!(now, second + 1);

    server.client().await.kv_client().compact(second, None).await.expect("compact");
    assert_eq!(list_at(second).await.expect("the compacted revision itself stays").kvs[0].value, b"two");
    let error = expect_error(ErrorKind::Compacted, list_at(first).await);
    assert_eq!((error.op(), error.key()), ("kv.list", Some("/k")));
    expect_error(ErrorKind::InvalidArgument, list_at(now + 1000).await);
}
