//! Ranges that are sorted by a field of their keys, or limited by revisions.

use gocore_etcd_core::{Client, ErrorKind, Op, Range, SortBy, Txn};

use crate::fixtures::{expect_error, server_and_client};

/// Writes three keys that each field sorts in another order. Returns the revisions of the six writes.
async fn put_three_keys(client: &Client) -> Vec<i64> {
    let mut revisions = Vec::new();
    for (key, value) in [("/b", ""), ("/a", ""), ("/c", "1"), ("/b", ""), ("/b", "3"), ("/a", "2")] {
        revisions.push(client.kv().put(key, value).await.expect("put"));
    }
    revisions
}

/// The letters of the keys, which must be the same with `list` and in a transaction.
async fn letters(client: &Client, range: Range) -> String {
    let kvs = client.kv().list(range.clone()).await.expect("list").kvs;
    let mut done = client.kv().commit(Txn::new().then(Op::Get(range))).await.expect("commit");
    assert_eq!(done.results.remove(0).into_kvs(), kvs);
    kvs.iter().map(|kv| char::from(kv.key[1])).collect()
}

#[tokio::test]
async fn a_range_is_sorted_by_each_field_in_both_directions_before_the_limit() {
    let (_server, client) = server_and_client().await;
    put_three_keys(&client).await;
    for (field, ascending, descending) in [
        (SortBy::Key, "abc", "cba"),
        (SortBy::CreateRevision, "bac", "cab"),
        (SortBy::ModRevision, "cba", "abc"),
        (SortBy::Version, "cab", "bac"),
        (SortBy::Value, "cab", "bac"),
    ] {
        let all = || Range::prefix("/");
        for (range, expected) in [(all().sort_by(field), ascending), (all().sort_by_descending(field), descending)] {
            assert_eq!(letters(&client, range.clone()).await, expected, "{range:?}");
            let first = range.limit(1).keys_only();
            assert_eq!(letters(&client, first.clone()).await, expected[..1], "{first:?}");
            let next = first.next_page(&client.kv().list(first.clone()).await.expect("list"));
            if field != SortBy::Key {
                assert!(expect_error(ErrorKind::InvalidArgument, next).to_string().contains("order: "));
            }
        }
    }
    // The value and the version sort differently from here on.
    client.kv().put("/b", "0").await.expect("put");
    assert_eq!(letters(&client, Range::prefix("/").sort_by(SortBy::Value)).await, "bca");
    assert_eq!(letters(&client, Range::prefix("/").sort_by(SortBy::Version)).await, "cab");
}

#[tokio::test]
async fn the_bounds_of_revisions_are_inclusive_and_the_count_ignores_them() {
    let (_server, client) = server_and_client().await;
    let at = put_three_keys(&client).await;
    let all = || Range::prefix("/");
    for (range, expected) in [
        (all().created_since(at[1]), "ac"),
        (all().created_since(at[1]).created_until(at[1]), "a"),
        (all().modified_since(at[4]), "ab"),
        (all().modified_until(at[4]), "bc"),
        (all().modified_since(at[4]).modified_until(at[4]), "b"),
        (all().modified_since(at[4]).sort_by(SortBy::ModRevision).limit(1), "b"),
        (all().modified_since(at[5] + 1), ""),
    ] {
        assert_eq!(letters(&client, range.clone()).await, expected, "{range:?}");
        assert_eq!(client.kv().list(range).await.expect("list").count, 3);
    }
}

#[tokio::test]
async fn the_pages_of_a_filtered_range_are_full_and_of_one_revision() {
    let (_server, client) = server_and_client().await;
    let kv = client.kv();
    for descending in [false, true] {
        let mut last_old_write = 0;
        for n in 0..10 {
            last_old_write = kv.put(format!("/{n}"), "old").await.expect("put");
        }
        for n in [1, 4, 5, 8] {
            kv.put(format!("/{n}"), "new").await.expect("put");
        }
        let range = Range::prefix("/").modified_since(last_old_write + 1).limit(2);
        let (mut pages, mut next) = (Vec::new(), Some(if descending { range.descending() } else { range }));
        while let Some(range) = next {
            let page = kv.list(range.clone()).await.expect("list");
            next = range.next_page(&page).expect("the next page");
            pages.push(page.kvs.iter().map(|kv| char::from(kv.key[1])).collect::<String>());
            for key in ["/0", "/9"] {
                kv.put(key, "too late").await.expect("put");
            }
        }
        assert_eq!(pages, if descending { ["85", "41"] } else { ["14", "58"] });
    }
}
