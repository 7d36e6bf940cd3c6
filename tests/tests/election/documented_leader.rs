//! The leader of docs/elections.md outlasts an outage that begins at its write.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use gocore_etcd_core::{Client, ClientConfig, Leadership, Result};
use gocore_etcd_tests::relay::{self, Action, Interceptor};
use gocore_etcd_tests::{Mode, Proxy, Server, documents};
use tokio::sync::watch;
use tokio::time::timeout;

use crate::fixtures::{WAIT_TIMEOUT, client_of};

const KEY: &str = "/go-core/reports/last";
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

async fn write_report(client: Client, report: String) -> Result<()> {
    let key = client.key(["reports", "last"]);
    let work = move |leadership: Arc<Leadership>| {
        let (key, report) = (key.clone(), report.clone()); // for each leadership
        async move {
            leadership.put(key, report).await?;
            Ok(ControlFlow::Break(()))
        }
    };
    client.run_as_leader_fallible("reports", "10.0.0.7:8080", Duration::from_secs(10), work).await
}

/// Drops the first write of the report, and tells of it.
#[derive(Clone)]
struct FirstWrite(watch::Sender<bool>);

impl Interceptor for FirstWrite {
    fn on_request(&self, _method: &str, message: &Bytes) -> Action {
        let is_first_write = String::from_utf8_lossy(message).contains(KEY) && !self.0.send_replace(true);
        if is_first_write { Action::Ignore } else { Action::Forward }
    }
}

#[test]
fn the_manual_has_this_leader() {
    let page = &documents::blocks_of("docs/elections.md", "rust")[0].code;
    let function = &page[page.find("async fn").expect("its start")..page.find("\n}").expect("its end")];
    assert!(include_str!("documented_leader.rs").contains(function));
}

#[tokio::test]
async fn it_writes_its_report_after_an_outage() {
    for outage in [Mode::Cut, Mode::BlackHole] {
        let (server, (first_write, mut has_written)) = (Server::plain().await, watch::channel(false));
        let proxy = Proxy::start(relay::start(server.address(), FirstWrite(first_write)).await);
        let client = Client::connect(ClientConfig::new([proxy.endpoint()]).request_timeout(REQUEST_TIMEOUT)).await;
        let mut leader = tokio::spawn(write_report(client.expect("connect"), "done".to_owned()));
        timeout(WAIT_TIMEOUT, has_written.changed()).await.expect("it leads").expect("the relay runs");
        proxy.set(outage);
        assert!(timeout(2 * REQUEST_TIMEOUT, &mut leader).await.is_err(), "it keeps trying");
        proxy.end_fault();
        timeout(2 * WAIT_TIMEOUT, leader).await.expect("it ends").expect("no panic").expect("it has written");
        assert!(client_of(&server).await.kv().get(KEY).await.expect("get").is_some());
    }
}
