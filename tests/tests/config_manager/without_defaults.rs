//! Managers whose type is only `Deserialize`.

use std::time::Duration;

use gocore_etcd_core::config::engine::Reports;
use gocore_etcd_core::config::{Document, FlagOptions, Manager, Unread};
use gocore_etcd_core::{Client, ClientConfig, ErrorKind};
use gocore_etcd_tests::fixtures::client_of;
use gocore_etcd_tests::{Log, Mode, Proxy, Server, eventually};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use settings::report::ReportState;

use crate::fixtures::{Directory, WAIT_TIMEOUT};
use crate::process::has_variables;

#[derive(Debug, PartialEq, Deserialize)]
struct Settings {
    port: u16,
    #[serde(default)]
    verbose: bool,
    #[serde(alias = "db")]
    database: Option<Database>,
}

#[derive(Debug, PartialEq, Deserialize)]
struct Database {
    host: String,
    password: String,
}

fn unread<T: DeserializeOwned + Send + Sync + 'static>(directory: &Directory) -> Manager<T, Unread> {
    Manager::<T>::without_defaults("app").source(directory.optional_file()).environment(true)
}

fn in_etcd(client: &Client) -> Manager<Settings, Unread> {
    Manager::<Settings>::without_defaults("app").source(client.config_source("app").unwrap())
}

async fn store(client: &Client, yaml: &str) {
    client.config_source("app").unwrap().save(&Document::from_yaml(yaml).unwrap()).await.unwrap();
}

#[tokio::test]
async fn a_missing_value_is_named_with_its_variable_and_nothing_is_saved() {
    let directory = Directory::empty();
    let error = unread::<Settings>(&directory).load().await.unwrap_err();
    assert!(error.kind() == ErrorKind::Malformed && error.to_string().contains("variable APP_PORT"), "{error}");
    assert_eq!(directory.path().read_dir().unwrap().count(), 0);
}

#[tokio::test]
async fn set_and_unset_are_validated_and_whole_writes_are_unsupported() {
    let directory = Directory::with("port: 1\n");
    let validate = |settings: &Settings| if settings.port == 0 { Err("port: must not be 0") } else { Ok(()) };
    let manager = unread(&directory).validate(validate).load().await.unwrap();
    assert!(manager.set("verbose", true).await.unwrap().verbose);
    for _ in 0..2 {
        assert!(!manager.unset("verbose").await.unwrap().verbose);
    }
    assert_eq!(manager.set("port", 0).await.unwrap_err().kind(), ErrorKind::InvalidArgument);
    assert_eq!(manager.unset("port").await.unwrap_err().kind(), ErrorKind::InvalidArgument);
    assert_eq!(manager.unset("typo").await.unwrap_err().kind(), ErrorKind::NotFound);
    assert_eq!(manager.update(|_| unreachable!()).await.unwrap_err().kind(), ErrorKind::Unsupported);
    assert_eq!(manager.parse_args(["--port=2"], &FlagOptions::new()).unwrap_err().kind(), ErrorKind::Unsupported);
    assert_eq!(directory.read(), "port: 1\n");

    manager.set("port", 2).await.unwrap();
    manager.reset();
    assert_eq!(manager.get().port, 2);
    assert_eq!(manager.environment(false).get().port, 2);
}

#[tokio::test]
async fn variables_complete_a_section_and_are_blamed_for_their_values() {
    let variables = [("APP_DATABASE_PASSWORD", "007"), ("APP_TYPO", "x"), ("BAD_PORT", "hunter2")];
    if !has_variables("without_defaults::variables_complete_a_section_and_are_blamed_for_their_values", &variables) {
        return;
    }
    let (directory, log) = (Directory::with("{port: 1, db: {host: h}}"), Log::capture("gocore_etcd_core=warn"));
    let read = unread::<Settings>(&directory).load().await.unwrap().get();
    assert_eq!(read.database, Some(Database { host: "h".into(), password: "007".into() }));
    assert_eq!(log.lines(&["APP_TYPO"]).len(), 1, "{}", log.text());
    directory.write("port: 1");
    let error = unread::<Settings>(&directory).environment_prefix("BAD").load().await.unwrap_err();
    assert!(error.to_string().contains("BAD_PORT") && !format!("{error:?}{}", log.text()).contains("hunter2"));
}

