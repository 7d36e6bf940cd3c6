//! The table of limits in docs/reference/errors.md. `limits.rs` tests that of a request, and a unit test that of the
//! cache.

use std::time::Duration;

use gocore_etcd_core::ErrorKind::{self, InvalidArgument, Malformed, ResourceExhausted};
use gocore_etcd_core::config::engine::Editor;
use gocore_etcd_core::config::{Document, FileSource, HistoryOptions, Source, Value};
use gocore_etcd_core::{Client, ClientConfig, Descriptor, Op, Result, Txn};
use gocore_etcd_tests::Server;
use gocore_etcd_tests::fixtures::client_of;

const TTL: Duration = Duration::from_secs(60);

/// `attempt` succeeds with the first size, and fails with the second.
async fn assert_limit<T>([within, beyond]: [usize; 2], kind: ErrorKind, attempt: impl AsyncFn(usize) -> Result<T>) {
    attempt(within).await.unwrap_or_else(|error| panic!("{within}: {error}"));
    assert_eq!(attempt(beyond).await.err().map(|error| error.kind()), Some(kind), "{beyond}");
}

async fn load(text: String) -> Result<Document> {
    let directory = tempfile::tempdir().expect("a directory");
    std::fs::write(directory.path().join("app.yaml"), text).expect("written");
    FileSource::new(directory.path(), "app")?.load().await
}

#[tokio::test]
async fn a_file_is_limited_in_size_values_depth_and_aliases() {
    assert_limit([16 << 20, (16 << 20) + 1], Malformed, async |n| load(format!("a: 1\n#{}", "x".repeat(n - 6))).await)
        .await;
    assert_limit([999_990, 1_000_001], Malformed, async |n| load(format!("a: [{}]", "x,".repeat(n))).await).await;
    assert_limit([64, 65], Malformed, async |n| load(format!("{}1{}", "{a: ".repeat(n), "}".repeat(n))).await).await;
    let thousand_values = "x".repeat(999 * 64);
    let with_aliases = async |n| load(format!("a: &a {thousand_values}\nb: [{}]", "*a, ".repeat(n))).await;
    assert_limit([400, 401], Malformed, with_aliases).await;
    let with_maps = async |n| load(format!("a: &a {{b: 1}}\nb: [{}]", "*a, ".repeat(n))).await;
    assert_limit([40_000, 40_001], Malformed, with_maps).await;
    let with_lists = async |n| load(format!("a: &a [1, 2]\nb: [{}]", "*a, ".repeat(n))).await;
    assert_limit([40_000, 40_001], Malformed, with_lists).await;
}

/// JSON in which `count` values below one name count almost 1 MiB each. A list is a value too.
fn with_long_paths(count: usize, is_list: bool) -> String {
    let value = |n| if is_list { "1".to_owned() } else { format!(r#""{n:02}": 1"#) };
    let values = (usize::from(is_list)..count).map(value).collect::<Vec<_>>().join(", ");
    match is_list {
        true => format!(r#"{{"{}": [{values}]}}"#, "p".repeat((1 << 20) + 256 - 4 - (1 << 15))),
        false => format!(r#"{{"{}": {{{values}}}}}"#, "p".repeat((1 << 20) - 4)),
    }
}

#[tokio::test]
async fn the_paths_of_any_document_are_limited() {
    for is_list in [false, true] {
        let json = |count| with_long_paths(count, is_list);
        let yaml = |count| json(count).replacen('{', "{? ", 1);
        assert_limit([16, 17], Malformed, async |n| load(yaml(n)).await).await;
        assert_limit([16, 17], Malformed, async |n| Document::from_yaml(&yaml(n))).await;
        assert_limit([16, 17], Malformed, async |n| Document::from_json(&json(n))).await;
    }
    let list = format!("{}: [{}]", "p".repeat(240), "1,".repeat(100_000));
    load(list).await.expect("the paths in a list count only beyond 256 bytes");
}

#[tokio::test]
async fn a_document_with_too_long_paths_is_not_saved() {
    let server = Server::plain().await;
    let source = client_of(&server).await.config_source("app").expect("source");
    let directory = tempfile::tempdir().expect("a directory");
    let file = FileSource::new(directory.path(), "app").expect("source");
    let too_large = |is_list| {
        let values: serde_json::Value = serde_json::from_str(&with_long_paths(17, is_list)).expect("JSON");
        Document::from_serialize(&values).expect("a map")
    };
    let [document, with_list] = [false, true].map(too_large);
    for document in [&document, &with_list] {
        for saved in [source.save(document).await, file.save(document).await, file.save_if(document, 0).await] {
            let error = saved.expect_err("too large");
            assert!(error.kind() == ResourceExhausted && error.to_string().contains("16 MiB"), "{error}");
        }
    }
    assert!(!directory.path().join("app.yaml").exists());
    let compared = Editor(&source).load_readable(Some(&document)).await;
    assert_eq!(compared.expect_err("as `config diff` does").kind(), ResourceExhausted);
    assert_eq!(server.metrics().await.requests_of("Txn"), 0);
}

#[tokio::test]
async fn arguments_are_limited() {
    let server = Server::plain().await;
    let (client, text) = (client_of(&server).await, |length| "x".repeat(length));
    let config = || ClientConfig::new([server.endpoint()]);
    let name = [1024, 1025];
    assert_limit(name, InvalidArgument, async |n| Client::connect(config().prefix(format!("/{}", text(n - 1)))).await)
        .await;
    assert_limit(name, InvalidArgument, async |n| client.lock(&text(n), TTL).await).await;
    assert_limit(name, InvalidArgument, async |n| client.leader(&text(n)).await).await;
    assert_limit(name, InvalidArgument, async |n| client.discover(&text(n)).await).await;
    assert_limit([1 << 20, (1 << 20) + 1], InvalidArgument, async |n| client.campaign("k", &text(n), TTL).await).await;
    let register = async |n| client.register(Descriptor::new("a", "1", text(n)), TTL).await;
    assert_limit([(1 << 20) - 100, 1 << 20], InvalidArgument, register).await;
    let publish = async |n| client.kv().publish("/published", text(n), TTL).await;
    assert_limit([1 << 20, (1 << 20) + 1], InvalidArgument, publish).await;
    let puts = |count| (0..count).map(|n| Op::put(format!("/{n}"), "")).fold(Txn::new(), Txn::then);
    assert_limit([128, 129], InvalidArgument, async |n| client.kv().commit(puts(n)).await).await;
    assert_limit(name, InvalidArgument, async |n| client.config_source(&text(n))).await;

    let source = client.config_source("app").expect("source");
    let nested = |depth| (1..depth).fold(Value::from(1), |value, _| Value::Map([("a".to_owned(), value)].into()));
    let save = async |depth| source.save(&Document::new([("a".to_owned(), nested(depth))].into())).await;
    assert_limit([64, 65], InvalidArgument, save).await;
    let recording = source.clone().with_history(HistoryOptions::default()).expect("valid limits");
    let save_with_message = async |n| recording.clone().with_message(&text(n)).save(&Document::new([].into())).await;
    assert_limit(name, InvalidArgument, save_with_message).await;

    let file = tempfile::NamedTempFile::new().expect("a file");
    let connect = async |n| {
        std::fs::write(&file, text(n)).expect("written");
        Client::connect(config().user_with_password_file("app", file.path()).lazy(true)).await
    };
    assert_limit([4096, 4097], InvalidArgument, connect).await;
}
