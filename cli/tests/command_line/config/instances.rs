//! Managers that report, for the tests of `status` and `--wait`.

use gocore_etcd_core::config::Manager;
use gocore_etcd_core::{Client, Range};
use gocore_etcd_tests::eventually;
use gocore_etcd_tests::fixtures::WAIT_TIMEOUT;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::shell::Shell;

#[derive(Serialize, Deserialize)]
pub(super) struct Settings {
    pub(super) limit: u32,
}

/// A watching manager with these configurations as its base and overlays, which refuses a limit above `max`.
pub(super) async fn instance(client: &Client, layers: &[&str], max: u32) -> Manager<Settings> {
    let manager = unstarted_instance(client, layers, max);
    manager.start_watch().await.unwrap();
    manager
}

pub(super) fn unstarted_instance(client: &Client, layers: &[&str], max: u32) -> Manager<Settings> {
    let source = |name| client.config_source(name).unwrap();
    let manager = Manager::new("app", Settings { limit: 1 }).source(source(layers[0]));
    let manager = layers[1..].iter().fold(manager, |manager, name| manager.overlay(source(name))).report(true);
    manager.validate(move |it: &Settings| if it.limit > max { Err("limit: too high") } else { Ok(()) })
}

impl Shell {
    /// The prefix of the reports about a configuration.
    pub(super) fn reports(&self, name: &str) -> Range {
        Range::prefix(self.client.key([".gocore-status", name]) + "/")
    }

    pub(super) async fn until_reports(&self, name: &str, count: u64) {
        let found = async || {
            let reports = self.client.kv().list(self.reports(name)).await.ok()?;
            let is_any_starting = reports.kvs.iter().any(|kv| String::from_utf8_lossy(&kv.value).contains("starting"));
            (reports.count == count && !is_any_starting).then_some(())
        };
        eventually(4 * WAIT_TIMEOUT, "the reports", found).await;
    }
}

/// The states of a list of instances, sorted.
pub(super) fn states(instances: &Value) -> Vec<&str> {
    let mut states: Vec<_> = instances.as_array().unwrap().iter().map(|it| it["state"].as_str().unwrap()).collect();
    states.sort_unstable();
    states
}
