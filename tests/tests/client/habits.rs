//! What Rust programs expect of a library: marker traits, warnings, streams and serde.

use std::borrow::Cow;
use std::fmt::Debug;
use std::ops::ControlFlow;
use std::time::Duration;

use futures_util::{Stream, StreamExt};
use gocore_etcd_core::config::{self, Manager};
use gocore_etcd_core::*;
use gocore_etcd_tests::Server;
use gocore_etcd_tests::fixtures::{WAIT_TIMEOUT, client_of};

const TTL: Duration = Duration::from_secs(10);

macro_rules! send_sync_and_debug {
    ($($name:ty),* $(,)?) => {{
        fn check<T: Send + Sync + Debug>() {}
        $(check::<$name>();)*
        [$(stringify!($name)),*]
    }};
}

#[test]
fn the_public_types_are_send_sync_and_debug() {
    #[rustfmt::skip]
    let checked = send_sync_and_debug![
        Client, ClientConfig, Pem, TlsConfig, Cluster, Member, MemberStatus, Error, ErrorKind, Result<()>,
        ClientStatus, EndpointStatus, HoldingStatus, LastError, EventStream<std::cell::Cell<u8>>,
        Manager<()>, Manager<(), config::Unread>, ManagerChanges<()>, ConfigManager<()>,
        ConfigChange, ConfigSourceOptions, ConfigWatch, Document, EtcdSource,
        FileSource, config::ConfigVersion, config::HistoryOptions, config::Arguments<String>, config::FlagOptions,
        config::Map, config::Value,
        Descriptor, DescriptorUpdate, HealthCheck, RegisterOptions, Registration, RegistrationChanges,
        RegistrationState, Instances, Problem, ServiceView, ViewChanges, ViewOptions, ServiceCall, ServiceEvent,
        ServiceEventKind, ServiceWatch, Candidacy, CandidacyState, Leader, Leadership, Observation,
        Change, KeyValue, Kv, KvWatch, Listing, PutOptions, PutResult, WatchOptions, WatchUpdate, KvView,
        KvViewChanges, Publication, PublishOptions, Cmp, Compare, Guard, Op, OpResult, Range, SortBy, Txn,
        TxnResult, Lease, LeaseInfo, Leases, Job, JobState, OnceOptions, Run, Lock, LockOptions, Contender,
        ContenderKind, LossReason, FileFormat, JobSchedule, JobStatus,
    ];
    // Three traits, and a type that borrows a filter which need not be Sync.
    let exceptions = ["KeyParts", "Source", "SourceWatch", "PickOptions"];
    let exports = include_str!("../../../core/src/lib.rs").lines().filter(|line| line.starts_with("pub use "));
    for name in exports.flat_map(|line| line.split(|c: char| !c.is_alphanumeric())) {
        let is_checked = checked.iter().chain(&exceptions).any(|it| it.split('<').next().map(str::trim) == Some(name));
        assert!(is_checked || !name.starts_with(char::is_uppercase), "{name} is not checked");
    }
}

#[deny(unfulfilled_lint_expectations)]
const _: () = {
    macro_rules! discarding_is_warned_about {
        ($($name:ty),*) => { $(const _: () = {
            #[expect(unused_must_use)]
            fn _discard(call: fn() -> $name) {
                call();
            }
        };)* };
    }
    discarding_is_warned_about!(Client, Lock, Run, Lease, Leadership, Candidacy, Registration, Publication);
    discarding_is_warned_about!(KvWatch, ServiceWatch, ConfigWatch, Observation, KvView, ServiceView, EventStream<u8>);
    discarding_is_warned_about!(Manager<()>, Box<dyn SourceWatch>);
};

