//! Command-line flags for the fields of a configuration.

use gocore_etcd_core::ErrorKind;
use gocore_etcd_core::config::{FlagOptions, Manager};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::fixtures::{Directory, manager, settings};

#[tokio::test]
async fn given_flags_override_what_is_stored_and_are_never_written() {
    let directory = Directory::with("host: file\nserver: {port: 1}\n");
    let manager = manager(settings("a", 80)).path(directory.path());
    let arguments = manager.parse_args(["run", "--server.port", "2"], &FlagOptions::new()).expect("valid");
    assert_eq!(arguments.rest, ["run"]);
    assert!(arguments.help.contains("--max-connections INT  (default: 10)"), "{}", arguments.help);
    // The manager's options can still be set after the flags.
    let manager = manager.strict(true);
    assert_eq!(*manager.read().await.expect("read"), settings("file", 2));
    manager.update(|_| settings("new", 2)).await.expect("update");
    assert_eq!(directory.read(), "host: new\nserver: {port: 1}\n");
}

#[tokio::test]
async fn a_value_that_the_type_or_the_validator_refuses_names_its_flag() {
    let directory = Directory::empty();
    for port in ["70000", "0"] {
        let manager = manager(settings("a", 80)).source(directory.optional_file());
        manager.parse_args(["--host=b", "--server.port", port], &FlagOptions::new()).expect("an integer");
        let error = manager.read().await.expect_err("refused");
        assert_eq!(error.kind(), ErrorKind::InvalidArgument);
        assert!(error.to_string().contains("because of the flag --server.port key="), "{error}");
    }
}

#[test]
fn with_strict_defaults_a_wrong_duration_names_its_flag() {
    let parse = |strict, value| {
        let manager = Manager::new("app", json!({"wait": "5s"})).strict(strict);
        manager.parse_args(["--wait", value], &FlagOptions::new()).map(drop)
    };
    for value in ["5", "soon"] {
        assert!(parse(true, value).expect_err("not a duration").to_string().contains("--wait: "), "{value}");
        parse(false, value).expect("it may be any string");
    }
    parse(true, "1m30s").expect("a duration");
}

#[tokio::test]
async fn the_type_of_a_field_decides_what_its_flag_takes() {
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Settings {
        timeout: f64,
        tls: Option<bool>,
        gzip: Option<bool>,
        name: Option<String>,
    }
    let directory = Directory::empty();
    let manager = Manager::new("app", Settings { timeout: 5.0, tls: None, gzip: None, name: None });
    let manager = manager.source(directory.optional_file());
    let args = ["--timeout", "2.5", "--tls", "input", "--gzip", "false", "--name", "true"];
    assert_eq!(manager.parse_args(args, &FlagOptions::new()).expect("valid").rest, ["input"]);
    let expected = Settings { timeout: 2.5, tls: Some(true), gzip: Some(false), name: Some("true".into()) };
    assert_eq!(*manager.read().await.expect("read"), expected);
}
