//! Reading a range in pages, and in descending order.

use gocore_etcd_core::{Client, ErrorKind, Listing, Range, SortBy};

use crate::fixtures::{expect_error, key_names, put_keys, server_and_client};

/// Reads all pages and returns them. After each one, writes a new key below `/p/`.
async fn pages(client: &Client, range: Range) -> Vec<Listing> {
    let (mut pages, mut next) = (Vec::new(), Some(range));
    while let Some(range) = next {
        let page = client.kv().list(range.clone()).await.expect("list");
        next = range.next_page(&page).expect("the next page");
        client.kv().put(format!("/p/new{}", pages.len()), "").await.expect("put");
        pages.push(page);
    }
    pages
}

#[tokio::test]
async fn the_pages_of_a_range_have_every_key_once_as_of_the_first_page() {
    let (_server, client) = server_and_client().await;
    let keys = ["/p/", "/p/a", "/p/a\0", "/p/a\0b", "/p/b", "/p/z", "/p0", "/q"];
    put_keys(&client, &keys).await;
    let prefix_keys = &keys[..6];
    for limit in [1, 2, 3, 5, 6, 7, 0] {
        for descending in [false, true] {
            client.kv().delete(Range::prefix("/p/new")).await.expect("delete");
            let range = Range::prefix("/p/").limit(limit);
            let read = pages(&client, if descending { range.descending() } else { range }).await;
            let mut found: Vec<_> = read.iter().flat_map(key_names).collect();
            if descending {
                found.reverse();
            }
            assert_eq!(found, prefix_keys, "limit {limit}, descending: {descending}");
            let expected = if limit == 0 { 1 } else { prefix_keys.len().div_ceil(limit as usize) };
            assert_eq!(read.len(), expected, "limit {limit}");
            assert!(read.iter().all(|page| page.revision == read[0].revision), "{read:?}");
        }
    }
}

#[tokio::test]
async fn pages_of_an_old_revision_and_of_all_keys_stay_at_their_revision() {
    let (_server, client) = server_and_client().await;
    let revisions = put_keys(&client, &["/a", "/b", "/c", "/d"]).await;
    let old = pages(&client, Range::prefix("").limit(2).at_revision(revisions[2])).await;
    assert_eq!(old.iter().flat_map(key_names).collect::<Vec<_>>(), ["/a", "/b", "/c"]);
    client.kv().delete(Range::prefix("/p/")).await.expect("delete");
    let all = pages(&client, Range::prefix("").limit(1).keys_only()).await;
    assert_eq!(all.iter().flat_map(key_names).collect::<Vec<_>>(), ["/a", "/b", "/c", "/d"]);
    let some = pages(&client, Range::between("/b", "\0").descending().limit(1)).await;
    assert_eq!(
        some.iter().flat_map(key_names).collect::<Vec<_>>(),
        ["/p/new3", "/p/new2", "/p/new1", "/p/new0", "/d", "/c", "/b"]
    );
}

#[tokio::test]
async fn next_page_refuses_a_range_sorted_by_creation_and_a_page_of_another_range() {
    let (_server, client) = server_and_client().await;
    put_keys(&client, &["/a", "/b", "/c"]).await;
    let range = Range::prefix("/").limit(1);
    for sort in [Range::sort_by, Range::sort_by_descending] {
        let sorted = sort(range.clone().descending(), SortBy::CreateRevision);
        let page = client.kv().list(sorted.clone()).await.expect("list");
        let error = expect_error(ErrorKind::InvalidArgument, sorted.next_page(&page));
        assert!(error.to_string().contains("order: "), "{error}");
    }
    let page = client.kv().list(range).await.expect("list");
    for other in [Range::prefix("/b"), Range::key("/b"), Range::between("/0", "/a")] {
        let error = expect_error(ErrorKind::InvalidArgument, other.next_page(&page));
        assert!(error.to_string().contains("page: "), "{error}");
    }
}

#[tokio::test]
async fn the_last_order_that_is_set_counts() {
    let (_server, client) = server_and_client().await;
    put_keys(&client, &["/b", "/a", "/c"]).await;
    let range = || Range::prefix("/");
    let list = async |range| client.kv().list(range).await.expect("list");
    assert_eq!(key_names(&list(range().descending()).await), ["/c", "/b", "/a"]);
    assert_eq!(key_names(&list(range().sort_by(SortBy::CreateRevision).descending().limit(2)).await), ["/c", "/b"]);
    assert_eq!(key_names(&list(range().descending().sort_by(SortBy::CreateRevision)).await), ["/b", "/a", "/c"]);
    assert_eq!(key_names(&list(range().descending().sort_by(SortBy::Key)).await), ["/a", "/b", "/c"]);
}