async fn next<T>(stream: &mut (impl Stream<Item = T> + Send + Unpin + 'static)) -> Option<T> {
    tokio::time::timeout(WAIT_TIMEOUT, stream.next()).await.expect("an item or the end")
}

#[tokio::test]
async fn streams_return_the_changes_and_end_when_the_client_is_closed() {
    fn shown<T: Debug + 'static>(stream: EventStream<T>) -> futures_util::stream::BoxStream<'static, String> {
        stream.map(|item| format!("{item:?}")).boxed()
    }
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let source = client.config_source("app").unwrap();
    source.save(&Document::from_yaml("colour: green").unwrap()).await.unwrap();
    let registration = client.register(Descriptor::new("api", "api-1", "10.0.0.5:80"), TTL).await.unwrap();
    let mut streams = [
        (shown(client.kv().watch(client.below(["config"])).unwrap().into_stream()), "Snapshot"),
        (shown(client.kv().view(client.below(["config"])).unwrap().changes().into_stream()), "Ok("),
        (shown(client.watch_service("api").unwrap().into_stream()), "api-1"),
        (shown(client.service_view("api").unwrap().changes().into_stream()), "api-1"),
        (shown(client.candidacy("boss", "me", TTL).unwrap().into_stream()), "Leading"),
        (shown(client.observe("boss").unwrap().into_stream()), "\"me\""),
        (shown(source.watch().unwrap().into_stream()), "values: 1"),
        (shown(Source::watch(&source).unwrap().into_stream()), "values: 1"),
        (shown(registration.changes().into_stream()), "Registered"),
    ];
    for (stream, expected) in &mut streams {
        while !next(stream).await.expect(expected).contains(*expected) {}
    }
    client.close().await.unwrap();
    for (stream, _) in &mut streams {
        while let Some(item) = next(stream).await {
            assert!(!item.starts_with("Err"), "{item}");
        }
        assert_eq!(next(stream).await, None);
    }
    drop(registration);
}

#[tokio::test]
async fn the_stream_of_a_manager_outlives_the_client_and_ends_with_the_manager() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let source = client.config_source("app").unwrap();
    source.save(&Document::from_yaml("colour: green").unwrap()).await.unwrap();
    let manager = Manager::<serde_json::Value>::without_defaults("app").source(source).load().await.unwrap();
    manager.start_watch().await.unwrap();
    let mut stream = manager.changes().into_stream();
    assert_eq!(next(&mut stream).await.unwrap()["colour"], "green");
    client.close().await.unwrap();
    assert!(futures_util::FutureExt::now_or_never(stream.next()).is_none());
    drop(manager);
    assert_eq!(next(&mut stream).await, None);
}

#[tokio::test]
async fn the_stream_of_a_lossless_watch_ends_after_its_error() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let first = client.kv().put("/a", "1").await.unwrap();
    client.kv().put("/a", "2").await.unwrap();
    let last = client.kv().put("/a", "3").await.unwrap();
    server.client().await.compact(last, None).await.unwrap();
    let options = WatchOptions::new().start_revision(first).lossless(true);
    let stream = client.kv().watch_with(Range::prefix("/a"), options).unwrap().into_stream();
    let mut errors = stream.filter_map(async |update| update.err().map(|error| error.kind())).boxed();
    assert_eq!([next(&mut errors).await, next(&mut errors).await], [Some(ErrorKind::Compacted), None]);
}

#[tokio::test]
async fn keys_are_built_from_strings_and_the_type_of_other_parts_is_still_inferred() {
    struct Kind;
    impl From<Kind> for &str {
        fn from(_: Kind) -> Self {
            "user"
        }
    }
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let parts = vec!["user".to_owned(), 7.to_string()];
    let keys = [
        client.key(&parts),
        client.key(&parts[..]),
        client.key(&["user".to_owned(), 7.to_string()]),
        client.key(["user", &parts[1]]),
        client.key([Cow::from("user/7").as_ref()]),
        client.key(parts.iter().map(|part| part.as_ref())),
        client.key([]) + "/user/7",
        client.key(Vec::new()) + "/user/7",
        client.key([Kind.into()]) + "/7",
    ];
    assert_eq!(keys, ["/go-core/user/7"; 9]);
}

