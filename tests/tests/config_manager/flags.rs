//! Command-line flags for the fields of a configuration.

use gocore_etcd_core::ErrorKind;
use gocore_etcd_core::config::FlagOptions;

use crate::fixtures::{Directory, manager, settings};

#[tokio::test]
async fn given_flags_override_what_is_stored_and_are_never_written() {
    let directory = Directory::with("host: file\nserver: {port: 1}\n");
    let manager = manager(settings("a", 80)).path(directory.path());
    let arguments = manager.parse_args(["run", "--server.port", "2"], &FlagOptions::new()).expect("valid");
    assert_eq!(arguments.rest, ["run"]);
    assert!(arguments.help.contains("--max-connections INT  (default: 10)"), "{}", arguments.help);
    // The manager's options can still be set after the flags.
    let manager = manager.save_defaults(false);
    assert_eq!(*manager.read().await.expect("read"), settings("file", 2));
    manager.write(settings("new", 2)).await.expect("write");
    assert_eq!(directory.read(), "host: new\nserver: {port: 1}\n");
}

#[tokio::test]
async fn a_value_that_the_type_or_the_validator_refuses_names_its_flag() {
    let directory = Directory::empty();
    for port in ["70000", "0"] {
        let manager = manager(settings("a", 80)).path(directory.path());
        manager.parse_args(["--host=b", "--server.port", port], &FlagOptions::new()).expect("an integer");
        let error = manager.read().await.expect_err("refused");
        assert_eq!(error.kind(), ErrorKind::InvalidArgument);
        assert!(error.to_string().contains("because of the flag --server.port key="), "{error}");
    }
}