#[tokio::test]
async fn variables_get_the_form_that_the_type_wants_where_serde_buffers_them() {
    #[derive(Debug, PartialEq, Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Outer {
        #[serde(flatten)]
        inner: Inner,
        login: Login,
    }
    #[derive(Debug, PartialEq, Deserialize)]
    struct Inner {
        name: String,
        port: u16,
        debug: bool,
        key: String,
        codes: Vec<String>,
        database: Database,
    }
    #[derive(Debug, PartialEq, Deserialize)]
    #[serde(untagged)]
    enum Login {
        Pin { pin: String, tries: u8 },
    }
    let variables = [
        ("APP_NAME", "1"),
        ("APP_PORT", "1"),
        ("APP_DEBUG", "1"),
        ("APP_KEY", r#"{"a": 1}"#),
        ("APP_CODES", "[1, 1.10]"),
        ("APP_DATABASE__PASSWORD", "true"),
        ("APP_LOGIN_PIN", "1234"),
        ("APP_LOGIN_TRIES", "3"),
        ("APP_SERVICE_HOST", "10.0.0.1"),
        ("APP_PORT_80_TCP", "tcp://10.0.0.1:80"),
        ("BAD_PORT", "70000"),
    ];
    let test = "without_defaults::variables_get_the_form_that_the_type_wants_where_serde_buffers_them";
    if !has_variables(test, &variables) {
        return;
    }
    let directory = Directory::with("{database: {host: 1}, login: {pin: '', tries: 0}}");
    let database = Database { host: "1".into(), password: "true".into() };
    let codes = vec!["1".into(), "1.10".into()];
    let inner = Inner { name: "1".into(), port: 1, debug: true, key: r#"{"a": 1}"#.into(), codes, database };
    let expected = Outer { inner, login: Login::Pin { pin: "1234".into(), tries: 3 } };
    assert_eq!(*unread::<Outer>(&directory).load().await.unwrap().get(), expected);

    directory.write("login: {pin: '', tries: 0}");
    let error = unread::<Outer>(&directory).environment_prefix("BAD").load().await.unwrap_err();
    assert!(error.to_string().contains("BAD_PORT"), "{error}");
}

#[tokio::test]
async fn it_watches_and_reports_refusals_and_unknown_paths() {
    let server = Server::plain().await;
    let client = client_of(&server).await;
    let source = client.config_source("app").unwrap();
    let report_with = async |state, unknown: &[&str]| {
        let is_there = async || {
            let reports = Reports(&source).list().await.unwrap();
            reports.iter().any(|report| report.state == state && report.unknown == unknown).then_some(())
        };
        eventually(WAIT_TIMEOUT, &format!("{state:?} with {unknown:?}"), is_there).await;
    };
    store(&client, "port: high").await;
    in_etcd(&client).report(true).load().await.unwrap_err();
    report_with(ReportState::Refused, &[]).await;

    store(&client, "port: 1").await;
    let manager = in_etcd(&client).report(true).load().await.unwrap();
    manager.start_watch().await.unwrap();
    store(&client, "{port: 2, limti: 5, db: {host: h, password: p, pool: 1}}").await;
    report_with(ReportState::Applied, &["db.pool", "limti"]).await;
    assert_eq!(manager.get().port, 2);
}

#[tokio::test]
async fn it_starts_from_the_cache_or_waits_for_etcd() {
    let (server, cache) = (Server::plain().await, Directory::empty());
    let proxy = Proxy::start(server.endpoint().trim_start_matches("http://").parse().unwrap());
    let config = ClientConfig::new([proxy.endpoint()]).lazy(true).request_timeout(Duration::from_secs(1));
    store(&client_of(&server).await, "port: 1").await;
    let first = Client::connect(config.clone().cache_dir(cache.path())).await.unwrap();
    drop(in_etcd(&first).load_when_available().await.unwrap());
    first.close().await.unwrap();

    proxy.set(Mode::Refuse);
    let cached = Client::connect(config.clone().cache_dir(cache.path())).await.unwrap();
    assert_eq!(in_etcd(&cached).load().await.unwrap().get().port, 1);

    let (client, directory) = (Client::connect(config).await.unwrap(), Directory::empty());
    let with_overlay = || unread::<Settings>(&directory).overlay(client.config_source("app").unwrap());
    assert!(with_overlay().load().await.unwrap_err().is_retryable());
    let log = Log::capture("gocore_etcd_core=warn");
    let waiting = tokio::spawn(with_overlay().load_when_available());
    eventually(WAIT_TIMEOUT, "an attempt fails", async || log.lines(&["trying again"]).pop()).await;
    proxy.set(Mode::Pass);
    assert_eq!(waiting.await.unwrap().unwrap().get().port, 1);
}