#[tokio::test]
async fn the_forms_of_the_manual_for_picks_and_leaders_can_be_spawned() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let _registration = client.register(Descriptor::new("api", "api-1", "10.0.0.5:80"), TTL).await.unwrap();
    let task = tokio::spawn(async move {
        let view = client.service_view("api")?;
        view.wait_synced(1).await?;
        let Some(call) = view.call(&PickOptions::new()) else { panic!("an instance is listed") };
        let id = call.instance().id.clone();
        let work = move |leadership: std::sync::Arc<Leadership>| {
            let id = id.clone();
            async move { Ok::<_, Error>(ControlFlow::Break(leadership.put("/called", id).await?)) }
        };
        client.run_as_leader_fallible("boss", "me", TTL, work).await?;
        client.kv().get("/called").await
    });
    assert_eq!(task.await.unwrap().unwrap().unwrap().value, b"api-1"[..]);
}

#[test]
fn a_descriptor_survives_serde_and_needs_no_metadata() {
    let plain = Descriptor::new("api", "api-1", "10.0.0.5:80");
    let read: Descriptor = serde_json::from_str(r#"{"name":"api","id":"api-1","address":"10.0.0.5:80"}"#).unwrap();
    assert_eq!(read, plain);
    let full = plain.with_metadata("zone", "a");
    assert_eq!(serde_json::from_value::<Descriptor>(serde_json::to_value(&full).unwrap()).unwrap(), full);
}

#[test]
fn the_options_of_a_client_are_read_from_settings() {
    let read = |yaml: &str| format!("{:?}", Document::from_yaml(yaml).unwrap().to::<ClientConfig>());
    let ok = |config: ClientConfig| format!("Ok({config:?})");
    assert_eq!(read("endpoints: a:1,b:2"), ok(ClientConfig::new(["a:1,b:2"])));
    let all = "{endpoints: ['a:1', 'b:2'], prefix: /shop, username: me, password: 1234, dial_timeout: 1.5, lazy: true,
        tls: {ca: ca.pem, cert: me.pem, key: me.key, server_name: etcd}, request_timeout: 1m30s, cache_dir: /cache,
        auto_sync_interval: 60, keep_alive_interval: '20', keep_alive_timeout: 500ms, metric_labels: {zone: a}}";
    let path = std::path::Path::new;
    let tls = TlsConfig::new().ca(path("ca.pem")).cert(path("me.pem")).key(path("me.key")).server_name("etcd");
    let expected = ClientConfig::new(["a:1", "b:2"]).prefix("/shop").user("me", "1234").tls(tls).lazy(true);
    let expected = expected.dial_timeout(Duration::from_millis(1500)).request_timeout(Duration::from_secs(90));
    let expected = expected.auto_sync_interval(Some(Duration::from_secs(60))).cache_dir("/cache");
    let expected = expected.keep_alive(Duration::from_secs(20), Duration::from_millis(500)).metric_label("zone", "a");
    assert_eq!(read(all), ok(expected));
    for (wrong, word) in [
        ("lazy: true", "endpoints"),
        ("{endpoints: 'a:1', password: hunter2}", "username"),
        ("{endpoints: 'a:1', username: me, password: hunter2, password_file: x}", "both set"),
        ("{endpoints: 'a:1', dial_timeout: -1s}", "dial_timeout"),
        ("{endpoints: 'a:1', tsl: {ca: ca.pem}}", "tsl"),
        ("{endpoints: 'a:1', tls: {cacert: ca.pem}}", "cacert"),
        ("{endpoints: 'a:1', username: me, password:hunter2}", "password"),
    ] {
        let error = read(wrong);
        assert!(error.starts_with("Err") && error.contains(word) && !error.contains("hunter2"), "{error}");
    }
}

#[test]
fn the_options_of_a_client_can_be_flattened_beside_other_settings() {
    #[derive(serde::Deserialize)]
    struct Section {
        #[serde(flatten)]
        client: ClientConfig,
        own: u32,
    }
    let Section { client, own } = Document::from_yaml("{endpoints: 'a:1', own: 7}").unwrap().to().unwrap();
    assert_eq!((format!("{client:?}"), own), (format!("{:?}", ClientConfig::new(["a:1"])), 7));
}

#[test]
fn the_message_of_an_error_is_one_line_without_terminal_escapes() {
    let error = Error::new(ErrorKind::Malformed, "load").with_detail("é\nforged");
    let error = error.with_source(std::io::Error::other("\u{1b}[2J"));
    assert_eq!(error.to_string(), r"load: malformed: é\nforged: \u{1b}[2J");
}
