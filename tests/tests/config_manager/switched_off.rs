//! A stored name that begins with `_` sets only a field that does too.

use gocore_etcd_core::config::Manager;
use gocore_etcd_tests::Log;
use serde::{Deserialize, Serialize};

use crate::fixtures::Directory;

#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
#[serde(default)]
struct Settings {
    #[serde(alias = "listen")]
    port: u16,
    debug: bool,
    _id: u16,
    servers: Vec<Server>,
    open: Open,
}

#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
#[serde(default)]
struct Server {
    tls: bool,
}

#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
struct Open {
    #[serde(flatten)]
    server: Server,
}

#[tokio::test]
async fn it_sets_nothing_and_one_warning_names_those_whose_field_is_unset() {
    let base =
        Directory::with("{_port: 1, listen: 2, _debug: true, _id: 3, servers: [{_tls: true}], open: {_tls: true}}");
    let expected = Settings { port: 2, _id: 3, servers: vec![Server::default()], ..Settings::default() };
    let without = Manager::<Settings>::without_defaults("app").path(base.path()).load().await.expect("read");
    assert_eq!(*without.get(), expected);
    base.write(&base.read().replace("listen", "port"));
    let (log, manager) = (Log::capture("warn"), Manager::new("app", Settings::default()).path(base.path()));
    for _ in 0..2 {
        assert_eq!(*manager.read().await.expect("read"), expected);
    }
    assert_eq!(log.lines(&[r#"["_debug", "open._tls", "servers.0._tls"] set nothing"#]).len(), 1, "{}", log.text());
    assert_eq!(log.text().lines().count(), 1, "{}", log.text());
}
