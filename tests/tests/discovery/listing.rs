//! One-time queries: `discover` and `services`.

use gocore_etcd_core::ErrorKind;
use gocore_etcd_tests::Server;

use crate::fixtures::{client_of, delete, ids, instance, put, put_raw};

#[tokio::test]
async fn a_service_has_its_instances_by_id_and_those_of_a_longer_name_are_not_among_them() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let empty = client.discover("shop").await.expect("discover");
    assert!(empty.instances.is_empty() && empty.problems.is_empty() && empty.revision > 0);
    assert!(client.services().await.expect("services").is_empty());

    for (name, id) in [("shop", "b"), ("shop/cart", "c"), ("shopping", "d"), ("shop", "a")] {
        put(&client, &instance(name, id, "h:1")).await;
    }
    // A Go program may write an id that contains a slash.
    let last = put(&client, &instance("shop", "cart/go", "h:2")).await;

    let found = client.discover("/shop/").await.expect("discover");
    assert_eq!(
        found.instances,
        [("a", "h:1"), ("b", "h:1"), ("cart/go", "h:2")].map(|(id, at)| instance("shop", id, at))
    );
    assert_eq!((found.revision, found.problems.len()), (last, 0));
    assert_eq!(ids(&client.discover("shop/cart").await.expect("discover")), ["c"]);
    assert_eq!(client.services().await.expect("services"), ["shop", "shop/cart", "shopping"]);
}

#[tokio::test]
async fn malformed_entries_are_reported_and_hide_no_other() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    put(&client, &instance("a", "good", "h:1")).await;
    let deep = "{\"metadata\":".to_owned() + &"[".repeat(100_000);
    let malformed: [(&str, Vec<u8>); 8] = [
        ("a/0-empty", Vec::new()),
        ("a/1-binary", vec![0xff; 100]),
        ("a/2-null", b"null".to_vec()),
        ("a/3-types", br#"{"id":3,"name":"a","address":[]}"#.to_vec()),
        ("a/4-deep", deep.into_bytes()),
        ("a/5-long", format!("\"{}\"", "x".repeat(1_000_000)).into_bytes()),
        ("a/6-elsewhere", br#"{"id":"good","name":"a","address":"h:6"}"#.to_vec()),
        ("a/", b"{}".to_vec()),
    ];
    for (key, value) in &malformed {
        put_raw(&client, key, value.as_slice()).await;
    }
    put_raw(&client, "a/b/unreadable", "not ours").await;

    let found = client.discover("a").await.expect("discover");
    assert_eq!(found.instances, [instance("a", "good", "h:1")]);
    let mut problem_keys: Vec<_> = found.problems.iter().map(|problem| problem.key.as_str()).collect();
    problem_keys.sort();
    let mut expected = malformed.each_ref().map(|(key, _)| format!("/go-core/services/{key}"));
    expected.sort();
    assert_eq!(problem_keys, expected);
    for problem in &found.problems {
        let text = problem.error.to_string();
        assert_eq!((problem.error.kind(), problem.error.key()), (ErrorKind::Malformed, Some(problem.key.as_str())));
        assert!(text.starts_with("discovery.discover: malformed: ") && text.len() < 300, "{text:.300}");
    }
    assert_eq!(client.services().await.expect("services"), ["a", "a/b"]);
    delete(&client, "a/b/unreadable").await;
    assert_eq!(client.services().await.expect("services"), ["a"]);
}

#[tokio::test]
async fn an_invalid_name_is_refused_and_a_closed_client_fails_with_closed() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    for name in ["", "/", " / ", "a\0b", &"x".repeat(1025)] {
        let error = client.discover(name).await.expect_err("no such name");
        assert_eq!(error.kind(), ErrorKind::InvalidArgument);
        assert!(error.to_string().starts_with("discovery.discover: invalid argument: name: "), "{error}");
    }
    client.close().await.expect("close");
    assert_eq!(client.discover("a").await.expect_err("closed").kind(), ErrorKind::Closed);
    assert_eq!(client.services().await.expect_err("closed").kind(), ErrorKind::Closed);
}
