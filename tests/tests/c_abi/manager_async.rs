//! Compares each `_async` call of a manager with its blocking form. The table is in `programs/manager_async.c`.

use std::time::Duration;

use gocore_etcd_tests::{Agent, Proxy, Server, repeat_if_stalled};
use serde_json::json;

use crate::fixtures::{compile, run};

#[tokio::test]
async fn each_async_call_of_a_manager_does_what_its_blocking_form_does() {
    const TIMEOUT: Duration = Duration::from_secs(120);
    let server = Server::plain().await;
    let proxy = Proxy::start(server.address());
    let mut program = Agent::spawn(compile("manager_async.c"), [server.endpoint(), proxy.endpoint()]);
    // The calls time out in the first outage. In the second, their client is closed.
    for _ in 0..2 {
        program.expect("cut", TIMEOUT).await;
        proxy.reset_and_refuse_connections();
        program.send(&json!({})).expect("it runs");
        program.expect("restore", TIMEOUT).await;
        proxy.end_fault();
        program.send(&json!({})).expect("it runs");
    }
    assert!(program.wait(TIMEOUT).await.success(), "{}", program.last_lines());
}

/// The writes must fit into the time for which closing waits.
#[tokio::test]
async fn closing_stores_the_accepted_writes_of_a_manager_or_fails() {
    let program = compile("manager_close.c");
    repeat_if_stalled(async |stalls| {
        let server = Server::plain().await;
        stalls.watch(&server);
        run(program.clone(), vec![server.endpoint()]).await;
    })
    .await;
}

#[test]
fn the_table_has_each_async_call_of_a_manager() {
    let functions = include_str!("../../../ffi/abi/symbols.txt").lines();
    let is_async_call = |name: &&str| name.starts_with("gocore_etcd_config_manager_") && name.ends_with("_async");
    let (tested, missing): (Vec<_>, Vec<_>) =
        functions.filter(is_async_call).partition(|name| include_str!("programs/manager_async.c").contains(name));
    assert!(!tested.is_empty() && missing.is_empty(), "{missing:?}");
}
